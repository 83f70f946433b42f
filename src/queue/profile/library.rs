//! Profiles of other libraries' tables. pgwake shows their jobs, and changes them only the way the library itself does.
//!
//! Instead of naming columns, such a profile gives SQL expressions over `t`, a row of the job table. Quoted names,
//! computed states, one table per state, and leases by heartbeat or advisory lock therefore need no special code. Any
//! string may use placeholders: `{schema}` is the quoted schema, `{schema_name}` the schema escaped for a literal,
//! `{schema_literal}` the quoted schema escaped for a literal, `{table}` the qualified table, `{*}` the text matched by
//! `*` in the table name, `{now}` the server's time in the form that the table uses, `{zone}` the name of its zone, and
//! `{rescue_after}` the interval `rescue.after`.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize};

use super::absent::{given, is_absent, no_text, no_time};
use super::claim::{ClaimKeys, ClaimPatterns};
use super::sections::{
    ArgumentsSql, BlockedSql, HistorySql, JobLogSql, LookupSql, PollSql, RecurringSql, SchemaVersionSql,
    SessionsSql, WorkersSql,
};
use super::{ActionSql, Column, Partner, UndoSql};
use crate::model::{Counting, Fencing, JobState, Rescue, Served, Trouble};
use crate::text::{clean, columns_of_row, quote_literal, time_text};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Library {
    // The first four fields are moved into the [`Profile`] after parsing.
    #[serde(default, skip_serializing)]
    pub(in crate::queue) name: String,
    #[serde(default, skip_serializing)]
    pub(in crate::queue) schema: String,
    #[serde(default, skip_serializing)]
    pub(in crate::queue) table: String,
    #[serde(skip_serializing)]
    pub(in crate::queue) channel: Option<String>,
    pub(in crate::queue) fencing: Option<Fencing>,
    #[serde(default = "application")]
    pub library: String,
    /// The built-in profile that this one starts from.
    pub(in crate::queue) like: Option<String>,
    /// The profile's name in `[limits]`, which the name of a queue may differ from. It's set when a table is found.
    #[serde(skip)]
    pub(in crate::queue) profile_name: String,
    /// The library version whose client and worker the profile was tested with. `None`: based on documentation only.
    pub version: Option<String>,
    /// The library version whose source the actions were compared with.
    pub source_version: Option<String>,
    /// A warning about late results, if `fencing` doesn't tell the whole story.
    pub late_result: Option<String>,
    /// Exact names of columns that distinguish the library's table from other tables with the same name.
    #[serde(default)]
    pub has: Vec<String>,
    /// Columns that the table must not have, because they came with a later release. An entry with a type, such as
    /// `due bigint`, rules out only that type.
    #[serde(default)]
    pub(in crate::queue) lacks: Vec<String>,
    /// The columns of the job table that the actions were compared with, besides those in `has`. Empty: no column is judged.
    #[serde(default)]
    pub compared_columns: Vec<String>,
    /// The columns that the application has added, as the configuration lists them.
    #[serde(skip)]
    pub(in crate::queue) own_columns: Vec<String>,
    /// Alternatives: the first one that fits the schema and the role is used.
    #[serde(default)]
    pub(in crate::queue) schema_version: Vec<SchemaVersionSql>,
    /// A second table whose name doesn't follow from that of the job table. It's `{partner}` and `{partner_literal}`.
    pub(in crate::queue) partner: Option<Partner>,
    /// The time zone of `timestamp without time zone` columns.
    pub zone: Option<String>,
    /// A column that never holds a future time, by default `job.created_at`. Its type or values may overrule `zone`.
    pub(in crate::queue) zone_by: Option<String>,
    /// Whether `zone` is from the configuration, so that no other zone replaces it.
    #[serde(skip)]
    pub(in crate::queue) is_zone_configured: bool,
    /// A table with up to this many rows is read whole if it has no index, however often that takes.
    pub(in crate::queue) scan_up_to: Option<u32>,
    /// Whether to look for rows that are in none of the states.
    pub(in crate::queue) other_states: Option<bool>,
    /// Every value that the library has for `job.status`, also those that no state counts.
    #[serde(default)]
    pub state_words: Vec<String>,
    /// The condition for rows in any state, if there's a simpler one than those of the states.
    #[serde(skip)]
    pub(in crate::queue) known_rows: Option<String>,
    /// States whose counts are exact only while no row is in an unknown state.
    #[serde(skip)]
    pub(in crate::queue) doubtful: Vec<JobState>,
    /// Whether nothing is known to mark a running job, so that row locks are the leases.
    #[serde(skip)]
    pub(in crate::queue) holds_by_lock: bool,
    /// Whether only pgwake's worker holds jobs by a row lock, because the table has a word or a column for the application's.
    #[serde(skip)]
    pub(in crate::queue) only_drain_locks_rows: bool,
    /// The unfinished rows that have an error, and are in no state because nobody knows whether they're tried again. They count
    /// as failures, and as no job.
    #[serde(skip)]
    pub(in crate::queue) left_behind: Option<RowSource>,
    /// The application doesn't retry a job with so many attempts, unless it has a limit of its own. Its row may still wait.
    #[serde(skip)]
    pub(in crate::queue) attempt_limit: Option<u32>,
    /// Whether running and failed jobs that nothing marks are counted among the ready ones.
    #[serde(skip)]
    pub(in crate::queue) counts_unmarked: bool,
    #[serde(skip)]
    pub(in crate::queue) unknown_times: UnknownTimes,
    /// A query that returns one channel name per row, the main channel first. For libraries that compute channel names
    /// or use one channel per queue.
    pub channels_sql: Option<String>,
    /// Accepted for earlier profiles, and without effect.
    #[serde(skip_serializing)]
    pub(in crate::queue) payload_sent_at: Option<String>,
    /// Named pieces of SQL, which any string may use as `{name}`. A piece may use placeholders, but no other piece.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub sql: BTreeMap<String, String>,
    #[serde(default)]
    pub job: JobSql,
    /// All that fit the schema are searched.
    #[serde(default)]
    pub(in crate::queue) arguments: Vec<ArgumentsSql>,
    /// The row sources for each of the library's states. No row may belong to two states.
    #[serde(deserialize_with = "read_states")]
    pub states: BTreeMap<JobState, Vec<RowSource>>,
    #[serde(default = "LeaseSql::without_columns")]
    pub lease: LeaseSql,
    /// Alternatives: the first one that fits the schema and has its index is used.
    #[serde(default)]
    pub(in crate::queue) history: Vec<HistorySql>,
    /// Alternatives: the first one that fits the schema is used.
    #[serde(default)]
    pub(in crate::queue) job_log: Vec<JobLogSql>,
    /// Alternatives, as for `job_log`.
    #[serde(default)]
    pub(in crate::queue) recurring: Vec<RecurringSql>,
    pub(in crate::queue) workers: Option<WorkersSql>,
    /// Whether a running worker always has a session, so that missing sessions are evidence.
    #[serde(default)]
    pub(in crate::queue) keeps_connection: bool,
    pub(in crate::queue) claim: Option<ClaimKeys>,
    /// How the name of the function begins with which workers claim, in lower case.
    pub(in crate::queue) claim_function: Option<String>,
    /// Whether workers hold jobs by advisory locks, so that the end of a session frees them.
    #[serde(default)]
    pub(crate) has_advisory_locks: bool,
    pub(in crate::queue) poll: Option<PollSql>,
    /// The name of the current leader, in a library whose running workers always elect one.
    pub(in crate::queue) leader: Option<LookupSql>,
    /// A reason, while the library keeps its jobs in tables that the profile doesn't describe.
    pub(in crate::queue) elsewhere: Option<LookupSql>,
    /// The names in the library's own list of queues, one in each row.
    pub(in crate::queue) queue_list: Option<LookupSql>,
    /// Seconds since a person last gave up a job, in a library that moves such jobs to another table.
    pub(in crate::queue) last_give_up: Option<LookupSql>,
    /// When the job `t` was first tried, in a library that sets its creation anew at each retry.
    pub(in crate::queue) first_try: Option<LookupSql>,
    /// Replaces `job.waits_since`, where its `only_if` allows a look at another table.
    pub(in crate::queue) exact_wait: Option<LookupSql>,
    /// The schema in which the functions of the table's indexes expect to find other functions.
    pub(in crate::queue) index_schema: Option<LookupSql>,
    /// Alternatives, as for `history`.
    #[serde(default)]
    pub(in crate::queue) blocked: Vec<BlockedSql>,
    pub(in crate::queue) mover: Option<MoverSql>,
    pub(in crate::queue) rescue: Option<Rescue>,
    pub(in crate::queue) sessions: Option<SessionsSql>,
    /// Whether each new job that is due sends a wake-up.
    #[serde(default)]
    pub(in crate::queue) always_wakes: bool,
    /// Whether the library inserts a row for each retry.
    #[serde(default)]
    pub(in crate::queue) retry_adds_row: bool,
    /// Whether a failed job may be retried as a new one, with nothing to show that it has failed.
    #[serde(default)]
    pub(in crate::queue) hides_retries: bool,
    /// `None`: a worker serves a queue if the rows name one, and else the table.
    pub(in crate::queue) workers_serve: Option<Served>,
    pub pauses: Option<PausesSql>,
    #[serde(default)]
    pub release: ActionSql,
    #[serde(default)]
    pub retry: ActionSql,
    #[serde(default)]
    pub give_up: ActionSql,
    #[serde(default)]
    pub run_now: ActionSql,
    /// Its SQL has the job's new due time as `pgwake_new_due`, and in the table's zone as `pgwake_local_due`. `None`: that's refused.
    pub(crate) postpone: Option<ActionSql>,
    /// Revives a cancelled job. `None`: `retry` does.
    pub retry_cancelled: Option<ActionSql>,
    /// Gives one more attempt to a waiting job that has had its `attempt_limit`.
    #[serde(skip)]
    pub(in crate::queue) retry_at_limit: Option<ActionSql>,
    /// Gives up a blocked job. `None`: `give_up` does.
    pub give_up_blocked: Option<ActionSql>,
    /// Gives up a running job. `None`: that's refused.
    pub give_up_running: Option<ActionSql>,
    /// Runs a blocked job whose key is free. `None`: that's refused.
    pub(crate) run_now_blocked: Option<ActionSql>,
    /// The due time as it's stored, if `job.run_at` replaces one that isn't set.
    #[serde(skip)]
    pub(in crate::queue) stored_due: Option<String>,
    pub(in crate::queue) undo: Option<UndoSql>,
    /// Which failed jobs the library doesn't keep by default, as a remark in brackets.
    pub(in crate::queue) deletes_failed: Option<String>,
    /// Whether done jobs are deleted by default, although the table has that state.
    #[serde(default)]
    pub(in crate::queue) deletes_done: bool,
    /// When the library deletes jobs that were given up, as a sentence without its full stop.
    pub(in crate::queue) deletes_given_up: Option<String>,
    /// Functions of the library that the actions call, with the types of their arguments.
    #[serde(default)]
    pub calls: Vec<String>,
    /// Tables that those functions change with statements that they build, so that their bodies don't name them.
    #[serde(default)]
    pub(in crate::queue) calls_change: Vec<String>,
    /// The payload of the notification that wakes workers after a job became ready: an SQL expression over `g`, the job
    /// before the change. Without `g`, it also works for a wake-up sent by hand.
    pub wake: Option<String>,
    /// The channel of that notification, also an SQL expression over `g`; by default the queue's channel.
    pub wake_on: Option<String>,
    /// States that the table doesn't record, each with the reason. Their counts are unknown, not zero.
    /// For a state whose sources all have an `only_if`, this applies where none of them fits.
    #[serde(default)]
    pub unknown: BTreeMap<JobState, String>,
    /// The index to suggest when a figure lacks one: `ready = "create index …"`. See [`Library::index_for`].
    #[serde(default)]
    pub index: BTreeMap<String, String>,
    /// Known limitations, for the documentation.
    #[serde(default)]
    pub limits: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JobSql {
    /// Empty: the table's key.
    #[serde(default)]
    pub id: String,
    /// The condition that finds the job through an index; `{id}` stands for the id as text.
    #[serde(default)]
    pub by_id: String,
    /// The library's own word for the job's state.
    pub status: Option<String>,
    pub queue: Option<String>,
    pub kind: Option<String>,
    #[serde(default = "no_time")]
    pub run_at: String,
    /// Since when a ready job has waited. Where it's null, that's `run_at`. It decides neither state nor order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waits_since: Option<String>,
    /// The condition that the library has put off a ready job's `run_at`, and nothing says since when the job has waited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_put_off: Option<String>,
    pub attempts: Option<String>,
    pub max_attempts: Option<String>,
    #[serde(default, skip_serializing_if = "Counting::is_default")]
    pub attempts_count: Counting,
    /// Number of leases that ended without a result, if attempts don't include them.
    pub expiries: Option<String>,
    pub created_at: Option<String>,
    /// When the job's last attempt started.
    pub started_at: Option<String>,
    /// When the row last changed. Without `started_at`, it's a hint at the start of a run.
    pub updated_at: Option<String>,
    /// The last sign of life that a worker wrote into the row of a running job.
    pub heartbeat_at: Option<String>,
    /// Where `started_at` is missing or null: the start of a job, but only while it's running.
    #[serde(skip)]
    pub running_since: Option<String>,
    /// In a table whose rows are rescheduled: an array of the parts of a `LastRun`.
    #[serde(skip)]
    pub last_run: Option<String>,
    /// Seconds that this job may run; null if it has no limit of its own.
    pub timeout: Option<String>,
    /// Whether a running job's worker would hold a lock in the database, and nobody does.
    pub has_lost_lock: Option<String>,
    /// Whether the worker of a running job now claims only as a newer process.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub has_successor: Option<String>,
    pub finished_at: Option<String>,
    /// When a job was cancelled. By default `finished_at`.
    #[serde(skip)]
    pub cancelled_at: Option<String>,
    pub error: Option<String>,
    /// The worker that ran a job that isn't running any more. By default `lease.holder`.
    pub worker: Option<String>,
    pub payload: Option<String>,
    /// Whether a part of the payload is encrypted or encoded, so that a search can't read it.
    pub is_encrypted: Option<String>,
    pub key: Option<String>,
    /// What a blocked job waits for, such as `its concurrency key mail`.
    pub waits_for: Option<String>,
    /// Whether a failed job was given up by a person, in a table that has no state for cancelled jobs.
    pub given_up: Option<String>,
    /// Whether the last attempt of a waiting job failed. By default: it has attempts, and an error if the table has one.
    pub has_failed: Option<String>,
    /// When that was. By default `started_at`.
    pub failed_at: Option<String>,
    /// Earlier runs of a running job that ended without a result. By default `expiries`.
    pub lost_runs: Option<String>,
    /// The holder of the run before a running job's current one, if a worker gets a new name with each start.
    pub previous_holder: Option<String>,
    /// Why no worker can ever claim a ready job; null if one can.
    pub unclaimable: Option<String>,
}

/// The process that makes scheduled jobs ready.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct MoverSql {
    pub name: String,
    /// Its role in `workers`.
    pub role: Option<String>,
    /// Whether `run_now` makes an overdue job ready without it.
    #[serde(default)]
    pub run_now_moves: bool,
    /// The jobs that it moves. By default the scheduled ones.
    #[serde(default)]
    pub rows: Vec<RowSource>,
    /// Whether `rows` has jobs that don't exist yet, and so don't count as scheduled.
    #[serde(default)]
    pub has_recurring: bool,
}

