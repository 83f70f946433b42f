//! Keeps reads short in a table that's full of dead rows.
//!
//! An old snapshot keeps the index entries of finished jobs, and reading past a million of them takes half a second. A
//! slow read proves nothing, because the server may be busy. It's only the reason to count the dead pages that a read
//! passes. If they're many, most passes begin at the *mark*: the due time of the first job that the previous pass found.
//! Their figures are lower bounds, because jobs below the mark are missed until the next full read. Where marks don't
//! help, those passes leave the indexes alone, and the survey reads the table's pages.

use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};

use super::method::{KEEPS_TIMING_OUT, RETRY_AFTER};
use crate::model::{OldSnapshot, Trouble, VacuumBlocker};
use crate::postgres::{Error, Session};
use crate::queue::{DeadPages, Extent, Groups, Mark, Question, Queue, ReadFrom, Rows};
use crate::sampler::pacer::{Pacer, Periodic, Read, SmallRead};

/// Dead pages are counted if a read takes this much longer than its jobs explain.
const SLOW: Duration = Duration::from_millis(20);
const ROW: Duration = Duration::from_micros(2);
/// So many dead pages slow down the workers' claims.
const SOME_PAGES: u64 = 1_000;
/// So many aren't read in each pass.
const MANY_PAGES: u64 = 5_000;
/// If even that count times out, this many dead rows in the server's statistics are the reason.
const MANY_ROWS: u64 = 100_000;
/// Marks trail the first job by this much, because concurrent producers don't commit in due order.
const SLACK: Duration = Duration::from_secs(2);

/// The dead rows in front of the first jobs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum DeadRows {
    #[default]
    Few,
    Some,
    Many,
}

#[derive(Debug, Default)]
pub(in crate::sampler) struct LowMark {
    from: ReadFrom,
    dead_rows: DeadRows,
    dead_pages: Periodic<DeadPages>,
    /// Passes in a row in which even a few rows timed out.
    timeouts: u32,
    /// The read that begins before all jobs.
    full_read: Periodic<()>,
    /// How far back from now the marks reach after a full read has timed out. Doubles as long as reads stay cheap.
    back: Option<Duration>,
    /// Whether the last full read timed out, so that nothing is known about the jobs below the mark.
    is_mark_guessed: bool,
    /// The oldest.
    blocker: Periodic<Option<VacuumBlocker>>,
    /// No VACUUM blocker was found, so autovacuum is only behind.
    has_no_blocker: bool,
    extent: Periodic<Extent>,
}

/// The time that the indexes took beyond what the jobs that they gave explain.
pub(super) fn unexplained_time(question: &Question, found: &Groups) -> Duration {
    let (mut took, mut jobs) = (Duration::ZERO, 0);
    for wanted in question.wanted.iter().filter(|wanted| wanted.rows != Rows::OnPages) {
        let timings = found.timings.iter().filter(|timing| timing.states == [wanted.state]);
        took += timings.map(|timing| timing.took).sum::<Duration>();
        jobs += found.jobs(wanted.state);
    }
    took.saturating_sub(ROW.mul_f64(jobs as f64))
}

/// What a pass has shown.
pub(super) struct Found {
    /// Whether it began before all jobs, and not at the mark.
    pub is_full: bool,
    /// See [`unexplained_time`]. `None`: the statement reached its time limit.
    pub took: Option<Duration>,
    pub now: DateTime<Utc>,
    /// When the oldest ready job became due.
    pub first_ready: Option<DateTime<Utc>>,
    pub first_lease: Option<DateTime<Utc>>,
}

impl LowMark {
    /// Where the next pass begins.
    pub(super) fn start(&self) -> ReadFrom {
        let marks_help = self.dead_rows == DeadRows::Many && !self.has_no_blocker;
        if self.is_resting() && marks_help { self.from } else { ReadFrom::default() }
    }

    /// Whether it's too early to read everything again.
    pub(super) fn is_resting(&self) -> bool {
        !self.full_read.is_due()
    }

