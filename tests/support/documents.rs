//! Pages of `docs/reference` that are generated from tables in the source.

use std::collections::BTreeSet;

use pgwake::config::Keymap;
use pgwake::config::keys::Scope;
use pgwake::export::metrics::FAMILIES;
use pgwake::model::JobState;
use pgwake::queue::profile::{ActionSql, Compared, Library, Profile, all_builtin};

/// The table of keys, with the names that the configuration file uses.
pub fn keys(keys: &Keymap) -> String {
    let mut out = String::from(
        "# Keys\n\n\
         The last column is the name to use under `[keys]` in the [configuration file](configuration.md).\n\n\
         | key | what it does | name |\n|---|---|---|\n",
    );
    let (replay, others): (Vec<_>, Vec<_>) = keys.iter().partition(|b| b.scope == Scope::Replay);
    for b in others.into_iter().chain(replay) {
        let keys = b.keys.iter().map(|k| format!("`{k}`")).collect::<Vec<_>>().join(" ");
        out += &format!("| {keys} | {} | `{}` |\n", b.help, b.action.name());
    }
    out + GENERATED
}

/// The table of metrics.
pub fn metrics() -> String {
    let mut out = String::from(
        "# Metrics\n\n\
         The metrics that `pgwake metrics` exports to Prometheus. [Monitoring](../verdict.md#page-through-prometheus) says how to set it up.\n\n\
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
    let libraries: Vec<(&Profile, &Library)> = all.iter().filter_map(|p| Some((p, p.library()?))).collect();
    let mut names: BTreeSet<_> =
        libraries.iter().map(|(_, l)| l.library.trim_end_matches(" inbox")).collect();
    names.remove("awa");
    let mut table = String::new();
    let mut sections = String::new();
    for (p, l) in &libraries {
        if newer_release(p, l).is_some() {
            continue;
        }
        table += &table_row(p, l);
        sections += &format!("* **{}**: {}", l.library, introduce(p, l));
        let older =
            libraries.iter().filter(|(old, release)| release.library == l.library && old.name != p.name);
        let older: Vec<String> = older.map(|(old, _)| format!("`{}`", old.name)).collect();
        if !older.is_empty() {
            sections += &format!(" Older releases: {}.", older.join(", "));
        }
        sections += "\n";
    }
    format!(
        "# Queue libraries\n\n\
         pgwake finds the tables of {} queue libraries by itself, in any schema. It also reads awa, but not the storage \
         that awa uses by default. It changes jobs the way the library does, and \
         never adds or runs any. For a table that isn't listed here, see [your own table](../your-own-table.md).\n\n\
         | library | `--profile` | tested with | release | retry | give up | run now | search | schedules | claim success | times of ended jobs | errors | workers |\n\
         |---|---|---|---|---|---|---|---|---|---|---|---|---|\n\
         {table}\n\
         * **Tested with**: a version means that the tests run the library's own client and workers, unless it says otherwise.\n\
         * **Actions**: \"yes\" means that a test runs the action on the real library, and compares the rows with those of the \
         library's own operation, if it has one. \"From its source\" means that it was only compared with the library's code. \
         After a \"no\", pgwake says why if you try.\n\
         * **Search**: whether [`--find order=4711`](../find-a-job.md) reads the library's default payloads.\n\
         * **Schedules**: whether pgwake reads the library's recurring jobs.\n\
         * **Claim success** is [an estimate](claims-and-reconnects.md#claim-success) that needs `pg_stat_statements`. \
         \"with one queue\" means that several queues also need `pg_stat_statements.track = all`.\n\
         * **The last three** are evidence for [the verdict](../verdict.md). Without the times, pgwake has to watch for a while. \
         Without a record of workers, it can't see that one has fallen silent.\n\n\
         An action's preview, or `--dry-run`, says exactly what it does. `pgwake doctor` prints the indexes that make the figures \
         of a [large table](../large-tables.md) exact.\n\n\
         If a database has several kinds of queues, give `--profile` or `--queue` to a command that changes jobs.\n\n\
         ## Each library\n\n\
         **`pgwake profile show NAME` lists what pgwake can't see in a library**, under `limits`. It needs no database.\n\n\
         {sections}{GENERATED}",
        names.len()
    )
}

fn table_row(p: &Profile, l: &Library) -> String {
    let keys = serde_json::to_value(l).unwrap();
    let keeps_done = !l.sources(JobState::Done).is_empty();
    let ended = if keys["history"][0]["may_delete"] == true && !keeps_done {
        "only of failed ones"
    } else if !keys["history"][0].is_null() || keeps_done && l.job.finished_at.is_some() {
        "if they're kept"
    } else {
        "no"
    };
    let claims = if keys["claim"]["unknown"].is_string() {
        "no"
    } else if keys["claim"]["shared_by"].is_string() {
        "with one queue"
    } else {
        "yes"
    };
    let workers = if !keys["workers"].is_null() {
        "yes"
    } else if keys["rescue"]["heartbeat"] == true {
        "only those with a job"
    } else {
        "no"
    };
    let mut tested = l.version.clone().unwrap_or_else(|| copy_of(&p.name));
    if let Some(source) = keys["source_version"].as_str().filter(|source| *source != tested) {
        tested += &format!("; compared with the source of {source}");
    }
    format!(
        "| {} | `{}` | {tested} | {} | {} | {} | {claims} | {ended} | {} | {workers} |\n",
        l.library,
        p.name,
        [&l.release, &l.retry, &l.give_up, &l.run_now].map(mark).join(" | "),
        search(&p.name),
        if keys["recurring"][0].is_null() || keys["recurring"][0]["only_halted"] == true {
            "no"
        } else {
            "yes"
        },
        if l.job.error.is_some() { "yes" } else { "no" },
    )
}

fn copy_of(profile: &str) -> String {
    let release = match profile {
        "db-scheduler" => "16.7",
        "jobrunr" => "9.0",
        "quartz" => "2.5",
        "spring-modulith" => "2.1",
        "hangfire" => "1.8.24 with Hangfire.PostgreSql 1.21.1",
        "cap" | "cap-received" => "8.4.1",
        _ => return "a copy of its table".to_owned(),
    };
    format!("a copy of its table; {release} (not run by the tests)")
}

/// A profile doesn't say which format its library writes by default.
fn search(profile: &str) -> &'static str {
    match profile {
        "db-scheduler" => "no, unless it's set to JSON",
        "dbos" => "no in Python, which pickles them",
        "quartz" => "yes, but in Java only strings",
        "hangfire" | "jobrunr" => "yes, in arguments that are objects",
        _ => "yes",
    }
}

