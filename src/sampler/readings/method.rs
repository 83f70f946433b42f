//! Chooses how one state is read, by what its readings have cost.
//!
//! A state starts with the best method and few rows. If it has more, or takes too long, that method is barred for such a
//! size, and the next one takes over. The bar is lifted when the state has clearly shrunk, and else only after minutes.
//! So a state doesn't swing between exact and estimated.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::budget::{Budget, FEW_ROWS, FIRST_ROWS};

/// A method that was too costly is tried again at this share of the size that it could afford.
const CLEARLY_SMALLER: f64 = 0.8;
/// And no sooner than this, because an estimate of the size may be wrong.
const SHORTEST_BAR: Duration = Duration::from_secs(20);
/// The server may only have been busy.
const LONGEST_BAR: Duration = Duration::from_secs(600);
/// The cost of a state is that of the quickest of this many readings.
const READINGS: usize = 3;
/// After a timeout, a method is taken to afford this share of the size.
const AFTER_TIMEOUT: f64 = 0.3;

/// From the best to the cheapest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Method {
    /// All rows are grouped.
    Grouped,
    /// All rows are counted, but only some are read for their types. It's for types that have to be read from payloads.
    Counted,
    /// Only some of the table's pages are read.
    Estimated,
}

#[derive(Clone, Copy, Debug)]
struct Bar {
    /// The size that the method can afford.
    most: u64,
    since: Instant,
    /// Before that, only an exact count can lift it.
    at_least_until: Instant,
}

#[derive(Debug)]
pub(super) struct Chooser {
    has_costly_types: bool,
    /// For [`Method::Grouped`] and [`Method::Counted`].
    bars: [Option<Bar>; 2],
    /// The row limit of the exact statement.
    limit: u64,
    recent: VecDeque<Duration>,
    timed_out_at: Option<Instant>,
    /// The jobs at the last reading, and what it costs to pass the other rows, as a number of jobs.
    size: u64,
}

impl Chooser {
    pub(super) fn new(has_costly_types: bool) -> Self {
        Self {
            has_costly_types,
            bars: [None; 2],
            limit: FEW_ROWS,
            // The first readings may meet a cold cache.
            recent: VecDeque::from([Duration::ZERO; READINGS]),
            timed_out_at: None,
            size: 0,
        }
    }

    pub(super) fn method(&self) -> Method {
        match self.bars {
            [None, _] => Method::Grouped,
            [_, None] if self.has_costly_types => Method::Counted,
            _ => Method::Estimated,
        }
    }

    pub(super) fn limit(&self) -> u64 {
        self.limit
    }

    pub(super) fn size(&self) -> u64 {
        self.size
    }

    /// The time of an exact reading. Zero while the state is estimated.
    pub(super) fn cost(&self) -> Duration {
        self.recent.iter().copied().min().unwrap_or_default()
    }

    pub(super) fn note_time(&mut self, took: Duration) {
        self.recent.push_front(took);
        self.recent.truncate(READINGS);
    }

    /// Lifts the bars that this size no longer calls for, but none in the pass that set it. All calls of a pass have one `now`.
    /// Returns whether the method has changed.
    pub(super) fn note_size(&mut self, size: u64, is_exact: bool, now: Instant) -> bool {
        let before = self.method();
        self.size = size;
        for bar in &mut self.bars {
            bar.take_if(|bar| {
                let is_smaller =
                    size as f64 <= bar.most as f64 * CLEARLY_SMALLER && now > bar.at_least_until;
                let is_small = is_exact && size <= bar.most.min(FEW_ROWS) && now > bar.since;
                is_small || is_smaller || now - bar.since >= LONGEST_BAR
            });
        }
        let has_changed = self.method() != before;
        if has_changed {
            // From now on, one slow reading is enough.
            self.recent.clear();
            self.limit = FEW_ROWS;
        }
        has_changed
    }

    /// The exact statement has stopped at its limit after `took`. `expected` is the planner's number of jobs.
    pub(super) fn note_cut(&mut self, took: Duration, expected: u64, budget: &Budget, now: Instant) {
        let most = budget.rows_at(self.limit, took).max(budget.assumed_rows());
        let is_worth_a_try =
            most as f64 * CLEARLY_SMALLER > self.limit as f64 && expected <= most + most / 2;
        if is_worth_a_try {
            self.limit = most;
        } else {
            self.bar(most.max(self.limit), SHORTEST_BAR, now);
        }
    }

