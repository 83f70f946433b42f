//! Estimates the claim success of workers that don't report. A claim has failed if it started no job while one had been due for
//! a second.
//!
//! 1. Claims beyond the number of jobs that started were empty.
//! 2. They have failed if a job was due for the whole time between two reads.
//! 3. Unless a session has locked due rows, none failed while jobs start. The empty ones were for other queues or types.
//! 4. Where no job starts, all have failed. The server also counts the rows of a claim that was rolled back.
//!
//! Example: two reads in a row have 20 claims and 2 starts each, and a locked job has been due since before the second.
//! Its 18 empty claims failed, so 55 % of the 40 succeeded.

use crate::model::{CountedClaims, Pace, Reading, RowLocker, Sample, Trouble};

const DUE_S: f64 = 1.0;
/// Longer than the usual pause between two polls.
const STANDSTILL_S: f64 = 10.0;
/// Claim success is that of the last reads with this many seconds.
const WINDOW_S: f64 = 20.0;
/// Workers that claim only now and then may be silent for this long.
const SLOWEST_POLL_S: f64 = 65.0;
/// A shorter silence doesn't show that nobody claims.
const SILENCE_S: f64 = 5.0;

/// The claims between two reads.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Calls {
    pub calls: u64,
    /// The jobs that they got, if the statements show that.
    pub jobs: Option<u64>,
    pub seconds: f64,
    /// The first of the two reads was this long ago.
    pub began_s: f64,
}

/// The reads that describe the present. `all` has the newest first.
fn recent(all: &[Calls]) -> &[Calls] {
    let silent = all.iter().take_while(|read| read.calls == 0).count();
    let silent_s = seconds(&all[..silent]);
    let has_paused_before =
        all.get(silent + 1).is_some_and(|read| read.calls == 0 && read.seconds >= SILENCE_S);
    if silent_s >= if has_paused_before { SLOWEST_POLL_S } else { SILENCE_S } {
        return &all[..silent];
    }
    let mut length = (silent + 1).min(all.len());
    while length < all.len() && seconds(&all[..length]) < WINDOW_S {
        length += 1;
    }
    &all[..length]
}

fn seconds(reads: &[Calls]) -> f64 {
    reads.iter().map(|read| read.seconds).sum()
}

/// Adds claim success to a sample. `reads` has the newest first.
pub(super) fn add_success(sample: &mut Sample, pace: &Pace, reads: Result<Vec<Calls>, Trouble>) {
    match reads {
        Ok(reads) => {
            sample.clients.counted_claims = Some(counted(&reads));
            sample.clients.claim_success = success(&reads, sample, pace);
        }
        Err(why) => sample.clients.claim_success = Reading::unknown(why),
    }
}

fn counted(all: &[Calls]) -> CountedClaims {
    let reads = recent(all);
    CountedClaims {
        claims: reads.iter().map(|read| read.calls).sum(),
        empty: reads.iter().map(|read| Some(read.calls.saturating_sub(read.jobs?))).sum(),
        are_more_empty: true,
        seconds: seconds(reads).round(),
    }
}

/// `None` without claims.
fn success(all: &[Calls], sample: &Sample, pace: &Pace) -> Reading<Option<f64>> {
    let reads = recent(all);
    let calls: u64 = reads.iter().map(|read| read.calls).sum();
    if calls == 0 && seconds(reads) < SILENCE_S {
        return Reading::unknown(Trouble::NotApplicable("needs a few more seconds".to_owned()));
    }
    if calls == 0 {
        return Reading::estimate(None, sample.taken_at);
    }
    let Some(oldest) = sample.vitals.oldest_ready.current() else {
        return Reading::unknown(Trouble::NotApplicable("needs the age of the oldest job".to_owned()));
    };
    let due_s = oldest.unwrap_or(0.0) - DUE_S;
    let still_s = pace.last_progress.map(|at| (sample.taken_at - at).as_seconds_f64());
    let watched_s = all.last().map_or(0.0, |read| read.began_s);
    // A job that was running before pgwake began to look doesn't show that claims work now.
    let is_any_running = sample.counts.running.current().is_some_and(|jobs| *jobs > 0);
    if still_s.is_none() && is_any_running && due_s >= STANDSTILL_S && watched_s < STANDSTILL_S {
        return Reading::unknown(Trouble::NotApplicable("needs a few more seconds".to_owned()));
    }
    let still_s = still_s.or(is_any_running.then_some(watched_s));
    let while_due = reads.iter().filter(|read| read.began_s <= due_s);
    let failed: f64 = while_due.map(|read| failed(read, sample, still_s)).sum();
    Reading::estimate(Some(1.0 - failed / calls as f64), sample.taken_at)
}

