//! Since when have jobs waited that came back from a stuck run?
//!
//! In many tables, a released job keeps its due time, and so seems to have waited for as long as it was stuck. Its
//! wait counts from its release, if that was made on this machine, or else from when it was last seen stuck.
//!
//! Example: job 7 was due at 0 s, and its lease expired at 300 s. It's last seen so at 9,000 s. At 9,005 s, it has waited for 5 s.

use std::collections::{BTreeSet, HashMap};

use chrono::{DateTime, TimeDelta, Utc};

use super::observation::FirstJobs;
use crate::model::Sample;
use crate::model::constants::{FRESH_ATTEMPTS, MOST_LEFTOVERS, STOPPED_AFTER_S};

/// A job that isn't among the first ones in line for this long has probably run.
const KEPT: TimeDelta = TimeDelta::hours(1);

#[derive(Default)]
pub(super) struct Returns {
    /// By id: the last time at which the job is known to have had its lease.
    held_until: HashMap<String, DateTime<Utc>>,
    does_work_go_on: bool,
    /// The named queues in which it doesn't, whatever the others do.
    standing: BTreeSet<String>,
    /// Those of them whose jobs are late.
    stopped: BTreeSet<String>,
}

impl Returns {
    pub(super) fn add_release(&mut self, ids: &[String], at: DateTime<Utc>) {
        self.held_until.extend(ids.iter().map(|id| (id.clone(), at)));
    }

    /// Notes the stuck leases. Later attempts may be a crash loop, and in an outage a reaper frees leases soon after their
    /// ends. Neither may restart a wait.
    pub(super) fn follow(&mut self, sample: &Sample, last_work: Option<DateTime<Utc>>) {
        let now = sample.taken_at;
        let is_long_ago = |at: DateTime<Utc>| (now - at).as_seconds_f64() > STOPPED_AFTER_S;
        self.does_work_go_on = last_work.is_some_and(|at| !is_long_ago(at));
        let standing = || sample.activity.named_queues.iter().filter(|queue| is_long_ago(queue.last_work));
        self.standing = standing().map(|queue| queue.name.clone()).collect();
        self.stopped =
            standing().filter(|queue| queue.late_since.is_some()).map(|queue| queue.name.clone()).collect();
        for lease in sample.leases.current().into_iter().flatten() {
            let is_stuck = lease.has_lapsed(now) || lease.since.is_some_and(is_long_ago);
            let is_left_by_reapers = lease.expires.is_some_and(is_long_ago);
            if is_stuck
                && lease.attempts <= Some(FRESH_ATTEMPTS)
                && (self.works_in(lease.served_as(sample.ways.workers_serve).unwrap_or(""))
                    || is_left_by_reapers)
            {
                self.held_until.insert(lease.id.clone(), now);
            }
        }
    }

    fn works_in(&self, named_queue: &str) -> bool {
        self.does_work_go_on && !self.standing.contains(named_queue)
    }

    /// Makes such jobs due at their return. Returns whether the read has any.
    pub(super) fn redate(&mut self, read: &mut FirstJobs, sample: &Sample) -> bool {
        let has_any = read.jobs.iter().any(|job| self.held_until.contains_key(&job.id));
        if !has_any {
            self.held_until.retain(|_, at| sample.taken_at - *at < KEPT);
        }
        // They fill the read, so they would hide a backlog that nobody works off.
        let most_ready = (self.held_until.len() + MOST_LEFTOVERS) as u64;
        let are_alone = sample.counts.ready.exact_value().is_some_and(|ready| *ready <= most_ready);
        let may_hide_stop = !self.stopped.is_empty()
            && read.jobs.len() > MOST_LEFTOVERS
            && read.jobs.iter().all(|job| self.held_until.contains_key(&job.id));
        let mut is_any_redated = false;
        for job in &mut read.jobs {
            if let Some(at) = self.held_until.get(&job.id)
                && (are_alone || self.works_in(&job.named_queue) && !may_hide_stop)
            {
                job.due = job.due.max(*at);
                is_any_redated = true;
            }
        }
        is_any_redated
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Lease, Proof, Reading};
    use crate::queue::FirstJob;

    fn at(second: i64) -> DateTime<Utc> {
        DateTime::UNIX_EPOCH + TimeDelta::seconds(second)
    }

    fn sample(second: i64) -> Sample {
        Sample::empty("tasks", at(second))
    }

    /// The wait of job 7 at 9,005 s. It was due at 0 s.
    fn wait_s(returns: &mut Returns, ready: u64) -> i64 {
        let mut sample = sample(9005);
        sample.counts.ready = Reading::exact(ready, at(9005));
        let jobs = vec![FirstJob { id: "7".into(), due: at(0), ..FirstJob::default() }];
        let mut read = FirstJobs { jobs, skips_forgotten: false, has_put_off_job: false, found: None };
        returns.redate(&mut read, &sample);
        (at(9005) - read.jobs[0].due).num_seconds()
    }

    #[test]
    fn a_job_that_was_seen_stuck_waits_from_then_unless_it_loops_or_work_has_stopped() {
        for (case, expires, attempts, last_work, ready, expected_s) in [
            ("workers run", 300, 1, 8990, 200, 5),
            ("a quiet table", 300, 1, 0, 1, 5),
            ("a backlog in an outage", 300, 1, 0, 200, 9005),
            ("a reaper in an outage", 8990, 1, 0, 1, 9005),
            ("a crash loop", 8990, 5, 8990, 1, 9005),
            ("a run that failed", 9200, 1, 8990, 1, 9005),
        ] {
            let lease = Lease {
                id: "7".into(),
                expires: Some(at(expires)),
                attempts: Some(attempts),
                ..Lease::default()
            };
            let mut stuck = sample(9000);
            stuck.leases = Reading::exact(vec![lease], at(9000));
            let mut returns = Returns::default();
            returns.follow(&stuck, Some(at(last_work)));
            assert_eq!(wait_s(&mut returns, ready), expected_s, "{case}");
        }
    }

    #[test]
    fn work_in_another_named_queue_restarts_no_wait() {
        for (standing, expected_s) in [("", 9005), ("mail", 5)] {
            let mut before = sample(9000);
            let queue = serde_json::json!({ "name": standing, "last_work": at(0), "proof": Proof::RecordedSuccess });
            before.activity.named_queues = vec![serde_json::from_value(queue).unwrap()];
            let mut returns = Returns::default();
            returns.follow(&before, Some(at(8990)));
            returns.add_release(&["7".to_owned()], at(9000));
            assert_eq!(wait_s(&mut returns, 200), expected_s, "{standing}");
        }
    }

    #[test]
    fn a_fresh_start_knows_the_releases_of_this_machine() {
        for (id, expected_s) in [("7", 5), ("8", 9005)] {
            let mut returns = Returns::default();
            returns.add_release(&[id.to_owned()], at(9000));
            assert_eq!(wait_s(&mut returns, 1), expected_s);
        }
    }
}
