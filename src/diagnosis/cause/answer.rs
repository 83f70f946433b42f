//! The plain data that the cause stage makes.

use chrono::{DateTime, Utc};

use crate::diagnosis::records::record::Wait;
use crate::model::{InAndOut, Slowed};

/// Fewer jobs of one type are no flood.
pub(super) const FLOOD_JOBS: u64 = 1_000;

/// Why the jobs of one named queue wait, or those of a table that is one queue.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::diagnosis) struct Cause {
    /// `None` unless the table has several.
    pub named_queue: Option<String>,
    /// The one that's furthest beyond its limit comes first. There's at least one.
    pub waits: Vec<Wait>,
    pub jobs: u64,
    /// Whether no other named queue has a backlog, so that the table's figures are this queue's.
    pub is_only_backlog: bool,
    /// When the backlog will be gone, if it shrinks.
    pub worked_off_in_s: Option<f64>,
    /// While more jobs arrive than get done.
    pub growth: Option<Growth>,
    pub blame: Blame,
}

#[derive(Clone, Debug, PartialEq)]
pub(in crate::diagnosis) enum Blame {
    Session,
    Job,
    Workers,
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
    Slower {
        job_type: String,
        slowed: Slowed,
    },
    Flood {
        job_type: String,
    },
    Overload,
    /// Jobs start, but none has finished for as long as a job may wait. Nobody is blamed.
    OnlyStarts,
    WaitsAlone {
        job_type: String,
    },
    Unknown,
}

#[derive(Clone, Debug, PartialEq)]
pub(in crate::diagnosis) struct InSlots {
    pub job_type: String,
    pub longest_s: f64,
    /// How long its runs take outside an incident, if they're far longer now.
    pub usual_s: Option<f64>,
    pub held: u64,
    /// The leases of its named queue.
    pub of_all: u64,
    /// Whether other queues of the table have leases, too.
    pub is_part_of_table: bool,
    pub seen_at: DateTime<Utc>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::diagnosis) struct Growth {
    /// `None` while one of the two is unknown.
    pub rates: Option<InAndOut>,
    /// The backlog when it last wasn't shrinking.
    pub jobs: u64,
    pub at: DateTime<Utc>,
}

impl Cause {
    pub(in crate::diagnosis) fn blamed_type(&self) -> Option<&str> {
        match &self.blame {
            Blame::InSlots(InSlots { job_type, .. })
            | Blame::PassedOver { job_type, .. }
            | Blame::Slower { job_type, .. }
            | Blame::Flood { job_type }
            | Blame::WaitsAlone { job_type } => Some(job_type),
            Blame::Session
            | Blame::Job
            | Blame::Workers
            | Blame::Queue { .. }
            | Blame::Overload
            | Blame::OnlyStarts
            | Blame::Unknown => None,
        }
    }

    /// Whether the culprit's own jobs are most of a very large backlog, so that giving them up would help.
    pub(in crate::diagnosis) fn is_flood(&self) -> bool {
        match &self.blame {
            Blame::Flood { .. } => true,
            Blame::PassedOver { job_type, .. } => self.waits.iter().any(|wait| {
                wait.job_type.as_ref() == Some(job_type)
                    && wait.jobs >= FLOOD_JOBS
                    && wait.jobs * 2 > self.jobs
            }),
            _ => false,
        }
    }

    /// The type whose jobs are furthest beyond their limit, if that was read.
    pub(in crate::diagnosis) fn first_type(&self) -> Option<&str> {
        self.waits.first()?.job_type.as_deref()
    }

    pub(in crate::diagnosis) fn waited_s(&self) -> f64 {
        self.waits.first().map_or(0.0, |wait| wait.seconds)
    }
}
