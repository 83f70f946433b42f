//! A profile describes a table that holds jobs.

// Profiles describe tables that hold jobs: which columns and states they have, and which channel wakes their workers.
//
// Profiles are TOML. Some are built in, and a user's own file works the same way. Names in a profile are exact and
// always quoted in SQL. Only `queue` knows column names.
//
// A profile has one of two forms, and opening its queue never changes it. One is a `Layout`, which names columns. The other
// describes a `Library`'s tables in SQL, and only the library's own workers claim jobs.
//
// A layout with the key `fencing` is *plain*: pgwake's own statements fit its table. The queue of any other is watched through
// SQL that's derived from it, and pgwake's workers can use it if it says how a job is held and ended (`workable.rs`).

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
mod plain;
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

use crate::model::{Customs, Fencing, JobState, Rescuer, opaque};
use crate::text::{clean, qualified, sql_name};

pub(in crate::queue) use absent::no_time;
pub(crate) use action::Stop;
pub(in crate::queue) use action::UndoSql;
pub(in crate::queue) use assumed::Unknown;
pub(in crate::queue) use attempt_limit::AttemptLimit;
pub(crate) use builtin::builtin_where;
pub(crate) use claim::{ClaimForm, ClaimPatterns};
pub(in crate::queue) use error_form::ErrorForm;
pub(in crate::queue) use expr::WorkTable;
pub(in crate::queue) use hold::{Finish, Hold};
pub(in crate::queue) use layout::{Clock, Doubt, Role, STATES, UNITS, toml_text};
pub(in crate::queue) use layout_sql::{Basis, Clocks, LayoutSql, Rule, identity};
pub(in crate::queue) use layout_work::WorkSql;
pub(in crate::queue) use library::UnknownTimes;
pub(crate) use like::add_older_releases;
pub(in crate::queue) use partner::{FoundPartner, Partner};
use plain::OF_NEWER_SCHEMAS;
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
        pub(crate) form: Form,
        /// The channel that a watch has found before. A session shows its channel only until its next statement.
        pub(crate) earlier_channel: Option<String>,
        /// The queue to show if a table holds several; `None`: all of them.
        pub(crate) only_queue: Option<String>,
        /// Whether to skip this profile if its table doesn't exist, because nobody asked for it by name.
        pub(crate) optional: bool,
    }
}

/// How a profile describes its table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    Columns(Box<Layout>),
    Sql(Box<Library>),
}

impl Profile {
    fn new(name: String, schema: String, table: String, channel: Option<String>, form: Form) -> Self {
        Self {
            name,
            schema,
            table,
            channel,
            form,
            earlier_channel: None,
            only_queue: None,
            optional: false,
        }
    }

    /// `None` if it's written in SQL.
    pub(crate) fn layout(&self) -> Option<&Layout> {
        match &self.form {
            Form::Columns(layout) => Some(layout),
            Form::Sql(_) => None,
        }
    }

    /// `None` if it names columns.
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn library(&self) -> Option<&Library> {
        match &self.form {
            Form::Columns(_) => None,
            Form::Sql(library) => Some(library),
        }
    }

    pub(crate) fn is_written_in_sql(&self) -> bool {
        matches!(self.form, Form::Sql(_))
    }

    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn relation(&self) -> String {
        qualified(&self.schema, &self.table)
    }

    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn fencing(&self) -> Fencing {
        let stated = match &self.form {
            Form::Columns(layout) => layout.fencing,
            Form::Sql(library) => library.fencing,
        };
        stated.unwrap_or(Fencing::May)
    }

    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn attempts_count(&self) -> AttemptsCount {
        self.layout().and_then(|layout| layout.attempts_count).unwrap_or(AttemptsCount::Claims)
    }

    /// The columns by which its table is recognized.
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn column_names(&self) -> Vec<String> {
        self.needed_columns(|_| true)
    }

    /// The columns without which its queue can't be opened. An older schema works without those of newer migrations.
    pub(in crate::queue) fn required_columns(&self) -> Vec<String> {
        self.needed_columns(|role| self.schema != "pgwake" || !OF_NEWER_SCHEMAS.contains(&role))
    }

    fn needed_columns(&self, is_needed: impl Fn(Role) -> bool) -> Vec<String> {
        match &self.form {
            Form::Sql(library) => library.has.clone(),
            Form::Columns(layout) if layout.is_plain() => layout.worker_columns(is_needed),
            Form::Columns(layout) => layout.roles().map(|(_, name)| name.to_owned()).collect(),
        }
    }

    /// Whether a worker has a word for each state that it writes. The table may still lack something.
    pub(crate) fn has_words_for_work(&self) -> bool {
        let Some(layout) = self.layout() else { return false };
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
        self.library().is_some_and(|library| library.job.queue.is_some())
    }