/// How many of these claims have failed, given that a job was due all the time. No job has started or ended for `still_s`, if
/// any ever has.
fn failed(read: &Calls, sample: &Sample, still_s: Option<f64>) -> f64 {
    if still_s.is_some_and(|seconds| seconds >= read.began_s.max(STANDSTILL_S)) {
        return read.calls as f64;
    }
    let mut lockers = sample.row_lockers().filter(|locker| !locker.is_own_job());
    let are_rows_locked = lockers.any(RowLocker::may_outlast_a_claim);
    if still_s.is_some() && !are_rows_locked {
        return 0.0;
    }
    let rate = |jobs: &Reading<f64>| jobs.current().copied().unwrap_or(0.0);
    let by_ends = (rate(&sample.flow.done) + rate(&sample.flow.failed)) * read.seconds;
    (read.calls as f64 - read.jobs.map_or(by_ends, |jobs| jobs as f64)).max(0.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::LockedRows;

    /// Reads that are ten seconds apart, the newest first.
    fn reads(calls: &[u64], jobs: Option<u64>) -> Vec<Calls> {
        let read = |(at, calls): (u32, &u64)| Calls {
            calls: *calls,
            jobs: jobs.map(|jobs| jobs.min(*calls)),
            seconds: 10.0,
            began_s: f64::from(at) * 10.0,
        };
        (1..).zip(calls).map(read).collect()
    }

    fn queue(oldest_s: f64, still_s: i64) -> Sample {
        let mut sample = Sample::default();
        let now = sample.taken_at;
        sample.vitals.oldest_ready = Reading::exact(Some(oldest_s), now);
        let pace = sample.activity.pace.get_or_insert_default();
        pace.last_progress = Some(now - chrono::TimeDelta::seconds(still_s));
        sample
    }

    fn share(reads: &[Calls], sample: &Sample) -> Option<f64> {
        *success(reads, sample, sample.activity.pace.as_ref().unwrap()).current().unwrap()
    }

    #[test]
    fn only_empty_claims_while_a_job_was_due_have_failed() {
        let mut locked = queue(11.0, 1);
        let by = vec![RowLocker { pid: Some(7), seconds: Some(11.0), rows: 1, ..RowLocker::default() }];
        locked.evidence.locked_rows = Reading::exact(LockedRows { seen: 1, by }, locked.taken_at);
        assert_eq!(share(&reads(&[20, 20], Some(2)), &locked), Some(0.55));
        assert_eq!(share(&reads(&[20, 20], Some(0)), &queue(0.0, 600)), Some(1.0), "idle");
    }

    #[test]
    fn a_lock_that_ends_while_it_is_read_fails_no_claim() {
        let share_with = |state: Option<&str>| {
            let mut sample = queue(21.0, 1);
            let state = state.map(str::to_owned);
            let by = vec![RowLocker { pid: Some(7), state, rows: 1, ..RowLocker::default() }];
            sample.evidence.locked_rows = Reading::exact(LockedRows { seen: 17, by }, sample.taken_at);
            share(&reads(&[20, 20], Some(10)), &sample)
        };
        assert_eq!(share_with(Some("idle")), Some(1.0));
        assert_eq!(share_with(None), Some(0.5), "a lock whose age is hidden may be old");
    }

    #[test]
    fn claims_succeed_while_jobs_start_whatever_their_rows() {
        for jobs in [None, Some(0), Some(20)] {
            assert_eq!(share(&reads(&[20, 20], jobs), &queue(600.0, 0)), Some(1.0), "{jobs:?}");
            assert_eq!(share(&reads(&[20, 20], jobs), &queue(600.0, 600)), Some(0.0), "{jobs:?}");
        }
    }

    #[test]
    fn a_job_that_was_running_before_is_no_sign_that_claims_succeed() {
        let mut sample = queue(600.0, 0);
        sample.activity.pace.as_mut().unwrap().last_progress = None;
        sample.counts.running = Reading::exact(1, sample.taken_at);
        assert_eq!(share(&reads(&[20, 20], Some(0)), &sample), Some(0.0));
        let first = Calls { calls: 1, jobs: Some(0), seconds: 1.0, began_s: 1.0 };
        assert_eq!(success(&[first], &sample, &Pace::default()).value(), None);
    }

    #[test]
    fn when_the_workers_die_success_becomes_no_claims_and_nothing_else() {
        let mut calls = vec![7, 30, 30, 30];
        assert_eq!(share(&reads(&calls, Some(5)), &queue(8.0, 8)), Some(1.0));
        for silent_s in (18..140).step_by(10) {
            calls.insert(0, 0);
            assert_eq!(share(&reads(&calls, Some(5)), &queue(silent_s as f64, silent_s)), None);
        }
    }

    #[test]
    fn a_worker_that_polls_twice_a_minute_has_claims_between_its_polls() {
        let polls = reads(&[0, 0, 4, 0, 0, 4], Some(3));
        assert_eq!(share(&polls, &queue(25.0, 25)), Some(1.0));
        assert_eq!((counted(&polls).claims, counted(&polls).empty), (4, Some(1)));
    }
}
