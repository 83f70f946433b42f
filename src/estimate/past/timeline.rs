//! The successes of one type by time, or its deaths. The newest are kept by job, so that reading one again replaces it.

use std::collections::BTreeMap;

use crate::queue::{EndSums, MOST_BUCKETS};

/// Sums of a minute are kept apart for this long. Older ones are joined into hours.
const MINUTES_FOR_S: f64 = 3900.0;
/// A time is worked out anew from each read, so a full minute may seem to be this much earlier.
const ROUNDING_S: f64 = 1e-5;

/// By the start of their minute or hour.
pub(super) type Buckets = BTreeMap<i64, EndSums>;

#[derive(Clone, Default)]
pub(super) struct Timeline {
    pub settled: Buckets,
    /// The ends after the settled ones.
    pub by_job: BTreeMap<i64, EndSums>,
    pub undated: u64,
}

pub(super) fn last_end(sums: &EndSums) -> f64 {
    sums.successes.last.max(sums.deaths.last)
}

/// `sums` mustn't span more than one bucket.
pub(super) fn add_to(buckets: &mut Buckets, sums: &EndSums, now: f64) {
    let minute = ((last_end(sums) + ROUNDING_S) / 60.0).floor() as i64 * 60;
    let is_old = minute < (now - MINUTES_FOR_S) as i64;
    let start = if is_old { minute - minute.rem_euclid(3600) } else { minute };
    buckets.entry(start).or_default().add(sums);
}

impl Timeline {
    pub(super) fn is_empty(&self) -> bool {
        self.settled.is_empty() && self.by_job.is_empty() && self.undated == 0
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &EndSums> {
        self.settled.values().chain(self.by_job.values())
    }

    /// Sums up the ends until then, joins old minutes into hours, and forgets the oldest hours.
    pub(super) fn settle(&mut self, until: f64, now: f64) {
        self.by_job.retain(|_, end| {
            let is_new = last_end(end) > until;
            if !is_new {
                add_to(&mut self.settled, end, now);
            }
            is_new
        });
        let old = self.settled.range(..(now - MINUTES_FOR_S) as i64).map(|(start, _)| *start);
        let minutes: Vec<i64> = old.filter(|start| start % 3600 != 0).collect();
        for start in minutes {
            if let Some(sums) = self.settled.remove(&start) {
                add_to(&mut self.settled, &sums, now);
            }
        }
        while self.settled.len() > MOST_BUCKETS {
            self.settled.pop_first();
        }
    }

    /// Takes another count of the same successes. Of two counts, the smaller one lacks jobs that were pruned or not yet committed.
    pub(super) fn keep_larger(&mut self, other: Buckets) {
        for (start, sums) in other {
            let known = self.settled.entry(start).or_default();
            let last = known.successes.last.max(sums.successes.last);
            if sums.successes.jobs > known.successes.jobs {
                *known = sums;
            }
            known.successes.last = last;
        }
    }
}
