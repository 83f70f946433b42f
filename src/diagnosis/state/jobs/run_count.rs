//! Libraries count attempts in different ways. People see the number of runs that have started.

use crate::model::{Counting, JobRow, JobState, Lease};

#[derive(Clone, Copy, PartialEq, Eq)]
enum LastRun {
    Unknown,
    Running,
    Succeeded,
    Failed,
}

/// A job's numbers as its table stores them.
struct Runs {
    attempts: Option<i64>,
    max_attempts: Option<i64>,
    expiries: Option<i64>,
    last: LastRun,
}

impl Lease {
    /// `2 of 3` in the second of three runs.
    pub(crate) fn runs_text(&self) -> String {
        self.counting.text(Runs {
            attempts: self.attempts,
            max_attempts: self.max_attempts,
            expiries: self.expiries,
            last: LastRun::Running,
        })
    }
}

impl JobRow {
    /// `2 of 3` once the second of three runs has started.
    pub(crate) fn runs_text(&self) -> String {
        let last = match self.state {
            Some(JobState::Running) => LastRun::Running,
            Some(JobState::Done) => LastRun::Succeeded,
            Some(JobState::Failed) => LastRun::Failed,
            _ if self.error.is_some() => LastRun::Failed,
            _ => LastRun::Unknown,
        };
        self.counting.text(Runs {
            attempts: self.attempts,
            max_attempts: self.max_attempts,
            expiries: self.expiries,
            last,
        })
    }
}

impl Counting {
    fn text(self, runs: Runs) -> String {
        let lacks_one = match self {
            Self::Claims => false,
            Self::Ends => runs.last == LastRun::Running,
            Self::Failures => matches!(runs.last, LastRun::Running | LastRun::Succeeded),
            Self::Retries => runs.last != LastRun::Unknown || runs.attempts > Some(0),
        };
        let started = runs.attempts.map(|n| n.saturating_add(lacks_one.into()));
        let most = runs.max_attempts.map(|n| n.saturating_add((self == Self::Retries).into()));
        crate::text::attempts(started, most, runs.expiries)
    }
}
