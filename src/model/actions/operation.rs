//! Everything that a person can do to jobs and sessions: the request, what it would do, and how it ended.

use std::path::PathBuf;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use super::delay::Delay;
use crate::model::Burst;
use crate::model::text_enum::text_enum;
use crate::model::{JobMatch, JobState, Session};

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
        /// Moves the due time of a waiting job ahead.
        Postpone = "postpone",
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
            Self::Postpone => "postponed",
        }
    }

    pub fn states(self) -> &'static [JobState] {
        match self {
            Self::Release => &[JobState::Running],
            Self::Retry => &[JobState::Failed, JobState::Cancelled],
            Self::GiveUp => &[JobState::Ready, JobState::Scheduled, JobState::Blocked],
            Self::RunNow => &[JobState::Scheduled],
            Self::Postpone => &[JobState::Ready, JobState::Scheduled],
        }
    }

    pub fn applies_to(self, state: Option<JobState>) -> bool {
        state.is_some_and(|state| self.states().contains(&state))
    }

    /// Whether the action applies to a job that a person names. Only so can a running job be given up.
    pub(crate) fn applies_by_id(self, state: Option<JobState>) -> bool {
        self.applies_to(state) || self == Self::GiveUp && state == Some(JobState::Running)
    }

    /// Whether this would run a blocked job, which only some profiles can.
    pub(crate) fn unblocks(self, state: Option<JobState>) -> bool {
        self == Self::RunNow && state == Some(JobState::Blocked)
    }

    /// Its name on the command line.
    pub(crate) fn command(self) -> String {
        self.word().replace(' ', "-")
    }

    /// Whether the action sends a wake-up, if the queue has a channel.
    pub fn wakes(self) -> bool {
        !self.puts_aside()
    }

    /// Whether it takes waiting jobs out of the line, and saves them for an undo.
    pub(crate) fn puts_aside(self) -> bool {
        matches!(self, Self::GiveUp | Self::Postpone)
    }

    /// Explains why the action doesn't apply to jobs in this state. `None` if it does.
    pub fn refusal(self, state: Option<JobState>) -> Option<String> {
        if self.applies_by_id(state) {
            return None;
        }
        let only = match self {
            Self::Release => "only a running job has a lease to release",
            Self::Retry => "only a failed job can be retried",
            Self::GiveUp => "only a job that waits or runs can be given up",
            Self::RunNow => "only a scheduled job can be made due now",
            Self::Postpone => "only a ready or scheduled job can be postponed",
        };
        let is = state.map_or("in a state that the profile doesn't know", JobState::word);
        let first = match (self, state) {
            (Self::Retry, Some(JobState::Running)) => ", so release it if its worker is gone",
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
#[expect(
    clippy::large_enum_variant,
    reason = "one exists for each key press, and programs match on its fields"
)]
pub enum Operation {
    Jobs {
        queue: String,
        action: JobAction,
        which: Which,
        #[serde(default, skip_serializing_if = "Consent::is_none")]
        consent: Consent,
        /// Only a postponement has one.
        #[serde(default, skip_serializing_if = "Delay::is_none")]
        delay: Delay,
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
    /// Restores the jobs that a give-up or a postponement has saved in this file.
    Undo {
        queue: String,
        file: PathBuf,
        /// The person says that this is the file's database, although it's on another server or has another name.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        same_database: bool,
    },
}

/// A person's answers about the things that a library's profile doesn't know.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Consent {
    /// Also takes the jobs that such a thing would hold back.
    pub allows_unknown: bool,
    /// Columns that the application has added. The preview remembers them for later operations.
    pub own_columns: Vec<String>,
}

impl Consent {
    fn is_none(&self) -> bool {
        *self == Self::default()
    }
}

/// What the jobs of a preview have that their library's profile doesn't know.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Unknowns {
    /// The columns in which they have a value, with their exact names.
    pub columns: Vec<String>,
    /// Such as `3 jobs left alone: …`. The operation is then no success, whatever it changes.
    pub held_back: Option<String>,
    /// How a command gets past that.
    pub advice: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Which {
    Job(String),
    /// All jobs that match the filter and that the action applies to.
    All(JobMatch),
    /// The jobs in [`JobMatch::ids`], each with a result of its own. Of the other fields, only `live`, `cancelled` and
    /// the times at which jobs were added apply.
    Listed(JobMatch),
}

