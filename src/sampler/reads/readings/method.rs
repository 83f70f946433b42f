//! Chooses how one state is read. **The work of a reading chooses its method, and its time only sets the pace.**
//!
//! 1. A state is grouped by type if that work is allowed. Otherwise it's only counted, or else estimated.
//! 2. A reading that takes long changes nothing here. `budget` makes the next one wait.
//! 3. If a reading times out, the last one stays. A cheaper method only stands in if there's none, or if it's exact, too.
//! 4. After three timeouts in a row, the cheaper method takes over. The better one is tried again within a minute.
//!
//! For example, 11,000 jobs are grouped whether that takes 11 ms or 400 ms. Of 300,000, a dashboard reads 200,001, and
//! estimates from then on. It counts again when the estimate is below 160,000, so that it doesn't swing between the two.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::budget::FEW_ROWS;
use super::work::{ASSUMED_BYTES, JobWork};

/// A method that was too much work returns at this share of what it allows.
const CLEARLY_SMALLER: f64 = 0.8;
/// So many timeouts in a row aren't a server that stood still for a moment.
pub(super) const KEEPS_TIMING_OUT: u32 = 3;
/// The pause before a reading that has failed is tried again.
pub(super) const RETRY_AFTER: Duration = Duration::from_secs(50);
/// The cost of a state is that of the quickest of this many readings.
const READINGS: usize = 3;

/// From the best to the cheapest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Method {
    /// All rows are grouped.
    Grouped,
    /// All rows are counted, but only some are read for their types. It's for types that have to be read from payloads.
    Counted,
    /// The reading has timed out in this pass, so the last one stays.
    Postponed,
    /// Only some of the table's pages are read.
    Estimated,
}

impl Method {
    pub(super) fn is_exact(self) -> bool {
        matches!(self, Self::Grouped | Self::Counted)
    }
}

/// What one state may read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Allowance {
    pub jobs: u64,
    /// The work for types that have to be read from payloads.
    pub types: u64,
}

/// How the readings of one exact method have gone.
#[derive(Debug, Default)]
struct Tries {
    /// The newest first.
    times: VecDeque<Duration>,
    timeouts_in_a_row: u32,
    /// The last moment at which the method isn't tried. All calls of a pass have one `now`.
    rests_until: Option<Instant>,
    /// Whether the state was too large for it when that was last looked at.
    is_outgrown: bool,
}

impl Tries {
    fn note_time(&mut self, took: Duration) {
        self.times.push_front(took);
        self.times.truncate(READINGS);
    }

    /// Zero at first, because the first readings may meet a cold cache.
    fn cost(&self) -> Duration {
        if self.times.len() < READINGS {
            return Duration::ZERO;
        }
        self.times.iter().copied().min().unwrap_or_default()
    }

    fn is_resting(&self, now: Instant) -> bool {
        self.rests_until.is_some_and(|until| now <= until)
    }

    fn note_size(&mut self, jobs: u64, most: u64) {
        let limit = if self.is_outgrown { (most as f64 * CLEARLY_SMALLER) as u64 } else { most };
        self.is_outgrown = jobs > limit;
    }

    fn is_usable(&self, now: Instant) -> bool {
        !self.is_outgrown && !self.is_resting(now)
    }
}

#[derive(Debug)]
pub(super) struct Chooser {
    has_costly_types: bool,
    method: Method,
    grouped: Tries,
    counted: Tries,
    /// By the last reading or estimate.
    jobs: u64,
    /// The average size of the payloads that types are read from.
    payload_bytes: u64,
    /// The row limit of the exact statement.
    limit: u64,
    /// Until then, the limit is low. So the first reading of a huge table is cheap.
    has_had_many_jobs: bool,
    /// Whether the last count was exact, so that it can stay after a timeout.
    has_exact_count: bool,
}

