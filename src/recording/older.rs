//! Gives figures in older recordings the meaning that findings expect.

use std::collections::HashMap;

use super::Recording;
use crate::model::constants::MANY_FAILED;
use crate::model::{
    Attempts, Backlog, Event, FailedJobs, JobShare, LastJobs, Link, Outcomes, Pace, Reading, Sample,
    Server, Surge, UnreadQueue,
};

/// In older recordings, missed jobs are a problem only while a job has waited this many seconds.
const WAITS: f64 = 5.0;
/// There, this many jobs that failed twice stand for a surge of failures.
const REPEATED: u64 = 5;

impl Recording {
    /// Samples without `clients` count missed jobs against claim success for a minute after their cause has ended.
    pub(super) fn upgrade(&mut self) {
        let mut paces = HashMap::new();
        for stamped in &mut self.events {
            if let Event::Link(Link::Up(server)) = &mut stamped.event
                && server.unread.is_empty()
            {
                add_unread(server);
            }
            if let Event::Backlog(backlog) = &mut stamped.event {
                add_given_up(backlog);
            }
            let Event::Sample(sample) = &mut stamped.event else { continue };
            if sample.clients.is_unread() {
                forget_missed_jobs(sample);
            }
            if sample.activity.last_jobs.is_unread() {
                add_last_jobs(sample);
            }
            weigh_surges(sample);
            if sample.activity.pace.is_none() {
                add_pace(sample, &mut paces);
            }
        }
    }
}

/// Such a recording shows a give-up only by the note in the error, which some libraries have behind an exception's name.
fn add_given_up(backlog: &mut Backlog) {
    const NOTES: [&str; 3] =
        ["given up by ", "GivenUp: given up by ", "GoodJob::Job::DiscardJobError: given up by "];
    for cause in backlog.causes.current_mut().into_iter().flat_map(|found| &mut found.causes) {
        cause.given_up.get_or_insert(NOTES.iter().any(|note| cause.cause.starts_with(note)));
    }
    let causes = backlog.causes.value().into_iter().flat_map(|found| &found.causes);
    let given_up: Vec<_> = causes.filter(|cause| cause.is_given_up() && cause.types == 1).collect();
    for of in backlog.failed.current_mut().into_iter().flat_map(|found| &mut found.types) {
        let jobs: u64 =
            given_up.iter().filter(|cause| cause.job_type == of.job_type).map(|cause| cause.jobs).sum();
        of.given_up = of.given_up.max(jobs.min(of.jobs));
    }
}

/// Such a recording has only the names of the queues that lack a grant.
fn add_unread(server: &mut Server) {
    for name in &server.denied {
        let reason = "this role may not read it".to_owned();
        server.unread.push(UnreadQueue { name: name.clone(), reason, is_denied: true, table: None });
    }
}

/// The leases and the rate of finished jobs are all that such a sample says about progress.
fn add_pace(sample: &mut Sample, paces: &mut HashMap<String, Pace>) {
    let pace = paces.entry(sample.queue.clone()).or_default();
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
fn weigh_surges(sample: &mut Sample) {
    let activity = &mut sample.activity;
    let seen = activity.seen_ends.unwrap_or_default();
    if let Some(spell) = seen.failing.or(seen.one_type_failing).or(seen.unfinished)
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

fn forget_missed_jobs(sample: &mut Sample) {
    let vitals = &mut sample.vitals;
    let is_over = vitals.oldest_ready.current().is_some_and(|age| age.is_none_or(|age| age < WAITS));
    if is_over && vitals.claim_errors.current() == Some(&Some(0.0)) {
        vitals.claim_success =
            vitals.claim_success.map(|share| share.filter(|got| *got > 0.0).map(|_| 1.0));
    }
}
