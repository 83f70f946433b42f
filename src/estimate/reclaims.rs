//! Is one job claimed again and again, because it takes its worker with it?
//!
//! The same id with the same due time and a new lease is another run, also where the table counts no attempts. The run before it
//! was lost if a worker's session has ended since, or if a library has neither counted it nor put the job off.
//!
//! Example: an export kills the only worker of delayed_job every 70 s, and the new process locks it again. Its third lease names it.

use std::collections::HashMap;

use chrono::{DateTime, Utc};

use crate::model::constants::JUST_NOW_S;
use crate::model::{Lease, RetakenJob, Sample};
use crate::queue::FirstJob;

const MOST_FOLLOWED: usize = 200;

struct Claims {
    last: Lease,
    job: RetakenJob,
}

#[derive(Default)]
pub(super) struct Reclaims {
    /// By the job's id, for as long as it runs or is among the first that wait.
    jobs: HashMap<String, Claims>,
}

impl Reclaims {
    /// Returns the job with the most runs, if it has had several. `released_at` is when a person last released leases.
    pub(super) fn update(
        &mut self,
        sample: &Sample,
        waiting: Option<&[FirstJob]>,
        released_at: Option<DateTime<Utc>>,
    ) -> Option<RetakenJob> {
        if let Some(leases) = sample.leases.current() {
            let mut before = std::mem::take(&mut self.jobs);
            before.retain(|_, claims| released_at < Some(claims.job.seen_at));
            for lease in
                leases.iter().filter(|lease| may_have_run_before(lease, sample)).take(MOST_FOLLOWED)
            {
                let claims = follow(before.remove(&lease.id), lease, sample);
                self.jobs.insert(lease.id.clone(), claims);
            }
            before.retain(|id, _| waiting.is_some_and(|jobs| jobs.iter().any(|job| job.id == *id)));
            self.jobs.extend(before);
        }
        let jobs = self.jobs.values().map(|claims| &claims.job).filter(|job| job.times > 1);
        jobs.max_by_key(|job| (job.times, &job.id)).cloned()
    }
}

fn may_have_run_before(lease: &Lease, sample: &Sample) -> bool {
    lease.run.due.is_none_or(|due| (sample.taken_at - due).as_seconds_f64() > JUST_NOW_S)
}

fn follow(known: Option<Claims>, lease: &Lease, sample: &Sample) -> Claims {
    let start = lease.known_start().unwrap_or(sample.taken_at);
    match known {
        Some(known) if known.last.is_same_run(lease) => known,
        Some(known) if was_lost(&known, lease, sample) => Claims {
            last: lease.clone(),
            job: RetakenJob { times: known.job.times + 1, seen_at: start, ..known.job },
        },
        _ => {
            let job = RetakenJob {
                id: lease.id.clone(),
                job_type: lease.job_type.clone(),
                times: 1,
                since: start,
                seen_at: start,
                due: lease.run.due,
                has_lease: true,
            };
            Claims { last: lease.clone(), job }
        }
    }
}

/// A hand-written table may renew a lease in a way that looks like a new one.
fn was_lost(known: &Claims, next: &Lease, sample: &Sample) -> bool {
    let last = &known.last;
    let has_worker_left = sample.last_session_end() >= Some(known.job.seen_at);
    let is_uncounted =
        sample.ways.library.is_some() && last.attempts == next.attempts && last.run.due.is_some();
    last.run.due == next.run.due && (has_worker_left || is_uncounted)
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;
    use crate::model::{Departure, Reading};

    fn at(second: i64) -> DateTime<Utc> {
        DateTime::UNIX_EPOCH + TimeDelta::seconds(second)
    }

    /// Job 1 gets a new lease every 70 s. Returns its runs after the third, if they count.
    fn runs(change: impl Fn(i64, &mut Sample, &mut Lease)) -> Option<u64> {
        let mut reclaims = Reclaims::default();
        let mut found = None;
        for second in (0..210).step_by(5) {
            let start = second / 70 * 70;
            let mut sample = Sample::empty("jobs", at(second));
            let mut lease = Lease {
                id: "1".to_owned(),
                token: start.to_string(),
                since: Some(at(start)),
                ..Lease::default()
            };
            lease.run.due = Some(at(-400));
            change(start, &mut sample, &mut lease);
            sample.leases = Reading::exact(vec![lease], at(second));
            found = reclaims.update(&sample, Some(&[]), None);
        }
        found.map(|job| job.times)
    }

    #[test]
    fn the_example() {
        assert_eq!(runs(|_, sample, _| sample.ways.library = Some("delayed_job".to_owned())), Some(3));
    }

    #[test]
    fn in_a_hand_written_table_only_a_worker_that_left_shows_a_lost_run() {
        assert_eq!(runs(|_, _, _| {}), None, "a heartbeat may renew the lease");
        let left = |start: i64, sample: &mut Sample, _: &mut Lease| {
            sample.clients.departures.push(Departure { at: at(start - 8), ..Departure::default() });
        };
        assert_eq!(runs(left), Some(3));
    }

    #[test]
    fn a_job_that_is_due_again_is_no_lost_run() {
        let recurs = |start: i64, sample: &mut Sample, lease: &mut Lease| {
            sample.ways.library = Some("db-scheduler".to_owned());
            lease.run.due = Some(at(start - 20));
        };
        assert_eq!(runs(recurs), None);
    }
}
