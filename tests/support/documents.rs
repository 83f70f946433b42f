//! Pages of `docs/` that are generated from tables in the source.

use std::collections::BTreeSet;

use pgwake::config::Keymap;
use pgwake::config::keys::Scope;
use pgwake::export::metrics::FAMILIES;
use pgwake::model::{Fencing, JobAction, JobState};
use pgwake::queue::profile::{ActionCase, ActionSql, Compared, Library, Profile, all_builtin};

/// The table of keys, with the names that the configuration file uses.
pub fn keys(keys: &Keymap) -> String {
    let mut out = String::from("| key | what it does | name |\n|---|---|---|\n");
    let (replay, others): (Vec<_>, Vec<_>) = keys.iter().partition(|b| b.scope == Scope::Replay);
    for b in others.into_iter().chain(replay) {
        let keys = b.keys.iter().map(|k| format!("`{k}`")).collect::<Vec<_>>().join(" ");
        out += &format!("| {keys} | {} | `{}` |\n", b.help, b.action.name());
    }
    out
}

/// The table of metrics.
pub fn metrics() -> String {
    let mut out = String::from(
        "# Metrics\n\n\
         The metrics that `pgwake metrics` exports to Prometheus. [Monitoring](monitoring.md#prometheus) says how to set it up.\n\n\
         When a value isn't known, its metric is missing. It's never exported as 0.\n\n\
         | metric | kind | labels | meaning |\n|---|---|---|---|\n",
    );
    for f in FAMILIES {
        let labels: Vec<String> = f.labels.iter().map(|l| format!("`{l}`")).collect();
        out.push_str(&format!("| `{}` | {} | {} | {} |\n", f.name, f.kind(), labels.join(", "), f.help));
    }
    out + GENERATED
}

/// The page about queue libraries, generated from their profiles.
pub fn libraries() -> String {
    let all = all_builtin();
    let libraries: Vec<(&Profile, &Library)> =
        all.iter().filter_map(|p| Some((p, p.library.as_deref()?))).collect();
    let first_new = &all.iter().find(|p| p.is_newly_known).unwrap().name;
    let mut out = format!(
        "# Queue libraries\n\n\
         What pgwake shows and does in the tables of {} queue libraries.\n\n\
         pgwake finds these tables by itself, in any schema. The library's own workers run the jobs. pgwake shows them, and can \
         release, retry, give up and run jobs the way the library does it. It never adds jobs. Where no action could be \
         compared with the library, pgwake only watches. For a table that isn't listed here, see [your own table](profiles.md).\n\n\
         The profiles from `{first_new}` on in this table are careful about scripts: in a database that also has one of the \
         others, or pgwake's own queues, commands change their jobs only with `--profile NAME` or `--queue NAME`. \
         The dashboard and commands that only read see them all.\n\n\
         | library | `--profile` | tested with | table | a lease ends | wake-ups | late result | release | retry | give up | run now |\n\
         |---|---|---|---|---|---|---|---|---|---|---|\n",
        libraries.iter().map(|(_, l)| l.library.trim_end_matches(" inbox")).collect::<BTreeSet<_>>().len()
    );
    for (p, l) in &libraries {
        let channel = match (&p.channel, &l.channels_sql) {
            (Some(channel), _) => {
                format!("`{}`", channel.replace("{schema}", "SCHEMA").replace("{*}", "*"))
            }
            (None, Some(_)) if l.wake_on.is_some() => "a channel for each queue".to_owned(),
            (None, Some(_)) => "a computed channel".to_owned(),
            (None, None) => "—".to_owned(),
        };
        out.push_str(&format!(
            "| [{}](#{}) | `{}` | {} | `{}` | {} | {channel} | {} | {} | {} | {} | {} |\n",
            title(p, l),
            l.library.to_lowercase().replace(' ', "-").replace('.', ""),
            p.name,
            l.version.as_ref().map_or_else(|| "a copy of its table".to_owned(), |v| format!("version {v}")),
            p.table,
            lease_end(l),
            if l.late_result.is_some() { "see below" } else { late_result(p.fencing) },
            mark(&l.release),
            mark(&l.retry),
            mark(&l.give_up),
            mark(&l.run_now),
        ));
    }
    out.push_str(
        "\n* **Tested with**: a version means that the library's own client and workers ran against pgwake (`tests/peers/run`). \
         The other tables were made from the library's documentation.\n\
         * **A lease ends**: \"—\" means that the profile names neither a timeout nor heartbeats. The Leases screen shows each lease.\n\
         * **Late result**: after a release, the old worker may still finish the job while a new one runs it. The column says \
         what the library does with that result.\n\
         * **Actions**: \"run\" means that a test runs the library's own operation beside pgwake's and compares the rows. \
         \"read\" means that the statement was only compared with the library's source, and the preview says so. \
         \"—\" means that the action isn't offered.\n\
         * **Cancelled jobs** are counted apart from failed ones. They're retried only by id, or with `job retry --all --cancelled`.\n\
         * **Blocked jobs** wait for something other than time. Run now doesn't start them.\n\
         * **Wake-ups**: pgwake counts them.\n\
         * **Indexes**: pgwake runs no slow query on a large table. It [estimates](large-tables.md) what no index \
         gives. Each section below lists the indexes that make the figures exact.\n",
    );
    out.push_str(&evidence_table(&libraries));
    for (p, l) in &libraries {
        if title(p, l) != l.library {
            continue;
        }
        let mut section = format!("\n## {}\n\n{}", l.library, describe_library(p, l));
        let mut newer = describe_library(p, l);
        for (old, release) in &libraries {
            if release.library == l.library && old.name != p.name {
                let text = describe_library(old, release);
                section.push_str(&differences(&title(old, release), &text, &newer));
                newer = text;
            }
        }
        out.push_str(&section);
    }
    out + GENERATED
}

