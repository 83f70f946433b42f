//! Command palette: finds actions, queues, themes and runbooks by name, and jobs by id.

use super::outcome::{Item, Outcome};
use crate::config::keys::{Action, Key};
use crate::diagnosis::is_server_wide;
use crate::model::JobAction;
use crate::tui::state::{App, Cursor, Dialog, MAX_FILTER_CHARS, QueueState};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub item: Item,
    pub name: String,
    pub help: String,
    pub keys: String,
    /// Reason why the entry can't be run now, if any.
    pub refusal: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Palette {
    entries: Vec<Entry>,
    typed: String,
    pub(in crate::tui) cursor: Cursor,
    found: Vec<usize>,
    at: usize,
}

impl Entry {
    fn new(item: Item, name: String, help: &str) -> Self {
        Self { item, name, help: help.to_owned(), keys: String::new(), refusal: None }
    }
}

impl Palette {
    pub(in crate::tui::state) fn of_queues(app: &App) -> Self {
        let entries = queue_entries(app);
        let at = app.current.min(entries.len().saturating_sub(1));
        let found = (0..entries.len()).collect();
        Self { entries, typed: String::new(), cursor: Cursor::default(), found, at }
    }

    /// Updates a queue's entry after a new sample.
    pub(in crate::tui::state) fn refresh_queue(app: &mut App, name: &str) {
        if !matches!(app.dialog, Some(Dialog::Palette(_))) {
            return;
        }
        let queue = app.world().queues.iter().enumerate().find(|(_, queue)| queue.name == name);
        let new = queue.map(|(at, queue)| queue_entry(app, at, queue));
        if let (Some(new), Some(Dialog::Palette(palette))) = (new, &mut app.dialog)
            && let Some(entry) = palette.entries.iter_mut().find(|entry| entry.item == new.item)
        {
            *entry = new;
        }
    }

    /// Replaces the entries of the queues, which may have come and gone. The cursor stays on its entry.
    pub(in crate::tui::state) fn relist_queues(app: &mut App) {
        if !matches!(app.dialog, Some(Dialog::Palette(_))) {
            return;
        }
        let queues = queue_entries(app);
        let Some(Dialog::Palette(palette)) = &mut app.dialog else { return };
        let is_queue = |entry: &Entry| matches!(entry.item, Item::Queue(_));
        let Some(first) = palette.entries.iter().position(is_queue) else { return };
        let chosen = palette.found().nth(palette.at).map(|entry| entry.name.clone());
        palette.entries.retain(|entry| !is_queue(entry));
        palette.entries.splice(first..first, queues);
        palette.search();
        let at = palette.found().position(|entry| Some(&entry.name) == chosen.as_ref());
        palette.at = at.unwrap_or(0);
    }

    pub(in crate::tui::state) fn new(app: &App) -> Self {
        let mut entries = Vec::new();
        let offered = app.keys().iter().filter(|b| app.offers(b.scope) && b.action != Action::Palette);
        // keys that aren't in the footer are less useful
        let (first, last): (Vec<_>, Vec<_>) = offered.partition(|b| !b.short.is_empty());
        for b in first.into_iter().chain(last) {
            let entry = Entry::new(Item::Action(b.action), b.action.name().replace('-', " "), b.help);
            let refusal = match b.action {
                Action::CancelQuery | Action::Terminate => app.connection_refusal(),
                action => app.refusal().filter(|_| action.changes()),
            };
            entries.push(Entry { keys: b.keys_text(), refusal, ..entry });
        }
        if app.world().queues.len() > 1 {
            entries.extend(queue_entries(app));
        }
        for (at, name) in app.setup.themes.iter().enumerate() {
            entries.push(Entry::new(Item::Theme(at), format!("theme {name}"), "use this colour theme"));
        }
        for (at, alert) in crate::diagnosis::FINDINGS.iter().enumerate() {
            let name = format!("runbook {}", alert.name.replace('-', " "));
            entries.push(Entry::new(Item::Runbook(at), name, alert.title));
        }
        let found = (0..entries.len()).collect();
        Self { entries, typed: String::new(), cursor: Cursor::default(), found, at: 0 }
    }

