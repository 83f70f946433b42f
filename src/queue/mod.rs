//! Reads and changes the tables that hold jobs. All SQL on them is here.
//!
//! **For an embedder:** a [`Job`], and the [`profile`] of its table. The rest is internal.
//!
//! Opening a queue never changes its profile. The `Queue` owns what the database has shown: the channels, the settled layout, and the
//! SQL from which all reads and actions are built. So `Profile::is_written_in_sql`, `Queue::is_watched_through_sql` and
//! `Queue::has_fast_claim` are three questions.
//!
//! Times are compared by the server's clock only.
//! Each folder has one job, and its `mod.rs` lists what it offers. All may use `profile` (what describes a table), `statement` (builds
//! and runs one), `sql` (shared pieces of statements), `plans` and `row_security`.
//!
//! | folder | job | may also use |
//! |---|---|---|
//! | `discover` | lists, recognizes and opens queues | `observe` |
//! | `observe` | every read for figures, lists and evidence | |
//! | `act` | release, retry, give up, run now, pause | `observe` |
//! | `work` | enqueue, claim, finish, heartbeats, pruning | |
//! | `schema` | migrations and roles | |
//! | `faults` | trouble for throwaway servers | any |
//!
//! `tests/offline/layers.rs` checks this, also for methods of `Queue` and stored statements. The sampler uses none of the four
//! folders that write. The worker uses nothing from `discover/recognize`, though opening a queue does.

mod act;
mod discover;
mod faults;
mod local_reports;
mod mark;
mod observe;
mod own_schema;
mod plans;
pub mod profile;
mod row_security;
mod schema;
mod sql;
mod statement;
mod work;

use std::sync::Arc;

pub(crate) use act::*;
pub(crate) use discover::*;
pub(crate) use local_reports::{LocalReport, LocalReports};
pub(crate) use observe::*;
pub(crate) use own_schema::WATCH;
pub(crate) use row_security::HIDDEN_FROM_CLAIMS;
pub(crate) use schema::{OpenFunctions, Recognized};
pub(crate) use sql::SentRows;
pub(crate) use work::*;
#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) use {
    act::{Audit, Change},
    discover::{CheckedStatement, open_all, suggest_profile},
    faults::*,
    mark::Mark,
    observe::{StepReader, server_now, watch_workers},
    plans::{MissingFigures, Part},
    schema::{
        ROLES, create_queue, migrate, migration_blockers, migration_script, newest_version, schema_version,
    },
    work::{
        Claim, ClaimRequest, Failure, Finished, Giveback, JobFilter, Load, LostClaim, NewJob, NextDue,
        ServerClock, Tally, ask_for_watchers, delete_worker, has_workers, mark_scratch, read_load,
        write_steps,
    },
};
#[cfg(feature = "internals")]
pub use {
    observe::workers,
    schema::migrations,
    work::{Pruned, upsert_worker},
};

// What an embedder can reach.
pub use discover::{Problem, QueueError};
pub use work::Job;

use crate::model::{JobAction, QueueFacts, WriteNeed};
use crate::text::clean;
use profile::{Doubt, Library, Profile, WorkTable};

/// Number of queues whose statements are sent at once. A statement's time limit includes the wait for those before it.
pub(crate) const BATCH: usize = 64;

/// Sorts numeric ids by value, and before all other ids. Those are sorted by length and then as text.
#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) fn compare_ids(a: &str, b: &str) -> std::cmp::Ordering {
    let key = |id: &str| (id.parse::<i64>().map_err(drop), id.len());
    key(a).cmp(&key(b)).then_with(|| a.cmp(b))
}

/// Formats an id for lists. If cleaning changed the id, it's marked as inexact, because it could now equal another
/// job's id. A marked id matches no job in an action, but commands still accept the exact id.
fn shown_id(id: &str) -> String {
    let shown = clean(id);
    if shown == id { shown } else { format!("{shown} (inexact)") }
}

/// A table that holds jobs. Its profile was checked against the catalog, and its statements are ready.
#[cfg_attr(feature = "internals", visibility::make(pub))]
#[derive(Clone, Debug)]
pub(crate) struct Queue {
    inner: Arc<Inner>,
    read_from: ReadFrom,
    places: Arc<Places>,
}

