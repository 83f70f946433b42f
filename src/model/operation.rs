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
        /// Makes a failed or cancelled job ready again, with at least one more attempt.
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

    pub fn states(self) -> &'static [JobState] {
        match self {
            Self::Release => &[JobState::Running],
            Self::Retry => &[JobState::Failed, JobState::Cancelled],
            Self::GiveUp => &[JobState::Ready, JobState::Scheduled, JobState::Blocked],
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

    /// Explains why the action doesn't apply to jobs in this state. `None` if it does.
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
            (Self::RunNow, Some(JobState::Blocked)) => ": it waits for something other than time",
            _ => "",
        };
        Some(format!("{only}; this one is {is}{first}"))
    }
}

text_enum! {
    word:
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
    pub enum Ending {
        /// Cancels the running statement (`pg_cancel_backend`). An idle transaction stays open.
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
    /// Cancels or terminates a session. `blocks` describes the sessions that are waiting for it.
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
        /// `true` pauses, `false` resumes.
        on: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Which {
    Job(String),
    /// All jobs that match the filter and that the action applies to.
    All(JobMatch),
}

/// Filter for a bulk action. An empty filter matches all jobs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct JobMatch {
    /// The job type's name or its hash (`TypeCount::key`).
    pub job_type: Option<String>,
    /// Display name of the job type.
    pub type_title: String,
    pub workers: Option<Vec<String>>,
    /// Part of the last error.
    pub error: Option<String>,
    /// Seconds since the job became due, or since its lease expired.
    pub older_than_s: Option<f64>,
    /// Releases leases that haven't expired, too.
    pub live: bool,
    /// The normalized error, as in [`super::Cause`].
    pub cause: Option<String>,
    /// Retries a few jobs first, and the others only if those succeed.
    #[serde(default)]
    pub careful: bool,
    /// Also retries jobs that somebody cancelled or gave up.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cancelled: bool,
    /// Only the jobs with these ids.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ids: Option<Vec<String>>,
}

/// The row version of a job that was shown to the user: its ctid (`place`) and the transaction that wrote it. Any
/// change to the job creates a new version, which the operation leaves alone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShownJob {
    pub id: String,
    pub place: String,
    pub version: String,
    /// Decides which statement changes the job. `None`: the action's usual one.
    pub state: Option<JobState>,
}

/// Describes what an operation would do. Once the user confirms, exactly that is carried out.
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
    /// Typed confirmation: a label such as "the job id", and the text the user must type. `None`: Enter is enough.
    pub typed_confirmation: Option<(String, String)>,
    /// Why the operation isn't possible. `None` if it is.
    pub refusal: Option<String>,
    /// The refusal comes from a time limit, so another try may work.
    #[serde(skip)]
    pub may_try_again: bool,
    #[serde(skip)]
    pub jobs: Vec<ShownJob>,
    /// Jobs that match but aren't part of the operation, such as `2 cancelled jobs left alone`. The outcome repeats it.
    #[serde(skip)]
    pub left_out: Option<String>,
    /// Those of the warnings that say how the result differs from the application's rows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub differences: Vec<String>,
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
            typed_confirmation: None,
            refusal: None,
            may_try_again: false,
            jobs: Vec::new(),
            left_out: None,
            differences: Vec::new(),
        }
    }

    /// Whether the user can stop the operation while it runs.
    pub fn can_be_stopped(&self) -> bool {
        let is_careful =
            matches!(&self.operation, Operation::Jobs { which: Which::All(only), .. } if only.careful);
        is_careful || self.jobs.len() > 1
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Ended {
    /// Empty if the operation targeted a session.
    pub queue: String,
    /// Same text as `Preview::target`.
    pub target: String,
    /// Whether the whole operation succeeded.
    pub ok: bool,
    /// Such as `39 jobs released, job 7 skipped: 23505 duplicate key`.
    pub text: String,
}
