//! A profile describes a table that holds jobs.

// Profiles describe tables that hold jobs: which columns and states they have, and which channel wakes their workers.
//
// Profiles are TOML. Some are built in, and a user's own file works the same way. Names in a profile are exact and
// always quoted in SQL. Only `queue` knows column names.
//
// There are two forms. One names columns. If it's *plain*, which means that it has the key `fencing`, pgwake's workers
// can claim the table's jobs. The other describes a `Library`'s tables in SQL, and only the library's own workers
// claim jobs. A profile that names columns and isn't plain is turned into SQL when its queue is opened, and
// pgwake's workers can use it if it says how a job is held and ended (`workable.rs`).

mod absent;
mod action;
mod assumed;
mod attempt_limit;
mod builtin;
mod claim;
mod creation;
mod error_form;
mod expr;
mod give_up_note;
mod hold;
mod layout;
mod layout_actions;
mod layout_failures;
mod layout_sql;
mod layout_work;
mod library;
mod like;
mod only_if;
mod parse;
mod partner;
mod sections;
mod shape;
mod stored;
mod stored_form;
mod template;
mod update;
mod vocabulary;
mod work_writes;
mod workable;
mod writes;
mod zero_time;

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::model::{Fencing, JobState, opaque};
use crate::text::{clean, quote_literal, sql_name, time_text};

pub(in crate::queue) use absent::no_time;
pub(crate) use action::Stop;
pub(in crate::queue) use action::UndoSql;
pub(in crate::queue) use assumed::Unknown;
pub(in crate::queue) use attempt_limit::AttemptLimit;
pub(crate) use builtin::builtin_where;
pub(crate) use claim::{ClaimForm, ClaimPatterns};
pub(in crate::queue) use error_form::ErrorForm;
pub(in crate::queue) use hold::{Finish, Hold};
pub(in crate::queue) use layout::{Clock, Doubt, Role, STATES, UNITS, toml_text};
pub(in crate::queue) use layout_sql::{Basis, Clocks, LayoutSql, Rule, identity};
pub(in crate::queue) use layout_work::WorkSql;
pub(in crate::queue) use library::UnknownTimes;
pub(crate) use like::add_older_releases;
pub(in crate::queue) use partner::{FoundPartner, Partner};
pub(in crate::queue) use sections::{BlockedSql, HistorySql, LookupSql, RecurringSql};
pub(super) use shape::{COLUMNS, Code, Column, Index, Kind, Shape, literals};
pub(in crate::queue) use stored_form::{ISO_TIME, TextForm};
pub(in crate::queue) use template::JOB_ID;
pub(in crate::queue) use update::Update;
pub(super) use vocabulary::{
    HAVE_USUAL_WORDS, is_set_by_people, means_dead, means_later, means_retry, rank, spell_like, squash,
    usual_state,
};
pub(in crate::queue) use work_writes::WorkWrites;
pub(in crate::queue) use writes::{Transition, Written};
pub(in crate::queue) use zero_time::FIRST_DUE_TIME;
#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) use {
    action::{ActionCase, ActionSql, Compared, OutcomeRule, SkipRule},
    builtin::{BUILTIN, all_builtin},
    expr::MAX_EXPIRIES,
    layout::AttemptsCount,
    layout::Layout,
    library::{JobSql, LeaseSql, Library, PausesSql, RowSource},
};

// What an embedder can reach.
pub use builtin::builtin;
pub use parse::ProfileError;

opaque! {
    /// Describes a table that holds jobs. [`Profile::find`] and [`builtin()`] make one.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Profile {
        /// The name of the queue on screens and in JSON.
        pub(crate) name: String,
        pub(crate) schema: String,
        pub(crate) table: String,
        /// The wake-up channel. Without one, workers find jobs only by the fallback scan.
        pub(crate) channel: Option<String>,
        pub(crate) fencing: Fencing,
        pub(crate) attempts_count: AttemptsCount,
        pub(crate) columns: Columns,
        pub(crate) states: States,
        /// For another library's tables, instead of columns and states.
        pub(crate) library: Option<Box<Library>>,
        /// Further wake-up channels, found in the database.
        pub(crate) also: Vec<String>,
        /// The queue to show if a table holds several; `None`: all of them.
        pub(crate) only_queue: Option<String>,
        /// Whether to skip this profile if its table doesn't exist, because nobody asked for it by name.
        pub(crate) optional: bool,
        /// All keys of a profile that names columns. `columns` and `states` have those that a worker needs.
        pub(crate) layout: Option<Box<Layout>>,
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) struct Columns {
    /// Primary key, of any type that casts from text.
    pub id: String,
    pub status: String,
    pub run_at: String,
    /// Used instead of `run_at` where that is null.
    pub run_at_unset: Option<String>,
    pub created_at: Option<String>,
    pub job_type: Option<String>,
    pub payload: Option<String>,
    pub key: Option<String>,
    /// Lets receivers recognize a job that they already handled.
    pub idempotency_key: Option<String>,
    pub attempts: Option<String>,
    pub max_attempts: Option<String>,
    /// Number of leases that ended without a result, if attempts don't include them.
    pub expiries: Option<String>,
    pub locked_by: Option<String>,
    pub locked_until: Option<String>,
    /// Each claim writes a new token.
    pub lease_token: Option<String>,
    pub last_error: Option<String>,
    /// Set by each claim.
    pub started_at: Option<String>,
    /// Set when a job is done and when it has failed.
    pub finished_at: Option<String>,
    pub done_at: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) struct States {
    pub ready: String,
    pub running: String,
    pub done: String,
    pub failed: String,
    /// Jobs that somebody cancelled. Giving up a job sets this state.
    pub cancelled: Option<String>,
}