impl Which {
    /// Whether a release takes only leases whose ends have passed.
    pub(crate) fn goes_by_expiry(&self) -> bool {
        matches!(self, Self::All(only) if !only.live)
    }

    pub(crate) fn filter(&self) -> Option<&JobMatch> {
        match self {
            Self::Job(_) => None,
            Self::All(only) | Self::Listed(only) => Some(only),
        }
    }
}

/// A job of [`Which::Listed`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedJob {
    /// As the person gave it.
    pub id: String,
    /// As [`Preview::target`] would be for this job alone.
    pub target: String,
    /// The holder of a running job, and when its lease ends.
    pub worker: Option<String>,
    /// The row to change, or why the job is left alone.
    pub row: Result<ShownJob, String>,
}

/// How an action ended for a job of [`Which::Listed`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobResult {
    pub id: String,
    pub ok: bool,
    pub text: String,
}

/// The row version of a job that was shown to the user: its ctid (`place`) and the transaction that wrote it. Any
/// change to the job creates a new version, which the operation leaves alone, unless its `traits` say otherwise.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShownJob {
    pub id: String,
    pub place: String,
    pub version: String,
    /// Decides which statement changes the job. `None`: the action's usual one.
    pub state: Option<JobState>,
    pub traits: Option<Box<JobTraits>>,
    /// The due time that a postponement gives it.
    pub new_due: Option<DateTime<Utc>>,
}

/// By these, a give-up recognizes a waiting job that has only failed again since it was shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobTraits {
    /// As it's stored.
    pub id: String,
    /// A hash of what no failure changes.
    pub identity: String,
    /// A number that grows with each failure. `None` if the table counts no attempts.
    pub failures: Option<i64>,
}

/// A lease that a release would end.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct HeldLease {
    pub id: String,
    pub holder: Option<String>,
    pub expires: Option<DateTime<Utc>>,
    /// A warning, unless the lease has surely expired.
    pub may_be_live: Option<String>,
    pub is_worker_dead: bool,
}

/// What the warnings of a release go by. A dashboard may know more about the workers, and then words them again.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Release {
    pub leases: Vec<HeldLease>,
    /// What the result of a worker that has lost its lease may do.
    pub late_result: Option<String>,
    /// Why heartbeats may only seem to be missing.
    pub assumption: Option<String>,
    /// What to set, if leases have passed an end that's only assumed. They count as live.
    pub assumed_end: Option<String>,
    /// So many of the preview's first warnings follow from this.
    pub warnings: usize,
}