/// Rows of a state. A profile may give only the condition, or several sources if each has its own index.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RowSource {
    /// A FROM list in which the job is `t`; `None`: the job table alone.
    pub from: Option<String>,
    #[serde(rename = "where", default = "all_rows")]
    pub condition: String,
    /// The due time, if the index is ordered by something other than `run_at`.
    pub due: Option<String>,
    /// An indexed ORDER BY expression, oldest job first. Lists of failed and done jobs use it in reverse.
    pub order: Option<String>,
    /// Replaces `job.by_id`, if the rows of `from` have ids of another kind.
    pub by_id: Option<String>,
    /// The index to suggest for this state, if it depends on `only_if`. It replaces those of `[index]`.
    pub index: Option<String>,
    /// A condition on the catalog. Where it's false, the source is dropped.
    pub only_if: Option<String>,
}

fn all_rows() -> String {
    "true".to_owned()
}

fn read_states<'de, D: Deserializer<'de>>(
    states: D,
) -> Result<BTreeMap<JobState, Vec<RowSource>>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Rows {
        // Many is first, because serde would also read an array as the fields of a struct.
        Many(Vec<Rows>),
        Where(String),
        From(RowSource),
    }
    fn sources(rows: Rows) -> Vec<RowSource> {
        match rows {
            Rows::Many(all) => all.into_iter().flat_map(sources).collect(),
            Rows::Where(condition) => vec![RowSource { condition, ..RowSource::default() }],
            Rows::From(source) => vec![source],
        }
    }
    let states = BTreeMap::<JobState, Rows>::deserialize(states)?;
    Ok(states.into_iter().map(|(state, rows)| (state, sources(rows))).collect())
}

