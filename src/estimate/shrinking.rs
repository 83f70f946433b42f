//! How quickly a backlog is worked off, over minutes. The rates of the last seconds say little where jobs are slow.

use std::collections::VecDeque;

use chrono::{DateTime, Utc};

use crate::diagnosis::constants::{JUST_NOW_S, STOPPED_AFTER_S};
use crate::model::Sample;

const MINUTE_S: f64 = 60.0;

struct Count {
    at: DateTime<Utc>,
    ready: u64,
}

#[derive(Default)]
pub(super) struct Shrinking {
    /// The last minutes, oldest first.
    counts: VecDeque<Count>,
    last_departure: Option<DateTime<Utc>>,
}

impl Shrinking {
    /// Jobs per second by which the ready jobs get fewer. `None` unless the first of them take part.
    pub(super) fn update(
        &mut self,
        sample: &Sample,
        has_any_left: bool,
        is_first_overtaken: bool,
    ) -> Option<f64> {
        let now = sample.taken_at;
        if has_any_left {
            self.last_departure = Some(now);
        }
        let Some(&ready) = sample.counts.ready.exact_value().filter(|jobs| **jobs > 0) else {
            self.counts.clear();
            return None;
        };
        self.counts.retain(|count| (0.0..=STOPPED_AFTER_S).contains(&(now - count.at).as_seconds_f64()));
        if self.counts.back().is_none_or(|last| (now - last.at).as_seconds_f64() >= JUST_NOW_S) {
            self.counts.push_back(Count { at: now, ready });
        }
        let first = self.counts.front()?;
        let span_s = (now - first.at).as_seconds_f64();
        let mut rate: f64 = 0.0;
        // The backlog may have grown until a minute ago.
        for then in &self.counts {
            let ago_s = (now - then.at).as_seconds_f64();
            if ago_s >= span_s.min(MINUTE_S) && self.last_departure > Some(then.at) {
                rate = rate.max(then.ready.saturating_sub(ready) as f64 / ago_s);
            }
        }
        if span_s < MINUTE_S && !is_first_overtaken {
            rate = rate.max(by_record(sample).unwrap_or(0.0));
        }
        (rate > 0.0).then_some(rate)
    }
}

fn by_record(sample: &Sample) -> Option<f64> {
    let attempts = sample.activity.attempts.current()?;
    let span_s = attempts.reach_s.unwrap_or(MINUTE_S).clamp(1.0, MINUTE_S);
    Some(attempts.all.last_minute.succeeded as f64 / span_s - sample.activity.became_due.current()?)
}
