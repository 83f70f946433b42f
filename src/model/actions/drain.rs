//! What a person sees before and after a worker starts on a hand-written table.

use serde::{Deserialize, Serialize};

/// What a worker would do with a table, and what the rows say about that.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct WorkReview {
    pub queue: String,
    pub takes: String,
    pub order: String,
    /// 0 in a recording whose `order` says that.
    #[serde(default)]
    pub jobs_at_once: usize,
    #[serde(default)]
    pub holds: String,
    pub writes: String,
    /// What the command gets. Empty for other handlers.
    pub gives: String,
    pub ignores: String,
    pub refusal: Option<String>,
    /// Sentences about writes that may harm a job.
    pub warnings: Vec<String>,
    /// How many of them, from the first on, rest on this table's rows and keys.
    #[serde(default)]
    pub grave_warnings: usize,
    /// They're among the warnings, too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub harms: Vec<LikelyHarm>,
    /// A sentence about the writes that had no rows to be compared with.
    pub unchecked: Option<String>,
    pub notes: Vec<String>,
    /// Only in the dashboard's preview, and only if the table has types.
    #[serde(skip)]
    pub due: Option<DueTypes>,
}

/// A difference from the application's rows that can harm a job, and that a change of the profile ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LikelyHarm {
    /// With that change, and the setting which says that it's intended. Not a sentence.
    pub text: String,
    /// Whether it's a column that looks like a mark for cancelled jobs.
    pub is_cancel_mark: bool,
}

/// The jobs that a worker would take now.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DueTypes {
    /// The most jobs come first.
    pub types: Vec<DueType>,
    /// Whether there may be more jobs and types than were counted.
    pub is_cut: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DueType {
    /// As it's stored, so clean it for the screen. Empty for jobs without a type.
    pub name: String,
    pub jobs: u64,
}

/// A type whose jobs a drain leaves alone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeftOut {
    pub queue: String,
    pub job_type: String,
}

impl WorkReview {
    pub(crate) const UNKNOWN_RULES: &str = "pgwake can't know the rules in your code, such as an order for each \
        key or jobs that only some workers may take.";
    /// In place of a review, for pgwake's own tables.
    pub(crate) const OF_OWN_QUEUE: &str = "It takes due jobs and expired leases, earliest first, and writes their \
        lease and result. A command gets the payload on \
         standard input.";

    /// `by id, one at a time`.
    pub(crate) fn order_with(&self, jobs_at_once: usize) -> String {
        match jobs_at_once {
            0 => self.order.clone(),
            1 => format!("{}, one at a time", self.order),
            jobs => format!("{}, {jobs} at a time, so the order isn't kept", self.order),
        }
    }

    /// Each with its label.
    pub(crate) fn terms(&self) -> Vec<(&'static str, String)> {
        let mut terms = vec![
            ("takes", self.takes.clone()),
            ("order", self.order_with(self.jobs_at_once)),
            ("holds", self.holds.clone()),
            ("writes", self.writes.clone()),
            ("passes on", self.gives.clone()),
            ("ignores", self.ignores.clone()),
        ];
        terms.retain(|(_, text)| !text.is_empty());
        terms
    }
}

/// How it went with the one job that a worker ran on trial.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FirstJob {
    /// A sentence.
    pub outcome: String,
    pub is_done: bool,
    /// The end of the command's standard error after a success. After a failure, it's in `outcome`.
    #[serde(skip)]
    pub stderr: String,
    /// The end of the command's standard output.
    #[serde(skip)]
    pub stdout: String,
    /// The values may be secret, so recordings leave them out.
    #[serde(skip)]
    pub changes: Vec<ColumnChange>,
    pub unchanged: Vec<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct ColumnChange {
    pub column: String,
    pub before: String,
    pub after: String,
}

/// A job that has failed in a table which can't record that. Its row is as it was.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct UnrecordedFailure {
    pub queue: String,
    /// As it's stored, so clean it for the screen.
    pub id: String,
    pub error: String,
}

/// Failed runs that the table has recorded. Types, ids and the error are as they're stored, so clean them for the screen.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FailedRuns {
    pub queue: String,
    /// If they have one type, which can be left out.
    pub job_type: Option<String>,
    /// Those that still wait.
    pub jobs: Vec<String>,
    /// Jobs of earlier streaks that have failed once more.
    pub skipped: Vec<String>,
    /// That of the last run.
    pub error: String,
    /// How many jobs have failed for good since the drain began.
    #[serde(default)]
    pub failed_for_good: u64,
    /// Whether other runs succeeded between them, so that only `failed_for_good` has stopped the drain.
    #[serde(default)]
    pub are_scattered: bool,
}

impl FailedRuns {
    /// So many failures in a row stop a drain.
    pub(crate) const IN_A_ROW: usize = 5;
    /// So many jobs that have failed for good stop a drain, but only once.
    pub(crate) const FOR_GOOD: u64 = 5;

    pub(crate) fn summary(&self) -> String {
        match self.job_type.as_deref() {
            _ if self.are_scattered => "some runs succeed, but others fail".to_owned(),
            None | Some("") => format!("{} runs in a row have failed", Self::IN_A_ROW),
            Some(name) => format!("{} runs of {name} in a row have failed", Self::IN_A_ROW),
        }
    }

    /// `3 jobs have failed for good`.
    pub(crate) fn about_failed_for_good(&self) -> Option<String> {
        match self.failed_for_good {
            0 => None,
            1 => Some("1 job has failed for good".to_owned()),
            jobs => Some(format!("{jobs} jobs have failed for good")),
        }
    }

    /// `that used attempts of jobs 7, 8`.
    pub(crate) fn about_attempts(&self) -> Option<String> {
        let jobs = if self.jobs.len() == 1 { "job" } else { "jobs" };
        (!self.jobs.is_empty()).then(|| format!("that used attempts of {jobs} {}", self.jobs.join(", ")))
    }
}

/// The jobs that still run while a worker stops.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AwaitedJobs {
    pub jobs: u64,
    /// The lowest id, as it's stored.
    pub first: String,
    /// The rest of the grace time.
    pub left_ms: u64,
}

impl AwaitedJobs {
    /// `job 7`, or `job 7 and 2 more`.
    pub(crate) fn name(&self) -> String {
        match self.jobs {
            0 | 1 => format!("job {}", self.first),
            jobs => format!("job {} and {} more", self.first, jobs - 1),
        }
    }
}

/// What a drain has recorded in one queue since its first step.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrainProgress {
    pub queue: String,
    pub done: u64,
    /// The jobs whose last run has failed.
    pub failed: u64,
    /// Those of `failed` that get no further attempt.
    pub failed_for_good: u64,
    /// The waiting jobs that the worker leaves alone, because they have failed again or a person has skipped them.
    pub skipped: u64,
    /// The types that a person has left out, as they're stored.
    pub left_out: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum DrainEvent {
    /// The error says why no worker can start.
    Reviewed {
        queues: Vec<String>,
        reviews: Result<Vec<WorkReview>, String>,
    },
    Tried(FirstJob),
    /// The worker stops because of it.
    Failed(UnrecordedFailure),
    /// The worker stops, so that it doesn't use up the jobs' attempts.
    KeepsFailing(FailedRuns),
    /// The worker stops, because the profile doesn't say when a job has failed for good.
    FailedWithoutRule(FailedRuns),
    Progress(DrainProgress),
    /// The worker is stopping, and lets these jobs finish.
    Waits(AwaitedJobs),
}
