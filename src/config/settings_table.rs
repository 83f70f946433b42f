//! Table of all settings in the configuration file: name, explanation, and how to read and write each.

use std::path::PathBuf;
use std::time::Duration;

use clap::ValueEnum;
use clap::builder::PossibleValue;
use serde::Serialize;
use toml::Value;

use super::settings::{HandlerKind, Settings};
use super::validate::{
    budget, command, folder, handler, keep, limit, long_time, share, size, switch, time, whole, word, words,
};
use crate::text::{keep_text, time_text};

pub(super) struct Setting {
    /// TOML table that contains the setting. Empty: top level.
    pub(super) section: &'static str,
    pub(super) key: &'static str,
    pub(super) help: &'static str,
    /// Stores a value, or returns what's wrong with it.
    pub(super) set: fn(&mut Settings, &Value) -> Result<(), String>,
    pub(super) get: fn(&Settings) -> String,
}

/// TOML tables with their explanations, in the order they appear in the example file.
pub(super) const SECTIONS: &[(&str, &str)] = &[
    ("", ""),
    ("thresholds", "Limits. A number beyond its limit needs attention."),
    ("alerts", "When alerts fire and end, and how they reach you."),
    ("sampling", "How pgwake looks at the database."),
    ("fleet", "How `--fleet` looks at many databases."),
    ("history", "What `pgwake metrics` keeps on disk."),
    ("worker", "Workers: the one in the dashboard, and `pgwake work`."),
];

pub(super) fn show<T: Serialize + ?Sized>(value: &T) -> String {
    Value::try_from(value).map(|value| value.to_string()).unwrap_or_default()
}

/// A row: `row!(section, key, help, field path, rule, printer)`.
macro_rules! row {
    ($section:literal, $key:literal, $help:literal, $($field:ident).+, $rule:expr, $show:expr) => {
        Setting {
            section: $section,
            key: $key,
            help: $help,
            set: |s, value| {
                let rule: fn(&Value) -> Result<_, String> = $rule;
                s.$($field).+ = rule(value)?;
                Ok(())
            },
            get: |s| $show(&s.$($field).+),
        }
    };
}

fn seconds(value: &Value) -> Result<f64, String> {
    time(value, "1ms", "168h").map(|t| t.as_secs_f64())
}

fn milliseconds(value: &Value) -> Result<f64, String> {
    seconds(value).map(|s| s * 1e3)
}

pub(super) fn show_seconds(s: &f64) -> String {
    show_time(&Duration::from_secs_f64(*s))
}

fn show_milliseconds(ms: &f64) -> String {
    show_seconds(&(*ms / 1e3))
}

fn show_time(t: &Duration) -> String {
    show(&time_text(*t))
}

fn show_budget(budget: &Option<u64>) -> String {
    budget.map_or_else(|| show("off"), |n| n.to_string())
}

fn show_handler(handler: &Option<HandlerKind>) -> String {
    let name = handler.and_then(|kind| kind.to_possible_value());
    show(name.as_ref().map_or("auto", PossibleValue::get_name))
}

fn show_limit(limit: &Option<Duration>) -> String {
    limit.as_ref().map_or_else(|| show("off"), show_time)
}

fn show_keep(keep: &Option<Duration>) -> String {
    show(&keep_text(*keep))
}

fn show_folder(folder: &Option<PathBuf>) -> String {
    show(&folder.clone().unwrap_or_default())
}

fn show_size(bytes: &u64) -> String {
    show(&format!("{}MB", *bytes as f64 / 1e6))
}

fn count(value: &Value) -> Result<i64, String> {
    whole(value, 1, 1_000_000)
}

fn jobs(value: &Value) -> Result<usize, String> {
    whole(value, 1, 10_000).map(|n| usize::try_from(n).unwrap_or(1))
}

fn interval(value: &Value) -> Result<Duration, String> {
    time(value, "100ms", "1h")
}

fn any_time(value: &Value) -> Result<Duration, String> {
    time(value, "1ms", "168h")
}

