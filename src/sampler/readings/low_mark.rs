//! Chooses the mark: the due time from which a fast pass reads a queue.
//!
//! An old snapshot keeps the index entries of finished jobs, and reading past a million of them takes half a second. In
//! that case, most passes begin at the first job that the previous pass found. Their counts are lower bounds: jobs that
//! appear below the mark, for example after a late commit, are missed until the next full read. Where marks don't help,
//! those passes leave the indexes alone, and the survey reads the table's pages.

use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};

use crate::model::{OldSnapshot, VacuumBlocker};
use crate::postgres::Session;
use crate::queue::{Extent, Groups, Mark, Question, Queue, ReadFrom, Rows};

/// Marks are used if reading everything takes the server longer than this.
const SLOW: Duration = Duration::from_millis(20);
/// Full reads may use at most 1/`SHARE` of the time.
const SHARE: u32 = 200;
/// Indexes are avoided after this many slow reads, or after one that reached its time limit.
const SLOW_READS: u32 = 3;
/// A table with fewer pages can't have enough dead rows to be slow.
const SMALL_TABLE: u64 = 64;
/// The time for each job that was counted that's no sign of dead rows. It's less if the statistics know of many.
const ROW_AT_MOST: Duration = Duration::from_micros(50);
const ROW_IF_BLOATED: Duration = Duration::from_micros(2);
/// How often the VACUUM blockers and the table's size are read while reads are slow.
const BLOCKERS_EVERY: Duration = Duration::from_secs(5);
/// Marks trail the first job by this much, because concurrent producers don't commit in due order.
const SLACK: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(in crate::sampler) struct LowMark {
    from: ReadFrom,
    /// How long the server took to read everything.
    full_took: Duration,
    /// Two statements were slow. A single one proves nothing: the machine may have been busy, or the cache cold.
    is_confirmed: bool,
    /// Full reads in a row that were slow.
    slow_reads: u32,
    /// When to read everything again.
    full_at: Option<Instant>,
    /// How far back from now the marks reach after a full read has timed out. Doubles as long as reads stay cheap.
    back: Option<Duration>,
    blocker: Option<VacuumBlocker>,
    blockers_read_at: Option<Instant>,
    /// No VACUUM blocker was found, so the server is slow for another reason.
    has_no_blocker: bool,
    extent: Option<(Option<Extent>, Instant)>,
}

/// The time that the indexes took beyond what the jobs that they gave explain.
pub(super) fn unexplained_time(question: &Question, found: &Groups, is_bloated: bool) -> Duration {
    let (mut took, mut jobs) = (Duration::ZERO, 0);
    for wanted in question.wanted.iter().filter(|wanted| wanted.rows != Rows::OnPages) {
        let timings = found.timings.iter().filter(|timing| timing.states == [wanted.state]);
        took += timings.map(|timing| timing.took).sum::<Duration>();
        jobs += found.jobs(wanted.state);
    }
    took.saturating_sub(if is_bloated { ROW_IF_BLOATED } else { ROW_AT_MOST }.mul_f64(jobs as f64))
}

pub(super) struct Found {
    /// See [`unexplained_time`]. `None`: the statement reached its time limit.
    pub took: Option<Duration>,
    /// How long it took to find the oldest ready job.
    pub first_job_took: Duration,
    pub now: DateTime<Utc>,
    /// When the oldest ready job became due.
    pub first_ready: Option<DateTime<Utc>>,
    pub first_lease: Option<DateTime<Utc>>,
}

impl LowMark {
    /// Where the next pass begins.
    pub(super) fn start(&self) -> ReadFrom {
        let has_evidence = self.is_confirmed && !self.has_no_blocker;
        if self.is_resting() && has_evidence { self.from } else { ReadFrom::default() }
    }

    /// Whether it's too early to read everything again.
    pub(super) fn is_resting(&self) -> bool {
        self.full_at.is_some_and(|at| Instant::now() < at)
    }

    /// Whether the indexes are too slow, and marks don't help.
    pub(super) fn avoids_indexes(&self, queue: &Queue) -> bool {
        self.slow_reads >= SLOW_READS && (queue.profile().library.is_some() || self.blocker.is_none())
    }

    /// Whether reads should be as short as they can be.
    pub(super) fn is_sick(&self, queue: &Queue) -> bool {
        self.is_confirmed && self.blocker.is_some() || self.avoids_indexes(queue)
    }

    fn is_slow(&self) -> bool {
        Self::is_slow_time(self.full_took)
    }

    pub(super) fn is_slow_time(took: Duration) -> bool {
        took > SLOW
    }