/// Where a library keeps its jobs, and who frees their leases.
fn introduce(p: &Profile, l: &Library) -> String {
    let mut out = if p.table == "*" { "Any table name".to_owned() } else { format!("Table `{}`", p.table) };
    if let Some(channel) = &p.channel {
        out += &format!(", channel `{}`", channel.replace("{schema}", "SCHEMA").replace("{*}", "*"));
    }
    let rescue = &serde_json::to_value(l).unwrap()["rescue"];
    match (rescue["by"].as_str(), rescue["name"].as_str()) {
        _ if p.name == "quartz" => {
            out += ". A dead worker's jobs are dropped, unless they request recovery"
        }
        (Some("claim"), _) => out += ". The next claim takes a job whose lease has ended",
        (Some("nobody"), _) => out += ". Nothing frees a dead worker's jobs",
        (_, Some(name)) => {
            out += &format!(". A dead worker's jobs wait for {}", name.trim_end_matches(','))
        }
        _ => {}
    }
    if p.name == "hangfire" {
        out += ". Npgsql's pool closes idle connections, which may count as reconnects";
    }
    out + "."
}

/// The profile of the same library that this one starts from.
fn newer_release(p: &Profile, l: &Library) -> Option<Profile> {
    let keys = serde_json::to_value(l).unwrap();
    all_builtin().into_iter().find(|newer| keys["like"] == newer.name.as_str() && newer.name != p.name)
}

/// The last line of a page that nobody should edit by hand.
const GENERATED: &str = "\n<!-- Generated. CONTRIBUTING.md says how. -->\n";

/// How an action was compared with the library's own operation.
fn mark(action: &ActionSql) -> &'static str {
    match (action.is_offered(), action.compared) {
        (false, _) => "no",
        (true, Some(Compared::Running)) => "yes",
        (true, Some(Compared::Reading)) => "yes, from its source",
        (true, None) => "yes, unchecked",
    }
}
