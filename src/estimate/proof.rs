//! When did the queue last get work done, and what proves that?
//!
//! Many libraries delete a job that has succeeded, so the table often can't say. Then weaker signs stand in. Ids, counters
//! and ages never count on their own, because a rollback or a purge moves them, too.
//!
//! 1. Each function in [`PROOFS`] says when its kind of proof last held. Starts prove nothing where the table
//!    would show a success, while several jobs are in a crash loop, or while the leases can't be read.
//! 2. The newest time wins. Of two equal times, the one that's higher in the list wins.
//! 3. Unless that's newer than the last work that was known before, the latter stays.
//!
//! Example: the table has kept a success of 40 s ago, and may have deleted others. A new job is seen to start. That's the last
//! work, by `StartSeen`. If each worker has just taken a job and none has ended, the last work was 40 s ago, by `RecordedSuccess`.

use chrono::{DateTime, Utc};

use super::change::Change;
use super::times::seconds_before;
use crate::model::constants::{FEW_FAILED, FRESH_ATTEMPTS};
use crate::model::{Attempts, Proof, Sample};

type Time = Option<DateTime<Utc>>;

struct Test {
    proof: Proof,
    last_held: fn(&Evidence<'_>) -> Time,
}

/// The strongest comes first.
const PROOFS: [Test; 8] = [
    Test { proof: Proof::RecordedSuccess, last_held: recorded_success },
    Test { proof: Proof::UndatedSuccess, last_held: undated_success },
    Test { proof: Proof::WorkerReport, last_held: worker_report },
    Test { proof: Proof::FollowedJobDone, last_held: followed_job_done },
    Test { proof: Proof::RunEnded, last_held: run_ended },
    Test { proof: Proof::JobsKeepVanishing, last_held: jobs_keep_vanishing },
    Test { proof: Proof::NewJobFailed, last_held: new_job_failed },
    Test { proof: Proof::StartSeen, last_held: start_seen },
];

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct LastWork {
    pub at: DateTime<Utc>,
    pub proof: Proof,
}

/// All that the proofs go by.
pub(super) struct Evidence<'a> {
    pub sample: &'a Sample,
    pub change: &'a Change,
    /// One of pgwake's workers has finished a job after this time.
    pub reported_after: Time,
    /// A job has succeeded after this time, although the table doesn't say when.
    pub succeeded_after: Time,
    /// Whether several jobs have just failed, and the ids show that none has succeeded since the last work.
    pub do_all_fail: bool,
    /// Whether more ids were used since the last sample than there are new jobs.
    pub are_ids_gone: bool,
    /// Whether the table keeps every success, even if they couldn't be read just now.
    pub keeps_all_successes: bool,
}

pub(super) fn last_work(evidence: &Evidence<'_>, known: Option<LastWork>) -> Option<LastWork> {
    let now = evidence.sample.taken_at;
    // A time in the future comes from a wrong clock.
    let mut last = known.map(|work| LastWork { at: work.at.min(now), ..work });
    for test in PROOFS {
        let Some(at) = (test.last_held)(evidence).map(|at| at.min(now)) else { continue };
        if last.is_none_or(|work| at > work.at) {
            last = Some(LastWork { at, proof: test.proof });
        }
    }
    last
}

/// Whether a job was seen to end between the last two samples.
pub(super) fn is_end_seen(evidence: &Evidence<'_>) -> bool {
    let tests = [followed_job_done, run_ended, jobs_keep_vanishing];
    tests.iter().any(|last_held| last_held(evidence).is_some())
}

fn recorded_success(evidence: &Evidence<'_>) -> Time {
    let attempts = &evidence.sample.activity.attempts;
    seconds_before(attempts.at()?, attempts.current()?.all.last_success_s?)
}

fn undated_success(evidence: &Evidence<'_>) -> Time {
    evidence.succeeded_after
}

fn worker_report(evidence: &Evidence<'_>) -> Time {
    evidence.reported_after
}

fn followed_job_done(evidence: &Evidence<'_>) -> Time {
    evidence.now_if(evidence.change.left.succeeded)
}

/// A job that failed would still be among those that aren't done.
fn run_ended(evidence: &Evidence<'_>) -> Time {
    evidence.now_if(evidence.change.has_run_ended && evidence.change.are_fewer_undone)
}

/// A purge takes its jobs at one go.
fn jobs_keep_vanishing(evidence: &Evidence<'_>) -> Time {
    evidence.now_if(evidence.change.do_jobs_keep_vanishing)
}

/// Where no success can be read, a failure at least shows a worker. But not if only the same jobs fail again, or all do.
fn new_job_failed(evidence: &Evidence<'_>) -> Time {
    let attempts = &evidence.sample.activity.attempts;
    let all = &attempts.current()?.all;
    let are_all_repeats = all.retrying_again >= all.streak.max(1);
    if evidence.success_on_whole_record().is_some() || are_all_repeats || evidence.do_all_fail {
        return None;
    }
    seconds_before(attempts.at()?, all.last_failure_s?)
}