    /// The same at a limit that mustn't be raised.
    pub(super) fn note_cap(&mut self, cap: u64, now: Instant) {
        self.bar(cap, SHORTEST_BAR, now);
    }

    pub(super) fn note_too_costly(&mut self, took: Duration, budget: &Budget, now: Instant) {
        let most = budget.rows_at(self.size, took).min(self.size.saturating_sub(1));
        self.bar(most, SHORTEST_BAR, now);
    }

    /// One timeout proves little: the server may have stood still, or another state may have used up the time.
    pub(super) fn note_timeout(&mut self, budget: &Budget, now: Instant) {
        let is_first = self.timed_out_at.replace(now).is_none_or(|at| now - at >= LONGEST_BAR);
        if is_first {
            self.bar(budget.assumed_rows(), Duration::ZERO, now);
        } else {
            // What's left after giving up costly types is still an exact count, so that bar may be lower.
            let has_exact_next = self.has_costly_types && self.method() == Method::Grouped;
            let fewest = if has_exact_next { FIRST_ROWS / 20 } else { FIRST_ROWS };
            self.bar(((self.size as f64 * AFTER_TIMEOUT) as u64).max(fewest), SHORTEST_BAR, now);
        }
    }

    /// Whether a cheaper method would help. The last exact one never gives up on a few rows.
    pub(super) fn can_give_way(&self) -> bool {
        match self.method() {
            Method::Grouped => self.has_costly_types || self.size > FEW_ROWS,
            Method::Counted => self.size > FEW_ROWS,
            Method::Estimated => false,
        }
    }

    fn bar(&mut self, most: u64, at_least: Duration, now: Instant) {
        let bar = Some(Bar { most, since: now, at_least_until: now + at_least });
        match self.method() {
            Method::Grouped => self.bars[0] = bar,
            Method::Counted => self.bars[1] = bar,
            Method::Estimated => {}
        }
        self.recent = VecDeque::from([Duration::ZERO; READINGS]);
        self.limit = FEW_ROWS;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Sampling;
    use crate::sampler::readings::Audience;

    fn budget() -> Budget {
        Budget::new(Audience::Dashboard, &Sampling::default(), 1)
    }

    #[test]
    fn a_flood_gets_a_higher_limit_unless_the_planner_expects_millions() {
        for (expected, method) in
            [(0, Method::Grouped), (100_000, Method::Grouped), (2_000_000, Method::Estimated)]
        {
            let mut chooser = Chooser::new(false);
            chooser.note_cut(Duration::from_millis(8), expected, &budget(), Instant::now());
            assert_eq!(chooser.method(), method, "{expected}");
            assert_eq!(chooser.limit() > 100_000, method == Method::Grouped);
        }
    }

    #[test]
    fn a_state_that_hovers_around_its_limit_stays_estimated() {
        let (mut chooser, start) = (Chooser::new(false), Instant::now());
        chooser.note_size(300_000, true, start);
        chooser.note_too_costly(budget().affordable.mul_f64(1.05), &budget(), start);
        for second in 1..500 {
            let size = if second % 2 == 0 { 260_000 } else { 300_000 };
            assert!(!chooser.note_size(size, false, start + Duration::from_secs(second)));
        }
        assert!(chooser.note_size(200_000, false, start + Duration::from_secs(500)));
        assert_eq!(chooser.method(), Method::Grouped);
    }

    #[test]
    fn costly_types_are_given_up_before_the_exact_count_and_come_back_when_few_jobs_are_left() {
        let (mut chooser, now) = (Chooser::new(true), Instant::now());
        chooser.note_size(50_000, true, now);
        chooser.note_too_costly(Duration::from_millis(450), &budget(), now);
        assert!(!chooser.note_size(50_000, true, now));
        assert_eq!(chooser.method(), Method::Counted);
        assert!(chooser.note_size(40, true, now + Duration::from_secs(1)));
        assert_eq!(chooser.method(), Method::Grouped);
    }

    #[test]
    fn one_slow_reading_changes_nothing() {
        let mut chooser = Chooser::new(false);
        for ms in [70, 70, 900] {
            chooser.note_time(Duration::from_millis(ms));
        }
        assert_eq!(chooser.cost(), Duration::from_millis(70));
    }
}
