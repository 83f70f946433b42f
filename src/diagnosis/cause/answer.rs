//! The plain data that the cause stage makes.

use chrono::{DateTime, Utc};

use crate::diagnosis::records::evidence::{BlockingSession, FirstFailures, Runs, Stall};
use crate::diagnosis::records::record::{Wait, WorkRecord};
use crate::model::constants::FLOOD_JOBS;

/// Why work is owed in one named queue, or in the table.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::diagnosis) struct Cause {
    /// It has a named queue only if the table has several.
    pub record: WorkRecord,
    /// The named queue of its latest jobs, even if the table has no other.
    pub served_as: Option<String>,
    pub blame: Blame,
    /// Whether work gets done, and jobs become due faster.
    pub grows: bool,
    pub stall: Option<Stall>,
    pub(super) seen: Seen,
}

/// What [`super::steady`] remembers of a cause.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Seen {
    /// When its row in the table of culprits last fitted.
    pub at: DateTime<Utc>,
    pub row: usize,
    /// The largest backlog since then, or since it last grew.
    pub most_jobs: u64,
    pub most_jobs_at: DateTime<Utc>,
}

#[derive(Clone, Debug, PartialEq)]
pub(in crate::diagnosis) enum Blame {
    Session(BlockingSession),
    Job,
    Workers {
        why: String,
    },
    Problem(OtherProblem),
    FailedFirst(FirstFailures),
    InSlots(InSlots),
    Queue {
        /// Known if the workers say which queues they serve.
        why_unserved: Option<String>,
        /// A type of another queue whose older jobs get done. Workers that serve both would take those first.
        older_work: Option<String>,
    },
    /// `why` is the evidence, such as "other types get done".
    PassedOver {
        job_type: String,
        why: String,
    },
    /// They're there, and take none of the due jobs.
    IdleWorkers {
        why: String,
    },
    /// Jobs start, but none has finished for as long as a job may wait. Nobody is blamed.
    OnlyStarts,
    Slower(Runs),
    Flood {
        job_type: String,
    },
    Nobody,
}

/// Each has a finding with its own words and keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::diagnosis) enum OtherProblem {
    Failures,
    BlockedJobs,
    AbandonedLeases,
    OverdueJobs,
    SlowClaims,
    LongRuns,
    Leftovers,
}

#[derive(Clone, Debug, PartialEq)]
pub(in crate::diagnosis) struct InSlots {
    pub runs: Runs,
    /// The leases of its named queue.
    pub of_all: u64,
    /// Whether the table has other named queues.
    pub is_part_of_table: bool,
    /// Since the records last showed that.
    pub ago_s: f64,
}

impl Cause {
    pub(in crate::diagnosis) fn blamed_type(&self) -> Option<&str> {
        match &self.blame {
            Blame::InSlots(InSlots { runs, .. }) | Blame::Slower(runs) => Some(&runs.job_type),
            Blame::PassedOver { job_type, .. } | Blame::Flood { job_type } => Some(job_type),
            _ => None,
        }
    }

    /// Whether the culprit's own jobs are most of a very large backlog, so that giving them up would help.
    pub(in crate::diagnosis) fn is_flood(&self) -> bool {
        let jobs = self.wait_of(self.blamed_type()).map_or(0, |wait| wait.jobs);
        matches!(self.blame, Blame::Flood { .. } | Blame::PassedOver { .. })
            && jobs >= FLOOD_JOBS
            && jobs * 2 > self.record.pile.jobs
    }

    pub(in crate::diagnosis) fn wait_of(&self, job_type: Option<&str>) -> Option<&Wait> {
        self.record.waits.iter().find(|wait| job_type.is_some() && wait.job_type.as_deref() == job_type)
    }

    /// The type whose jobs are furthest beyond their limit, if that was read.
    pub(in crate::diagnosis) fn first_type(&self) -> Option<&str> {
        self.record.waits.first()?.job_type.as_deref()
    }

    /// The longest wait of a ready job.
    pub(in crate::diagnosis) fn waited_s(&self) -> f64 {
        self.record
            .waits
            .iter()
            .filter(|wait| !wait.is_overdue)
            .map(|wait| wait.seconds)
            .fold(0.0, f64::max)
    }

    /// Whether its queue stands without a lease, so that the jobs that run elsewhere aren't in its way.
    pub(in crate::diagnosis) fn stands_empty(&self) -> bool {
        matches!(self.blame, Blame::Queue { .. }) && self.record.running == 0
    }
}