impl Chooser {
    pub(super) fn new(has_costly_types: bool) -> Self {
        Self {
            has_costly_types,
            method: Method::Grouped,
            grouped: Tries::default(),
            counted: Tries::default(),
            jobs: 0,
            payload_bytes: ASSUMED_BYTES,
            limit: FEW_ROWS,
            has_had_many_jobs: false,
            has_exact_count: false,
        }
    }

    pub(super) fn method(&self) -> Method {
        self.method
    }

    pub(super) fn limit(&self) -> u64 {
        self.limit
    }

    pub(super) fn jobs(&self) -> u64 {
        self.jobs
    }

    pub(super) fn has_had_many_jobs(&self) -> bool {
        self.has_had_many_jobs
    }

    /// The time of an exact reading. Zero while the state is estimated.
    pub(super) fn cost(&self) -> Duration {
        match self.method {
            Method::Grouped => self.grouped.cost(),
            Method::Counted => self.counted.cost(),
            Method::Postponed => self.cheapest_exact().cost(),
            Method::Estimated => Duration::ZERO,
        }
    }

    /// Sets the method and the row limit of the next reading.
    pub(super) fn choose(&mut self, allowance: Allowance, now: Instant) {
        let mut most_grouped = allowance.jobs;
        if self.has_costly_types {
            let of_job = JobWork { parses_type: true, reads_error: false, bytes: self.payload_bytes };
            most_grouped = most_grouped.min(allowance.types / of_job.units());
        }
        self.grouped.note_size(self.jobs, most_grouped);
        self.counted.note_size(self.jobs, allowance.jobs);
        let cheapest = self.cheapest_exact();
        let has_just_timed_out = cheapest.rests_until == Some(now) && !cheapest.is_outgrown;
        self.method = if self.grouped.is_usable(now) {
            Method::Grouped
        } else if self.has_costly_types && self.counted.is_usable(now) {
            Method::Counted
        } else if has_just_timed_out && self.has_exact_count {
            Method::Postponed
        } else {
            Method::Estimated
        };
        self.limit = if self.method == Method::Grouped { most_grouped } else { allowance.jobs };
        if !self.has_had_many_jobs {
            self.limit = self.limit.min(FEW_ROWS);
        }
    }

    /// A statement has read all jobs of the state.
    pub(super) fn note_count(&mut self, jobs: u64, took: Duration) {
        (self.jobs, self.has_exact_count) = (jobs, true);
        self.has_had_many_jobs |= jobs > FEW_ROWS;
        match self.tries_of_method() {
            Some(tries) => {
                tries.note_time(took);
                tries.timeouts_in_a_row = 0;
            }
            // The few rows that are read beside an estimate were all, so the reason for it is gone.
            None => *self.cheapest_exact_mut() = Tries::default(),
        }
    }

    pub(super) fn note_payloads(&mut self, average_bytes: u64) {
        self.payload_bytes = average_bytes;
    }

    /// The exact statement has stopped at its limit. `expected` is the planner's number of jobs, or 0.
    pub(super) fn note_cut(&mut self, expected: u64, now: Instant) {
        let was_full_try = self.has_had_many_jobs || self.limit < FEW_ROWS;
        (self.has_had_many_jobs, self.has_exact_count) = (true, false);
        self.jobs = expected.max(self.limit + 1);
        // An estimate may be too low, and mustn't cause such a reading in each pass.
        let is_last_exact = !self.has_costly_types || self.method == Method::Counted;
        if was_full_try && is_last_exact {
            self.cheapest_exact_mut().rests_until = Some(now + RETRY_AFTER);
        }
    }

    /// The survey has found about this many jobs, or at least as many.
    pub(super) fn note_estimate(&mut self, jobs: u64) {
        (self.jobs, self.has_exact_count) = (jobs, false);
    }

    /// The exact statement has used up its time `limit`.
    pub(super) fn note_timeout(&mut self, limit: Duration, now: Instant) {
        let Some(tries) = self.tries_of_method() else { return };
        tries.note_time(limit);
        tries.timeouts_in_a_row += 1;
        let keeps_timing_out = tries.timeouts_in_a_row >= KEEPS_TIMING_OUT;
        tries.rests_until = Some(if keeps_timing_out { now + RETRY_AFTER } else { now });
    }

