//! Schedules lookbacks: claims that catch expired leases and late commits (transactions that commit long after their
//! jobs were due). Normal claims miss both: they take only waiting jobs, starting at the mark (defined in `served_queue.rs`).

use std::time::{Duration, Instant};

use crate::queue::Mark;

/// Each lookback may use at most 1/`SHARE` of the time.
const SHARE: u32 = 5;
/// A lookback from the head counts as slow if it takes longer than this.
const SLOW: Duration = Duration::from_millis(1);
/// Jobs that have waited for a fallback scan can wait this much longer.
const BEARABLE: Duration = Duration::from_millis(50);

/// A lookback: a claim that also takes jobs whose lease expired, and usually starts below the mark.
#[derive(Debug)]
struct Lookback {
    /// How far below the mark the claim starts. `None` starts at the head of the due order.
    back: Option<Duration>,
    due: Option<Instant>,
    not_before: Instant,
    /// How long this lookback last took on the server.
    took: Duration,
}

/// Lookbacks of increasing range. An old snapshot keeps dead index entries, so the lookback from the head can be slow.
/// The shorter lookbacks find most late commits in the meantime.
#[derive(Debug)]
pub(crate) struct Lookbacks([Lookback; 4]);

impl Lookbacks {
    pub(crate) fn new(now: Instant) -> Self {
        let backs = [Some(0), Some(10), Some(100), None].map(|back| back.map(Duration::from_secs));
        Self(backs.map(|back| Lookback { back, due: None, not_before: now, took: Duration::ZERO }))
    }

    /// Requests a lookback for expired leases and, with `below_mark`, the lookbacks for late commits. Each becomes due
    /// as soon as its rate limit (`SHARE`) allows.
    pub(crate) fn request(&mut self, now: Instant, below_mark: bool) {
        let lookbacks = if below_mark { 4 } else { 1 };
        for lookback in &mut self.0[..lookbacks] {
            lookback.due.get_or_insert(now.max(lookback.not_before));
        }
    }

    /// Makes the lookback from the head due now, ignoring its rate limit.
    pub(crate) fn request_head(&mut self, now: Instant) {
        self.0[3].due = Some(now);
    }

    pub(crate) fn next_at(&self) -> Option<Instant> {
        self.0.iter().filter_map(|lookback| lookback.due).min()
    }

    /// Starts the longest lookback that is due, which covers the shorter ones. Returns its index and start position.
    pub(crate) fn start(&mut self, now: Instant, mark: Mark) -> Option<(usize, Mark)> {
        let furthest = self.0.iter().rposition(|lookback| lookback.due.is_some_and(|at| at <= now))?;
        self.0[..=furthest].iter_mut().for_each(|lookback| lookback.due = None);
        Some((furthest, self.0[furthest].back.map_or(Mark::HEAD, |back| mark.earlier_by(back))))
    }

    pub(crate) fn answered(&mut self, lookback: usize, sent_at: Instant, took: Duration) {
        let lookback = &mut self.0[lookback];
        lookback.took = took;
        lookback.not_before = sent_at + took * SHARE;
    }

    /// Whether the last lookback from the head was slow. If so, scans start at the mark, so that new jobs don't wait.
    pub(crate) fn is_head_slow(&self) -> bool {
        self.0[3].took > SLOW
    }

    pub(crate) fn is_head_bearable(&self) -> bool {
        self.0[3].took <= BEARABLE
    }
}