    pub fn typed(&self) -> &str {
        &self.typed
    }

    pub fn found(&self) -> impl Iterator<Item = &Entry> {
        self.found.iter().filter_map(|i| self.entries.get(*i))
    }

    pub fn at(&self) -> usize {
        self.at
    }

    /// Adds pasted text to the search field. It can't run an action.
    pub fn paste(&mut self, text: &str) {
        self.cursor.paste(&mut self.typed, text, MAX_FILTER_CHARS);
        self.search();
    }

    pub(in crate::tui::state) fn key(&mut self, key: Key) -> Outcome {
        let last = self.found.len().saturating_sub(1);
        match key {
            Key::Esc => return Outcome::Close,
            Key::Enter => {
                let entry = self.found.get(self.at).and_then(|i| self.entries.get(*i));
                return entry.map_or(Outcome::Unused, |e| Outcome::Run(e.item.clone()));
            }
            Key::Up | Key::BackTab | Key::Ctrl('p') => {
                self.at = self.at.checked_sub(1).unwrap_or(last);
            }
            Key::Down | Key::Tab | Key::Ctrl('n') => {
                self.at = if self.at < last { self.at + 1 } else { 0 };
            }
            Key::PageUp => self.at = self.at.saturating_sub(10),
            Key::PageDown => self.at = (self.at + 10).min(last),
            Key::Home if self.typed.is_empty() => self.at = 0,
            Key::End if self.typed.is_empty() => self.at = last,
            Key::Backspace if self.typed.is_empty() => return Outcome::Close,
            _ if Cursor::takes(key) => {
                let before = self.typed.clone();
                self.cursor.press(&mut self.typed, key, MAX_FILTER_CHARS);
                if self.typed != before {
                    self.search();
                }
            }
            _ => return Outcome::Unused,
        }
        Outcome::Stay
    }

    /// Sorts matches by score, then in the order of the entries.
    fn search(&mut self) {
        let words: Vec<String> = self.typed.to_lowercase().split_whitespace().map(str::to_owned).collect();
        let whole = words.join(" ");
        // input that contains a digit may be a job id
        self.entries.retain(|e| !matches!(e.item, Item::Job(_)));
        let id = self.typed.trim().trim_start_matches("job ").trim_start();
        if id.contains(|c: char| c.is_ascii_digit()) && !id.contains(' ') {
            let job = Item::Job(id.to_owned());
            self.entries.push(Entry::new(job, format!("job {id}"), "open the job with this id"));
        }
        let mut scored: Vec<(u32, bool, usize)> = self
            .entries
            .iter()
            .enumerate()
            .filter_map(|(i, e)| {
                let each = words.iter().map(|w| score(w, e));
                // an exact name comes before longer ones
                each.sum::<Option<u32>>().map(|s| (s, e.name.to_lowercase() != whole, i))
            })
            .collect();
        scored.sort_unstable();
        self.found = scored.into_iter().map(|(_, _, i)| i).collect();
        self.at = 0;
    }
}

fn queue_entries(app: &App) -> Vec<Entry> {
    app.world().queues.iter().enumerate().map(|(at, queue)| queue_entry(app, at, queue)).collect()
}

/// A queue's entry. It names the worst alert, so that a search for `alert` lists the queues in trouble.
fn queue_entry(app: &App, at: usize, queue: &QueueState) -> Entry {
    let facts = app.world.server.iter().flat_map(|server| &server.queues).find(|f| f.name == queue.name);
    let alert = queue.alerts.firing().into_iter().find(|alert| !is_server_wide(alert));
    let alert = alert.map(|alert| format!("alert: {}", alert.title));
    let ready = queue.sample.as_ref().and_then(|(s, _)| {
        let more = s.counts.ready.quality().mark();
        s.counts.ready.current().map(|n| format!("{more}{} ready", crate::text::count(*n)))
    });
    let help: Vec<String> =
        [alert, ready, facts.map(|f| f.relation.clone())].into_iter().flatten().collect();
    Entry::new(Item::Queue(at), format!("queue {}", queue.name), &help.join(" · "))
}

