//! Runbooks: the Markdown file next to each finding, with the current key bindings filled in.

use std::fmt::Write;
use std::sync::LazyLock;

use crate::config::Keymap;
use crate::config::keys::{Action, Binding, KEYS};
use crate::diagnosis::findings::FINDINGS;
use crate::diagnosis::rule::finding::Finding;
use crate::diagnosis::rule::remedy::Remedy;

fn action(name: &str) -> Option<Action> {
    // Each frame asks for these.
    static NAMED: LazyLock<Vec<(String, Action)>> =
        LazyLock::new(|| KEYS.iter().map(|b| (b.action.name(), b.action)).collect());
    NAMED.iter().find(|(known, _)| known == name).map(|(_, action)| *action)
}

impl Finding {
    /// The paragraph of its runbook that says what it means.
    pub(crate) fn meaning(&self) -> String {
        let after = self.runbook.split_once("## What it means\n").map_or("", |(_, after)| after);
        after.split("\n\n").next().unwrap_or_default().replace('\n', " ").replace('`', "")
    }

    /// Actions whose keys the runbook mentions.
    pub fn actions(&self) -> impl Iterator<Item = Action> + '_ {
        self.runbook.split("{key:").skip(1).filter_map(|rest| action(rest.split_once('}')?.0))
    }

    /// Renders the runbook, with keys such as `` `K` (terminate) ``. An unbound action appears as its palette command.
    pub fn markdown(&self, keys: &Keymap) -> String {
        self.markdown_with(keys, self.remedies)
    }

    /// The runbook, whose steps begin with the keys of these remedies.
    pub(crate) fn markdown_with(&self, keys: &Keymap, remedies: &[Remedy]) -> String {
        let named: Vec<String> =
            remedies.iter().map(|remedy| format!("{{key:{}}}", remedy.key().name())).collect();
        let line = match named.as_slice() {
            [] => String::new(),
            [only] => format!("On the problem's row, {only} may help.\n\n"),
            _ => format!(
                "On the problem's row, these keys may help, the best first: {}.\n\n",
                named.join(", ")
            ),
        };
        let text = self.runbook.replace("## Steps\n", &format!("## Steps\n{line}"));
        let mut parts = text.split("{key:");
        let mut out = parts.next().unwrap_or_default().to_owned();
        for (name, rest) in parts.filter_map(|part| part.split_once('}')) {
            let _ = match action(name).map(|a| keys.key_text(a)).filter(|key| !key.is_empty()) {
                Some(key) => write!(out, "`{key}` ({}){rest}", name.replace('-', " ")),
                None => write!(out, "`:{name}`{rest}"),
            };
        }
        out
    }
}

pub fn document(keys: &Keymap) -> String {
    let list = keys.binding(Action::Alerts).map(Binding::keys_text).unwrap_or_default();
    let mut out = format!(
        "# Runbooks\n\n\
         The steps for each alert. Some mention the **fallback scan**: workers poll the table, so they find jobs even if no \
         wake-up arrives. To see sessions of other users, your role needs `pg_monitor`. To cancel or end them, it \
         needs `pg_signal_backend`. Only a superuser can end a superuser's session.\n\n\
         In the dashboard, press `{list}` and then Enter. `pgwake runbook NAME` prints one.\n",
    );
    for alert in FINDINGS {
        let text = alert.markdown(keys).replace("\n## ", "\n### ");
        let (title, rest) = text.split_once('\n').unwrap_or((&text, ""));
        let (name, level) = (alert.name, alert.level.word());
        let _ = write!(out, "\n<a id=\"{name}\"></a>\n\n#{title}\n\n`{name}`, {level}\n{rest}");
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::keys::Key;
    use crate::model::Screen;

    #[test]
    fn every_finding_has_a_runbook_that_names_known_keys() {
        for alert in FINDINGS {
            let heads: Vec<_> = alert.runbook.lines().filter(|l| l.starts_with('#')).collect();
            assert!(heads[0].starts_with("# "), "{}", alert.name);
            assert_eq!(heads[1..], ["## What it means", "## Steps"], "{}", alert.name);
            assert!(alert.actions().count() >= 1, "{} names no key", alert.name);
            assert_eq!(alert.actions().count(), alert.runbook.matches('{').count(), "{}", alert.name);
        }
    }

    #[test]
    fn giving_up_comes_last_and_the_steps_change_jobs_only_by_a_remedy() {
        for finding in FINDINGS {
            assert!(
                !finding.remedies.iter().rev().skip(1).any(|it| *it == Remedy::GiveUp),
                "{}",
                finding.name
            );
            for key in finding.actions().filter(|key| matches!(key, Action::Job(_) | Action::Pause)) {
                assert!(
                    finding.remedies.iter().any(|remedy| remedy.key() == key),
                    "{}: {key:?}",
                    finding.name
                );
            }
        }
    }

    #[test]
    fn a_test_presses_the_first_key_of_each_finding() {
        let tests = std::fs::read_to_string(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/tests/dashboard/slow/first_keys.rs"
        ))
        .unwrap();
        for finding in FINDINGS.iter().filter(|finding| !finding.remedies.is_empty()) {
            let name = format!("{}_is_helped_by_{}(", finding.name, finding.remedies[0].key().name())
                .replace('-', "_");
            assert!(tests.contains(&name), "first_keys.rs lacks the test {name})");
        }
    }

    #[test]
    fn a_key_is_the_one_that_is_bound() {
        let read = |keys| {
            let bound = Keymap::with_changes(vec![(Action::Show(Screen::Sessions), keys)]).unwrap();
            FINDINGS.iter().find(|f| f.name == "notify-lock").unwrap().markdown(&bound)
        };
        assert!(read(vec![Key::F(9)]).contains("Press `F9` (sessions) and find"));
        assert!(read(Vec::new()).contains("Press `:sessions` and find"));
    }
}