/// The due times at which the monitor's index scans start. An old snapshot can leave a million dead index entries
/// before the first job.
#[cfg_attr(feature = "internals", visibility::make(pub))]
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct ReadFrom {
    pub ready: Mark,
    /// The lease expiry at which scans of running jobs start.
    pub leases: Mark,
}

#[derive(Debug)]
struct Inner {
    profile: Profile,
    channels: discover::Channels,
    /// The table described in SQL: the profile's own, fitted to this database, or derived from its columns.
    library: Library,
    description: sql::Description,
    records: observe::Records,
    sql: sql::Statements,
    last_count: observe::LastCount,
    scratch: bool,
    pauses: Option<profile::PausesSql>,
    may_write: bool,
    may_delete: bool,
    is_view: bool,
    /// Whether `pgwake.workers` was there when the queue was opened.
    had_workers_table: bool,
    /// False for a view or a foreign table.
    has_pages: bool,
    /// With the children of inheritance, at any depth.
    partitions: u32,
    types: sql::Types,
    completed: discover::Completed,
    schema_version: discover::SchemaVersion,
    /// The sequence behind the id column.
    sequence: Option<IdSequence>,
    /// The schema that the functions of its indexes need in the search_path.
    index_schema: Option<String>,
    missing: MissingFigures,
    refused: work::Refused,
    postponed: work::Postponed,
    upcoming: work::Upcoming,
    /// One of the possible channels, once a watch has seen that its listeners work on this table.
    channel_of_workers: std::sync::OnceLock<String>,
}

#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) fn channels(queues: &[Queue]) -> Vec<String> {
    queues.iter().flat_map(Queue::channels).map(str::to_owned).collect()
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct IdSequence {
    name: String,
    /// Whether this role may read it, and it grows by one for each id.
    counts_jobs: bool,
}

impl Queue {
    /// How many of [`Queue::statements`] a fast pass may run.
    pub(crate) const STATEMENTS_IN_PASS: u32 = sql::Statements::IN_PASS;

    fn of(inner: Inner) -> Self {
        Self { inner: Arc::new(inner), read_from: ReadFrom::default(), places: Arc::default() }
    }

    /// The profile's pattern for a worker's statement.
    pub(crate) fn worker_pattern(&self) -> Option<&str> {
        self.inner.library.sessions.as_ref().map(|sessions| sessions.worker.as_str())
    }

