//! Estimates the claim success of workers that don't report. A claim has failed if it came back empty while a job had been due
//! for a second.
//!
//! 1. Claims beyond the number of jobs that started were empty.
//! 2. Of those, the share failed that fell into the time for which the oldest job has waited.
//! 3. Unless a session has locked due rows, none failed while jobs run or start. The empty ones were for other queues or types.
//! 4. The server counts neither refused claims nor rollbacks. So while jobs are due and none starts, only a low estimate holds.
//!
//! Example: in 20 s there were 40 claims and 4 starts, and a locked job has been due for 11 s. Half of the 36 empty claims
//! failed, so 55 % succeeded.

use crate::model::{Reading, Sample, Trouble};

const DUE_S: f64 = 1.0;
/// A worker that claims locks rows, too, but not for this long.
const LOCKED_S: f64 = 2.0;
const LATELY_S: f64 = 60.0;
/// Longer than the usual pause between two polls.
const STANDSTILL_S: f64 = 10.0;
const LOW: f64 = 0.5;
const NOTHING_STARTS: &str = "due jobs don't start, and pg_stat_statements doesn't count refused claims";

/// The claims of a span of time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Calls {
    pub calls: f64,
    /// The jobs that they got, if the statements show that.
    pub jobs: Option<f64>,
    pub seconds: f64,
    /// The span ended this long ago.
    pub ended_s: f64,
}

/// `None` without claims.
pub(super) fn success(calls: Calls, sample: &Sample) -> Reading<Option<f64>> {
    let now = sample.taken_at;
    let Some(oldest) = sample.vitals.oldest_ready.current() else {
        return Reading::unknown(Trouble::NotApplicable("needs the age of the oldest job".to_owned()));
    };
    let last_progress = sample.activity.pace.as_ref().and_then(|pace| pace.last_progress);
    let still_s = last_progress.map_or(f64::INFINITY, |at| (now - at).as_seconds_f64());
    let mut lockers = sample.row_lockers().filter(|locker| !locker.is_own_job());
    let are_rows_locked = lockers.any(|locker| locker.seconds.is_none_or(|seconds| seconds >= LOCKED_S));
    let is_working = still_s < LATELY_S || sample.counts.running.current().is_some_and(|jobs| *jobs > 0);
    let rate = |jobs: &Reading<f64>| jobs.current().copied().unwrap_or(0.0);
    let by_ends = (rate(&sample.flow.done) + rate(&sample.flow.failed))
        * (calls.seconds + calls.ended_s - still_s).max(0.0);
    let waited_s = if is_working && !are_rows_locked { 0.0 } else { oldest.unwrap_or(0.0) };
    let estimate = share(calls, calls.jobs.unwrap_or(by_ends), waited_s);
    let nothing_starts = calls.jobs == Some(0.0) || still_s >= STANDSTILL_S;
    if nothing_starts && *oldest >= Some(STANDSTILL_S) && estimate.is_none_or(|share| share > LOW) {
        return Reading::unknown(Trouble::NotApplicable(NOTHING_STARTS.to_owned()));
    }
    Reading::estimate(estimate, now)
}

fn share(calls: Calls, started: f64, waited_s: f64) -> Option<f64> {
    let empty = (calls.calls - started).max(0.0);
    let while_due = ((waited_s - calls.ended_s - DUE_S) / calls.seconds).clamp(0.0, 1.0);
    (calls.calls > 0.0).then(|| 1.0 - empty * while_due / calls.calls)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_empty_claims_while_a_job_was_due_have_failed() {
        let calls = Calls { calls: 40.0, jobs: None, seconds: 20.0, ended_s: 0.0 };
        assert_eq!(share(calls, 4.0, 11.0), Some(0.55));
        assert_eq!(share(calls, 0.0, 0.0), Some(1.0), "idle");
        assert_eq!(share(calls, 90.0, 600.0), Some(1.0), "busy");
        assert_eq!(share(calls, 0.0, 60.0), Some(0.0), "locked");
        assert_eq!(share(Calls { calls: 0.0, ..calls }, 0.0, 60.0), None);
    }

    #[test]
    fn success_is_low_or_unknown_while_due_jobs_do_not_start() {
        let estimate = |calls, jobs, running, still_s| {
            let mut sample = Sample::default();
            let now = sample.taken_at;
            sample.vitals.oldest_ready = Reading::exact(Some(600.0), now);
            sample.counts.running = Reading::exact(running, now);
            let pace = sample.activity.pace.get_or_insert_default();
            pace.last_progress = Some(now - chrono::TimeDelta::seconds(still_s));
            success(Calls { calls, jobs, seconds: 20.0, ended_s: 0.0 }, &sample).current().copied()
        };
        assert_eq!(estimate(40.0, Some(0.0), 1, 1), None, "only another queue's polls get through");
        assert_eq!(estimate(40.0, None, 1, 30), None, "they call a function");
        assert_eq!(estimate(0.0, Some(0.0), 0, 600), None, "all are refused");
        assert_eq!(estimate(40.0, Some(40.0), 0, 600), None, "all are rolled back");
        assert_eq!(estimate(40.0, Some(0.0), 0, 600), Some(Some(0.0)), "all are empty");
        assert_eq!(estimate(40.0, Some(10.0), 1, 1), Some(Some(1.0)), "a backlog drains");
    }
}