/// The lease of a running job, each field an SQL expression over `t`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LeaseSql {
    #[serde(default = "no_text")]
    pub holder: String,
    /// The time from which another worker may take the job; null: never.
    #[serde(default = "no_time")]
    pub until: String,
    /// Differs between two leases of the same job.
    #[serde(default = "no_text")]
    pub token: String,
    /// An indexed ORDER BY expression that sorts leases by `until`.
    pub order: Option<String>,
}

impl LeaseSql {
    pub(super) fn without_columns() -> Self {
        Self { holder: no_text(), until: no_time(), token: no_text(), order: None }
    }
}

/// Stands for the library of a table that has none.
const APPLICATION: &str = "the application";

fn application() -> String {
    APPLICATION.to_owned()
}

/// Why times aren't known.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::queue) struct UnknownTimes {
    pub due: Option<Trouble>,
    pub lease_end: Option<Trouble>,
}

impl UnknownTimes {
    pub(in crate::queue) fn no_lease_end() -> Trouble {
        Trouble::NotApplicable("the table doesn't say when a lease ends".to_owned())
    }
}

/// SQL for queues that a person has paused. In a profile without `job.queue`, the kind is the queue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PausesSql {
    pub table: String,
    /// A condition on the catalog. Where it's false, the queue has no pauses.
    pub only_if: Option<String>,
    /// Selects each paused queue's name, when it was paused (may be null), and by whom (may be empty).
    pub list: String,
    /// Selects the kinds that are paused in every queue, with the same columns as `list`.
    pub kinds: Option<String>,
    /// Pauses the queue `$1` in the name of `$2`, and returns a row if that changed anything. Empty: not offered.
    #[serde(default)]
    pub pause: String,
    /// Resumes the queue or kind `$1`, and returns a row if that changed anything. Empty: not offered.
    #[serde(default)]
    pub resume: String,
    /// Why `pause` or `resume` isn't offered, and what to do instead.
    pub refuse: Option<String>,
}

