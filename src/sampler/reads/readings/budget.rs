//! How much work the readings of each kind of watch may be, and which of them a sample waits for.

use std::time::{Duration, Instant};

use crate::config::Sampling;
use crate::sampler::pacer::{Pacer, Read};
use crate::sampler::reads::audience::Audience;

/// The rows that are always worth counting, and the default of the setting `cap`.
pub(super) const FEW_ROWS: u64 = 10_000;
/// The rows that a lasting watch reads of a state that's too costly, to notice when it has become small.
pub(super) const FIRST_ROWS: u64 = 1_000;
/// A reading that takes the server no longer than this runs with every sample.
pub(super) const CHEAP: Duration = Duration::from_millis(10);
/// The work that the exact counts of one queue may be with the default settings. `work` has the unit.
const WORK: u64 = 200_000;
/// The budget and the longest pause pay for so many queues with that much work. More of them share it.
const LARGE_QUEUES: usize = 6;
/// An exporter pauses this many times longer than a dashboard.
const EXPORTER_SLOWNESS: f64 = 2.5;
/// A fleet reads each database every few seconds anyway, but has many of them.
const FLEET_PART: f64 = 0.12;

#[derive(Clone, Debug)]
pub(in crate::sampler) struct Budget {
    is_lasting: bool,
    pub(super) is_look: bool,
    /// The most work for one queue's exact counts. It follows from the settings, and never from a measured time.
    pub(super) work: u64,
    /// A limit for counts that the user has set.
    pub(super) cap: Option<u64>,
    pub(in crate::sampler) pacer: Pacer,
}

/// The queues of one watch that share its budget.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::sampler) struct Sharers {
    /// Those whose readings take long.
    pub slow: usize,
    /// Those with many jobs.
    pub large: usize,
}

impl Budget {
    pub(in crate::sampler) fn new(audience: &Audience, sampling: &Sampling, pacer: &Pacer) -> Self {
        let slowness = if matches!(audience, Audience::Exporter(_)) { EXPORTER_SLOWNESS } else { 1.0 };
        let usual = Sampling::default();
        let more_time = sampling.probe_timeout.div_duration_f64(usual.probe_timeout);
        let mut work = WORK as f64 * more_time.min(sampling.budget / usual.budget).max(1.0);
        if matches!(audience, Audience::Fleet(_)) {
            work *= FLEET_PART;
        }
        let cap = sampling.cap.unsigned_abs();
        Self {
            is_lasting: audience.is_lasting(),
            is_look: matches!(audience, Audience::Look(_)),
            work: work as u64,
            cap: (cap != FEW_ROWS).then_some(cap),
            pacer: pacer.slowed_by(slowness),
        }
    }

    /// The budget of each.
    pub(in crate::sampler) fn shared_by(&self, sharers: Sharers) -> Self {
        let work = self.work * LARGE_QUEUES as u64 / sharers.large.max(LARGE_QUEUES) as u64;
        Self { work: work.max(FEW_ROWS), pacer: self.pacer.shared_by(sharers.slow), ..*self }
    }

    pub(in crate::sampler) fn is_lasting(&self) -> bool {
        self.is_lasting
    }

    /// The pauses after readings. `leading` is the time of those that run with every sample.
    pub(super) fn pauses(&self, leading: Duration, resting: Duration, now: Instant) -> Pauses {
        if !self.is_lasting() {
            return Pauses::default();
        }
        let common = self.pacer.pause(Read::Counts, leading + resting, now);
        Pauses {
            of_samples: if leading > CHEAP { common } else { Duration::ZERO },
            of_resting: common.max(self.pacer.pause(Read::RestingCounts, resting, now)),
        }
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Pauses {
    pub of_samples: Duration,
    pub of_resting: Duration,
}

#[cfg(test)]
impl Budget {
    pub(in crate::sampler) fn by_default(audience: &Audience) -> Self {
        let sampling = Sampling::default();
        Self::new(audience, &sampling, &Pacer::new(&sampling))
    }

    pub(in crate::sampler) fn of_dashboard() -> Self {
        Self::by_default(&Audience::Dashboard { shown: Default::default(), is_shown_alone: false })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn share_of_a_core(budget: &Budget, leading_ms: u64, resting_ms: u64) -> f64 {
        let (leading, resting) = (Duration::from_millis(leading_ms), Duration::from_millis(resting_ms));
        let pauses = budget.pauses(leading, resting, Instant::now());
        let second = Duration::from_secs(1);
        leading.div_duration_f64(pauses.of_samples.max(second))
            + resting.div_duration_f64(pauses.of_resting.max(second))
    }

    #[test]
    fn whatever_fits_the_time_limit_stays_within_the_share_of_its_audience() {
        for (leading_ms, resting_ms) in
            [(1, 0), (20, 0), (73, 0), (210, 0), (499, 0), (2, 73), (100, 100), (250, 249), (5, 490)]
        {
            assert!(share_of_a_core(&Budget::of_dashboard(), leading_ms, resting_ms) <= 0.05);
            let of_exporter = Budget::by_default(&Audience::Exporter(Default::default()));
            assert!(share_of_a_core(&of_exporter, leading_ms, resting_ms) <= 0.0221);
        }
    }

    #[test]
    fn a_dashboard_pauses_for_30_s_at_most_and_old_failures_do_not_slow_its_samples() {
        let budget = Budget::of_dashboard();
        let pause_s = |ms| {
            budget.pauses(Duration::from_millis(ms), Duration::ZERO, Instant::now()).of_samples.as_secs()
        };
        assert_eq!([200, 499, 8_000].map(pause_s), [5, 11, 30]);
        let pauses = budget.pauses(Duration::from_millis(1), Duration::from_millis(200), Instant::now());
        assert_eq!((pauses.of_samples, pauses.of_resting), (Duration::ZERO, Duration::from_secs(5)));
    }

    #[test]
    fn slow_queues_share_the_time_and_only_many_large_ones_the_work() {
        let budget = Budget::of_dashboard();
        assert_eq!(budget.shared_by(Sharers { slow: 40, large: 2 }).work, 200_000);
        assert_eq!(budget.shared_by(Sharers { slow: 0, large: 24 }).work, 50_000);
    }
}