    /// Whether `--queue` names its table. It's opened only if no queue has that name, and no other queue has such a table.
    pub(crate) fn is_chosen_by_table(&self) -> bool {
        self.only_queue.as_ref() == Some(&self.table) && !self.has_named_queues()
    }

    /// Whether it describes a table that any application may have, such as `jobs`.
    pub(crate) fn is_generic(&self) -> bool {
        self.layout().is_some_and(|layout| layout.channel_is_default)
    }

    pub(crate) fn is_guessed(&self) -> bool {
        self.layout().is_some_and(|layout| layout.is_guessed)
    }

    /// Whether this is an application's table, and the profile leaves its channel to the evidence.
    pub(crate) fn seeks_channel(&self) -> bool {
        if self.schema == "pgwake" {
            return false;
        }
        match &self.form {
            Form::Columns(layout) => {
                !layout.no_channel && (self.channel.is_none() || layout.channel_is_default)
            }
            Form::Sql(library) => {
                library.is_of_application() && self.channel.is_none() && library.channels_sql.is_none()
            }
        }
    }

    /// Schema and table as a person would type them.
    pub(crate) fn typed_table(&self) -> String {
        clean(&format!("{}.{}", sql_name(&self.schema), sql_name(&self.table)))
    }

    /// The profile's own warning about the result of a worker that has lost its lease.
    pub(crate) fn late_result(&self) -> Option<&str> {
        match &self.form {
            Form::Columns(layout) => layout.late_result.as_deref(),
            Form::Sql(library) => library.late_result.as_deref(),
        }
    }

    /// Whether the table belongs to the user's application, and not to a library.
    pub(crate) fn is_of_application(&self) -> bool {
        self.library().is_none_or(Library::is_of_application)
    }

    /// Whether the user's application made the table, so that it may have rules that pgwake doesn't know.
    pub(crate) fn is_hand_written(&self) -> bool {
        self.is_of_application() && self.schema != "pgwake"
    }

    pub(crate) fn customs(&self) -> Customs {
        if self.is_hand_written() {
            return Customs::ALL;
        }
        let Some(library) = self.library() else { return Customs::default() };
        Customs {
            may_claim_expired_leases: library.rescue.as_ref().is_some_and(|it| it.by == Rescuer::Claim),
            dates_failures_by_creation: library.job.finished_at.is_none()
                && library.job.failed_at.is_none(),
            may_only_poll: self.channel.is_none() && library.channels_sql.is_none(),
            ..Customs::default()
        }
    }

    /// Sets the time after which the library takes a running job for lost. Returns whether it has such a time.
    pub(crate) fn set_rescue_after(&mut self, seconds: u64) -> bool {
        let Form::Sql(library) = &mut self.form else { return false };
        let Some(rescue) = library.rescue.as_mut().filter(|rescue| rescue.after.is_some()) else {
            return false;
        };
        rescue.after = Some(seconds);
        rescue.assumed = None;
        true
    }

    /// Names the columns that the application has added to its library's table.
    pub(crate) fn set_own_columns(&mut self, names: &[String]) {
        if let Form::Sql(library) = &mut self.form {
            library.own_columns = names.to_vec();
        }
    }

    /// Sets the zone of all times without one. Returns whether the profile can have such times.
    pub(crate) fn configure_zone(&mut self, zone: &str) -> bool {
        match &mut self.form {
            Form::Columns(layout) => layout.set_zone(zone),
            Form::Sql(library) if !library.has_zone() && !library.is_of_application() => return false,
            Form::Sql(library) => {
                (library.zone, library.is_zone_configured) = (Some(zone.to_owned()), true)
            }
        }
        true
    }

    /// Whose tables it describes. `None` if it names columns.
    pub(crate) fn library_name(&self) -> Option<&str> {
        self.library().map(|library| library.library.as_str())
    }

    /// The columns of its layout that say who holds a job, and for how long.
    pub(crate) fn lease_columns(&self) -> impl Iterator<Item = &str> {
        let roles = [Role::LockedBy, Role::LockedAt, Role::LockedUntil, Role::LeaseToken];
        roles.into_iter().filter_map(|role| self.layout()?.column(role))
    }

    /// The name under this key of `[columns]`.
    #[cfg(feature = "internals")]
    pub fn column(&self, key: &str) -> Option<&str> {
        self.layout()?.column(Role::from_word(key)?)
    }

    /// The first word under this key of `[states]`.
    #[cfg(feature = "internals")]
    pub fn word(&self, key: &str) -> Option<&str> {
        self.layout()?.words(JobState::from_word(key)?).first().map(String::as_str)
    }
}
