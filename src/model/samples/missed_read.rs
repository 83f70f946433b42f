//! Evidence that a sample lacks because a read has failed, or was cut short.

use serde::{Deserialize, Serialize};

use crate::model::Trouble;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MissedRead {
    pub(crate) subject: Subject,
    pub(crate) why: Trouble,
    /// Seconds since the read last succeeded. `None` if it never has.
    pub(crate) age_s: Option<f64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Subject {
    CancelledJobs,
    FinishedJobs,
    FirstJobs,
    GivenUpJobs,
    HeldBackJobs,
    Leader,
    OlderEnds,
    OlderFinishedJobs,
    OtherStates,
    OverdueJobs,
    RepeatedJobs,
    RolledBackInserts,
    Schedules,
}

impl Subject {
    /// Completes "can't see".
    pub(crate) fn words(self) -> &'static str {
        match self {
            Self::CancelledJobs => "the cancelled jobs",
            Self::FinishedJobs => "the finished jobs",
            Self::FirstJobs => "the first jobs in line",
            Self::GivenUpJobs => "when jobs were given up",
            Self::HeldBackJobs => "the jobs that are held back",
            Self::Leader => "the workers' leader",
            Self::OlderEnds => "how jobs ended a few minutes ago",
            Self::OlderFinishedJobs => "the older finished jobs",
            Self::OtherStates => "the rows in unknown states",
            Self::OverdueJobs => "the overdue jobs",
            Self::RepeatedJobs => "the jobs that keep coming back",
            Self::RolledBackInserts => "the inserts that were rolled back",
            Self::Schedules => "the schedules",
        }
    }
}

impl MissedRead {
    /// `None` if the trouble only says that there's nothing to read.
    pub(crate) fn new(subject: Subject, why: &Trouble, age_s: Option<f64>) -> Option<Self> {
        let is_missed = !matches!(why, Trouble::NotYet | Trouble::NotApplicable(_));
        is_missed.then(|| Self { subject, why: why.clone(), age_s })
    }
}
