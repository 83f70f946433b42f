//! Counters and durations that a worker measures.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::model::{Counters, Percentiles};

/// A short window, because claims are frequent and a slow-claim alert must clear soon after they speed up.
pub(crate) const CLAIMS_WINDOW: Duration = Duration::from_secs(20);
/// Long enough for a monitoring system to see a slow recovery, and short enough for its alert to end soon.
pub(crate) const RECOVERY_WINDOW: Duration = Duration::from_secs(60);
/// Maximum number of durations in `Times`.
const MOST: usize = 5_000;

/// The newest durations of one kind.
#[derive(Debug, Default)]
pub(crate) struct Times(VecDeque<(Instant, Duration)>);

impl Times {
    pub(crate) fn record(&mut self, took: Duration) {
        if self.0.len() == MOST {
            self.0.pop_front();
        }
        self.0.push_back((Instant::now(), took));
    }

    /// Percentiles of the durations that were recorded within the last `window`.
    pub(crate) fn percentiles(&self, window: Duration) -> Percentiles {
        let now = Instant::now();
        let recent = self.0.iter().filter(|(at, _)| now.duration_since(*at) <= window);
        let mut sorted: Vec<u128> = recent.map(|(_, took)| took.as_micros()).collect();
        sorted.sort_unstable();
        let at = |percent: usize| {
            let place = (sorted.len() * percent).div_ceil(100);
            Some(*sorted.get(place.checked_sub(1)?)? as f64 / 1e3)
        };
        Percentiles { p50: at(50), p95: at(95), p99: at(99) }
    }
}

/// Moving average of how long handlers take.
#[derive(Debug, Default)]
pub(crate) struct Pace(Option<f64>);

impl Pace {
    pub(crate) fn record(&mut self, took: Duration) {
        let new = took.as_secs_f64();
        self.0 = Some(self.0.map_or(new, |mean| mean + (new - mean) / 16.0));
    }

    /// How many jobs `handlers` concurrent handlers can start within `time`; 0 until the first job has finished.
    pub(crate) fn begun_within(&self, time: Duration, handlers: usize) -> usize {
        const LEAST: f64 = 1e-6;
        self.0.map_or(0, |mean| (handlers as f64 * time.as_secs_f64() / mean.max(LEAST)) as usize)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Stats {
    pub counters: Counters,
    /// From the wake-up to the first claim after it.
    pub wake: Times,
    /// Server time of the claims that returned jobs, excluding the network.
    pub claim: Times,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_recorded_is_unknown_and_not_zero() {
        assert_eq!(Times::default().percentiles(CLAIMS_WINDOW), Percentiles::default());
    }

    #[test]
    fn nothing_is_claimed_ahead_of_slow_handlers_or_of_unknown_ones() {
        let mut pace = Pace::default();
        assert_eq!(pace.begun_within(Duration::from_secs(1), 10), 0);
        pace.record(Duration::from_millis(100));
        assert_eq!(pace.begun_within(Duration::from_secs(1), 10), 100);
        for _ in 0..200 {
            pace.record(Duration::from_secs(20));
        }
        assert_eq!(pace.begun_within(Duration::from_secs(1), 10), 0);
    }

    #[test]
    fn percentiles_are_in_milliseconds() {
        let mut times = Times::default();
        for ms in 1..=200 {
            times.record(Duration::from_millis(ms));
        }
        assert_eq!(
            times.percentiles(CLAIMS_WINDOW),
            Percentiles { p50: Some(100.0), p95: Some(190.0), p99: Some(198.0) }
        );
    }
}