impl Library {
    pub(super) fn of_application() -> Self {
        Self { library: application(), ..Self::default() }
    }

    pub(in crate::queue) fn is_of_application(&self) -> bool {
        self.library == APPLICATION
    }

    pub(in crate::queue) fn shows_other_states(&self) -> bool {
        let has_words = self.is_of_application() || !self.state_words.is_empty();
        self.other_states.unwrap_or(has_words && self.job.status.is_some())
    }

    /// Spares the search for rows in no state, if the type of the state's column allows only known words.
    pub(in crate::queue) fn note_allowed_states(&mut self, column: &Column) {
        let is_closed = column.not_null && !column.labels.is_empty();
        if is_closed && column.labels.iter().all(|word| self.state_words.contains(word)) {
            self.other_states.get_or_insert(false);
        }
    }

    pub(in crate::queue) fn due_time(&self) -> Option<&String> {
        given(&self.job.run_at)
    }

    pub(in crate::queue) fn lease_end(&self) -> Option<&String> {
        given(&self.lease.until)
    }

    /// Sentences that say so, if a lease's end is only the time of its claim plus a limit that the application may have raised.
    pub(in crate::queue) fn assumed_lease_end(&self) -> Option<String> {
        let rescue = self.rescue.as_ref()?;
        // An end that's the earlier of a missed heartbeat and a stored deadline proves no death, so it lacks `heartbeat`.
        let reads_heartbeat =
            columns_of_row(self.lease_end()?).iter().any(|name| name.contains("heartbeat"));
        if rescue.heartbeat || reads_heartbeat {
            return None;
        }
        Some(format!(
            "The limit of a lease is only assumed ({}, {}). To confirm or correct it, set rescue_after in [limits.{}].",
            time_text(Duration::from_secs(rescue.after?)),
            clean(rescue.assumed.as_ref()?),
            self.profile_name,
        ))
    }

