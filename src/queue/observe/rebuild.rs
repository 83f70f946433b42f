//! Turns counts of rows by time into the last hour of a queue. What the rows can't show stays unknown.

use std::collections::BTreeSet;

use crate::model::{FailingSince, Rebuilt, Stretch};

const HOUR_S: f64 = Stretch::IN_AN_HOUR as f64 * Stretch::SECONDS;
/// Where successes leave no trace, failures belong together if they're at most this many seconds apart.
const TOGETHER_S: f64 = 120.0;

/// Things of one kind that happened in one stretch. The stretch after the hour's last has all older ones.
#[derive(Clone, Debug, Default)]
pub(in crate::queue) struct Mark {
    /// Set only for the few types that failed last.
    pub job_type: Option<String>,
    pub stretch: usize,
    pub jobs: u64,
    pub earliest_s: f64,
}

/// What a queue's tables keep of its attempts.
#[derive(Clone, Copy, Debug)]
pub(super) struct Traces {
    pub has_failures: bool,
    pub has_successes: bool,
    pub may_delete: bool,
}

#[derive(Debug, Default)]
pub(super) struct Marks {
    pub succeeded: Vec<Mark>,
    pub failed: Vec<Mark>,
    pub arrived: Vec<Mark>,
    /// The beginnings of waits.
    pub due: Vec<Mark>,
    /// The ends of waits.
    pub started: Vec<Mark>,
    /// All ready jobs that were read.
    pub ready: Mark,
    pub is_ready_cut: bool,
    /// The age of the oldest attempt, if there are more than were read.
    pub cut_at_s: Option<f64>,
    /// By type, the ids of the jobs that have failed most often.
    pub retried: Vec<(String, Vec<String>)>,
    /// By type, how old those jobs are.
    pub first_tried: Vec<(String, f64)>,
}

impl Marks {
    pub(super) fn is_cut(&self) -> bool {
        self.is_ready_cut || self.reach_s() < HOUR_S
    }

    fn reach_s(&self) -> f64 {
        self.cut_at_s.map_or(HOUR_S, |cut| cut.min(HOUR_S))
    }

    /// How far back successes are known. Before the oldest one, they may have been deleted.
    fn done_reach_s(&self, traces: Traces) -> Option<f64> {
        let oldest = self.succeeded.iter().map(|mark| mark.earliest_s).max_by(f64::total_cmp);
        let known = if traces.may_delete { oldest? } else { HOUR_S };
        traces.has_successes.then_some(known.min(self.reach_s()))
    }

    pub(super) fn rebuild(&self, traces: Traces) -> Rebuilt {
        let done_reach = self.done_reach_s(traces);
        let failed_reach = traces.has_failures.then(|| self.reach_s());
        // Without the finished jobs, only those that still wait are known.
        let jobs_reach = done_reach.unwrap_or(0.0).max(self.ready.earliest_s.min(self.reach_s()));
        let [arrived, done, failed, due, started] =
            [&self.arrived, &self.succeeded, &self.failed, &self.due, &self.started].map(|m| counts(m));
        let mut waiting = self.ready.jobs;
        let stretch = |at: usize| {
            let within = |reach: Option<f64>| reach.is_some_and(|s| (at as f64) * Stretch::SECONDS < s);
            let has_jobs = within(Some(jobs_reach)) && !self.is_ready_cut;
            let stretch = Stretch {
                arrived: has_jobs.then_some(arrived[at]),
                done: within(done_reach).then_some(done[at]),
                failed: within(failed_reach).then_some(failed[at]),
                waiting: has_jobs.then_some(waiting),
            };
            waiting = (waiting + started[at]).saturating_sub(due[at]);
            stretch
        };
        let mut stretches: Vec<Stretch> = (0..Stretch::IN_AN_HOUR).map(stretch).collect();
        let has_any = |s: &Stretch| [s.arrived, s.done, s.failed, s.waiting].iter().any(|n| *n > Some(0));
        stretches.truncate(stretches.iter().rposition(has_any).map_or(0, |last| last + 1));
        let types: BTreeSet<&String> = self.failed.iter().flat_map(|mark| &mark.job_type).collect();
        let types = [None].into_iter().chain(types.into_iter().map(Some));
        Rebuilt {
            stretches,
            cut_at_s: Some(self.reach_s()).filter(|reach| *reach < HOUR_S),
            gap: done_reach.is_none().then(|| "no finished job is on record".to_owned()),
            failing: types.filter_map(|job_type| self.failing_since(job_type, done_reach)).collect(),
        }
    }