    fn builder(&self) -> sql::LibraryBuilder<'_> {
        let Inner { profile, library, types, description, .. } = &*self.inner;
        sql::LibraryBuilder::new(profile, library, types, description)
    }

    /// Whether both have the very same statements.
    pub(crate) fn is_copy_of(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.inner, &other.inner)
    }

    pub fn name(&self) -> &str {
        &self.inner.profile.name
    }

    pub fn profile(&self) -> &Profile {
        &self.inner.profile
    }

    /// Whether its figures and actions come from SQL, which its profile has or which was derived from that. If not, the table
    /// is plain, and pgwake's own statements fit it.
    pub(crate) fn is_watched_through_sql(&self) -> bool {
        self.inner.types.is_watched_through_sql()
    }

    fn plain_table(&self) -> Option<WorkTable<'_>> {
        self.inner.types.plain_table(self.profile())
    }

    /// A library's name, or "the application". `None` for a plain table.
    pub(crate) fn library_name(&self) -> Option<&str> {
        self.is_watched_through_sql().then_some(&self.inner.library.library)
    }

    /// A copy of this queue whose figures skip jobs before the given marks. Other libraries' tables ignore the marks.
    #[must_use]
    pub fn reading_from(&self, read_from: ReadFrom) -> Self {
        let read_from = if self.is_watched_through_sql() { ReadFrom::default() } else { read_from };
        Self { read_from, ..self.clone() }
    }

    /// Whether figures may leave out jobs.
    pub fn skips_jobs(&self) -> bool {
        self.read_from != ReadFrom::default()
    }

    pub fn channels(&self) -> impl Iterator<Item = &str> {
        let channels = &self.inner.channels;
        channels.main.iter().chain(&channels.others).map(String::as_str)
    }

    pub fn wake_refusal(&self) -> Option<String> {
        if self.channel().is_none() {
            let why = match self.possible_channels() {
                [] => "this queue has no wake-up channel",
                _ => "this queue's wake-up channel is unknown",
            };
            return Some(why.to_owned());
        }
        let payload = &self.inner.description.wake_payload;
        let library = self.library_name().filter(|_| payload.is_none())?;
        Some(format!(
            "{library} workers expect a wake-up to name a job or a queue, so pgwake can't send one"
        ))
    }

    pub fn channel(&self) -> Option<&str> {
        self.inner.channels.main.as_deref()
    }

    /// A warning, if it has more channels than pgwake listens on.
    pub(crate) fn describe_cut_channels(&self) -> Option<String> {
        let most = self.inner.channels.cut_at?;
        Some(format!(
            "the list of channels of {} is cut at {most}, so wake-ups on the others aren't counted",
            self.name()
        ))
    }

    /// Whether pgwake is still looking for its channel.
    pub(crate) fn lacks_channel(&self) -> bool {
        self.inner.channels.is_assumed || self.channel().is_none() && self.profile().seeks_channel()
    }

    /// The channels in use that may be its own, while it lacks one.
    pub(crate) fn possible_channels(&self) -> &[String] {
        &self.inner.channels.possible
    }

    /// Whether it raises no alert until a row is known to have been deleted.
    pub(crate) fn may_keep_rows(&self) -> bool {
        self.inner.completed.doubt == Some(Doubt::MayKeepRows)
    }

    pub(crate) fn has_advisory_locks(&self) -> bool {
        self.inner.library.has_advisory_locks
    }

    pub fn has_key(&self) -> bool {
        self.inner.library.job.key.is_some()
    }

    /// Whether practice handlers may mark this queue's jobs as done without running them.
    pub fn is_scratch(&self) -> bool {
        self.inner.scratch
    }

    pub fn may_write(&self) -> bool {
        self.inner.may_write
    }

    pub fn is_view(&self) -> bool {
        self.inner.is_view
    }

    pub fn why_read_only(&self) -> Option<String> {
        let relation = clean(&self.inner.profile.relation());
        if self.profile().is_guessed() {
            return Some("the table is only guessed; save a profile with e in the dashboard, or with pgwake profile suggest".to_owned());
        }
        if self.inner.is_view {
            return Some(format!(
                "{relation} is a view, so pgwake can't change it; name its table in the profile"
            ));
        }
        (!self.may_write())
            .then(|| format!("pgwake doctor prints the missing grant: this role may not update {relation}"))
    }

    pub fn facts(&self) -> QueueFacts {
        let p = &self.inner.profile;
        QueueFacts {
            name: p.name.clone(),
            relation: clean(&p.relation()),
            channel: self.channel().map(clean),
            channels: self.channels().map(clean).collect(),
            library: self.library_name().map(str::to_owned),
            release: self.library_release().cloned(),
            work: self.work_facts(),
            is_guessed: p.is_guessed(),
            asks_before: self.asks_before(),
            is_channel_assumed: self.inner.channels.is_assumed,
            possible_channels: self
                .lacks_channel()
                .then(|| self.possible_channels().iter().map(|name| clean(name)).collect()),
        }
    }

    /// The writes for which the profile leaves something open.
    fn asks_before(&self) -> Vec<WriteNeed> {
        let Some(layout) = self.profile().layout().filter(|_| self.profile().is_hand_written()) else {
            return Vec::new();
        };
        let all =
            JobAction::ALL.map(WriteNeed::Action).into_iter().chain([WriteNeed::Work, WriteNeed::Failures]);
        let is_refused = self.inner.completed.work.refusal().is_some();
        let is_for_worker = |need: &WriteNeed| matches!(need, WriteNeed::Work | WriteNeed::Failures);
        all.filter(|need| !layout.unknowns(*need).is_empty() || is_refused && is_for_worker(need)).collect()
    }

    /// Whether only a change in the catalog can change how it's read. Channels and time zones may show in the rows.
    pub(crate) fn is_settled(&self) -> bool {
        let Inner { library, channels, missing, .. } = &*self.inner;
        library.channels_sql.is_none()
            && !channels.is_assumed
            && !missing.lacks_zone()
            && !self.may_keep_rows()
    }

    /// Whether both read their tables in the same way, so that one can stand for both in two databases.
    pub(crate) fn reads_like(&self, other: &Self) -> bool {
        let (a, b) = (&*self.inner, &*other.inner);
        (&a.profile.form, &a.profile.only_queue) == (&b.profile.form, &b.profile.only_queue)
            && (&a.missing, &a.completed.zone) == (&b.missing, &b.completed.zone)
            && self.has_statements_of(other)
    }

    /// Whether both send the same statements, with the same rights.
    pub(crate) fn has_statements_of(&self, other: &Self) -> bool {
        let (a, b) = (&*self.inner, &*other.inner);
        (&a.sequence, &a.pauses, a.may_write, a.had_workers_table)
            == (&b.sequence, &b.pauses, b.may_write, b.had_workers_table)
            && self.means_the_same_as(other)
            && a.completed.doubt == b.completed.doubt
            && self.facts() == other.facts()
            && self.all_statements() == other.all_statements()
    }

    /// Whether both take the same rows for the same states and times, so that their figures can be compared.
    pub(crate) fn means_the_same_as(&self, other: &Self) -> bool {
        self.inner.library == other.inner.library
    }

    /// It's the same in two processes of one version that have the same profile, and assume the same time zone.
    pub(crate) fn hash_of_profile(&self) -> u64 {
        let Inner { profile, completed, .. } = &*self.inner;
        crate::text::fnv1a(&format!("{:?} {:?} {:?}", profile.form, profile.only_queue, completed.zone))
    }

    /// It's the same in two processes whose queues mean the same.
    pub(crate) fn hash_of_sql(&self) -> u64 {
        let meaning = serde_json::json!([self.inner.library, self.inner.profile.only_queue]);
        crate::text::fnv1a(&meaning.to_string())
    }

    /// Whether both read the same columns as the same times, so that what was seen of single jobs stays true.
    pub(crate) fn has_times_of(&self, other: &Self) -> bool {
        let (Some(a), Some(b)) = (self.profile().layout(), other.profile().layout()) else { return false };
        let have_same_clocks =
            a.times.iter().all(|(name, how)| b.times.get(name).is_none_or(|other| other == how));
        have_same_clocks && a.zone == b.zone && a.all(profile::Role::RunAt) == b.all(profile::Role::RunAt)
    }

    /// Whether a table is this queue's own, or another one of its library. A library has a schema to itself, or its
    /// tables begin with the same word, or its SQL mentions them.
    pub(crate) fn has_table(&self, schema: &str, table: &str) -> bool {
        let Inner { profile, library, .. } = &*self.inner;
        if profile.schema != schema || profile.table == table {
            return profile.schema == schema;
        }
        if profile.is_of_application() {
            return false;
        }
        let has_prefix =
            profile.table.split_once('_').is_some_and(|(word, _)| table.starts_with(&format!("{word}_")));
        let is_mentioned =
            || serde_json::to_string(library).is_ok_and(|sql| sql.contains(&format!(".{table} ")));
        schema != "public" || has_prefix || is_mentioned()
    }

    /// All SQL that watching it may run. A plain table has none about other tables.
    pub(crate) fn reading_sql(&self) -> Option<String> {
        self.is_watched_through_sql().then(|| self.inner.library.reading_sql())
    }

    /// Figures that can't be shown, each with the reason and the index to add.
    pub fn missing_figures(&self) -> &MissingFigures {
        &self.inner.missing
    }

    pub fn statements(&self) -> Vec<(String, &str)> {
        self.inner.sql.named()
    }

    /// [`Queue::statements`], and the variants and helpers that `pgwake profile check` doesn't show.
    pub fn all_statements(&self) -> Vec<(String, &str)> {
        let mut all = self.statements();
        for (name, statement) in self.inner.sql.internal() {
            all.push((name, statement.text()));
        }
        all
    }
}
