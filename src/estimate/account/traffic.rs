//! How many jobs does a queue get, if pgwake has seen hardly any succeed?
//!
//! A short look may fall into a deploy, or between two polls. Three stretches of time can still show traffic, and the busiest counts:
//!
//! 1. Since the table's last `VACUUM`: the rows that the server has counted, less those that are still open.
//! 2. Since the oldest ready job became due: the jobs that wait.
//! 3. Since the look began: the new rows.
//!
//! The jobs of the last two haven't run yet, so they count only if no job has failed during the look.
//!
//! Example: 130 rows were inserted in the 200 s since the last `VACUUM`, and 30 jobs are open. A look of 6 s stands for three jobs.

use super::vanished::{SeenSuccesses, Vanished};
use crate::model::Sample;
use crate::model::constants::{FAILS_FOR_S, FEW_FAILED};

/// A count since a `VACUUM` is spread over at least this time, because the tries of a single job can fill a few seconds.
const SHORTEST_STRETCH_S: f64 = 60.0;
/// One new job may just be the next to fail.
const FEWEST_NEW_ROWS: f64 = 2.0;

/// A rough guess of the jobs in a time as long as that of `seen`. Evidence that's older than `within_s` doesn't count.
/// It's 0 without evidence, so it only serves as a lower bound.
pub(in crate::estimate) fn traffic(
    sample: &Sample,
    vanished: &Vanished,
    seen: &SeenSuccesses,
    within_s: f64,
) -> f64 {
    let look_s = seen.seconds.max(1.0);
    let mut jobs = rate_since_vacuum(sample, vanished, within_s).unwrap_or(0.0) * look_s;
    let last_failure_s =
        sample.activity.attempts.current().and_then(|attempts| attempts.all.last_failure_s);
    if last_failure_s > Some(seen.seconds) {
        jobs = jobs.max(rate_of_backlog(sample) * look_s);
        let look = vanished.sum(seen.seconds);
        if look.failed_for_good == 0.0 && look.inserted >= FEWEST_NEW_ROWS {
            jobs = jobs.max(look.inserted);
        }
    }
    jobs
}

/// Jobs per second. `None` unless all open jobs were counted, and once pgwake's own counts reach as far back.
fn rate_since_vacuum(sample: &Sample, vanished: &Vanished, within_s: f64) -> Option<f64> {
    let since = vanished.since_vacuum?;
    let watched_s = vanished.sum(within_s).seconds;
    if watched_s <= 0.0 || since.seconds <= watched_s || since.seconds > within_s {
        return None;
    }
    let ended = (since.inserted - sample.counts.open()?).max(0);
    Some(ended as f64 / since.seconds.max(SHORTEST_STRETCH_S))
}

/// Jobs per second.
fn rate_of_backlog(sample: &Sample) -> f64 {
    let waiting = sample.counts.ready.current().filter(|jobs| **jobs >= FEW_FAILED).unwrap_or(&0);
    let oldest_s = sample.vitals.oldest_ready.current().copied().flatten().unwrap_or(0.0);
    *waiting as f64 / oldest_s.max(FAILS_FOR_S)
}

#[cfg(test)]
mod tests {
    use chrono::DateTime;

    use super::*;
    use crate::model::{Counts, Reading, Trouble, Turnover};
    use crate::queue::SinceVacuum;

    fn exact(jobs: u64) -> Reading<u64> {
        Reading::exact(jobs, DateTime::UNIX_EPOCH)
    }

    fn none_open() -> Counts {
        Counts { ready: exact(0), scheduled: exact(0), running: exact(0), ..Counts::default() }
    }

    /// A look of 6 s sees no job, after 130 rows in 200 s.
    fn jobs_beside(counts: Counts) -> f64 {
        let mut sample = Sample { counts, ..Sample::default() };
        sample.ways.is_foreign = true;
        let mut vanished = Vanished::default();
        vanished.since_vacuum = Some(SinceVacuum { inserted: 130, seconds: 200.0 });
        vanished.update(Some(Turnover { seconds: 6.0, inserted: 0, gone: 0, failed: Some(0) }), &sample);
        traffic(&sample, &vanished, &SeenSuccesses { jobs: 0.0, seconds: 6.0 }, 600.0)
    }

    #[test]
    fn the_example_with_open_jobs_of_each_state() {
        for counts in [
            Counts { ready: exact(30), ..none_open() },
            Counts { scheduled: exact(30), ..none_open() },
            Counts { running: exact(30), ..none_open() },
            Counts { paused: Some(exact(30)), ..none_open() },
            Counts { blocked: Some(exact(30)), ..none_open() },
            Counts { cancelled: Some(exact(30)), ..none_open() },
        ] {
            assert_eq!(jobs_beside(counts.clone()), 3.0, "{counts:?}");
        }
    }

    #[test]
    fn jobs_that_were_not_counted_have_not_ended() {
        for count in [Reading::unknown(Trouble::TimedOut), Reading::at_least(30, DateTime::UNIX_EPOCH)] {
            assert_eq!(jobs_beside(Counts { scheduled: count.clone(), ..none_open() }), 0.0);
            assert_eq!(jobs_beside(Counts { running: count.clone(), ..none_open() }), 0.0);
            assert_eq!(jobs_beside(Counts { blocked: Some(count), ..none_open() }), 0.0);
        }
    }
}