/// What other tools call an action.
fn other_names(item: &Item) -> &'static [&'static str] {
    match item {
        Item::Action(Action::Job(JobAction::GiveUp) | Action::GiveUpAll) => {
            &["cancel", "discard", "delete", "purge"]
        }
        Item::Action(Action::Job(JobAction::Postpone) | Action::PostponeAll) => {
            &["delay", "defer", "snooze", "reschedule"]
        }
        _ => &[],
    }
}

/// Rates how well a word matches an entry. 0 is best, `None` is no match.
fn score(word: &str, entry: &Entry) -> Option<u32> {
    let name = entry.name.to_lowercase();
    let help = entry.help.to_lowercase();
    if name.starts_with(word) {
        return Some(0);
    }
    if name.split(' ').chain(other_names(&entry.item).iter().copied()).any(|w| w.starts_with(word)) {
        return Some(1);
    }
    if name.contains(word) {
        return Some(2);
    }
    help.contains(word).then_some(3)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::keys::{Binding, KEYS, Scope};
    use crate::tui::state::Setup;

    fn palette() -> Palette {
        let mut setup = Setup::new("db");
        setup.themes = vec!["dark".to_owned(), "nord".to_owned()];
        setup.faults = crate::model::Fault::ALL.to_vec();
        Palette::new(&App::new(setup))
    }

    fn found(typed: &str) -> Vec<String> {
        let mut p = palette();
        p.paste(typed);
        p.found().map(|e| e.name.clone()).collect()
    }

    #[test]
    fn every_action_and_every_theme_is_found_by_its_name() {
        // scopes whose actions this test doesn't expect on the first screen
        let elsewhere = [
            Scope::Replay,
            Scope::Types,
            Scope::Jobs,
            Scope::OneJob,
            Scope::Sessions,
            Scope::WakeUps,
            Scope::LongAction,
        ];
        let offered = |b: &&Binding| b.action != Action::Palette && !elsewhere.contains(&b.scope);
        for b in KEYS.iter().filter(offered) {
            let name = b.action.name().replace('-', " ");
            assert_eq!(found(&name).first(), Some(&name));
        }
        assert_eq!(found("nord").first().map(String::as_str), Some("theme nord"));
        assert_eq!(found("runbook no worker").first().map(String::as_str), Some("runbook no worker"));
    }

    #[test]
    fn giving_up_is_found_under_the_words_of_other_tools() {
        for word in ["cancel", "discard", "delete", "purge"] {
            assert!(found(word).iter().any(|name| name == "give up"), "{word}");
        }
    }

    #[test]
    fn words_may_be_short_and_in_any_order() {
        assert_eq!(found("expired rel").first().map(String::as_str), Some("release expired"));
        assert!(found("zzzz").is_empty());
        assert_eq!(found("").len(), palette().entries.len());
    }

    #[test]
    fn enter_runs_what_is_selected_and_a_paste_runs_nothing() {
        let mut p = palette();
        p.paste("nord\u{1b}\n");
        assert_eq!(p.typed(), "nord");
        assert_eq!(p.key(Key::Enter), Outcome::Run(Item::Theme(1)));
        p.paste("xx");
        assert_eq!(p.key(Key::Enter), Outcome::Unused);
    }

    #[test]
    fn an_unavailable_action_shows_the_reason() {
        // not connected
        let p = palette();
        let refused: Vec<_> = p.entries.iter().filter(|e| e.refusal.is_some()).map(|e| &*e.name).collect();
        assert_eq!(
            refused,
            [
                "worker",
                "release",
                "release expired",
                "pause",
                "retry",
                "postpone",
                "give up",
                "run now",
                "wake"
            ]
        );
    }

    #[test]
    fn the_cursor_wraps_around_and_the_input_is_bounded() {
        let mut p = palette();
        p.key(Key::Up);
        assert_eq!(p.at(), p.entries.len() - 1);
        p.key(Key::Down);
        assert_eq!(p.at(), 0);
        p.paste(&"x".repeat(1000));
        assert_eq!(p.typed().len(), MAX_FILTER_CHARS);
        p.key(Key::Ctrl('u'));
        assert_eq!(p.key(Key::Backspace), Outcome::Close);
    }
}
