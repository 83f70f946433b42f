//! Data types that all modules share. They do no I/O and read no clock.
//!
//! The part that talks to PostgreSQL sends a [`Message`] to the screen, and the screen sends an [`Intent`] back. Nothing
//! else connects the two.
//!
//! * `values`: readings, times and limited lists.
//! * `samples`: all figures of a queue at one time.
//! * `progress`: how jobs have ended, lately and in the past.
//! * `jobs`: sets and lists of jobs, and the terms of a search.
//! * `workers`: workers, with their leases, steps and connections.
//! * `servers`: servers, their sessions, pgwake's own connections, and the checkup.
//! * `actions`: what a person can change, and the questions before that.
//! * `messages`: messages for the screen, intents from it, and the events of a worker.
//! * `teaching`: the demo's lessons and faults.
//! * `roster`: the state of each worker, since when, and the evidence.
//! * `constants`: the times and counts that decide a level.

mod actions;
pub(crate) mod constants;
pub(crate) mod jobs;
mod messages;
mod progress;
mod roster;
mod samples;
mod servers;
mod teaching;
mod text_enum;
mod values;
mod workers;

pub(crate) use actions::deed::{Deed, OwnDeed, Resumed};
pub(crate) use actions::drain::{
    AwaitedJobs, DrainProgress, DueType, DueTypes, FailedRuns, LeftOut, UnrecordedFailure,
};
#[doc(hidden)]
pub use actions::drain::{ColumnChange, DrainEvent, FirstJob, WorkReview};
#[doc(hidden)]
pub use actions::{operation::*, table_reading::*};
#[doc(hidden)]
pub use jobs::job_list::{JobList, JobQuery};
pub(crate) use jobs::job_list::{SearchProgress, Sums};
pub(crate) use jobs::job_match::ColumnValue;
pub use jobs::job_match::JobMatch;
pub(crate) use jobs::payloads::Payloads;
#[doc(hidden)]
pub use messages::{intent::*, message::*};
pub(crate) use progress::done_source::DoneSource;
#[doc(hidden)]
pub use progress::failure_times::{FailureTimes, TimeSpan};
pub(crate) use progress::past::{Deaths, EndedJobs, Reach, Recurring, RunResult, TypeRecord};
pub(crate) use progress::proof::Proof;
pub(crate) use progress::unserved::Unserved;
#[doc(hidden)]
pub use progress::{activity::*, last_hour::*, last_jobs::*, past::Past};
pub(crate) use roster::{
    Death, Roster, RosterChange, RosterEntry, RosterEvent, WorkerEvidence, WorkerState, WorkerStatus,
};
pub(crate) use samples::missed_read::{MissedRead, Subject};
pub(crate) use samples::named_queues::{InAndOut, QueuePace, Served};
pub use samples::sample::*;
pub(crate) use samples::watched::{Slowed, UnheardJob};
pub use samples::ways::*;
#[doc(hidden)]
pub use samples::{backlog::*, evidence::*, survey::*};
#[doc(hidden)]
pub use servers::{connection_state::*, doctor::*, fleet::*, libpq_keyword::*, server::*, session::*};
pub use teaching::lesson_script::*;
#[doc(hidden)]
pub use teaching::{checklist::*, fault::*, lesson::*};
pub(crate) use text_enum::text_enum;
pub(crate) use values::age::as_age;
pub(crate) use values::limited::{Limited, rows_to_read};
pub(crate) use values::moment::{clock_span, end_after, start_before};
#[doc(hidden)]
pub use values::{moment::Moment, reading::*};
pub use workers::clients::*;
pub(crate) use workers::row_locks::{RetakenJob, RowLocks};
#[doc(hidden)]
pub use workers::{lease::*, step::*, worker::*};

// The events that an embedded worker reports.
pub use messages::event::{ErrorDetails, Event, Listen, Note, Phases, Recovery, Sink, WorkerEvent};
pub use workers::worker::{BudgetState, ClaimOutcome, ScanReason};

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
