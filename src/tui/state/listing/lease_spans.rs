//! The leases that began while pgwake didn't watch, or that became stuck. Their rows say since when, so graphs can reach back.

use std::collections::HashMap;

use chrono::{DateTime, Utc};

use super::tracks::{Columns, KEPT_S};
use crate::diagnosis::{Assessment, Level};
use crate::model::Sample;

const MOST_SPANS: usize = 1_000;

/// Times are seconds by the monotonic clock, and negative before pgwake started.
#[derive(Clone, Debug)]
pub(crate) struct LeaseSpan {
    pub holder: String,
    pub job_type: String,
    from_s: f64,
    stuck_from_s: Option<f64>,
    /// The worst of the problems that have blamed it.
    level: Level,
    seen_at_s: f64,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct LeaseKey {
    id: String,
    token: String,
}

/// One column of a graph. Other leases may have come and gone in its time.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct HeldThen {
    pub leases: u32,
    /// `None` unless one was stuck or blamed.
    pub level: Option<Level>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct LeaseSpans {
    spans: HashMap<LeaseKey, LeaseSpan>,
    /// The leases have been read without a break from then, and until then.
    watched_from_s: f64,
    watched_until_s: Option<f64>,
}

impl LeaseSpans {
    /// The sample arrived at `at_s`, and holds for `lasts_s`.
    pub(super) fn note(&mut self, sample: &Sample, assessment: &Assessment, at_s: f64, lasts_s: f64) {
        let Some(leases) = sample.shown_leases().current() else { return };
        if self.watched_until_s.replace(at_s + lasts_s) < Some(at_s) {
            self.watched_from_s = at_s;
        }
        self.spans.retain(|_, span| at_s - span.seen_at_s < KEPT_S);
        let moment_s = |at: DateTime<Utc>| at_s - (sample.taken_at - at).as_seconds_f64();
        for lease in leases {
            let since = assessment.stuck_since(&lease.id);
            let stuck_from_s = since.map(|since| moment_s(since.max(lease.since.unwrap_or(since))));
            let level = assessment.blamed.stuck.filter(|_| since.is_some()).unwrap_or(Level::Ok);
            let Some(from_s) = lease.since.map(moment_s).or(stuck_from_s) else { continue };
            if from_s >= self.watched_from_s && stuck_from_s.is_none() {
                continue;
            }
            let key = LeaseKey { id: lease.id.clone(), token: lease.token.clone() };
            if let Some(span) = self.spans.get_mut(&key) {
                span.stuck_from_s = stuck_from_s;
                span.level = span.level.max(level);
                span.seen_at_s = at_s;
            } else if self.spans.len() < MOST_SPANS {
                let (holder, job_type) = (lease.holder.clone(), lease.job_type.clone());
                self.spans.insert(
                    key,
                    LeaseSpan { holder, job_type, from_s, stuck_from_s, level, seen_at_s: at_s },
                );
            }
        }
    }

    /// When the first of them began.
    pub(crate) fn start_s(&self) -> Option<f64> {
        self.spans.values().map(|span| span.from_s).min_by(f64::total_cmp)
    }

    pub(crate) fn read(&self, columns: Columns, is_meant: impl Fn(&LeaseSpan) -> bool) -> Vec<HeldThen> {
        let mut all = vec![HeldThen::default(); columns.count];
        for span in self.spans.values().filter(|span| is_meant(span)) {
            for then in &mut all[columns.between(span.from_s, span.seen_at_s)] {
                then.leases += 1;
            }
            if let Some(from_s) = span.stuck_from_s {
                for then in &mut all[columns.between(from_s, span.seen_at_s)] {
                    then.level = then.level.max(Some(span.level));
                }
            }
        }
        all
    }
}