    pub(super) fn is_mark_guessed(&self) -> bool {
        self.is_mark_guessed
    }

    /// Whether the indexes are too costly, and marks don't help.
    pub(super) fn avoids_indexes(&self, queue: &Queue) -> bool {
        let has_marks = !queue.is_watched_through_sql() && !self.has_no_blocker;
        self.timeouts >= KEEPS_TIMING_OUT || (self.is_sick() && !has_marks)
    }

    /// Whether reads should be as short as they can be.
    pub(super) fn is_sick(&self) -> bool {
        self.dead_rows == DeadRows::Many
    }

    /// The size of the job table. `None` for a view.
    pub(super) async fn extent(&mut self, session: &Session, queue: &Queue) -> Option<Extent> {
        if self.extent.is_due() {
            let scan = queue.scan_of_job_table()?;
            _ = self.extent.run_small(SmallRead::TableSize, queue.extent(session, &scan)).await;
        }
        self.extent.value().copied()
    }

    /// Follows a pass: counts the dead pages if it was slow, and moves the marks. `limit` is the statement timeout.
    pub(super) async fn follow(
        &mut self,
        session: &Session,
        queue: &Queue,
        found: &Found,
        limit: Duration,
        pacer: &Pacer,
    ) {
        if found.is_full && self.needs_count(found.took) {
            let mut answer = queue.dead_pages(session).await;
            if answer.as_ref().is_err_and(|e| e.trouble() == Trouble::TimedOut)
                && self.extent(session, queue).await.is_some_and(|extent| extent.dead_rows >= MANY_ROWS)
            {
                answer = Ok(DeadPages { pages: MANY_PAGES, took: limit });
            }
            self.note_dead_pages(answer);
        }
        self.update(found, limit, pacer);
    }

    fn needs_count(&self, took: Option<Duration>) -> bool {
        match took {
            Some(took) => took > SLOW && self.dead_pages.is_due(),
            None => !self.is_sick(),
        }
    }

    /// Without an answer, the reads stay as they are, and say themselves if they time out.
    fn note_dead_pages(&mut self, answer: Result<DeadPages, Error>) {
        if let Ok(dead) = self.dead_pages.keep_small(SmallRead::DeadPages, answer) {
            self.dead_rows = match dead.pages {
                MANY_PAGES.. => DeadRows::Many,
                SOME_PAGES.. => DeadRows::Some,
                _ => DeadRows::Few,
            };
        }
    }

    /// The server's time for passing the dead rows.
    fn passing_took(&self) -> Duration {
        self.dead_pages.value().map(|dead| dead.took).unwrap_or_default()
    }

    fn blocker(&self) -> Option<&VacuumBlocker> {
        self.blocker.value()?.as_ref()
    }

    fn update(&mut self, found: &Found, limit: Duration, pacer: &Pacer) {
        let took = found.took.unwrap_or(limit);
        self.timeouts = if found.took.is_none() { self.timeouts + 1 } else { 0 };
        if found.is_full {
            if found.took.is_some_and(|took| took <= SLOW) {
                self.dead_rows = DeadRows::Few;
                self.dead_pages.set_aside();
            }
            if self.dead_rows == DeadRows::Few {
                self.blocker.set_aside();
            }
            if self.is_sick() {
                let now = Instant::now();
                self.full_read
                    .rest(now, pacer.pause(Read::PastDeadRows, took.max(self.passing_took()), now));
            } else {
                self.full_read.make_due();
            }
            self.is_mark_guessed = found.took.is_none();
            self.back = self.is_mark_guessed.then_some(SLACK);
        } else if let Some(back) = self.back {
            self.back = (took < SLOW / 4).then_some(back * 2);
        }
        if self.timeouts >= KEEPS_TIMING_OUT && !self.is_resting() {
            self.full_read.rest(Instant::now(), RETRY_AFTER);
        }
        let back = self.back.map_or(SLACK, |back| back.max(SLACK));
        let lowest = Mark::at(found.now).earlier_by(back);
        let mark = |first: Option<DateTime<Utc>>| {
            let first = Mark::at(first.unwrap_or(found.now)).earlier_by(SLACK);
            if self.back.is_some() { first.min(lowest) } else { first }
        };
        self.from = ReadFrom { ready: mark(found.first_ready), leases: mark(found.first_lease) };
    }