/// A start shows work only if earlier runs are gone. Otherwise each worker may take a job and die.
fn start_seen(evidence: &Evidence<'_>) -> Time {
    let change = evidence.change;
    let is_telling = !change.do_runs_pile_up && !evidence.do_all_fail && evidence.may_starts_prove_work();
    evidence.now_if(change.has_new_job_started && is_telling)
}

impl Evidence<'_> {
    fn now_if(&self, holds: bool) -> Time {
        holds.then_some(self.sample.taken_at)
    }

    fn may_starts_prove_work(&self) -> bool {
        // Missing ids may mean that the library has begun to delete its successes.
        let would_show_success = self.keeps_all_successes && !self.are_ids_gone;
        let leases = self.sample.leases.current().into_iter().flatten();
        let restarted = leases.filter(|lease| lease.attempts.is_some_and(|runs| runs > FRESH_ATTEMPTS));
        !would_show_success && !self.change.have_leases_failed && (restarted.count() as u64) < FEW_FAILED
    }

    fn success_on_whole_record(&self) -> Time {
        whole_record(self.sample).and_then(|_| recorded_success(self))
    }
}

/// The table's record of ends, if no recent success can be missing from it. In a large table, the newest rows may be far
/// from those that finish.
pub(super) fn whole_record(sample: &Sample) -> Option<&Attempts> {
    let attempts = sample.activity.attempts.current()?;
    let are_newest_read = attempts.is_whole || sample.survey.is_none();
    (attempts.has_successes && are_newest_read).then_some(attempts)
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;
    use crate::model::LineDepartures;
    use crate::model::{Lease, Reading};

    const NOW: DateTime<Utc> = DateTime::UNIX_EPOCH;

    fn ago(seconds: i64) -> DateTime<Utc> {
        NOW - TimeDelta::seconds(seconds)
    }

    #[derive(Default)]
    struct Scene {
        attempts: Attempts,
        leases: Vec<Lease>,
        change: Change,
        reported_after: Time,
        succeeded_after: Time,
    }

    impl Scene {
        fn last_work(self) -> Option<LastWork> {
            let mut sample = Sample::empty("jobs", NOW);
            let keeps_all_successes = self.attempts.has_all_successes;
            sample.activity.attempts = Reading::exact(self.attempts, NOW);
            sample.leases = Reading::exact(self.leases, NOW);
            let evidence = Evidence {
                sample: &sample,
                change: &self.change,
                reported_after: self.reported_after,
                succeeded_after: self.succeeded_after,
                do_all_fail: false,
                are_ids_gone: false,
                keeps_all_successes,
            };
            last_work(&evidence, None)
        }
    }

    fn lease(attempts: i64, since_s: i64) -> Lease {
        Lease { attempts: Some(attempts), since: Some(ago(since_s)), ..Lease::default() }
    }

    #[test]
    fn the_example() {
        for (do_runs_pile_up, seconds, proof) in
            [(false, 0, Proof::StartSeen), (true, 40, Proof::RecordedSuccess)]
        {
            let change = Change { has_new_job_started: true, do_runs_pile_up, ..Change::default() };
            let mut scene = Scene { change, ..Scene::default() };
            scene.attempts.all.last_success_s = Some(40.0);
            assert_eq!(scene.last_work(), Some(LastWork { at: ago(seconds), proof }));
        }
    }

    #[test]
    fn a_start_is_no_work_where_all_successes_are_kept_or_beside_a_crash_loop() {
        let change = || Change { has_new_job_started: true, ..Change::default() };
        let attempts = Attempts {
            has_successes: true,
            has_all_successes: true,
            is_whole: true,
            ..Attempts::default()
        };
        let kept = Scene { attempts, leases: vec![lease(1, 0)], change: change(), ..Scene::default() };
        assert_eq!(kept.last_work(), None);
        let leases = [vec![lease(3, 9); 5], vec![lease(1, 0)]].concat();
        assert_eq!(Scene { leases, change: change(), ..Scene::default() }.last_work(), None);
    }

    #[test]
    fn each_proof_holds_on_its_own() {
        assert_eq!(Scene::default().last_work(), None);
        for proof in Proof::ALL {
            let mut scene = Scene::default();
            let change = &mut scene.change;
            match proof {
                Proof::RecordedSuccess => scene.attempts.all.last_success_s = Some(9.0),
                Proof::UndatedSuccess => scene.succeeded_after = Some(ago(9)),
                Proof::WorkerReport => scene.reported_after = Some(ago(9)),
                Proof::FollowedJobDone => change.left = LineDepartures { succeeded: true, ..change.left },
                Proof::RunEnded => (change.has_run_ended, change.are_fewer_undone) = (true, true),
                Proof::JobsKeepVanishing => change.do_jobs_keep_vanishing = true,
                Proof::NewJobFailed => scene.attempts.all.last_failure_s = Some(9.0),
                Proof::StartSeen => change.has_new_job_started = true,
                // It stands in for all others. The example of `pace` has it.
                Proof::NotRuledOut => continue,
            }
            assert_eq!(scene.last_work().map(|work| work.proof), Some(proof));
        }
    }
}