#[rustfmt::skip]
pub(super) const SETTINGS: &[Setting] = &[
    row!("", "theme", "Colour theme. `auto` is dark or light, as the terminal is. Your own go into the folder `themes` next to this file.", theme, word, show),
    row!("", "theme_background", "Let a theme draw its own background colour.", theme_background, switch, show),
    row!("", "ascii", "Draw with ASCII characters only, even if the locale has more.", ascii, switch, show),
    row!("", "mouse", "Use the mouse: click rows, tabs, column heads and keys. To select text, hold Shift.", mouse, switch, show),
    row!("", "show_payloads", "Show the payload as soon as a job is opened.", show_payloads, switch, show),
    row!("", "read_only", "Refuse everything that changes the database.", read_only, switch, show),
    row!("thresholds", "oldest_ready", "How long a due job may wait for a worker.", thresholds.oldest_ready_s, seconds, show_seconds),
    row!("thresholds", "queue_usage_warn", "Used share of the server's notification queue that warns.", thresholds.queue_usage_warn, share, show),
    row!("thresholds", "queue_usage_critical", "Used share of the server's notification queue that is critical.", thresholds.queue_usage_critical, share, show),
    row!("thresholds", "claim_success", "Share of claims that must get jobs. Claims that find nothing due don't count.", thresholds.claim_success, share, show),
    row!("thresholds", "recovery_p95", "How long workers may need to reconnect and claim again, p95.",
        thresholds.recovery_p95_s, seconds, show_seconds),
    row!("thresholds", "claim_p99", "How long the statement that claims jobs may take, p99.", thresholds.claim_p99_ms, milliseconds, show_milliseconds),
    row!("thresholds", "long_transaction", "The Sessions screen lists transactions older than this.", thresholds.long_transaction_s, seconds, show_seconds),
    row!("thresholds", "fallback_share", "Share of jobs that may be found without a wake-up.", thresholds.fallback_share, share, show),
    row!("thresholds", "stale", "Numbers older than this are stale.", thresholds.stale_s, seconds, show_seconds),
    row!("thresholds", "listener_transaction", "How long a listening session may have a transaction open.", thresholds.listener_transaction_s, seconds, show_seconds),
    row!("alerts", "bell", "Ring the terminal's bell when an alert fires.", bell, switch, show),
    row!("alerts", "queue_usage_for", "How long the notification queue must be above queue_usage_warn.", thresholds.queue_usage_for_s, seconds, show_seconds),
    Setting {
        section: "alerts",
        key: "broken_for",
        help: "How long other problems must last, such as a locked table. Once set, it also limits a gap between workers.",
        set: |s, value| {
            s.thresholds.broken_for_s = seconds(value)?;
            s.thresholds.is_broken_for_set = true;
            Ok(())
        },
        get: |s| show_seconds(&s.thresholds.broken_for_s),
    },
    row!("alerts", "resolve_after", "An alert ends when its value has been clearly good for this long.", thresholds.resolve_after_s, seconds, show_seconds),
    row!("sampling", "interval", "Pause between two samples.", sampling.interval, interval, show_time),
    row!("sampling", "cap", "Count at most this many jobs in a state, and estimate beyond. \
        Not set by default, or if 10000: `budget` then decides.", sampling.cap, count, show),
    row!("sampling", "leases", "List at most this many leases.", sampling.leases, count, show),
    row!("sampling", "probe_timeout", "Cancel a query that takes longer, 10ms to 8s.",
        sampling.probe_timeout, |v| time(v, "10ms", "8s"), show_time),
    row!("sampling", "slow", "Interval between the expensive queries: why jobs failed, sizes of tables.", sampling.slow_interval, interval, show_time),
    row!("sampling", "by_type", "The selected type's latest jobs come from at least this many of the newest rows.",
        sampling.by_type, count, show),
    row!("sampling", "budget", "Share of the time that sampling may take. Above it, the interval gets longer.", sampling.budget, share, show),
    row!("sampling", "pages", "Pages a second to read of a large table, for figures that no index gives.",
        sampling.pages, count, show),
    row!("fleet", "interval", "Time between two looks at each database, 1s to 1h.",
        fleet.interval, |v| time(v, "1s", "1h"), show_time),
    row!("fleet", "sessions", "Sessions on one server at the same time, 1 to 64. An open dashboard has its own.",
        fleet.sessions, |v| whole(v, 1, 64).map(|n| usize::try_from(n).unwrap_or(1)), show),
    row!("history", "folder", "Folder of the history, such as \"/var/lib/pgwake/history\". Empty: the exporter keeps none.",
        history.folder, folder, show_folder),
    row!("history", "keep", "How long the history of a database is kept, at least 1m.", history.keep, long_time, show_time),
    row!("history", "size", "The most that it may take on disk, such as \"250MB\" or \"2GB\".", history.size, size, show_size),
    row!("worker", "command", "Program and arguments to run for each job, without a shell, as in [\"./job\", \"--flag\"].", handling.command, command, show),
    row!("worker", "handler", "\"exec\" runs the command. \"noop\" and \"simulate\" do no work and are for practice.\n# \"auto\" is the same as \"exec\" if there is a command.", handling.handler, handler, show_handler),
    row!("worker", "job_timeout", "Stop a command that takes longer, or \"off\". That's a failed attempt.", handling.job_timeout, limit, show_limit),
    row!("worker", "queues", "Work only on these queues, as in [\"jobs\", \"billing\"].\n# Empty: the queue that the dashboard shows, and `pgwake work` needs --queue or --profile.", handling.queues, words, show),
    row!("worker", "types", "Run only jobs of these types, as in [\"mail\", \"pdf\"]. Empty: all types.", handling.types, words, show),
    row!("worker", "expect_hidden_jobs", "Row security is meant to give this worker only some jobs, such as one tenant's.\n# Otherwise it warns of that, and `pgwake work --until-empty` exits with 3.", handling.expects_hidden_jobs, switch, show),
    row!("worker", "batch", "Jobs per claim.", worker.batch, jobs, show),
    Setting {
        section: "worker",
        key: "concurrency",
        help: "Jobs that run at the same time. Until it's set, the jobs of your own table run one at a time.",
        set: |s, value| {
            s.worker.concurrency = jobs(value)?;
            s.handling.is_concurrency_set = true;
            Ok(())
        },
        get: |s| show(&s.worker.concurrency),
    },
    row!("worker", "sessions", "Database sessions for work. One is enough for all but the fastest queues.", worker.sessions, |v| whole(v, 1, 16).map(|n| usize::try_from(n).unwrap_or(1)), show),
    row!("worker", "lease", "Length of a lease, 1s to 24h. It's renewed after a third of that.", worker.lease, |v| time(v, "1s", "24h"), show_time),
    Setting {
        section: "worker",
        key: "fallback",
        help: "Look for jobs after this long without a wake-up, 1s to 1h.\n\
               # Until it's set, your own table is looked at every second, as long as no wake-up was heard.",
        set: |s, value| {
            s.worker.fallback = time(value, "1s", "1h")?;
            s.handling.is_fallback_set = true;
            Ok(())
        },
        get: |s| show_time(&s.worker.fallback),
    },
    row!("worker", "debounce", "Wait this long after a wake-up, so that several are answered at once: 100ms to 300ms.", worker.debounce, |v| time(v, "100ms", "300ms"), show_time),
    row!("worker", "eager", "When the queue was idle, start at once after a wake-up.", worker.eager, switch, show),
    row!("worker", "budget", "Check the load of the database after this many jobs, or \"off\".", worker.budget, budget, show_budget),
    row!("worker", "budget_window", "If the load is high, the worker waits for the end of this period.", worker.budget_window, any_time, show_time),
    row!("worker", "keep", "How long finished jobs stay: \"forever\", a time as in \"7d\", or \"0\" to delete each when it's done.", worker.keep, keep, show_keep),
    row!("worker", "grace", "How long running jobs may take to finish when the worker stops.", worker.grace, any_time, show_time),
    row!("worker", "heartbeat",
        "How often the worker reports that it's alive, 1s to 10s. After 15s without a report it counts as dead.\n\
        # A worker that uses the SQL functions gets 60s.",
        worker.heartbeat, |v| time(v, "1s", "10s"), show_time),
    row!("worker", "backoff", "Pause before the first retry of a job. It doubles with each failure.", worker.backoff, any_time, show_time),
    row!("worker", "backoff_max", "Longest pause before a retry.", worker.backoff_max, any_time, show_time),
    row!("worker", "max_expiries", "An outbox message fails when its worker has crashed or lost its connection this often.", worker.max_expiries, count, show),
];
