//! The plain data that all modules share. It does no I/O and reads no clock.
//!
//! **For an embedder:** what a worker reports, which is an [`Event`]. The rest is internal.
//!
//! The part that talks to PostgreSQL sends a `Message` to the screen, and the screen sends an `Intent` back. Nothing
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
mod opaque;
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
pub(crate) use jobs::common::{CommonJobs, Likeness, SharedTrait};
pub(crate) use jobs::job_list::{SearchProgress, Sums};
pub(crate) use jobs::job_match::ColumnValue;
pub(crate) use jobs::payloads::Payloads;
pub(crate) use opaque::opaque;
pub(crate) use progress::done_source::DoneSource;
pub(crate) use progress::past::{Deaths, EndedJobs, Reach, Recurring, RunResult, TypeRecord};
pub(crate) use progress::proof::Proof;
pub(crate) use progress::unserved::Unserved;
pub(crate) use roster::{
    Absence, ClientState, Death, Halt, Presence, Roster, RosterChange, RosterClient, RosterEntry,
    RosterEvent, Suspicion, Work, WorkerEvidence, WorkerRows, WorkerState, WorkerStatus,
};
pub(crate) use samples::missed_read::{MissedRead, Subject};
pub(crate) use samples::named_queues::{InAndOut, QueuePace, Served};
pub(crate) use samples::trail::*;
pub(crate) use samples::watched::{FailedFirst, Slowed, UnheardJob};
pub(crate) use text_enum::text_enum;
pub(crate) use values::age::as_age;
pub(crate) use values::limited::{Limited, rows_to_read};
pub(crate) use values::moment::{clock_span, end_after, start_before};
pub(crate) use workers::row_locks::{RetakenJob, RowLocks};
#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) use {
    actions::delay::Delay,
    actions::drain::{ColumnChange, DrainEvent, FirstJob, LikelyHarm, WorkReview},
    actions::{operation::*, table_reading::*},
    jobs::burst::{Burst, Flood},
    jobs::job_list::{JobList, JobQuery},
    jobs::job_match::JobMatch,
    messages::{intent::*, message::*},
    progress::failure_times::{FailureTimes, TimeSpan},
    progress::{activity::*, last_hour::*, last_jobs::*, past::Past},
    samples::sample::*,
    samples::ways::*,
    samples::{backlog::*, customs::*, evidence::*, survey::*},
    servers::{connection_state::*, doctor::*, fleet::*, libpq_keyword::*, server::*, session::*},
    teaching::lesson_script::*,
    teaching::{checklist::*, fault::*, lesson::*},
    values::{moment::Moment, reading::*},
    workers::clients::*,
    workers::{lease::*, step::*, worker::*},
};

// What an embedder can reach.
pub use messages::event::{ErrorDetails, Event, Listen, Note, Phases, Recovery, Sink, WorkerEvent};
pub use workers::worker::{BudgetState, ClaimOutcome, ScanReason};

use std::time::Duration;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Short commit of this build. Empty if unknown.
#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) const COMMIT: &str = env!("BUILD_COMMIT");

/// The version with commit and date if they're known: `0.1.0 (abcdef123 2026-12-09)`.
#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) const BUILD: &str = env!("BUILD_VERSION");

/// The current time. It's passed as an argument, so that functions return the same result for the same input.
#[cfg_attr(feature = "internals", visibility::make(pub))]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Now {
    /// Time since the program started. Used to measure the age of data.
    pub mono: Duration,
    /// This computer's clock, for display only. Ages and expiries use the server's clock.
    pub wall: DateTime<Utc>,
}
