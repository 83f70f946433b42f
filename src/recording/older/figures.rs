//! Gives figures in older recordings the meaning that findings expect.

use serde::Deserialize;

use crate::model::constants::MANY_FAILED;
use crate::model::{
    Attempts, FailedJobs, JobShare, LastJobs, Outcomes, Pace, Reading, Sample, Surge, Tally,
};

/// In older recordings, missed jobs are a problem only while a job has waited this many seconds.
const WAITS: f64 = 5.0;
/// There, this many jobs that failed twice stand for a surge of failures.
const REPEATED: u64 = 5;

/// The time until a sample in which most attempts failed. Today, that's a surge.
#[derive(Deserialize)]
struct FailingSpell {
    seconds: f64,
    ends: Tally,
}

/// The three kinds that stood in `seen_ends`.
#[derive(Default, Deserialize)]
pub(super) struct Spells {
    failing: Option<FailingSpell>,
    one_type_failing: Option<FailingSpell>,
    unfinished: Option<FailingSpell>,
}

pub(super) fn upgrade(sample: &mut Sample, spells: Spells) {
    if sample.clients.is_unread() {
        forget_missed_jobs(sample);
    }
    if sample.activity.last_jobs.is_unread() {
        add_last_jobs(sample);
    }
    weigh_surges(sample, spells.failing.or(spells.one_type_failing).or(spells.unfinished));
}

/// The leases and the rate of finished jobs are all that such a sample says about progress.
pub(super) fn add_pace(sample: &mut Sample, pace: &mut Pace) {
    match sample.flow.done.current() {
        Some(done) if *done > 0.0 => {
            pace.last_progress = Some(sample.taken_at);
            pace.longest_pause_s = Some(0.0);
        }
        Some(_) => {}
        None => pace.known_since = None,
    }
    pace.known_since.get_or_insert(sample.taken_at);
    for lease in sample.leases.current().into_iter().flatten() {
        pace.last_progress = pace.last_progress.max(lease.since);
    }
    sample.activity.pace = Some(pace.clone());
}

/// Such a sample counts attempts, and only those of the last minutes.
fn add_last_jobs(sample: &mut Sample) {
    let activity = &mut sample.activity;
    if activity
        .attempts
        .current()
        .is_none_or(|it| it.all.last_minute.failed + it.all.streak + it.all.retrying_again == 0)
    {
        return;
    }
    activity.last_jobs = activity.attempts.map(|attempts| LastJobs {
        named_queues: Default::default(),
        reach_s: None,
        all: failed_jobs(&attempts.all, attempts),
        types: attempts
            .types
            .iter()
            .map(|of| (of.job_type.clone(), failed_jobs(&of.outcomes, attempts)))
            .collect(),
        has_failed_jobs: false,
    });
}

/// Such a sample has the jobs that were seen to end beside its surges, and not in them.
fn weigh_surges(sample: &mut Sample, spell: Option<FailingSpell>) {
    let activity = &mut sample.activity;
    let seen = activity.seen_ends.unwrap_or_default();
    if let Some(spell) = spell
        && spell.ends.failed >= MANY_FAILED
    {
        let mut last = activity.last_jobs.current().cloned().unwrap_or_default();
        let failed = spell.ends.failed;
        let failed_share = Some(failed as f64 / (failed + spell.ends.succeeded) as f64);
        last.all.surge =
            Some(Surge { jobs: failed, since_s: spell.seconds, failed_share, ..Surge::default() });
        activity.last_jobs = Reading::exact(last, activity.last_jobs.at().unwrap_or(sample.taken_at));
    }
    let Some(last) = activity.last_jobs.current_mut() else { return };
    for of in last.types.values_mut().chain([&mut last.all]) {
        let Some(surge) = of.surge.as_mut().filter(|surge| surge.failed_share.is_none()) else { continue };
        let failed = surge.jobs as f64 / surge.since_s.max(1.0) * seen.watched_s.max(1.0);
        let succeeded =
            if surge.stands_out && surge.paused_s.is_none() { 0 } else { seen.lately.succeeded };
        surge.failed_share = Some(failed / (failed + succeeded as f64));
    }
}

fn failed_jobs(of: &Outcomes, attempts: &Attempts) -> FailedJobs {
    let in_a_row = JobShare { jobs: of.streak, failed: of.streak, since_s: of.streak_s.unwrap_or(0.0) };
    let minute = JobShare {
        jobs: of.last_minute.failed + of.last_minute.succeeded,
        failed: of.last_minute.failed,
        since_s: 60.0,
    };
    let mut failed = FailedJobs { has_success: of.last_success_s.is_some(), ..FailedJobs::default() };
    if attempts.has_successes {
        failed.in_a_row = in_a_row;
        failed.recent = if in_a_row.failed * 2 >= minute.failed { in_a_row } else { minute };
    } else if of.retrying_again >= REPEATED && of.retrying_again * 3 >= of.retrying * 2 {
        failed.surge = Some(Surge {
            jobs: of.retrying_again,
            since_s: in_a_row.since_s,
            stands_out: true,
            ..Surge::default()
        });
    }
    failed
}

/// Such a sample counts missed jobs against claim success for a minute after their cause has ended.
fn forget_missed_jobs(sample: &mut Sample) {
    let vitals = &mut sample.vitals;
    let is_over = vitals.oldest_ready.current().is_some_and(|age| age.is_none_or(|age| age < WAITS));
    if is_over && vitals.claim_errors.current() == Some(&Some(0.0)) {
        vitals.claim_success =
            vitals.claim_success.map(|share| share.filter(|got| *got > 0.0).map(|_| 1.0));
    }
}