/// The actions, limits and indexes of one profile.
fn describe_library(p: &Profile, l: &Library) -> String {
    let mut out = String::new();
    for action in JobAction::ALL {
        out.push_str(&describe_action(action.word(), l.action(action)));
    }
    for (state, case, name) in [
        (JobState::Cancelled, ActionCase::RetryCancelled, "retry a cancelled job"),
        (JobState::Blocked, ActionCase::GiveUpBlocked, "give up a blocked job"),
    ] {
        if !l.sources(state).is_empty() && l.case(case) != l.action(case.action()) {
            out.push_str(&describe_action(name, l.case(case)));
        }
    }
    if let Some(version) = &l.source_version {
        out.push_str(&format!("* The actions were compared with the source of version {version}.\n"));
    }
    if let Some(warning) = &l.late_result {
        out.push_str(&format!("* {warning}\n"));
    }
    for (state, why) in &l.unknown {
        let always = if l.sources(*state).is_empty() { "" } else { " always" };
        out.push_str(&format!("* pgwake doesn't{always} show {} jobs: {why}.\n", state.word()));
    }
    for limit in &l.limits {
        out.push_str(&format!("* {limit}\n"));
    }
    if !l.index.is_empty() {
        let of_sources = l.states.values().flatten().filter_map(|source| source.index.as_ref());
        let indexes: BTreeSet<&String> = l.index.values().chain(of_sources).collect();
        out.push_str("\nIndexes for large tables:\n\n```sql\n");
        for index in indexes {
            let fill =
                |text: String, (name, sql): (&String, &String)| text.replace(&format!("{{{name}}}"), sql);
            let table = match p.table.as_str() {
                "*" => "TABLE".to_owned(),
                table if p.has_table_per_queue() => table.to_owned(),
                table => table.replace('*', "PREFIX"),
            };
            let index = l
                .sql
                .iter()
                .fold(index.clone(), fill)
                .replace("{table}", &table)
                .replace("{schema}.", "")
                .replace("{*}", "QUEUE")
                .replace('*', "QUEUE");
            out.push_str(&format!("{index};\n"));
        }
        out.push_str("```\n");
    }
    out
}

/// The lines of an older release's description that the next newer one lacks.
fn differences(title: &str, older: &str, newer: &str) -> String {
    let mut list = String::new();
    for line in older.lines() {
        if line.is_empty() || newer.lines().any(|known| known == line) {
            continue;
        }
        if line.starts_with("create ") {
            list.push_str(&format!("* Index: `{line}`\n"));
        } else if line.trim_start().starts_with('*') {
            list.push_str(&format!("{line}\n"));
        }
    }
    if list.is_empty() {
        return list;
    }
    format!("\n**{title}**, where it differs from the release above:\n\n{list}")
}