    /// The size of the job table. `None` for a view.
    pub(super) async fn extent(&mut self, session: &Session, queue: &Queue) -> Option<Extent> {
        if self.extent.is_none_or(|(_, at)| at.elapsed() >= BLOCKERS_EVERY) {
            let extent = queue.extent(session, &queue.scan_of_job_table()?).await.ok();
            self.extent = Some((extent, Instant::now()));
        }
        self.extent?.0
    }

    /// Moves the marks after a pass. `limit` is the statement timeout.
    pub(super) fn update(&mut self, is_full: bool, found: &Found, limit: Duration) {
        let took = found.took.unwrap_or(limit);
        if is_full {
            self.is_confirmed = took > SLOW && (self.is_slow() || found.first_job_took > SLOW / 2);
            self.full_took = took;
            let longest = took.max(found.first_job_took);
            self.slow_reads = match found.took {
                None => SLOW_READS,
                Some(_) if found.first_job_took >= limit => SLOW_READS,
                Some(_) if longest > SLOW => self.slow_reads + 1,
                Some(_) => 0,
            };
            self.blocker = self.blocker.take().filter(|_| self.is_slow());
            let rests = self.is_slow() || self.slow_reads >= SLOW_READS;
            self.full_at = rests.then(|| Instant::now() + longest * SHARE);
            self.back = found.took.is_none().then_some(SLACK);
        } else if let Some(back) = self.back {
            self.back = (took < SLOW / 4).then_some(back * 2);
        }
        let back = self.back.map_or(SLACK, |back| back.max(SLACK));
        let lowest = Mark::at(found.now).earlier_by(back);
        let mark = |first: Option<DateTime<Utc>>| {
            let first = Mark::at(first.unwrap_or(found.now)).earlier_by(SLACK);
            if self.back.is_some() { first.min(lowest) } else { first }
        };
        self.from = ReadFrom { ready: mark(found.first_ready), leases: mark(found.first_lease) };
    }

    /// If a small table was slow, the server was busy. Marks would only make its counts inexact.
    pub(super) fn set_table_size(&mut self, pages: u64) {
        if pages < SMALL_TABLE {
            *self = Self::default();
        }
    }

    /// Whether to query the VACUUM blockers again. That query costs as much as all other figures together.
    pub(in crate::sampler) fn needs_blockers(&self) -> bool {
        self.is_slow() && self.blockers_read_at.is_none_or(|at| at.elapsed() >= BLOCKERS_EVERY)
    }

    /// Stores the oldest VACUUM blocker. If it's no longer the previous blocker, the next pass is a full read.
    pub(in crate::sampler) fn set_blocker(&mut self, oldest: Option<&VacuumBlocker>) {
        let is_same = |blocker: &VacuumBlocker| {
            oldest.is_some_and(|o| (o.pid, &o.name) == (blocker.pid, &blocker.name))
        };
        if self.blocker.as_ref().is_some_and(|blocker| !is_same(blocker)) {
            self.full_at = None;
        }
        self.has_no_blocker = oldest.is_none();
        self.blocker = oldest.cloned();
        self.blockers_read_at = Some(Instant::now());
    }

    pub(in crate::sampler) fn old_snapshot(&self) -> Option<OldSnapshot> {
        let read_ms = self.full_took.as_secs_f64() * 1e3;
        self.blocker.clone().filter(|_| self.is_confirmed).map(|blocker| OldSnapshot { blocker, read_ms })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether full reads that took these times, in milliseconds, are evidence of an old snapshot.
    fn is_confirmed_by(counts_ms: &[u64], first_job_ms: u64) -> bool {
        after_reads(counts_ms, first_job_ms).is_confirmed
    }

    fn after_reads(counts_ms: &[u64], first_job_ms: u64) -> LowMark {
        let mut mark = LowMark::default();
        for ms in counts_ms {
            let found = Found {
                took: Some(Duration::from_millis(*ms)),
                first_job_took: Duration::from_millis(first_job_ms),
                now: DateTime::UNIX_EPOCH,
                first_ready: None,
                first_lease: None,
            };
            mark.update(true, &found, Duration::from_secs(1));
        }
        mark
    }

    #[test]
    fn a_small_table_is_read_in_full_on_a_busy_server() {
        let mut mark = after_reads(&[900, 900], 900);
        mark.set_table_size(10_000);
        assert!(mark.is_resting());
        mark.set_table_size(1);
        assert!(!mark.is_resting() && !mark.is_confirmed);
    }

    #[test]
    fn it_takes_two_slow_statements_to_blame_an_old_snapshot() {
        assert!(!is_confirmed_by(&[100], 1));
        assert!(!is_confirmed_by(&[100, 1, 100], 1));
        assert!(!is_confirmed_by(&[1], 100));
        assert!(is_confirmed_by(&[100, 100], 1));
        assert!(is_confirmed_by(&[100], 100));
    }
}
