//! The sets of ready jobs that problems are about. A job that's scheduled for later is never among them.

use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::lingering::DominantType;
use crate::model::constants::{SLOWER, WAITS_S};
use crate::model::{JobMatch, JobState, TypeCount};

/// From this many ready jobs, one type floods the queue if they're most of them.
const FLOOD: u64 = 1_000;

impl<'a> Facts<'a> {
    /// The type with most jobs of a very large backlog.
    pub(in crate::diagnosis) fn largest_line(&self) -> Option<&'a TypeCount> {
        let all: u64 = self.ready_types().map(|of| of.jobs).sum();
        self.ready_types().find(|of| of.jobs >= FLOOD && of.jobs * 2 > all)
    }

    /// The type that holds most leases, unless a flood explains the backlog.
    pub(in crate::diagnosis) fn type_in_the_way(&self) -> Option<DominantType> {
        let found = self.dominant_type()?;
        let Some(line) = self.largest_line() else { return Some(found) };
        // Its own backlog keeps a type in the slots, even if its slow runs have become usual.
        let is_late =
            |of: &TypeCount| of.job_type == found.job_type && self.wait_of(of) * 2.0 > self.wait_of(line);
        if line.job_type != found.job_type && self.ready_types().any(is_late) {
            return Some(found);
        }
        let is_flood = match self.typical_run_s(&found.job_type) {
            Some(usual_s) => found.longest_s < usual_s * SLOWER,
            None => line.job_type == found.job_type && self.standstill().is_none(),
        };
        (!is_flood).then_some(found)
    }

    /// A long line behind a slow type is no flood, and giving it up wouldn't help.
    pub(super) fn flood(&self) -> Option<&'a TypeCount> {
        let line = self.largest_line()?;
        let is_behind_slow_type =
            self.slower_type().is_some_and(|it| it.job_type != line.job_type && it.slowed.run_s >= WAITS_S);
        (!is_behind_slow_type && self.type_in_the_way().is_none()).then_some(line)
    }

    pub(in crate::diagnosis) fn is_flood(&self, set: &JobMatch) -> bool {
        self.flood().is_some_and(|flood| set.job_type.as_ref() == Some(&flood.key))
    }

    /// The ready jobs of the type that has most of them.
    pub(in crate::diagnosis) fn largest_backlog(&self) -> JobMatch {
        let ready = JobMatch::in_state(JobState::Ready);
        match self.ready_types().max_by_key(|of| of.jobs) {
            Some(of) => ready.of_type(of),
            None => ready,
        }
    }

    /// A flood as a whole. Otherwise the jobs of the culprit, or of the latest type, that have waited for longer than its limit.
    pub(in crate::diagnosis) fn late_jobs(&self) -> JobMatch {
        let ready = JobMatch::in_state(JobState::Ready);
        let culprit = self.type_in_the_way().map(|found| found.job_type);
        let of_culprit = self.ready_types().find(|of| Some(&of.job_type) == culprit.as_ref());
        let latest = of_culprit.or(self.latest_ready_type());
        // A flood that has only just come is no reason why a job is hours late.
        let is_behind_flood = |flood: &&TypeCount| {
            latest.is_none_or(|latest| flood.edge.unwrap_or(0.0) * 2.0 >= latest.edge.unwrap_or(0.0))
        };
        if let Some(flood) = self.flood().filter(is_behind_flood) {
            return ready.of_type(flood);
        }
        match latest {
            Some(of) => {
                JobMatch { older_than_s: Some(self.wait_limit(Some(&of.job_type))), ..ready.of_type(of) }
            }
            None => JobMatch { older_than_s: Some(self.longest_wait_limit()), ..ready },
        }
    }
}

#[cfg(test)]
mod tests {
    use chrono::DateTime;

    use super::*;
    use crate::config::Thresholds;
    use crate::model::{Backlog, ByType, Reading, Sample};

    /// For types with their ready jobs and longest wait: the type and least age of the late jobs, and the type of the backlog.
    fn sets(types: &[(&str, u64, f64)]) -> (String, Option<f64>, String) {
        let at = DateTime::UNIX_EPOCH;
        let of = |(name, jobs, waited_s): &(&str, u64, f64)| TypeCount {
            key: (*name).to_owned(),
            job_type: (*name).to_owned(),
            jobs: *jobs,
            edge: Some(*waited_s),
            ..TypeCount::default()
        };
        let mut backlog = Backlog::empty("jobs", at);
        backlog.ready =
            Reading::exact(ByType { types: types.iter().map(of).collect(), ..ByType::default() }, at);
        let (sample, limits) = (Sample::empty("jobs", at), Thresholds::default());
        let facts = Facts::new(&sample, Some(&backlog), &limits, 30.0);
        let (late, largest) = (facts.late_jobs(), facts.largest_backlog());
        assert_eq!([late.state, largest.state], [Some(JobState::Ready); 2]);
        (late.type_title, late.older_than_s, largest.type_title)
    }

    #[test]
    fn only_late_jobs_are_offered_unless_a_flood_has_made_them_late() {
        assert_eq!(
            sets(&[("sync", 30, 2.0), ("mail", 5, 900.0)]),
            ("mail".into(), Some(60.0), "sync".into())
        );
        assert_eq!(
            sets(&[("sync", 5000, 2.0), ("mail", 5, 900.0)]),
            ("mail".into(), Some(60.0), "sync".into())
        );
        assert_eq!(
            sets(&[("sync", 5000, 890.0), ("mail", 5, 900.0)]),
            ("sync".into(), None, "sync".into())
        );
    }
}
