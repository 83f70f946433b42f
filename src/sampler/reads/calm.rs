//! Says when a queue has been healthy for long enough that its table is scanned less often.
//!
//! Ready jobs and their age are still read in each pass. The other counts rest for up to 5 s, the ends for up to 8 s, and
//! the searches through finished jobs for longer.
//! A sample with counts of an earlier pass never shows a problem: it's dropped, and the pass is made again.

use std::time::{Duration, Instant};

use crate::config::Thresholds;
use crate::diagnosis::is_untroubled;
use crate::model::Sample;

const CALM_AFTER: Duration = Duration::from_secs(10);

/// What may be older than the sample.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::sampler) enum Ease {
    #[default]
    None,
    /// The leases are the evidence that jobs end, so they stay fresh.
    WithFreshLeases,
    Full,
}

#[derive(Debug, Default)]
pub(in crate::sampler) struct Calm {
    healthy_since: Option<Instant>,
    ease: Ease,
}

impl Calm {
    /// For the next pass.
    pub(in crate::sampler) fn ease(&self) -> Ease {
        self.ease
    }

    pub(in crate::sampler) fn follow(&mut self, sample: &Sample, limits: &Thresholds, now: Instant) {
        let is_lapsed =
            sample.leases.value().into_iter().flatten().any(|it| it.is_expired(sample.taken_at));
        if is_lapsed || sample.survey.is_some() || !is_untroubled(sample, limits) {
            *self = Self::default();
            return;
        }
        let since = *self.healthy_since.get_or_insert(now);
        self.ease = if now - since < CALM_AFTER {
            Ease::None
        } else if sample.table_rates().is_some() {
            Ease::Full
        } else {
            Ease::WithFreshLeases
        };
    }
}
