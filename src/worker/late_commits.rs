//! When to look for expired leases and for late commits, which are transactions that end long after their jobs were due. Claims
//! normally take waiting jobs from the mark on, close to the last claimed job, and miss these.

use std::time::{Duration, Instant};

use crate::queue::Mark;

/// Each kind of look may take this part of the time (1/5).
const SHARE: u32 = 5;
/// Claims that take longer than this are slow.
const SLOW: Duration = Duration::from_millis(1);

/// A claim that also takes jobs whose lease expired, and usually starts below the mark.
#[derive(Debug)]
struct Look {
    /// How far below the mark it starts; `None` at the head of the due order.
    back: Option<Duration>,
    due: Option<Instant>,
    not_before: Instant,
    /// How long the server took for the last one.
    took: Duration,
}

/// Looks that go further and further back. An old snapshot keeps dead index entries, so a look from the head may take long.
/// Shorter ones find most late commits in the meantime.
#[derive(Debug)]
pub(super) struct LateLooks([Look; 4]);

impl LateLooks {
    pub(super) fn new(now: Instant) -> Self {
        let backs = [Some(0), Some(10), Some(100), None].map(|back| back.map(Duration::from_secs));
        Self(backs.map(|back| Look { back, due: None, not_before: now, took: Duration::ZERO }))
    }

    /// Asks for a look for expired leases and, with `below_mark`, for jobs that were committed late. Each look starts when its
    /// share of the time allows.
    pub(super) fn request(&mut self, now: Instant, below_mark: bool) {
        let looks = if below_mark { 4 } else { 1 };
        for look in &mut self.0[..looks] {
            look.due.get_or_insert(now.max(look.not_before));
        }
    }

    /// Makes the look from the head due, whatever it costs.
    pub(super) fn request_head(&mut self, now: Instant) {
        self.0[3].due = Some(now);
    }

    pub(super) fn next_at(&self) -> Option<Instant> {
        self.0.iter().filter_map(|look| look.due).min()
    }

    /// The furthest look that is due, and where it starts. It replaces the shorter ones.
    pub(super) fn start(&mut self, now: Instant, mark: Mark) -> Option<(usize, Mark)> {
        let furthest = self.0.iter().rposition(|look| look.due.is_some_and(|at| at <= now))?;
        self.0[..=furthest].iter_mut().for_each(|look| look.due = None);
        Some((furthest, self.0[furthest].back.map_or(Mark::HEAD, |back| mark.earlier_by(back))))
    }

    pub(super) fn answered(&mut self, look: usize, sent_at: Instant, took: Duration) {
        let look = &mut self.0[look];
        look.took = took;
        look.not_before = sent_at + took * SHARE;
    }

    /// Whether scans start at the mark, so that new jobs don't wait for a slow look from the head.
    pub(super) fn is_head_slow(&self) -> bool {
        self.0[3].took > SLOW
    }
}