    pub(in crate::queue) fn lease_holder(&self) -> Option<&String> {
        given(&self.lease.holder)
    }

    /// Whether its times may lack a zone.
    pub(in crate::queue) fn has_zone(&self) -> bool {
        self.zone.is_some() || self.zone_by.is_some()
    }

    /// The name of the column that shows the zone.
    pub(in crate::queue) fn zone_column(&self) -> Option<&str> {
        let created = self.job.created_at.as_deref().and_then(|sql| sql.strip_prefix("t."));
        self.zone_by.as_deref().or(created.map(|name| name.trim_matches('"')))
    }

    /// Makes everything unknown that depends on a time in the table.
    pub(in crate::queue) fn forget_times(&mut self, why: &str) {
        if let Some(Trouble::Skipped(earlier)) = &self.unknown_times.due {
            for reason in self.unknown.values_mut().filter(|reason| *reason == earlier) {
                why.clone_into(reason);
            }
        }
        let by_time =
            self.states.iter().filter(|(_, rows)| rows.iter().any(|row| row.condition.contains("now()")));
        self.unknown.extend(by_time.map(|(state, _)| (*state, why.to_owned())));
        let trouble = Trouble::Skipped(why.to_owned());
        self.unknown_times = UnknownTimes { due: Some(trouble.clone()), lease_end: Some(trouble) };
        let job = &mut self.job;
        (job.created_at, job.started_at, job.finished_at, job.failed_at) = (None, None, None, None);
        (self.lease.until, self.lease.order, self.mover) = (no_time(), None, None);
        job.running_since = None;
        job.has_lost_lock = None;
        job.has_successor = None;
        job.updated_at = None;
        job.cancelled_at = None;
        job.heartbeat_at = None;
        self.first_try = None;
        self.history.clear();
        self.recurring.clear();
        // Both judge workers by their heartbeats.
        self.workers = None;
        self.blocked.clear();
        self.leader = None;
    }

