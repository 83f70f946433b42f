//! Data types that all modules share. They do no I/O and read no clock.
//!
//! The part that talks to PostgreSQL sends an [`Event`] to the screen, and the screen sends an [`Intent`] back. Nothing
//! else connects the two.

mod activity;
mod age;
mod backlog;
mod checklist;
mod clients;
mod connection_state;
pub(crate) mod constants;
mod deed;
mod doctor;
mod drain;
mod event;
mod evidence;
mod failure_times;
mod fault;
mod fleet;
mod intent;
mod job_list;
mod job_match;
mod last_hour;
mod last_jobs;
mod lease;
mod lesson;
mod lesson_script;
mod libpq_keyword;
mod limited;
mod missed_read;
mod moment;
mod operation;
mod past;
mod proof;
mod reading;
mod roster;
mod row_locks;
mod sample;
pub(crate) mod search_terms;
mod server;
mod session;
mod step;
mod survey;
mod table_reading;
mod text_enum;
mod unserved;
mod watched;
mod ways;
mod worker;

#[doc(hidden)]
pub use activity::*;
pub(crate) use age::as_age;
#[doc(hidden)]
pub use backlog::*;
#[doc(hidden)]
pub use checklist::*;
pub use clients::*;
#[doc(hidden)]
pub use connection_state::*;
pub(crate) use deed::{Deed, OwnDeed, Resumed};
#[doc(hidden)]
pub use doctor::*;
#[doc(hidden)]
pub use drain::{ColumnChange, DrainEvent, FirstJob, WorkReview};
pub(crate) use drain::{DueType, DueTypes, LeftOut, UnrecordedFailure};
#[doc(hidden)]
pub use event::*;
#[doc(hidden)]
pub use evidence::*;
pub(crate) use failure_times::{FailureTimes, TimeSpan};
#[doc(hidden)]
pub use fault::*;
#[doc(hidden)]
pub use fleet::*;
#[doc(hidden)]
pub use intent::*;
#[doc(hidden)]
pub use job_list::{JobList, JobQuery};
pub(crate) use job_list::{SearchProgress, Sums};
pub(crate) use job_match::ColumnValue;
pub use job_match::JobMatch;
#[doc(hidden)]
pub use last_hour::*;
#[doc(hidden)]
pub use last_jobs::*;
#[doc(hidden)]
pub use lease::*;
#[doc(hidden)]
pub use lesson::*;
pub use lesson_script::*;
#[doc(hidden)]
pub use libpq_keyword::*;
pub(crate) use limited::{Limited, rows_to_read};
pub(crate) use missed_read::{MissedRead, Subject};
#[doc(hidden)]
pub use moment::Moment;
pub(crate) use moment::{clock_span, end_after, start_before};
#[doc(hidden)]
pub use operation::*;
#[doc(hidden)]
pub use past::Past;
pub(crate) use past::{Deaths, EndedJobs, Reach, Recurring, RunResult, TypeRecord};
pub(crate) use proof::Proof;
#[doc(hidden)]
pub use reading::*;
pub(crate) use roster::{
    Death, Roster, RosterChange, RosterEntry, RosterEvent, WorkerEvidence, WorkerState, WorkerStatus,
};
#[doc(hidden)]
pub(crate) use row_locks::{RetakenJob, RowLocks};
pub use sample::*;
#[doc(hidden)]
pub use server::*;
#[doc(hidden)]
pub use session::*;
#[doc(hidden)]
pub use step::*;
#[doc(hidden)]
pub use survey::*;
#[doc(hidden)]
pub use table_reading::*;
pub(crate) use text_enum::text_enum;
pub(crate) use unserved::Unserved;
#[doc(hidden)]
pub(crate) use watched::{Slowed, UnheardJob};
pub use ways::*;
#[doc(hidden)]
pub use worker::*;

// The events that an embedded worker reports.
pub use event::{ErrorDetails, Event, Link, Listen, Note, Phases, Recovery, Sink, Wake, WorkerEvent};
pub use worker::{BudgetState, ClaimOutcome, ScanReason};

use std::time::Duration;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

#[doc(hidden)]
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Short commit of this build. Empty if unknown.
#[doc(hidden)]
pub const COMMIT: &str = env!("BUILD_COMMIT");

/// The version with commit and date if they're known: `0.1.0 (abcdef123 2026-12-09)`.
#[doc(hidden)]
pub const BUILD: &str = env!("BUILD_VERSION");

/// The current time. It's passed as an argument, so that functions return the same result for the same input.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Now {
    /// Time since the program started. Used to measure the age of data.
    pub mono: Duration,
    /// This computer's clock, for display only. Ages and expiries use the server's clock.
    pub wall: DateTime<Utc>,
}
