//! The jobs that ran, and whose rows don't say so. The worker names them at its end, because they may run again.

use std::time::Instant;

use crate::text::{clean, count, counted};

/// So many lost jobs are remembered, and so many jobs are named.
const MOST: usize = 100;

/// A job that had started when its lease was lost.
pub(crate) struct LostJob {
    pub queue: usize,
    pub id: String,
    pub token: String,
    pub attempt: i64,
}

/// A claim that may have marked jobs as running, which nobody runs.
pub(super) struct DoubtfulClaim {
    pub queue: usize,
    /// `None` for all claims before a change of history.
    pub token: Option<String>,
    pub most_jobs: u64,
    pub sent_at: Instant,
}

#[derive(Default)]
pub(crate) struct Unfinished {
    pub(super) doubtful_claims: Vec<DoubtfulClaim>,
    /// Jobs whose result the table has refused.
    refused: Vec<String>,
    /// Jobs that were given back at the end, because their result couldn't be recorded in time.
    given_back: Vec<String>,
    /// The last jobs whose lease was lost. Most of them end in another worker's hands.
    lost: Vec<LostJob>,
    /// How many results pgwake's own queues refused until the lease was over.
    expired: u64,
}

impl Unfinished {
    pub(super) fn note_refused(&mut self, id: &str) {
        self.refused.push(id.to_owned());
    }

    pub(crate) fn note_given_back(&mut self, id: &str) {
        self.given_back.push(id.to_owned());
    }

    pub(crate) fn given_back(&self) -> &[String] {
        &self.given_back
    }

    pub(super) fn note_lost(&mut self, job: LostJob) {
        self.lost.retain(|other| other.queue != job.queue || other.id != job.id);
        if self.lost.len() >= MOST {
            self.lost.remove(0);
        }
        self.lost.push(job);
    }

    pub(crate) fn lost(&self) -> &[LostJob] {
        &self.lost
    }

    pub(super) fn note_expired_result(&mut self) {
        self.expired += 1;
    }

    pub(crate) fn refused_jobs(&self) -> u64 {
        self.refused.len() as u64 + self.expired
    }

    /// Continues the error with which the worker ends.
    pub(crate) fn about_refused(&self) -> String {
        if self.refused.is_empty() {
            return String::new();
        }
        format!(
            "; {} ran without a recorded result, and may run again unless you mark that by hand",
            name(&self.refused)
        )
    }
}

/// Such as `3 jobs (7, 8, 9)`.
pub(crate) fn name(ids: &[String]) -> String {
    let mut named: Vec<String> = ids.iter().take(MOST).map(|id| clean(id)).collect();
    named.sort_by(|a, b| crate::queue::compare_ids(a, b));
    if ids.len() > MOST {
        named.push(format!("and {} more", count((ids.len() - MOST) as u64)));
    }
    format!("{} ({})", counted(ids.len() as u64, "job"), named.join(", "))
}