    /// Goes back in time to where failures lead successes by the most.
    fn failing_since(&self, job_type: Option<&String>, done_reach: Option<f64>) -> Option<FailingSince> {
        let is_of_type = |mark: &&Mark| job_type.is_none() || mark.job_type.as_ref() == job_type;
        let failed = self.failed.iter().filter(is_of_type).map(|mark| (mark, 1));
        let mut marks: Vec<(&Mark, i64)> =
            failed.chain(self.succeeded.iter().filter(is_of_type).map(|mark| (mark, -1))).collect();
        marks.sort_by(|a, b| a.0.earliest_s.total_cmp(&b.0.earliest_s));
        let reach = done_reach.unwrap_or(self.reach_s());
        let (mut lead, mut best, mut since) = (0, 0, None::<f64>);
        for (mark, sign) in &marks {
            let is_apart = since.is_some_and(|since| mark.earliest_s - since > TOGETHER_S);
            if mark.earliest_s > reach || done_reach.is_none() && is_apart {
                break;
            }
            lead += sign * mark.jobs.cast_signed();
            if lead > best {
                (best, since) = (lead, Some(mark.earliest_s));
            }
        }
        let since = since?;
        let success = marks.iter().find(|(mark, sign)| *sign < 0 && mark.earliest_s >= since);
        let success =
            success.map(|(mark, _)| mark.earliest_s.min((mark.stretch + 1) as f64 * Stretch::SECONDS));
        let tried =
            self.first_tried.iter().filter(|(name, _)| job_type.is_none_or(|wanted| wanted == name));
        let tried = tried.map(|(_, age)| *age).fold(since, f64::max);
        Some(FailingSince {
            job_type: job_type.cloned(),
            since_s: success.map_or(tried, |success| tried.min(success)).max(since),
            or_earlier: success.is_none() && since + TOGETHER_S >= self.reach_s(),
        })
    }
}

/// The number of jobs in each stretch of the hour.
fn counts(marks: &[Mark]) -> Vec<u64> {
    let mut counts = vec![0; Stretch::IN_AN_HOUR];
    for mark in marks {
        if let Some(count) = counts.get_mut(mark.stretch) {
            *count += mark.jobs;
        }
    }
    counts
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEPT: Traces = Traces { has_failures: true, has_successes: true, may_delete: true };

    fn marks(stretches: impl Iterator<Item = usize>, jobs: u64) -> Vec<Mark> {
        let mark = |stretch| Mark {
            job_type: Some("mail".to_owned()),
            stretch,
            jobs,
            earliest_s: (stretch + 1) as f64 * Stretch::SECONDS,
        };
        stretches.map(mark).collect()
    }

    #[test]
    fn occasional_failures_before_the_incident_do_not_move_its_start() {
        let failed = [marks(0..60, 9), marks((70..600).step_by(7), 1)].concat();
        let succeeded = [marks(0..60, 1), marks(60..700, 10)].concat();
        let rebuilt = Marks { failed, succeeded, ..Marks::default() }.rebuild(KEPT);
        assert!(
            rebuilt.failing.iter().all(|f| f.since_s == 300.0 && !f.or_earlier),
            "{:?}",
            rebuilt.failing
        );
        assert_eq!(rebuilt.failing.len(), 2);
    }

    #[test]
    fn retried_jobs_began_to_fail_after_their_creation_and_after_the_last_success() {
        for (created, expected) in [(280.0, 280.0), (3000.0, 305.0)] {
            let (failed, succeeded) = (marks(0..20, 5), marks(60..700, 10));
            let first_tried = vec![("mail".to_owned(), created)];
            let rebuilt = Marks { failed, succeeded, first_tried, ..Marks::default() }.rebuild(KEPT);
            assert_eq!(rebuilt.failing[0].since_s, expected);
        }
    }

    #[test]
    fn the_time_before_the_oldest_finished_job_is_unknown_and_not_zero() {
        let marks = Marks { failed: marks(100..101, 1), succeeded: marks(0..12, 3), ..Marks::default() };
        let stretches = marks.rebuild(KEPT).stretches;
        assert_eq!((stretches[11].done, stretches[12].done), (Some(3), None));
        assert_eq!((stretches[12].failed, stretches[12].arrived), (Some(0), None));
    }

    #[test]
    fn the_backlog_is_counted_back_from_the_jobs_that_wait_now() {
        let ready = Mark { jobs: 30, earliest_s: 50.0, ..Mark::default() };
        let (due, started) = (marks(0..40, 3), marks(10..40, 3));
        let marks = Marks { ready, due, started, succeeded: marks(10..40, 3), ..Marks::default() };
        let rebuilt = marks.rebuild(KEPT);
        let waiting = [0, 5, 10, 30].map(|at| rebuilt.stretches[at].waiting.unwrap());
        assert_eq!(waiting, [30, 15, 0, 0]);
        assert_eq!(rebuilt.backlog_since_s(), Some(50.0));
    }
}
