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
#[derive(Clone, Copy)]
struct Runs {
    attempts: Option<i64>,
    max_attempts: Option<i64>,
    expiries: Option<i64>,
    last: LastRun,
}

impl Lease {
    /// `2 of 3` in the second of three runs.
    pub(crate) fn runs_text(&self) -> String {
        self.counting.text(self.runs())
    }

    /// The number of runs, and the reason if the row has another number.
    pub(crate) fn runs_explained(&self) -> String {
        self.counting.explained(self.runs())
    }

    fn runs(&self) -> Runs {
        Runs {
            attempts: self.attempts,
            max_attempts: self.max_attempts,
            expiries: self.expiries,
            last: LastRun::Running,
        }
    }
}

impl JobRow {
    /// `2 of 3` once the second of three runs has started.
    pub(crate) fn runs_text(&self) -> String {
        self.counting.text(self.runs())
    }

    /// The number of runs, and the reason if the row has another number.
    pub(crate) fn runs_explained(&self) -> String {
        self.counting.explained(self.runs())
    }

    fn runs(&self) -> Runs {
        let last = match self.state {
            Some(JobState::Running) => LastRun::Running,
            Some(JobState::Done) => LastRun::Succeeded,
            Some(JobState::Failed) => LastRun::Failed,
            _ if self.error.is_some() => LastRun::Failed,
            _ => LastRun::Unknown,
        };
        Runs { attempts: self.attempts, max_attempts: self.max_attempts, expiries: self.expiries, last }
    }
}

impl Counting {
    fn lacks_one(self, runs: Runs) -> bool {
        match self {
            Self::Claims => false,
            Self::Ends => runs.last == LastRun::Running,
            Self::Failures => matches!(runs.last, LastRun::Running | LastRun::Succeeded),
            Self::Retries => runs.last != LastRun::Unknown || runs.attempts > Some(0),
        }
    }

    fn explained(self, runs: Runs) -> String {
        let text = self.text(runs);
        let counted = match self {
            Self::Claims => return text,
            Self::Ends => "ended runs",
            Self::Failures => "failures",
            Self::Retries => "retries",
        };
        match runs.attempts {
            Some(stored) if self.lacks_one(runs) => {
                format!("{text} (the row has {stored}: it counts {counted})")
            }
            _ => text,
        }
    }

    fn text(self, runs: Runs) -> String {
        let started = runs.attempts.map(|n| n.saturating_add(self.lacks_one(runs).into()));
        let most = runs.max_attempts.map(|n| n.saturating_add((self == Self::Retries).into()));
        crate::text::attempts(started, most, runs.expiries)
    }
}
