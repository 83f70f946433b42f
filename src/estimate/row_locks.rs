//! Who works on a table that doesn't mark running jobs?
//!
//! 1. Each locked row is a lease, and its session is the holder. The sessions of one of pgwake's workers go by its name.
//! 2. Most locks are too short to be seen. So a type is also served if it has fewer jobs, or its oldest job has left.
//!
//! Example: the oldest mail has waited for 900 s, and 3 s later for 902 s. That's another job, so a mail has left.

use std::collections::{BTreeMap, HashMap};

use chrono::{DateTime, TimeDelta, Utc};

use super::leases::group_by_holder;
use super::times::seconds_between;
use crate::model::constants::STOPPED_AFTER_S;
use crate::model::{
    JobState, Lease, LockedRows, Reading, RetakenJob, RowLocker, RowLocks, Sample, Trouble,
    worker_of_session,
};

/// Tolerance for two measurements of one job's age, in seconds.
const SAME_S: f64 = 0.5;

#[derive(Default)]
pub(super) struct RowLockWatch {
    /// Whether rows were last seen with a word for running, which the profile doesn't list.
    marks_running: bool,
    /// When a row was last seen to be held.
    last_lease: Option<DateTime<Utc>>,
    fronts: HashMap<String, Front>,
    /// The first job of each recent holder, by its id.
    taken: HashMap<String, Taken>,
}

struct Taken {
    job: RetakenJob,
    /// The start of the last transaction that was seen to hold it.
    last_since: DateTime<Utc>,
}

/// The ready jobs of one type.
#[derive(Clone, Copy)]
struct Front {
    jobs: u64,
    /// The age that the oldest had at `seen_at`.
    waited_s: f64,
    seen_at: DateTime<Utc>,
    last_left: Option<DateTime<Utc>>,
}

impl RowLockWatch {
    /// `None` if the table seems to mark its running jobs after all.
    pub(super) fn update(&mut self, sample: &Sample) -> Option<RowLocks> {
        let leases = leases(sample);
        let has_lease = leases.value().is_some_and(|all| !all.is_empty());
        if sample.counts.running.value() > Some(&0) {
            self.marks_running = true;
        } else if has_lease {
            self.marks_running = false;
        } else if sample.activity.other_states.value().is_some_and(|others| !others.words.is_empty()) {
            return None;
        }
        self.last_lease = if has_lease { Some(sample.taken_at) } else { self.last_lease };
        let has_drained =
            self.last_lease.is_some_and(|at| seconds_between(at, sample.taken_at) < STOPPED_AFTER_S);
        if self.marks_running || sample.ways.only_drain_locks_rows && !has_drained {
            return None;
        }
        self.follow_fronts(sample);
        let mut last_left = BTreeMap::new();
        for (name, front) in &self.fronts {
            last_left.extend(front.last_left.map(|at| (name.clone(), at)));
        }
        let mut backends = Vec::new();
        for locker in sample.row_lockers() {
            backends.extend(locker.pid.map(|pid| (holder_name(locker), pid)));
        }
        let workers = sample.workers.current().map_or(&[][..], Vec::as_slice);
        let is_taken_again = self.follow_taken_jobs(sample);
        let again = self.taken.values().map(|taken| &taken.job).filter(|job| job.times > 1);
        Some(RowLocks {
            held: leases.map(|all| all.len() as u64),
            holders: leases.map(|all| group_by_holder(all, None, workers, &backends, sample.taken_at)),
            leases,
            last_left,
            is_taken_again,
            retaken: again.max_by_key(|job| (job.seen_at, job.times)).cloned(),
        })
    }

    /// Returns whether a job is held by another transaction than before.
    fn follow_taken_jobs(&mut self, sample: &Sample) -> bool {
        let now = sample.taken_at;
        self.taken.retain(|_, taken| seconds_between(taken.job.seen_at, now) < STOPPED_AFTER_S);
        let mut is_taken_again = false;
        for held in sample.row_lockers().filter_map(|locker| locker.held.as_ref()) {
            let Some((job, since)) = held.jobs.first().zip(held.since) else { continue };
            let due = held.waited_s.map(|seconds| now - TimeDelta::milliseconds((seconds * 1e3) as i64));
            let (id, job_type) = (job.id.clone(), job.job_type.clone());
            let first = RetakenJob { id, job_type, times: 1, since, seen_at: now, due, has_lease: false };
            let taken = self.taken.entry(job.id.clone()).or_insert(Taken { job: first, last_since: since });
            taken.job.times += u64::from(taken.last_since != since);
            (taken.job.seen_at, taken.job.due, taken.last_since) = (now, due, since);
            is_taken_again |= taken.job.times > 1;
        }
        is_taken_again
    }

    fn follow_fronts(&mut self, sample: &Sample) {
        let Some(reading) = sample.groups.by_type.get(&JobState::Ready) else { return };
        let Some((ready, at)) = reading.exact_value().zip(reading.at()) else { return };
        let tolerance_s = SAME_S + sample.cost.pass_ms / 1e3;
        let before = std::mem::take(&mut self.fronts);
        for of in &ready.types {
            let Some(waited_s) = of.edge else { continue };
            let mut front = Front { jobs: of.jobs, waited_s, seen_at: at, last_left: None };
            if let Some(was) = before.get(&of.job_type) {
                let unserved_s = was.waited_s + seconds_between(was.seen_at, at);
                if of.jobs < was.jobs || waited_s < unserved_s - tolerance_s {
                    front.last_left = Some(at);
                } else {
                    front = Front { jobs: of.jobs, ..*was };
                }
            }
            self.fronts.insert(of.job_type.clone(), front);
        }
    }
}

fn leases(sample: &Sample) -> Reading<Vec<Lease>> {
    match sample.evidence.locked_rows.trouble() {
        Some(Trouble::NotApplicable(why)) if why == LockedRows::NOT_ASKED => {}
        Some(why) => return Reading::unknown(why.clone()),
        None => {}
    }
    let mut all = Vec::new();
    for locker in sample.row_lockers() {
        let Some(held) = &locker.held else { continue };
        for job in &held.jobs {
            all.push(Lease {
                id: job.id.clone(),
                token: locker.pid.map(|pid| pid.to_string()).unwrap_or_default(),
                holder: holder_name(locker),
                job_type: job.job_type.clone(),
                since: held.since,
                ..Lease::default()
            });
        }
    }
    Reading::at_least(all, sample.taken_at)
}

fn holder_name(locker: &RowLocker) -> String {
    match worker_of_session(&locker.application) {
        Some(name) => name.to_owned(),
        None => locker.name(),
    }
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;
    use crate::model::{ByType, TypeCount};

    #[test]
    fn the_example() {
        for (jobs, waited_s, has_left) in [(52, 902.0, true), (53, 903.0, false), (49, 903.0, true)] {
            let mut watch = RowLockWatch::default();
            let mut see = |second, jobs, waited_s| {
                let mut sample = Sample::empty("jobs", DateTime::UNIX_EPOCH + TimeDelta::seconds(second));
                let mail = TypeCount {
                    job_type: "mail".to_owned(),
                    jobs,
                    edge: Some(waited_s),
                    ..TypeCount::default()
                };
                let ready = ByType { types: vec![mail], ..ByType::default() };
                sample.groups.by_type.insert(JobState::Ready, Reading::exact(ready, sample.taken_at));
                watch.update(&sample).unwrap().last_left.contains_key("mail")
            };
            assert!(!see(0, 50, 900.0));
            assert_eq!(see(3, jobs, waited_s), has_left, "{jobs} jobs");
        }
    }
}
