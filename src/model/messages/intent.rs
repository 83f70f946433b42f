//! Intents: everything that the screen asks other parts of the program to do.

use serde::{Deserialize, Serialize};

use crate::model::{Fault, JobQuery, Lesson, Operation, Place, Preview, TableIntent, text_enum};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(
    clippy::large_enum_variant,
    reason = "one exists for each key press, and programs match on its fields"
)]
pub enum Intent {
    Quit,
    /// Find out what an operation would do.
    Preview(Operation),
    /// Run an operation that the user has confirmed.
    Run(Box<Preview>),
    /// Stop an operation on many jobs after the current batch.
    Stop,
    /// Count the jobs by type and by cause at once, because an action has changed them.
    Recount {
        /// The queue in which it changed so many jobs that earlier counts and rates no longer hold.
        outdated: Option<String>,
    },
    /// Start the dashboard's own worker on these queues.
    StartWorker {
        queues: Vec<String>,
    },
    /// Find out what a worker would do on these queues.
    ReviewWork {
        queues: Vec<String>,
        /// The text of a profile that isn't saved yet, for the only queue.
        #[serde(default)]
        proposal: Option<String>,
    },
    /// From its next start, the dashboard's own worker takes no jobs of these types.
    LeaveOut(Vec<crate::model::LeftOut>),
    /// Until the next [`Intent::ReviewWork`], that worker tries each of these jobs only once more.
    TryOnceMore(crate::model::FailedRuns),
    /// How many jobs the embedded worker runs at a time on these queues, from its next start on.
    JobsAtOnce {
        queues: Vec<String>,
        jobs: usize,
    },
    /// Let the dashboard's own worker run one job of these queues.
    TryOneJob {
        queues: Vec<String>,
    },
    /// Start that worker again, and leave this job alone until the next [`Intent::ReviewWork`].
    SkipJob {
        job: crate::model::UnrecordedFailure,
        queues: Vec<String>,
        is_trial: bool,
    },
    /// Stop the dashboard's own worker, or start it again on the same queues.
    Worker {
        on: bool,
    },
    /// That worker is stopping. End its running jobs now, and give them back.
    EndGrace,
    Jobs {
        queue: String,
        query: JobQuery,
    },
    /// Stop the search for the last list of jobs.
    StopSearch,
    Job {
        queue: String,
        id: String,
        /// Whether to read the start of the payload.
        payload: bool,
    },
    Payloads {
        queue: String,
        ids: Vec<String>,
    },
    /// Sum up the waiting jobs of this list.
    Common {
        queue: String,
        query: JobQuery,
    },
    Pace {
        interval_ms: u64,
    },
    /// Turn the workers' step-by-step reporting on or off.
    Watch {
        on: bool,
    },
    /// Sample this queue between the passes over all queues, because it's on the screen.
    Show {
        queue: Option<String>,
    },
    /// Say how many of the leases the screen needs.
    Leases(LeaseDetail),
    /// Read the configuration file again, which may name a handler by now.
    FindHandler,
    /// Gives the dashboard's worker this command, unless it has one from a flag or the configuration.
    UseCommand(String),
    Table(TableIntent),
    /// In a fleet: open the dashboard of a member, or stop opening it.
    Open(Option<Place>),
    Fault(Fault),
    /// Run a demo lesson. `None` ends the lesson and resumes the producers.
    Lesson(Option<Lesson>),
    /// Copy a text to the clipboard. The screen's main loop does this.
    Copy(String),
    /// Copy the hand-over report to the clipboard, and keep it in a file. The screen's main loop does this.
    Report(String),
    /// Write what's in memory as a recording. The screen's main loop does this.
    SaveRecording,
    /// Draw the whole screen again. The screen's main loop does this.
    Redraw,
    /// Suspend the program, as Ctrl-Z does in a shell. The screen's main loop does this.
    Suspend,
    /// Ring the bell for an alert, if that's configured. The screen's main loop does this.
    Alarm,
    /// Only in a replay.
    Play(Play),
}

/// How many leases are listed if a queue has thousands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeaseDetail {
    /// As many as findings need.
    #[default]
    Few,
    FirstPages,
    All,
}

impl LeaseDetail {
    pub(crate) const FIRST_PAGES: usize = 200;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Play {
    /// Pause or resume. At the end of the recording, start again.
    PauseOrGoOn,
    Faster,
    Slower,
    /// Jump by seconds. Negative numbers go back.
    Jump(i32),
    Next,
    Before,
    Begin,
    End,
}

text_enum! {
    title:
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
    pub enum Screen {
        #[default]
        Overview = "Overview",
        Jobs = "Jobs",
        Leases = "Leases",
        Workers = "Workers",
        Sessions = "Sessions",
        WakeUps = "Wake-ups",
        Events = "Events",
    }
}