/// Describes what an operation would do. Once the user confirms, exactly that is carried out.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Preview {
    pub operation: Operation,
    /// Such as `job 7 of type mail, failed, attempts 5 of 5`.
    pub target: String,
    /// The effect, in a sentence.
    pub effect: String,
    /// More about the effect, for a person who asks.
    #[serde(skip)]
    pub(crate) details: String,
    /// More about the target: names and values.
    pub facts: Vec<(String, String)>,
    pub warnings: Vec<String>,
    /// The statement, if there is one.
    pub sql: String,
    /// Typed confirmation: a label such as "the job id", and the text the user must type. `None`: Enter is enough.
    pub typed_confirmation: Option<(String, String)>,
    /// Why the operation isn't possible. `None` if it is.
    pub refusal: Option<String>,
    /// Why a rule of the profile leaves every job alone. The dashboard refuses then, and a command reports it as its result.
    #[serde(skip)]
    pub(crate) why_no_change: Option<String>,
    /// The refusal comes from a time limit, so another try may work.
    #[serde(skip)]
    pub may_try_again: bool,
    #[serde(skip)]
    pub jobs: Vec<ShownJob>,
    /// Jobs that match but aren't part of the operation, such as `2 cancelled jobs left alone`. The outcome repeats it.
    #[serde(skip)]
    pub left_out: Option<String>,
    /// Why the operation may miss jobs that it can't see. It's then no success, whatever it changes.
    #[serde(skip)]
    pub(crate) hidden_jobs: Option<String>,
    #[serde(skip)]
    pub(crate) unknowns: Unknowns,
    /// Each [`LikelyHarm`](super::drain::LikelyHarm) among the warnings. A command refuses, and the dashboard has a person type.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub differences: Vec<String>,
    /// The same action as a command. Empty if there's none.
    #[serde(skip)]
    pub command: String,
    /// Whether it takes jobs from a worker that may be alive.
    #[serde(skip)]
    pub takes_live_jobs: bool,
    #[serde(skip)]
    pub listed: Vec<ListedJob>,
    #[serde(skip)]
    pub(crate) release: Option<Release>,
    #[serde(skip)]
    pub(crate) burst: Option<Burst>,
    /// That of a postponement, also if pgwake has proposed it.
    #[serde(skip)]
    pub(crate) delay: Option<Delay>,
    /// How many like jobs are left alone only because they failed before [`JobMatch::ended_since`].
    #[serde(skip)]
    pub(crate) older_jobs: u64,
    /// The jobs of a retry's filter that wait for their next attempt. "Run now" would take them.
    #[serde(skip)]
    pub(crate) jobs_in_back_off: u64,
    /// The ids of the running jobs that are only asked to stop, and that no known worker would hear that for.
    #[serde(skip)]
    pub(crate) unheard: Vec<String>,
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
            why_no_change: None,
            may_try_again: false,
            jobs: Vec::new(),
            left_out: None,
            hidden_jobs: None,
            unknowns: Unknowns::default(),
            differences: Vec::new(),
            command: String::new(),
            takes_live_jobs: false,
            listed: Vec::new(),
            details: String::new(),
            release: None,
            burst: None,
            delay: None,
            older_jobs: 0,
            jobs_in_back_off: 0,
            unheard: Vec::new(),
        }
    }

    /// Makes a person type the job's id, or the number of jobs if there are several.
    pub(crate) fn ask_to_type(&mut self) {
        let (what, text) = match (&self.operation, self.jobs.as_slice()) {
            (Operation::Jobs { which: Which::Job(id), .. }, _) => ("the job id", id.clone()),
            (_, [job]) => ("the job id", job.id.clone()),
            (_, jobs) => ("the number of jobs", jobs.len().to_string()),
        };
        self.typed_confirmation = Some((what.to_owned(), text));
    }

    /// Whether it's a retry that mostly waits for its jobs to end.
    pub(crate) fn is_careful(&self) -> bool {
        matches!(&self.operation, Operation::Jobs { which: Which::All(only), .. } if only.careful)
    }

    /// Whether `typed` is the text that confirms it. A number may have the commas that pgwake prints.
    pub(crate) fn is_confirmed_by(&self, typed: &str) -> bool {
        let Some((_, wanted)) = &self.typed_confirmation else { return true };
        typed == wanted || wanted.parse::<u64>().is_ok() && typed.replace(',', "") == *wanted
    }

    /// Whether the user can stop the operation while it runs.
    pub fn can_be_stopped(&self) -> bool {
        self.is_careful() || self.jobs.len() > 1
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Ended {
    /// Empty if the operation targeted a session.
    pub queue: String,
    /// Same text as `Preview::target`.
    pub target: String,
    /// Whether the whole operation succeeded.
    pub ok: bool,
    /// Such as `39 jobs released, job 7 skipped: 23505 duplicate key`.
    pub text: String,
    /// The command that takes the operation back.
    #[serde(skip)]
    pub undo: Option<String>,
    /// For the running jobs of a give-up, which have no undo.
    #[serde(skip)]
    pub next_steps: Vec<NextStep>,
    /// For [`Which::Listed`]: the jobs, without those that a stop or an error left untried.
    #[serde(skip)]
    pub each: Vec<JobResult>,
}

/// A command that a person may need after an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NextStep {
    /// Goes before a colon and the command.
    pub purpose: String,
    pub command: String,
}

impl Ended {
    /// The undo comes first.
    pub(crate) fn commands(&self) -> Vec<NextStep> {
        let undo =
            self.undo.clone().map(|command| NextStep { purpose: "to undo this".to_owned(), command });
        undo.into_iter().chain(self.next_steps.clone()).collect()
    }

    pub(crate) fn text_with_commands(&self) -> String {
        let mut text = self.text.clone();
        for NextStep { purpose, command } in self.commands() {
            text += &format!("; {purpose}: {command}");
        }
        text
    }
}
