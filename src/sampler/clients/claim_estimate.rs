//! Estimates the claim success of workers that don't report. A claim has failed if it came back empty while a job had been due
//! for a second.
//!
//! 1. Claims beyond the number of jobs that started were empty.
//! 2. Of those, the share failed that fell into the time for which the oldest job has waited.
//! 3. Unless a session has locked due rows, none failed while jobs run or start. The empty ones were for other queues or types.
//!
//! Example: in 20 s there were 40 claims and 4 starts, and a locked job has been due for 11 s. Half of the 36 empty claims
//! failed, so 55 % succeeded.

use crate::model::{Reading, Sample, Trouble};

const DUE_S: f64 = 1.0;
/// A worker that claims locks rows, too, but not for this long.
const LOCKED_S: f64 = 2.0;
const LATELY_S: f64 = 60.0;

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
    let mut lockers = sample.evidence.locked_rows.current().into_iter().flat_map(|rows| &rows.by);
    let are_rows_locked = lockers.any(|locker| locker.seconds.is_none_or(|seconds| seconds >= LOCKED_S));
    let is_working = still_s < LATELY_S || sample.counts.running.current().is_some_and(|jobs| *jobs > 0);
    let rate = |jobs: &Reading<f64>| jobs.current().copied().unwrap_or(0.0);
    let by_ends = (rate(&sample.flow.done) + rate(&sample.flow.failed))
        * (calls.seconds + calls.ended_s - still_s).max(0.0);
    let waited_s = if is_working && !are_rows_locked { 0.0 } else { oldest.unwrap_or(0.0) };
    Reading::estimate(share(calls, calls.jobs.unwrap_or(by_ends), waited_s), now)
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
}
