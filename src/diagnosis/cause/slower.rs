//! The type whose runs have got slower, by its record or by the leases that pgwake has watched.

use crate::diagnosis::state::facts::Facts;
use crate::model::constants::{SLOWER, STOPPED_AFTER_S};
use crate::model::{Slowed, TypeRecord};
use crate::text::age;

pub(in crate::diagnosis) struct SlowerType<'a> {
    pub job_type: &'a str,
    pub slowed: Slowed,
}

impl<'a> Facts<'a> {
    /// `report runs take 17.0s, usually 0.3s`.
    pub(super) fn about_slower_runs(&self) -> Option<String> {
        let SlowerType { job_type, slowed } = self.slower_type()?;
        let is_only_type =
            matches!(self.type_records(), [only] if only.job_type == job_type && only.run_s.is_some());
        let name = if is_only_type || job_type.is_empty() { String::new() } else { format!("{job_type} ") };
        Some(format!("{name}runs take {}, usually {}", age(slowed.run_s), age(slowed.usual_s.max(0.1))))
    }

    /// How long most runs of a type take, outside an incident.
    pub(in crate::diagnosis) fn typical_run_s(&self, job_type: &str) -> Option<f64> {
        let recorded_s = self.record_of(job_type).and_then(|record| record.usual_run_s);
        recorded_s.or_else(|| Some(self.seen_slowdown(job_type)?.usual_s))
    }

    /// The one that has slowed down most, while jobs wait.
    pub(in crate::diagnosis) fn slower_type(&self) -> Option<SlowerType<'a>> {
        if self.oldest() <= self.shortest_patience(None) {
            return None;
        }
        let mut slowest: Option<(f64, &TypeRecord)> = None;
        for record in self.type_records() {
            let (Some(run_s), Some(usual_s)) = (record.run_s, record.usual_run_s) else { continue };
            let runs_now =
                record.last_success.is_some_and(|at| self.ago_s(at) <= STOPPED_AFTER_S.max(run_s * 2.0));
            let added_s = (run_s - usual_s) * record.last_hour.successes.unwrap_or(0) as f64;
            if runs_now
                && run_s >= usual_s.max(0.05) * SLOWER
                && slowest.is_none_or(|(most_s, _)| added_s > most_s)
            {
                slowest = Some((added_s, record));
            }
        }
        if let Some((_, record)) = slowest {
            let slowed = Slowed { run_s: record.run_s?, usual_s: record.usual_run_s? };
            return Some(SlowerType { job_type: &record.job_type, slowed });
        }
        let seen =
            self.seen_types().iter().filter_map(|seen| Some((seen, self.seen_slowdown(&seen.job_type)?)));
        let (seen, slowed) = seen.max_by(|a, b| a.1.run_s.total_cmp(&b.1.run_s))?;
        Some(SlowerType { job_type: &seen.job_type, slowed })
    }

    /// By the leases that pgwake has watched, for a type whose runs the table doesn't record.
    pub(in crate::diagnosis) fn seen_slowdown(&self, job_type: &str) -> Option<Slowed> {
        let seen = self.seen_types().iter().find(|seen| seen.job_type == job_type)?;
        let is_recorded = self.record_of(job_type).is_some_and(|record| record.usual_run_s.is_some());
        seen.slowed.filter(|slowed| {
            !is_recorded && self.ago_s(seen.last) <= STOPPED_AFTER_S.max(slowed.run_s * 2.0)
        })
    }
}