impl Profile {
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn column_names(&self) -> Vec<String> {
        match (&self.library, self.layout.as_ref().filter(|_| !self.is_plain())) {
            (Some(library), _) => library.has.clone(),
            (None, Some(layout)) => layout.roles().map(|(_, name)| name.to_owned()).collect(),
            (None, None) => self.columns_except(&[]),
        }
    }

    /// Whether pgwake's workers can use the profile as it is.
    pub(crate) fn is_plain(&self) -> bool {
        let is_for_workers = |layout: &Layout| layout.fencing.is_some() && !layout.is_guessed;
        self.library.is_none() && self.layout.as_deref().is_none_or(is_for_workers)
    }

    /// Whether a worker has a word for each state that it writes. The table may still lack something.
    pub(crate) fn has_words_for_work(&self) -> bool {
        let Some(layout) = &self.layout else { return self.is_plain() };
        if layout.hold.is_some() || layout.deletes_done() {
            return true;
        }
        if layout.strict && layout.words(JobState::Running).is_empty() {
            return false;
        }
        HAVE_USUAL_WORDS
            .iter()
            .all(|state| !layout.words(*state).is_empty() || layout.usual_words.contains(state))
    }

    /// Whether its rows say which of several queues they belong to.
    pub(crate) fn has_named_queues(&self) -> bool {
        self.library.as_ref().is_some_and(|library| library.job.queue.is_some())
    }

    /// Whether `--queue` names its table. It's opened only if no queue has that name, and no other queue has such a table.
    pub(crate) fn is_chosen_by_table(&self) -> bool {
        self.only_queue.as_ref() == Some(&self.table) && !self.has_named_queues()
    }

    /// Whether it describes a table that any application may have, such as `jobs`.
    pub(crate) fn is_generic(&self) -> bool {
        self.layout.as_ref().is_some_and(|layout| layout.channel_is_default)
    }

    pub(crate) fn is_guessed(&self) -> bool {
        self.layout.as_ref().is_some_and(|layout| layout.is_guessed)
    }

    /// Whether this is an application's table, and the profile leaves its channel to the evidence.
    pub(crate) fn seeks_channel(&self) -> bool {
        if self.schema == "pgwake" {
            return false;
        }
        match (&self.layout, &self.library) {
            (Some(layout), _) => {
                !layout.no_channel && (self.channel.is_none() || layout.channel_is_default)
            }
            (None, Some(library)) => {
                library.is_of_application() && self.channel.is_none() && library.channels_sql.is_none()
            }
            (None, None) => false,
        }
    }

    /// The argument for `pg_notify`. Beside a channel that was found, workers may still listen on the default one.
    pub(in crate::queue) fn wake_channel_sql(&self) -> Option<String> {
        let channel = quote_literal(self.channel.as_deref()?);
        match self.also.first() {
            Some(default) if self.layout.is_some() => {
                Some(format!("unnest(array[{channel}, {}])", quote_literal(default)))
            }
            _ => Some(channel),
        }
    }

    /// Schema and table as a person would type them.
    pub(crate) fn typed_table(&self) -> String {
        clean(&format!("{}.{}", sql_name(&self.schema), sql_name(&self.table)))
    }

    /// Whether a table is this profile's own, or another one of its library. A library has a schema to itself, or its
    /// tables begin with the same word, or the profile mentions them.
    pub(crate) fn has_table(&self, schema: &str, table: &str) -> bool {
        if self.schema != schema || self.table == table {
            return self.schema == schema;
        }
        let Some(library) = self.library.as_deref().filter(|_| !self.is_of_application()) else {
            return false;
        };
        let has_prefix =
            self.table.split_once('_').is_some_and(|(word, _)| table.starts_with(&format!("{word}_")));
        let is_mentioned =
            || serde_json::to_string(library).is_ok_and(|sql| sql.contains(&format!(".{table} ")));
        schema != "public" || has_prefix || is_mentioned()
    }

    /// The profile's own warning about the result of a worker that has lost its lease.
    pub(crate) fn late_result(&self) -> Option<&str> {
        let of_layout = || self.layout.as_ref()?.late_result.as_deref();
        self.library.as_ref().and_then(|library| library.late_result.as_deref()).or_else(of_layout)
    }

    /// Whether the table belongs to the user's application, and not to a library.
    pub(crate) fn is_of_application(&self) -> bool {
        self.library.as_ref().is_none_or(|library| library.is_of_application())
    }