    /// Whether to query the VACUUM blockers again.
    pub(in crate::sampler) fn needs_blockers(&self) -> bool {
        self.dead_rows != DeadRows::Few && self.blocker.is_due()
    }

    /// Why it's unknown whether dead rows make the reads slow.
    pub(in crate::sampler) fn why_uncounted(&self) -> Option<&Trouble> {
        if self.dead_rows == DeadRows::Few { self.dead_pages.trouble() } else { None }
    }

    /// Whether dead rows were found, and nobody has asked yet what keeps them.
    pub(in crate::sampler) fn awaits_blocker(&self) -> bool {
        self.needs_blockers() && self.blocker.value().is_none()
    }

    /// Stores the oldest VACUUM blocker. If it's no longer the previous blocker, the next pass is a full read.
    pub(in crate::sampler) fn set_blocker(&mut self, oldest: Option<&VacuumBlocker>) {
        let is_same = |blocker: &VacuumBlocker| {
            oldest.is_some_and(|o| (o.pid, &o.name) == (blocker.pid, &blocker.name))
        };
        if self.blocker().is_some_and(|blocker| !is_same(blocker)) {
            self.full_read.make_due();
            self.dead_pages.make_due();
        }
        self.has_no_blocker = oldest.is_none();
        _ = self.blocker.keep_small(SmallRead::VacuumBlockers, Ok(oldest.cloned()));
    }

    pub(in crate::sampler) fn old_snapshot(&self) -> Option<OldSnapshot> {
        let blocker = self.blocker().cloned().filter(|_| self.dead_rows != DeadRows::Few)?;
        Some(OldSnapshot { blocker, read_ms: self.passing_took().as_secs_f64() * 1e3 })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// After three full reads that took this long, beside an open transaction.
    fn after_reads(took_ms: u64, dead_pages: u64) -> LowMark {
        let (mut mark, took) = (LowMark::default(), Duration::from_millis(took_ms));
        for _ in 0..3 {
            if mark.needs_count(Some(took)) {
                mark.note_dead_pages(Ok(DeadPages { pages: dead_pages, took }));
            }
            let now = DateTime::UNIX_EPOCH;
            let found =
                Found { is_full: true, took: Some(took), now, first_ready: None, first_lease: None };
            mark.update(&found, Duration::from_secs(1), &Pacer::new(&Default::default()));
            mark.set_blocker(Some(&VacuumBlocker::default()));
        }
        mark
    }

    #[test]
    fn slow_reads_without_dead_pages_stay_whole_and_blame_no_transaction() {
        let mark = after_reads(900, 40);
        assert_eq!(mark.start(), ReadFrom::default());
        assert!(!mark.is_sick() && mark.old_snapshot().is_none());
    }

    #[test]
    fn a_failed_count_leaves_it_unknown_until_a_read_is_quick() {
        let mut mark = after_reads(900, 40);
        let now = DateTime::UNIX_EPOCH;
        mark.note_dead_pages(Err(Error::Deadline(SLOW)));
        assert!(mark.why_uncounted().is_some());
        let quick = Found { is_full: true, took: Some(SLOW), now, first_ready: None, first_lease: None };
        mark.update(&quick, Duration::from_secs(1), &Pacer::new(&Default::default()));
        assert!(mark.why_uncounted().is_none());
    }

    #[test]
    fn some_dead_pages_are_named_and_only_many_are_skipped() {
        for (pages, are_skipped) in [(1_500, false), (20_000, true)] {
            let mark = after_reads(100, pages);
            assert!(mark.old_snapshot().is_some());
            assert_eq!(mark.start() != ReadFrom::default(), are_skipped, "{pages}");
        }
    }
}