    fn tries_of_method(&mut self) -> Option<&mut Tries> {
        match self.method {
            Method::Grouped => Some(&mut self.grouped),
            Method::Counted => Some(&mut self.counted),
            Method::Postponed | Method::Estimated => None,
        }
    }

    fn cheapest_exact(&self) -> &Tries {
        if self.has_costly_types { &self.counted } else { &self.grouped }
    }

    fn cheapest_exact_mut(&mut self) -> &mut Tries {
        if self.has_costly_types { &mut self.counted } else { &mut self.grouped }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sampler::reads::readings::Budget;

    const TIMEOUT: Duration = Duration::from_millis(500);

    /// A dashboard with the default settings, on one state of a made-up server.
    struct Dashboard {
        chooser: Chooser,
        budget: Budget,
        start: Instant,
        seconds: f64,
        /// The server's time so far.
        spent_s: f64,
    }

    struct Pass {
        at_s: f64,
        method: Method,
    }

    impl Dashboard {
        fn new(has_costly_types: bool) -> Self {
            Self {
                chooser: Chooser::new(has_costly_types),
                budget: Budget::of_dashboard(),
                start: Instant::now(),
                seconds: 0.0,
                spent_s: 0.0,
            }
        }

        /// The server has `jobs`, and takes `micros` to count each, or ten times as long with a costly type.
        fn pass(&mut self, jobs: u64, micros: f64) -> Pass {
            let now = self.start + Duration::from_secs_f64(self.seconds);
            let allowance = Allowance { jobs: self.budget.work, types: self.budget.work };
            let chooser = &mut self.chooser;
            chooser.choose(allowance, now);
            while chooser.method().is_exact() {
                let (method, limit) = (chooser.method(), chooser.limit());
                let factor = if chooser.has_costly_types && method == Method::Grouped { 10.0 } else { 1.0 };
                let took = Duration::from_secs_f64(jobs.min(limit + 1) as f64 * micros * factor / 1e6);
                self.spent_s += took.min(TIMEOUT).as_secs_f64();
                if took > TIMEOUT {
                    chooser.note_timeout(TIMEOUT, now);
                } else if jobs > limit {
                    chooser.note_cut(0, now);
                } else {
                    chooser.note_count(jobs, took);
                    break;
                }
                chooser.choose(allowance, now);
            }
            if chooser.method() == Method::Estimated {
                chooser.note_estimate(jobs);
            }
            let pass = Pass { at_s: self.seconds, method: chooser.method() };
            let pause = self.budget.pauses(chooser.cost(), Duration::ZERO, now).of_samples;
            self.seconds += pause.as_secs_f64().max(1.0);
            pass
        }

        fn watch(&mut self, seconds: f64, jobs: u64, micros: f64) -> Vec<Pass> {
            let end = self.seconds + seconds;
            let mut passes = Vec::new();
            while self.seconds < end {
                passes.push(self.pass(jobs, micros));
            }
            passes
        }
    }

    fn are_all(passes: &[Pass], method: Method) -> bool {
        passes.iter().all(|pass| pass.method == method)
    }

    #[test]
    fn a_server_that_is_five_times_slower_gets_the_same_method_less_often_and_within_the_budget() {
        for jobs in [11_048, 40_000, 99_000] {
            let (mut quick, mut slow) = (Dashboard::new(false), Dashboard::new(false));
            let (of_quick, of_slow) = (quick.watch(600.0, jobs, 1.0), slow.watch(600.0, jobs, 5.0));
            assert!(are_all(&of_quick, Method::Grouped) && are_all(&of_slow, Method::Grouped), "{jobs}");
            assert!(of_slow.len() < of_quick.len(), "{jobs}");
            assert!(of_slow.windows(2).all(|pair| pair[1].at_s - pair[0].at_s <= 30.0), "{jobs}");
            assert!(slow.spent_s / slow.seconds <= 0.05, "{jobs}: {} s", slow.spent_s);
        }
    }

    #[test]
    fn a_server_that_stalls_now_and_then_keeps_its_last_count_and_never_gets_an_estimate() {
        let mut dashboard = Dashboard::new(false);
        for pass in 0..200 {
            let stalls = matches!(pass % 7, 3 | 4);
            let method = dashboard.pass(11_048, if stalls { 1_000.0 } else { 1.0 }).method;
            assert_eq!(method, if stalls { Method::Postponed } else { Method::Grouped }, "pass {pass}");
        }
        assert_eq!(dashboard.seconds, 200.0, "nor do its samples get rarer");
    }

    #[test]
    fn a_first_reading_that_times_out_gets_an_estimate_for_one_pass() {
        let mut dashboard = Dashboard::new(false);
        assert_eq!(dashboard.pass(11_048, 1_000.0).method, Method::Estimated);
        assert_eq!(dashboard.pass(11_048, 1.0).method, Method::Grouped);
    }

    #[test]
    fn an_estimate_takes_over_after_three_timeouts_and_the_count_is_back_within_a_minute() {
        for slow_for_s in [10.0, 45.0, 70.0, 600.0] {
            let mut dashboard = Dashboard::new(false);
            dashboard.watch(10.0, 90_000, 1.0);
            let (spent_s, began_s) = (dashboard.spent_s, dashboard.seconds);
            let slow = dashboard.watch(slow_for_s, 90_000, 10.0);
            assert!(are_all(&slow[..2], Method::Postponed) && are_all(&slow[2..], Method::Estimated));
            assert!(dashboard.spent_s - spent_s <= 1.5 + (dashboard.seconds - began_s) * 0.02);
            let recovered_s = dashboard.seconds;
            let after = dashboard.watch(120.0, 90_000, 1.0);
            let back = after.iter().position(|pass| pass.method == Method::Grouped).unwrap();
            assert!(after[back].at_s - recovered_s < 60.0 && are_all(&after[back..], Method::Grouped));
        }
    }

    #[test]
    fn a_flood_is_estimated_however_quick_the_server_is_and_does_not_swing_at_the_limit() {
        let mut dashboard = Dashboard::new(false);
        assert!(are_all(&dashboard.watch(100.0, 300_000, 0.01), Method::Estimated));
        for jobs in [195_000, 205_000, 170_000] {
            assert!(are_all(&dashboard.watch(100.0, jobs, 0.01), Method::Estimated), "{jobs}");
        }
        // It takes one more estimate to notice.
        assert!(are_all(&dashboard.watch(100.0, 155_000, 1.0)[1..], Method::Grouped));
    }

    #[test]
    fn statistics_that_still_have_a_drained_flood_cost_one_estimate() {
        let (mut dashboard, now) = (Dashboard::new(false), Instant::now());
        dashboard.chooser.note_cut(2_000_000, now);
        assert_eq!(dashboard.pass(50_000, 1.0).method, Method::Estimated);
        assert_eq!(dashboard.pass(50_000, 1.0).method, Method::Grouped);
    }

    #[test]
    fn costly_types_give_way_before_the_exact_count_by_the_size_of_their_payloads() {
        for (jobs, payload_bytes, method) in [
            (5_000, 500, Method::Grouped),
            (5_000, 20_000, Method::Counted),
            (100_000, 500, Method::Counted),
        ] {
            for micros in [0.1, 4.0] {
                let mut dashboard = Dashboard::new(true);
                dashboard.chooser.note_payloads(payload_bytes);
                assert!(
                    are_all(&dashboard.watch(100.0, jobs, micros), method),
                    "{jobs} of {payload_bytes}"
                );
                assert!(are_all(&dashboard.watch(40.0, 40, micros)[1..], Method::Grouped));
            }
        }
    }
}
