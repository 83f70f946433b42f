//! Everything that a person can do to jobs and sessions: the request, what it would do, and how it ended.

use serde::{Deserialize, Serialize};

use super::text_enum::text_enum;
use super::{JobState, Session};

text_enum! {
    word:
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "kebab-case")]
    pub enum JobAction {
        /// Takes a running job away from its worker.
        Release = "release",
        /// Makes a failed job ready again, with at least one more attempt.
        Retry = "retry",
        GiveUp = "give up",
        RunNow = "run now",
    }
}

impl JobAction {
    /// The result, as in `2 jobs released`.
    pub fn done(self) -> &'static str {
        match self {
            Self::Release => "released",
            Self::Retry => "retried",
            Self::GiveUp => "given up",
            Self::RunNow => "made due",
        }
    }

    /// States of the jobs that the action is for.
    pub fn states(self) -> &'static [JobState] {
        match self {
            Self::Release => &[JobState::Running],
            Self::Retry => &[JobState::Failed],
            Self::GiveUp => &[JobState::Ready, JobState::Scheduled],
            Self::RunNow => &[JobState::Scheduled],
        }
    }

    pub fn applies_to(self, state: Option<JobState>) -> bool {
        state.is_some_and(|state| self.states().contains(&state))
    }

    /// Whether the action sends a wake-up, if the queue has a channel.
    pub fn wakes(self) -> bool {
        self != Self::GiveUp
    }

    /// Explains why the action doesn't work for jobs in this state, if so.
    pub fn refusal(self, state: Option<JobState>) -> Option<String> {
        if self.applies_to(state) {
            return None;
        }
        let only = match self {
            Self::Release => "only a running job has a lease to release",
            Self::Retry => "only a failed job can be retried",
            Self::GiveUp => "only a ready or a scheduled job can be given up",
            Self::RunNow => "only a scheduled job can be made due now",
        };
        let is = state.map_or("in a state that the profile doesn't know", JobState::word);
        let first = match (self, state) {
            (Self::GiveUp, Some(JobState::Running)) => ": release its lease first",
            _ => "",
        };
        Some(format!("{only}; this one is {is}{first}"))
    }
}

text_enum! {
    word:
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
    pub enum Ending {
        /// Cancels the running statement (`pg_cancel_backend`). A transaction without one stays open.
        Cancel = "cancel",
        /// Ends the session and rolls its transaction back (`pg_terminate_backend`).
        Terminate = "terminate",
    }
}

/// An action that a person has asked for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Operation {
    Jobs {
        queue: String,
        action: JobAction,
        which: Which,
    },
    /// `blocks` says who waits for the session.
    End {
        how: Ending,
        session: Box<Session>,
        blocks: String,
    },
    Wake {
        queue: String,
    },
    Pause {
        queue: String,
        /// Empty: the whole queue.
        job_type: String,
        /// `false`: let it go on.
        on: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Which {
    Job(String),
    /// All jobs that the action is for and that match.
    All(JobMatch),
}

/// Conditions for jobs. Without any, all match.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct JobMatch {
    /// Name of the type, or its key in lists.
    pub job_type: Option<String>,
    /// The type, for people.
    pub type_title: String,
    pub workers: Option<Vec<String>>,
    /// Part of the last error.
    pub error: Option<String>,
    /// Seconds since the job became due, or since its lease expired.
    pub older_than_s: Option<f64>,
    /// Releases leases that haven't expired, too.
    pub live: bool,
    /// The error as [`super::Cause`] has it.
    pub cause: Option<String>,
    /// Retries a few jobs first, and the others only if those succeed.
    #[serde(default)]
    pub careful: bool,
}

/// A job as it was shown: its place in the table, and the transaction that wrote this version. Every change of the job
/// gives it another version, and then the operation does nothing to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShownJob {
    pub id: String,
    pub place: String,
    pub version: String,
}

/// What an operation would do. A person confirms it, and then exactly this is done.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Preview {
    pub operation: Operation,
    /// Such as `job 7 of type mail, failed, attempts 5 of 5`.
    pub target: String,
    /// The effect, in a sentence or two.
    pub effect: String,
    /// More about the target: names and values.
    pub facts: Vec<(String, String)>,
    pub warnings: Vec<String>,
    /// The statement, if there is one.
    pub sql: String,
    /// What a person has to type first, and what that is. `None`: Enter is enough.
    pub typing: Option<(String, String)>,
    /// Why it can't be done, if so.
    pub refusal: Option<String>,
    #[serde(skip)]
    pub jobs: Vec<ShownJob>,
}

impl Preview {
    pub fn new(operation: Operation, target: impl Into<String>, effect: impl Into<String>) -> Self {
        Self {
            operation,
            target: target.into(),
            effect: effect.into(),
            facts: Vec::new(),
            warnings: Vec::new(),
            sql: String::new(),
            typing: None,
            refusal: None,
            jobs: Vec::new(),
        }
    }

    /// Whether a person can stop it while it runs.
    pub fn can_be_stopped(&self) -> bool {
        let is_careful =
            matches!(&self.operation, Operation::Jobs { which: Which::All(only), .. } if only.careful);
        is_careful || self.jobs.len() > 1
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Ended {
    /// Empty for a session.
    pub queue: String,
    /// As in the preview.
    pub target: String,
    /// Whether all of it was done.
    pub ok: bool,
    /// Such as `39 jobs released, job 7 skipped: 23505 duplicate key`.
    pub text: String,
}
