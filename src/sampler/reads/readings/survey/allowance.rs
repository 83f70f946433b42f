//! What a sampler may spend on reading pages: a reserve for a first look, and then a fixed rate at any size of table.

use std::time::{Duration, Instant};

use crate::config::Sampling;
use crate::sampler::pacer::Read;

/// The reserve has the pages of this many seconds.
const RESERVE_S: f64 = 300.0;
/// The server's time in the reserve, in time limits of a statement.
const RESERVE_LIMITS: f64 = 4.0;
/// Passes spend this share of the rate. The rest is for samples, and fills the reserve again.
const ROUTINE_SHARE: f64 = 0.8;
/// A pass after a long pause doesn't make up for more than this.
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

/// Pages, and seconds of the server's time.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Effort {
    pub pages: f64,
    pub seconds: f64,
}

impl Effort {
    /// How many pages this pays for, at the speed that the server has shown.
    pub(super) fn pages_at(self, seconds_per_page: f64) -> f64 {
        self.pages.min(self.seconds / seconds_per_page).max(0.0)
    }

    /// What a regular pass may spend `pause` after the last one, if `sharers` sweeps share the rate.
    pub(super) fn routine(sampling: &Sampling, pause: Duration, sharers: usize) -> Self {
        Self::earned(
            sampling,
            pause.min(LONGEST_PAUSE).as_secs_f64() * ROUTINE_SHARE / sharers.max(1) as f64,
        )
    }

    pub(super) fn reserve(sampling: &Sampling) -> Self {
        let seconds = sampling.probe_timeout.as_secs_f64() * RESERVE_LIMITS;
        let longest = sampling.longest_sweep.map_or(seconds, |longest| longest.as_secs_f64());
        Self { pages: sampling.pages as f64 * RESERVE_S, seconds: seconds.min(longest) }
    }

    fn earned(sampling: &Sampling, seconds: f64) -> Self {
        Self {
            pages: sampling.pages as f64 * seconds,
            seconds: sampling.budget * Read::SurveyPages.usual_part() * seconds,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Allowance {
    /// What's missing from a full reserve.
    spent: Effort,
    paid_back_at: Option<Instant>,
}

impl Allowance {
    pub(super) fn left(&mut self, sampling: &Sampling, now: Instant) -> Effort {
        let before = self.paid_back_at.replace(now).unwrap_or(now);
        let earned = Effort::earned(sampling, (now - before).as_secs_f64());
        let reserve = Effort::reserve(sampling);
        // A pass reads a few pages even without an allowance, and that debt mustn't pile up.
        self.spent.pages = (self.spent.pages - earned.pages).clamp(0.0, reserve.pages * 1.1);
        self.spent.seconds = (self.spent.seconds - earned.seconds).clamp(0.0, reserve.seconds * 1.1);
        Effort { pages: reserve.pages - self.spent.pages, seconds: reserve.seconds - self.spent.seconds }
    }

    pub(super) fn spend(&mut self, effort: Effort) {
        self.spent.pages += effort.pages;
        self.spent.seconds += effort.seconds;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_the_reserve_only_the_rate_is_left() {
        let (sampling, start) = (Sampling::default(), Instant::now());
        let mut allowance = Allowance::default();
        let mut pages = 0.0;
        for second in 0..=3_600 {
            let left = allowance.left(&sampling, start + Duration::from_secs(second));
            allowance.spend(Effort { pages: left.pages, seconds: 0.0 });
            pages += left.pages;
        }
        assert_eq!(pages.round(), 300.0 * (300.0 + 3_600.0));
    }
}
