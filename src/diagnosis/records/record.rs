//! The plain data that the records stage makes. Times are seconds before the sample.

use serde::Serialize;

use super::evidence::{Obstacles, Pile, Runs};
use crate::model::constants::WAITS_S;
use crate::model::{Proof, Quality, TypeCount, text_enum};

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct Records {
    #[serde(rename = "queue")]
    pub table: WorkRecord,
    /// Those with waiting or running jobs, or with failures of several types. Empty if the table is one queue.
    pub named_queues: Vec<WorkRecord>,
    /// Those with ready jobs, failures or a usual long run.
    pub types: Vec<WorkRecord>,
    /// Why the named queues have no records, although jobs are late.
    #[serde(skip)]
    pub why_unread: Option<String>,
    /// Whether jobs are late, and so many are ready that some named queues may have no record.
    #[serde(skip)]
    pub may_lack_queues: bool,
    /// Whether a job is late, and the oldest one of a listed queue may not have been read.
    pub may_lack_waits: bool,
    /// Whether the table is known to have more than one named queue.
    #[serde(skip)]
    pub has_several_queues: bool,
    /// Empty until work has been owed for more than a moment.
    #[serde(skip)]
    pub runs: Vec<Runs>,
    #[serde(skip)]
    pub obstacles: Obstacles,
}

impl Records {
    pub(crate) fn all(&self) -> impl Iterator<Item = &WorkRecord> {
        std::iter::once(&self.table).chain(&self.named_queues).chain(&self.types)
    }

    /// The named queue in which these jobs wait, or else the table.
    pub(crate) fn queue_of(&self, wait: &Wait) -> &WorkRecord {
        wait.queue.map_or(&self.table, |place| &self.named_queues[place])
    }
}

/// The waiting jobs of one type. Paused jobs don't wait, and neither do leftovers.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Wait {
    /// `None` if it wasn't read.
    pub job_type: Option<String>,
    /// The type's row, whose age may be that of a leftover.
    pub count: Option<TypeCount>,
    /// Of `jobs`.
    pub quality: Quality,
    /// Whether most of them have failed, and have kept their place in the line.
    pub do_retry_in_line: bool,
    /// Its place in [`Records::named_queues`].
    pub queue: Option<usize>,
    pub jobs: u64,
    /// Of the first job, since it became due, was released, was retried or was resumed.
    pub seconds: f64,
    pub limit_s: f64,
    /// Whether such a job takes many minutes itself, usually or by `longest_run`. `None` if its type wasn't read.
    pub is_long: Option<bool>,
    /// Whether these are leftovers that older jobs of another queue keep from the front of the table's line.
    pub is_leftover: bool,
    /// Whether these are scheduled jobs that nobody has made ready.
    pub is_overdue: bool,
}

impl Wait {
    /// Above 1, the first job is late.
    pub(crate) fn lateness(&self) -> f64 {
        self.seconds / self.limit_s
    }

    pub(crate) fn is_late(&self) -> bool {
        self.seconds > self.limit_s
    }
}

/// The only answer to how long jobs have waited. The rest of the records builds on it.
#[derive(Debug, Default)]
pub(in crate::diagnosis) struct Waits {
    /// The one that's furthest beyond its limit comes first.
    pub all: Vec<Wait>,
    /// The first of those that's of ready jobs. Without any, it has no seconds, and the table's limit.
    pub latest: Wait,
    /// Of the ready jobs. It proves no absence: see `Facts::blind_spot`.
    pub longest_s: f64,
    /// The same without the jobs that are blocked or unclaimable.
    pub longest_free_s: f64,
    /// The places of the named queues that have a leftover.
    pub(super) with_leftovers: Vec<Option<usize>>,
}