/// The library's name. For older releases, also the first one that the profile fits.
fn title(p: &Profile, l: &Library) -> String {
    let keys = serde_json::to_value(l).unwrap();
    match keys["like"].as_str().and_then(|like| p.name.strip_prefix(like)?.strip_prefix('-')) {
        Some(release) => format!("{} {release}", l.library),
        None => l.library.clone(),
    }
}

/// The last line of a page that nobody should edit by hand.
const GENERATED: &str = "\n<!-- Generated. CONTRIBUTING.md says how. -->\n";

/// How an action was compared with the library's own operation.
fn mark(action: &ActionSql) -> &'static str {
    match (action.is_offered(), action.compared) {
        (false, _) => "—",
        (true, Some(Compared::Running)) => "run",
        (true, Some(Compared::Reading)) => "read",
        (true, None) => "not compared",
    }
}

/// A list item for an action: its effect and its exceptions, or why it isn't offered.
fn describe_action(name: &str, action: &ActionSql) -> String {
    let text = match (&action.effect, &action.refuse) {
        (_, Some(why)) => format!("not available: {why}."),
        (Some(effect), None) => effect.clone(),
        (None, None) => "not available.".to_owned(),
    };
    let mut out = format!("* **{}{}**: {text}\n", name[..1].to_uppercase(), &name[1..]);
    out.extend(action.skip.iter().map(|rule| format!("  * A job is left alone if {}.\n", rule.why)));
    out
}

/// What the verdict can know about each library.
fn evidence_table(libraries: &[(&Profile, &Library)]) -> String {
    let mut out = "\n## What pgwake can know\n\n\
         The evidence that each library leaves for [the verdict](verdict.md). Where finished jobs leave none, pgwake has to \
         watch for a while. Where workers leave none, it can't prove that one is dead. Some of it needs a recent version, a \
         certain port or a setting; the sections below say which.\n\n\
         | library | finished jobs | errors | workers | who blocks a job | makes scheduled jobs ready | frees an expired lease |\n\
         |---|---|---|---|---|---|---|\n"
        .to_owned();
    for (p, l) in libraries {
        let sections = serde_json::to_value(l).unwrap();
        let has =
            |name: &str| sections[name].as_array().map_or(!sections[name].is_null(), |all| !all.is_empty());
        let yes = |is: bool| if is { "yes" } else { "no" };
        let has_times = !l.sources(JobState::Done).is_empty() && l.job.finished_at.is_some();
        let may_delete = sections["history"][0]["may_delete"] == true;
        let finished = if may_delete && l.sources(JobState::Done).is_empty() {
            "only failed ones"
        } else {
            yes(has("history") || has_times)
        };
        let in_history = sections["history"].to_string().contains("traceback");
        let workers = match (has("workers"), sections["rescue"]["heartbeat"] == true) {
            (true, _) => "yes",
            (false, true) => "only those with a job",
            (false, false) => "no",
        };
        let rescuer = match sections["rescue"]["by"].as_str() {
            Some("claim") => "the next claim",
            Some("nobody") => "nobody",
            Some(_) => sections["rescue"]["name"].as_str().unwrap_or("maintenance").trim_end_matches(','),
            None => "unknown",
        };
        out.push_str(&format!(
            "| {} | {} | {} | {workers} | {} | {} | {rescuer} |\n",
            title(p, l),
            finished,
            yes(l.job.error.is_some() || in_history),
            yes(has("blocked")),
            sections["mover"]["name"].as_str().unwrap_or("—"),
        ));
    }
    out
}

/// When a library's leases end, if its profile has a rule for all jobs.
fn lease_end(l: &Library) -> &'static str {
    let sections = serde_json::to_value(l).unwrap();
    let rescue = &sections["rescue"];
    if rescue["heartbeat"] == true {
        "when heartbeats stop"
    } else if !rescue["after"].is_null() {
        "after a timeout"
    } else {
        "—"
    }
}

/// What happens when a worker finishes a job that was released.
fn late_result(fencing: Fencing) -> &'static str {
    match fencing {
        Fencing::Token | Fencing::HolderAttempts | Fencing::Ignored => "is ignored",
        Fencing::None | Fencing::May => "may end the new run",
        Fencing::Will => "ends the new run",
    }
}