    /// An `[index]` section that suggests the same index for every figure.
    pub(in crate::queue) fn one_index(sql: &str) -> BTreeMap<String, String> {
        ["ready", "scheduled", "running", "failed"].map(|key| (key.to_owned(), sql.to_owned())).into()
    }

    /// The sources of a state's rows; empty if the library keeps no such rows.
    pub fn sources(&self, state: JobState) -> &[RowSource] {
        self.states.get(&state).map_or(&[], Vec::as_slice)
    }

    /// The payload of a wake-up sent by hand; `None` if workers expect it to name a job or a queue.
    pub fn manual_wake_payload(&self) -> Option<&str> {
        self.wake.as_deref().filter(|w| self.wake_on.is_none() && !w.contains("g."))
    }

    /// The server's time in the form that the table uses.
    pub fn now(&self) -> String {
        match &self.zone {
            Some(zone) => format!("(now() at time zone {})", quote_literal(zone)),
            None => "now()".to_owned(),
        }
    }

    /// Converts a timestamp from the table to `timestamptz`.
    pub fn to_timestamptz(&self, time: &str) -> String {
        match &self.zone {
            Some(zone) if !is_absent(time) => format!("(({time}) at time zone {})", quote_literal(zone)),
            _ => format!("({time})::timestamptz"),
        }
    }

