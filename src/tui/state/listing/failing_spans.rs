//! When the verdict has found each type to fail. Where successes leave no trace, nothing else shows that most attempts did.

use super::tracks::{Columns, KEPT_S};
use crate::diagnosis::{Assessment, Culprit};
use crate::model::Sample;

/// Times are seconds by the monotonic clock.
#[derive(Clone, Debug)]
struct FailingSpan {
    /// `None` for all types.
    job_type: Option<String>,
    from_s: f64,
    to_s: f64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct FailingSpans(Vec<FailingSpan>);

impl FailingSpans {
    pub(super) fn note(&mut self, sample: &Sample, assessment: &Assessment, at_s: f64, lasts_s: f64) {
        self.0.retain(|span| at_s - span.to_s < KEPT_S);
        for row in assessment.problems.iter().filter(|row| row.until.is_none()) {
            let (Some(Culprit::Failures { job_type, .. }), Some(since)) =
                (row.summary.culprits.last(), row.since)
            else {
                continue;
            };
            let from_s = at_s - (sample.taken_at - since.at).as_seconds_f64();
            let to_s = at_s + lasts_s;
            match self.0.iter_mut().find(|span| span.job_type == *job_type && span.to_s >= from_s) {
                Some(span) => (span.from_s, span.to_s) = (span.from_s.min(from_s), to_s),
                None => self.0.push(FailingSpan { job_type: job_type.clone(), from_s, to_s }),
            }
        }
    }

    /// For each column, whether one of these types failed.
    pub(crate) fn read(&self, columns: Columns, is_meant: impl Fn(&str) -> bool) -> Vec<bool> {
        let mut all = vec![false; columns.count];
        for span in self.0.iter().filter(|span| span.job_type.as_deref().is_none_or(&is_meant)) {
            all[columns.between(span.from_s, span.to_s)].fill(true);
        }
        all
    }
}
