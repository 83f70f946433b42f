//! What readings may cost the server, and the pauses that keep them to that. Every kind of watch goes by this file.

use std::time::Duration;

use crate::config::Sampling;

/// The rows that are always worth counting, and the default of the setting `cap`.
pub(super) const FEW_ROWS: u64 = 10_000;
/// The rows that a lasting watch reads of a state that's too costly, to notice when it has become small.
pub(super) const FIRST_ROWS: u64 = 1_000;
/// A reading that takes the server no longer than this runs with every sample.
pub(super) const CHEAP: Duration = Duration::from_millis(10);
/// What a row is assumed to cost until the server has shown its speed.
const ROW: Duration = Duration::from_micros(1);
/// The longest pause between two readings of a dashboard.
const LONGEST_PAUSE: Duration = Duration::from_secs(5);
/// The part of `sampling.budget` that exact readings get. The rest is for the other statements of a pass.
const FOR_READINGS: f64 = 0.85;
/// The part that they get while they don't need the longest pause.
const USUAL_PART: f64 = 0.6;
/// The same for states such as the failed jobs, which no sample has to wait for.
const RESTING_PART: f64 = 0.1;
/// An exporter gets this part of what a dashboard gets, and pauses that much longer.
const EXPORTER_PART: f64 = 0.4;
/// A fleet reads each database every few seconds anyway, but has many of them.
const FLEET_PART: f64 = 0.12;

/// Who reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::sampler) enum Audience {
    /// A command that prints once, or a program that asks for each sample.
    #[default]
    Look,
    Dashboard,
    Exporter,
    Fleet,
}

#[derive(Clone, Copy, Debug)]
pub(in crate::sampler) struct Budget {
    pub(super) audience: Audience,
    /// The longest that one queue's exact readings may take together.
    pub(super) affordable: Duration,
    /// A limit for counts that the user has set.
    pub(super) cap: Option<u64>,
    /// Of a server's core.
    share: f64,
    longest_pause: Duration,
}

impl Budget {
    /// `costly_queues` share it.
    pub(in crate::sampler) fn new(audience: Audience, sampling: &Sampling, costly_queues: usize) -> Self {
        let part = if audience == Audience::Exporter { EXPORTER_PART } else { 1.0 };
        let mut affordable =
            LONGEST_PAUSE.mul_f64(sampling.budget * FOR_READINGS).min(sampling.probe_timeout / 2);
        if audience == Audience::Fleet {
            affordable = affordable.mul_f64(FLEET_PART);
        }
        let sharers = costly_queues.max(1) as f64;
        let cap = sampling.cap.unsigned_abs();
        Self {
            audience,
            affordable: affordable.div_f64(sharers),
            cap: (cap != FEW_ROWS).then_some(cap),
            share: sampling.budget * part / sharers,
            longest_pause: LONGEST_PAUSE.div_f64(part),
        }
    }

    pub(super) fn is_lasting(&self) -> bool {
        matches!(self.audience, Audience::Dashboard | Audience::Exporter)
    }

    /// The rows that are probably affordable.
    pub(super) fn assumed_rows(&self) -> u64 {
        (self.affordable.div_duration_f64(ROW) as u64).max(FEW_ROWS)
    }

    /// The rows that are affordable, if these took that long.
    pub(super) fn rows_at(&self, rows: u64, took: Duration) -> u64 {
        (rows as f64 * self.affordable.div_duration_f64(took.max(ROW))) as u64
    }

    /// The time from one run of a statement to the next, if it gets this part of the budget.
    pub(super) fn rest(&self, took: Duration, part: f64) -> Duration {
        Duration::try_from_secs_f64(took.as_secs_f64() / (self.share * part)).unwrap_or(Duration::MAX)
    }

    /// The same for figures that must stay recent.
    pub(super) fn short_rest(&self, took: Duration, part: f64) -> Duration {
        self.rest(took, part).min(self.longest_pause)
    }

    /// The pauses after readings. `leading` is the time of those that run with every sample.
    pub(super) fn pauses(&self, leading: Duration, resting: Duration) -> Pauses {
        if !self.is_lasting() {
            return Pauses::default();
        }
        let common = self.short_rest(leading + resting, USUAL_PART);
        Pauses {
            of_samples: if leading > CHEAP { common } else { Duration::ZERO },
            of_resting: common.max(self.short_rest(resting, RESTING_PART)),
        }
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Pauses {
    pub of_samples: Duration,
    pub of_resting: Duration,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn share_of_a_core(audience: Audience, leading_ms: u64, resting_ms: u64) -> f64 {
        let budget = Budget::new(audience, &Sampling::default(), 1);
        let (leading, resting) = (Duration::from_millis(leading_ms), Duration::from_millis(resting_ms));
        assert!(leading + resting <= budget.affordable);
        let pauses = budget.pauses(leading, resting);
        let second = Duration::from_secs(1);
        leading.div_duration_f64(pauses.of_samples.max(second))
            + resting.div_duration_f64(pauses.of_resting.max(second))
    }

    #[test]
    fn whatever_is_affordable_stays_within_the_share_of_its_audience() {
        for (leading_ms, resting_ms) in [(1, 0), (20, 0), (73, 0), (210, 0), (2, 73), (100, 100), (5, 200)]
        {
            assert!(share_of_a_core(Audience::Dashboard, leading_ms, resting_ms) <= 0.05);
            assert!(share_of_a_core(Audience::Exporter, leading_ms, resting_ms) <= 0.021);
        }
    }

    #[test]
    fn a_dashboard_reads_at_least_every_five_seconds_and_old_failures_do_not_slow_its_samples() {
        let budget = Budget::new(Audience::Dashboard, &Sampling::default(), 1);
        assert_eq!(budget.pauses(budget.affordable, Duration::ZERO).of_samples, LONGEST_PAUSE);
        let pauses = budget.pauses(Duration::from_millis(1), Duration::from_millis(200));
        assert_eq!((pauses.of_samples, pauses.of_resting), (Duration::ZERO, LONGEST_PAUSE));
    }
}