    /// The index to suggest for a figure. Falls back to the index for the figure's job state.
    pub fn index_for(&self, figure: &str) -> Option<&String> {
        let state = match figure {
            "expired" | "leases" => "running",
            "oldest" => "ready",
            "next" | "blocked" => "scheduled",
            "cancelled" => "failed",
            _ => figure,
        };
        let own = JobState::from_word(figure).or(JobState::from_word(state));
        let of_source =
            own.and_then(|state| self.sources(state).iter().find_map(|source| source.index.as_ref()));
        of_source.or_else(|| self.index.get(figure)).or_else(|| self.index.get(state))
    }

    /// A view or a foreign table can't have an index. A profile may still suggest one on the table behind it.
    pub(in crate::queue) fn forget_indexes_on(&mut self, relation: &str) {
        let target = format!(" on {relation} ");
        self.index.retain(|_, sql| !sql.contains(&target));
        for source in self.states.values_mut().flatten() {
            source.index.take_if(|sql| sql.contains(&target));
        }
    }

    pub(in crate::queue) fn claim_patterns(&self, table: &str) -> ClaimPatterns {
        ClaimPatterns::new(self.claim.as_ref(), self.claim_function.as_deref(), table)
    }

    pub(in crate::queue) fn why_claims_are_unknown(&self) -> Option<&str> {
        // A profile with a function may have inherited the reason.
        if self.claim_function.is_some() { None } else { self.claim.as_ref()?.unknown.as_deref() }
    }

    pub(super) fn problem(&self) -> Option<String> {
        if self.library.is_empty() || clean(&self.library) != self.library {
            return Some("library: must be a plain, non-empty name".to_owned());
        }
        if !self.job.by_id.is_empty() && !self.job.by_id.contains("{id}") {
            return Some("job.by_id: must contain {id}".to_owned());
        }
        if let Some(unknown) = self.index.keys().find(|k| !INDEXED.contains(&k.as_str())) {
            return Some(format!("index.{unknown}: not one of {}", INDEXED.join(", ")));
        }
        if self.history.iter().any(|history| !history.select.contains("$1")) {
            return Some("history.select: must end with limit $1".to_owned());
        }
        self.action_problem().or_else(|| self.state_problem()).or_else(|| self.claim.as_ref()?.problem())
    }

    fn state_problem(&self) -> Option<String> {
        JobState::ALL.into_iter().find_map(|state| {
            let (word, is_needed) = (state.word(), matches!(state, JobState::Ready | JobState::Running));
            match (self.sources(state).is_empty(), self.unknown.contains_key(&state)) {
                (false, true) if self.sources(state).iter().any(|source| source.only_if.is_none()) => {
                    Some(format!("unknown.{word}: remove it, because states.{word} is set"))
                }
                (true, false) if is_needed => {
                    Some(format!("states.{word}: missing; add it, or say why under unknown.{word}"))
                }
                _ => None,
            }
        })
    }
}

/// Keys of `[index]`: figures that may lack an index.
const INDEXED: &[&str] = &[
    "ready",
    "scheduled",
    "running",
    "expired",
    "failed",
    "cancelled",
    "blocked",
    "oldest",
    "next",
    "leases",
    "history",
    "blockers",
    "mover",
];
