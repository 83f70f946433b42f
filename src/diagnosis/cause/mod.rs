//! Stage 3: whom does pgwake blame for the work that's owed?
//!
//! Each named queue with waiting jobs gets one answer, from the first row of [`CULPRITS`] that fits. The rows read only the records
//! and the harms. `steady` then compares the answer with the last one.
//!
//! Example: reports have run for a minute in five of six slots, and 900 mails are late. `types::in_slots` blames the reports. The
//! mails are their victims, although they're most of the backlog.

pub(in crate::diagnosis) mod answer;
mod line;
mod problems;
mod steady;
#[cfg(test)]
mod tests;
mod types;

use chrono::{DateTime, Utc};

use self::answer::{Blame, Cause, OtherProblem, Seen};
use self::line::Line;
use crate::diagnosis::harm::{Harms, Ruling};
use crate::diagnosis::records::evidence::StallKind;
use crate::diagnosis::records::record::{Records, Wait, WorkRecord};

/// A table may have hundreds of named queues.
const MOST_QUEUES: usize = 10;

const CULPRITS: [fn(Line<'_>) -> Option<Blame>; 18] = [
    |line| line.records.obstacles.session.map(Blame::Session),
    one_job,
    |line| Some(Blame::Workers { why: line.records.obstacles.why_workers_are_gone.clone()? }),
    |line| problem(OtherProblem::Failures, problems::failures(line)),
    problems::failed_first,
    |line| problem(OtherProblem::BlockedJobs, line.records.obstacles.are_late_jobs_held_back),
    |line| problem(OtherProblem::AbandonedLeases, problems::abandoned_leases(line)),
    |line| problem(OtherProblem::OverdueJobs, problems::overdue_jobs(line)),
    |line| problem(OtherProblem::SlowClaims, line.records.obstacles.has_slow_claim),
    types::in_slots,
    types::queue,
    |line| problem(OtherProblem::Leftovers, problems::leftovers(line)),
    types::passed_over,
    |line| line.records.obstacles.do_jobs_only_start.then_some(Blame::OnlyStarts),
    |line| problem(OtherProblem::LongRuns, problems::long_runs(line)),
    |line| {
        let why = line.records.obstacles.why_workers_idle.clone()?;
        line.is_late().then_some(Blame::IdleWorkers { why })
    },
    types::slower,
    types::flood,
];

/// The queue with the worst harm comes first, or else the one whose jobs are latest. `earlier` is the answer of the sample before.
pub(in crate::diagnosis) fn find(
    records: &Records,
    harms: &Harms,
    earlier: &[Cause],
    now: DateTime<Utc>,
) -> Vec<Cause> {
    let mut causes = Vec::new();
    for (record, ruling) in by_urgency(records, harms).into_iter().take(MOST_QUEUES) {
        let mut line = Line { records, record, ruling, grows: false };
        line.grows = record.pile.grows == Some(true) && !line.stands_alone();
        let found = choose(line, now);
        let mut cause = match earlier.iter().find(|cause| cause.record.named_queue == record.named_queue) {
            Some(earlier) => steady::keep(found, earlier, line, now),
            None => found,
        };
        if cause.stands_empty() {
            cause.stall.take_if(|stall| stall.kind == StallKind::NoEnd);
        }
        causes.push(cause);
    }
    causes
}

fn by_urgency<'a>(records: &'a Records, harms: &'a Harms) -> Vec<(&'a WorkRecord, &'a Ruling)> {
    let mut owing = Vec::from_iter(records.named_queues.iter().zip(&harms.named_queues));
    owing.retain(|(record, ruling)| {
        records.has_several_queues && (!record.waits.is_empty() || ruling.stopped_s.is_some())
    });
    owing.sort_by(|a, b| urgency(b.0, b.1).total_cmp(&urgency(a.0, a.1)));
    owing.sort_by_key(|(_, ruling)| ruling.stopped_s.is_none());
    // Overdue jobs belong to no named queue.
    let is_harmed = harms.table.stopped_s.is_some() || harms.table.is_very_late();
    let is_table_first = match owing.first() {
        Some((record, ruling)) => {
            is_harmed && ruling.stopped_s.is_none() && !record.waits.iter().any(Wait::is_late)
        }
        None => is_harmed || !records.table.waits.is_empty() || records.obstacles.stall.is_some(),
    };
    if is_table_first {
        owing.insert(0, (&records.table, &harms.table));
    }
    owing
}

/// Jobs that are late without an excuse come before all that have one.
fn urgency(record: &WorkRecord, ruling: &Ruling) -> f64 {
    match ruling.latest.as_ref().filter(|wait| wait.is_late()) {
        Some(wait) => wait.lateness(),
        None => 1.0 - 1.0 / (1.0 + record.waits.first().map_or(0.0, Wait::lateness)),
    }
}

fn choose(line: Line<'_>, now: DateTime<Utc>) -> Cause {
    let fitting = CULPRITS.iter().enumerate().find_map(|(row, fits)| Some((row, fits(line)?)));
    let (row, blame) = fitting.unwrap_or((CULPRITS.len(), Blame::Nobody));
    let latest_queue = line.record.waits.first().map_or(line.record, |wait| line.records.queue_of(wait));
    Cause {
        record: line.record.clone(),
        served_as: latest_queue.named_queue.clone(),
        blame,
        grows: line.grows,
        stall: line.records.obstacles.stall,
        seen: Seen { at: now, row, most_jobs: line.record.pile.jobs, most_jobs_at: now },
    }
}

fn one_job(line: Line<'_>) -> Option<Blame> {
    let job_type = line.records.obstacles.retaken_type.as_ref()?;
    let is_elsewhere = line
        .records
        .runs
        .iter()
        .any(|it| it.job_type == *job_type && !line.is_own(it.named_queue.as_deref()));
    (!is_elsewhere).then_some(Blame::Job)
}

fn problem(problem: OtherProblem, is_cause: bool) -> Option<Blame> {
    is_cause.then_some(Blame::Problem(problem))
}