impl Waits {
    pub(in crate::diagnosis) fn of_type(&self, job_type: &str) -> Option<&Wait> {
        self.all.iter().find(|wait| wait.job_type.as_deref() == Some(job_type))
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Debt {
    pub seconds: f64,
    pub limit_s: f64,
}

text_enum! {
    describe:
    /// Why work is owed. The text goes before "for 5m".
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
    #[serde(rename_all = "kebab-case")]
    pub enum Owed {
        DueJob = "a job has been due",
        /// The front of the line also moves if each job that starts is lost.
        LateJobs = "jobs have been late without a break",
        OverdueJob = "a scheduled job has been overdue",
        CancelledJobs = "jobs that were then cancelled have been due",
        ExpiredLease = "an expired lease has waited for a worker",
        StuckJobs = "many jobs have been stuck",
        RestartedJobs = "jobs have been stuck again and again",
    }
}

/// How work goes in the table, in one of its named queues, or for one type.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct WorkRecord {
    /// `None` for the table and for a named queue.
    #[serde(rename = "type")]
    pub job_type: Option<String>,
    /// Only in the record of a named queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub named_queue: Option<String>,
    /// Only in the record of a type: its named queue, if the table has such.
    #[serde(skip)]
    pub in_queue: Option<String>,
    /// The one that's furthest beyond its limit comes first. A type's record has none.
    #[serde(skip)]
    pub waits: Vec<Wait>,
    #[serde(skip)]
    pub pile: Pile,
    /// Whether its oldest jobs are leftovers, which are in none of its figures.
    #[serde(skip)]
    pub has_leftovers: bool,
    /// The jobs that living workers hold.
    #[serde(skip)]
    pub running: u64,
    /// The wait that's furthest beyond its own limit.
    #[serde(rename = "oldest_due_seconds")]
    pub oldest_due_s: Option<f64>,
    #[serde(rename = "wait_limit_seconds")]
    pub wait_limit_s: f64,
    /// When the backlog will be gone, if it shrinks.
    #[serde(rename = "worked_off_in_seconds")]
    pub worked_off_in_s: Option<f64>,
    /// For this long, some job has been due, or many have run far too long.
    #[serde(rename = "owed_for_seconds")]
    pub owed_for_s: Option<f64>,
    /// `None` if nothing is owed.
    pub owed_because: Option<Owed>,
    /// The same without the jobs in `waits`.
    #[serde(skip)]
    pub owed_beside_waits_s: f64,
    /// Work that's owed for jobs whose type and named queue aren't read. Only the table has any.
    #[serde(skip)]
    pub unnamed_debts: Vec<Debt>,
    /// For the table and a named queue, other proof of work stands in where successes can't be read.
    #[serde(rename = "last_success_seconds")]
    pub last_success_s: Option<f64>,
    /// What shows that success. `estimate` chooses it.
    #[serde(rename = "last_success_proof")]
    pub proof: Option<Proof>,
    /// Why jobs may get done although none is known to.
    #[serde(skip)]
    pub why_work_may_go_on: Option<&'static str>,
    /// Whether only watching can show work, or how quickly the backlog shrinks.
    #[serde(skip)]
    pub may_show_work: bool,
    /// Whether a job runs whose type takes many minutes, and it has neither overrun nor been abandoned.
    pub has_usual_long_run: bool,
    /// How long the longest of those may take.
    #[serde(skip)]
    pub long_run_s: f64,
    /// Of a type in a table that keeps successes: the last hour's jobs that have failed for good, if none has succeeded.
    #[serde(skip)]
    pub deaths_without_success: u64,
    /// Of a type: the jobs that have each failed several times, if they're a few and none has succeeded since.
    #[serde(skip)]
    pub jobs_failing_again: u64,
    /// Of the last jobs. `None` if few jobs failed, or if the successes of their time aren't known.
    pub failed_share: Option<f64>,
    /// The same, if those failures are spread over minutes.
    pub lasting_failed_share: Option<f64>,
    /// The jobs that have failed since the last success, and since when.
    pub failed_in_a_row: Option<u64>,
    #[serde(rename = "failed_in_a_row_seconds")]
    pub failed_in_a_row_s: Option<f64>,
    /// Where successes aren't recorded: the share of ten or more failed jobs, beside the jobs that were seen to go.
    pub probable_failed_share: Option<f64>,
    #[serde(rename = "last_failure_seconds")]
    pub last_failure_s: Option<f64>,
    /// The median time between two of the last failures.
    #[serde(rename = "failure_gap_seconds")]
    pub failure_gap_s: Option<f64>,
    /// Of a type, from all that the table remembers: the jobs that have failed for good since its last success, and the
    /// share of the last hour's if that loss goes on. The queue has the share of the types that don't warn by themselves.
    /// They only warn.
    pub deaths_in_a_row: Option<u64>,
    pub death_share_of_hour: Option<f64>,
    pub is_paused: bool,
    /// Since a pause of these jobs has ended. Failures and waits from before that don't page.
    #[serde(rename = "resumed_seconds")]
    pub resumed_s: Option<f64>,
}

impl WorkRecord {
    /// Empty for the table.
    pub(crate) fn queue_name(&self) -> &str {
        self.named_queue.as_deref().or(self.in_queue.as_deref()).unwrap_or("")
    }

    /// Keeps the source by which work has been owed longest.
    pub(crate) fn owe(&mut self, source: Owed, seconds: Option<f64>) {
        let is_of_waits = matches!(source, Owed::DueJob | Owed::LateJobs);
        if !is_of_waits {
            self.owed_beside_waits_s = self.owed_beside_waits_s.max(seconds.unwrap_or(0.0));
        }
        if let Some(seconds) = seconds
            && self.owed_for_s.is_none_or(|known_s| seconds > known_s)
        {
            // Two sources may date the same job a moment apart.
            if seconds > 0.0
                && (self.owed_because.is_none()
                    || self.owed_for_s.is_some_and(|known_s| seconds > known_s + WAITS_S))
            {
                self.owed_because = Some(source);
            }
            self.owed_for_s = Some(seconds);
        }
    }

    /// Seconds for which work has been owed, and no job has succeeded.
    pub(crate) fn without_success_s(&self) -> f64 {
        self.since_success_s().min(self.owed_for_s.unwrap_or(0.0))
    }

    /// Whether its last success was seen or recorded, and isn't only one that can't be ruled out.
    pub(crate) fn has_seen_work(&self) -> bool {
        self.last_success_s.is_some() && self.proof != Some(Proof::NotRuledOut)
    }

    /// Infinite if no success is known.
    pub(crate) fn since_success_s(&self) -> f64 {
        self.last_success_s.unwrap_or(f64::INFINITY)
    }
}