    /// Whether the user's application made the table, so that it may have rules that pgwake doesn't know.
    pub(crate) fn is_hand_written(&self) -> bool {
        self.is_of_application() && self.schema != "pgwake"
    }

    /// Columns on which an operator needs UPDATE, because actions on jobs change them. They aren't known for another library's
    /// table.
    pub(crate) fn changed_columns(&self) -> Vec<String> {
        if self.library.is_some() {
            return Vec::new();
        }
        let mut columns = self.columns_except(&[
            "id",
            "run_at_unset",
            "created_at",
            "job_type",
            "payload",
            "key",
            "idempotency_key",
            "started_at",
        ]);
        for layout in self.layout.iter() {
            for (name, _) in
                layout.writes_of(Transition::Release).chain(layout.writes_of(Transition::Retry))
            {
                if !columns.contains(name) {
                    columns.push(name.clone());
                }
            }
        }
        columns.retain(|column| !self.records_creation(column));
        columns
    }

    /// The layout of a plain profile. `columns` and `states` count, because a program may have changed them.
    pub(in crate::queue) fn plain_layout(&self) -> Layout {
        let mut layout = Layout {
            attempts_count: Some(self.attempts_count),
            fencing: Some(self.fencing),
            ..Layout::default()
        };
        if let Some(stated) = &self.layout {
            layout.writes.clone_from(&stated.writes);
            layout.attempt_limit = stated.attempt_limit;
            layout.strict = stated.strict;
            layout.error_form = stated.error_form;
            layout.assumed.clone_from(&stated.assumed);
        }
        for (key, name) in toml::Table::try_from(&self.columns).unwrap_or_default() {
            if let (Some(role), Some(name)) = (Role::from_word(&key), name.as_str()) {
                layout.add(role, name);
            }
        }
        for state in STATES {
            let first = match state {
                JobState::Ready => Some(&self.states.ready),
                JobState::Running => Some(&self.states.running),
                JobState::Done => Some(&self.states.done),
                JobState::Failed => Some(&self.states.failed),
                JobState::Cancelled => self.states.cancelled.as_ref(),
                JobState::Scheduled | JobState::Blocked => None,
            };
            let further = self.layout.iter().flat_map(|layout| layout.further_words(state));
            layout.states.entry(state).or_default().0.extend(first.into_iter().chain(further).cloned());
        }
        layout
    }

    fn columns_except(&self, keys: &[&str]) -> Vec<String> {
        let columns = toml::Table::try_from(&self.columns).unwrap_or_default().into_iter();
        let columns = columns.filter(|(key, _)| !keys.contains(&key.as_str()));
        columns.filter_map(|(_, name)| name.as_str().map(str::to_owned)).collect()
    }

    /// Whether pgwake's workers can claim jobs, because the table has columns for a lease.
    pub(crate) fn has_lease(&self) -> bool {
        self.columns.locked_until.is_some()
    }

    pub(crate) fn shows_leases(&self) -> bool {
        self.has_lease() || self.library.is_some()
    }

    /// The table's status value for a waiting, running, failed or cancelled job. For a library's table, pgwake's own state name.
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn word(&self, state: JobState) -> &str {
        match state {
            _ if self.library.is_some() => state.word(),
            JobState::Running => &self.states.running,
            JobState::Failed => &self.states.failed,
            JobState::Cancelled => self.states.cancelled.as_ref().unwrap_or(&self.states.failed),
            _ => &self.states.ready,
        }
    }

    /// Sets the time after which the library takes a running job for lost. Returns whether it has such a time.
    pub(crate) fn set_rescue_after(&mut self, seconds: u64) -> bool {
        let rescue = self.library.as_mut().and_then(|library| library.rescue.as_mut());
        let Some(rescue) = rescue.filter(|rescue| rescue.after.is_some()) else { return false };
        rescue.after = Some(seconds);
        rescue.assumed = None;
        true
    }

    /// Says that the ends of leases are assumed, and how to set them. `None` if they're known, or if there are none.
    pub(crate) fn lease_assumption(&self) -> Option<String> {
        let library = self.library.as_deref().filter(|library| library.lease_end().is_some())?;
        let rescue = library.rescue.as_ref()?;
        Some(format!(
            "the table has no expiry, so one is assumed ({}, {}); if yours differs, set rescue_after in [limits.{}]",
            time_text(Duration::from_secs(rescue.after?)),
            clean(rescue.assumed.as_ref()?),
            library.profile_name,
        ))
    }

    /// Sets the zone of all times without one. Returns whether the profile can have such times.
    pub(crate) fn configure_zone(&mut self, zone: &str) -> bool {
        if let Some(library) = &mut self.library {
            if !library.has_zone() && !library.is_of_application() {
                return false;
            }
            (library.zone, library.is_zone_configured) = (Some(zone.to_owned()), true);
            return true;
        }
        let Some(layout) = &mut self.layout else { return false };
        layout.set_zone(zone);
        true
    }

    /// The name of the library that the table belongs to; `None` for a plain profile.
    pub(crate) fn library_name(&self) -> Option<&str> {
        self.library.as_ref().map(|l| l.library.as_str())
    }
}
