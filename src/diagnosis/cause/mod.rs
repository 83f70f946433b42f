//! Stage 3: whom does pgwake blame for the jobs that wait?
//!
//! Each named queue with waiting jobs gets one answer, from the table in [`choose`]. The first row that fits wins.
//!
//! | [`Blame`] | if | the rule is in |
//! |---|---|---|
//! | `Session` | a session blocks all claims, or a relay hangs and takes no job again | `Facts::is_blocked`, `session` |
//! | `Job` | one job is claimed again and again, and never gets done | `state/jobs/row_locks.rs` |
//! | `Workers` | the workers are gone | `state/workers/presence.rs` |
//! | `InSlots` | one type holds most leases of this queue | `in_slots` |
//! | `Queue` | all types of the named queue stand, while other queues work | `passed_over` |
//! | `PassedOver` | workers leave one type alone | `passed_over` |
//! | `OnlyStarts`, `Unknown` | jobs start and none finishes, or nothing moves | [`choose`] |
//! | `Slower`, `Flood` | one type's runs have become slow, or it floods the queue | `slower`, `backlog` |
//! | `Overload` | more jobs arrive than get done. Nobody is blamed | `backlog` |
//! | `WaitsAlone` | one type waits, and the others hardly do | `backlog` |
//!
//! Example: reports have run for a minute in five of six slots, and 900 mails are late. The fourth row blames the reports. The
//! mails are their victims, although they're most of the backlog.

pub(in crate::diagnosis) mod answer;
pub(in crate::diagnosis) mod backlog;
mod in_slots;
mod line;
pub(in crate::diagnosis) mod passed_over;
pub(in crate::diagnosis) mod session;
mod slower;
pub(in crate::diagnosis) mod stuck;

use self::answer::{Blame, Cause, Growth};
use self::line::Line;
use self::passed_over::PassedOver;
use crate::diagnosis::harm::Ruling;
use crate::diagnosis::records::record::{Wait, WorkRecord};
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::workers::presence::why_probably_no_worker;

/// The verdict has no room for more, and a table may have hundreds of named queues.
const MOST_QUEUES: usize = 3;

/// The queue with the worst harm comes first, or else the one whose jobs are latest.
pub(in crate::diagnosis) fn find(facts: Facts<'_>) -> Vec<Cause> {
    let (records, harms) = (facts.records(), facts.harms());
    let mut waiting: Vec<(&WorkRecord, &Ruling)> = Vec::new();
    if records.named_queues.len() > 1 || !facts.sample.activity.named_queues.is_empty() {
        waiting.extend(records.named_queues.iter().zip(&harms.named_queues));
        waiting.retain(|(record, _)| !record.waits.is_empty());
    }
    if waiting.is_empty() && !records.table.waits.is_empty() {
        waiting.push((&records.table, &harms.table));
    }
    waiting.sort_by(|a, b| urgency(b.0, b.1).total_cmp(&urgency(a.0, a.1)));
    waiting.sort_by_key(|(_, ruling)| ruling.stopped_s.is_none());

    let mut causes = Vec::new();
    for (record, ruling) in waiting.into_iter().take(MOST_QUEUES) {
        let line = Line::new(facts, &records, record, ruling);
        let growth = backlog::growth(&line);
        causes.push(Cause {
            named_queue: record.named_queue.clone(),
            waits: record.waits.clone(),
            jobs: line.jobs(),
            is_only_backlog: line.is_only_backlog(),
            worked_off_in_s: record.worked_off_in_s,
            blame: choose(&line, growth.as_ref()),
            growth,
        });
    }
    causes
}

/// Jobs that are late without an excuse come before all that have one.
fn urgency(record: &WorkRecord, ruling: &Ruling) -> f64 {
    match ruling.latest.as_ref().filter(|wait| wait.is_late()) {
        Some(wait) => wait.lateness(),
        None => 1.0 - 1.0 / (1.0 + record.waits.first().map_or(0.0, Wait::lateness)),
    }
}

fn choose(line: &Line<'_>, growth: Option<&Growth>) -> Blame {
    let facts = line.facts;
    if facts.is_blocked() || session::hung_relay(facts).is_some() && facts.retaken_job().is_none() {
        return Blame::Session;
    }
    if facts.retaken_job().is_some_and(|job| line.has_type(&job.job_type)) {
        return Blame::Job;
    }
    if facts.about_missing_workers().is_some() || why_probably_no_worker(facts).is_some() {
        return Blame::Workers;
    }
    if let Some(found) = in_slots::find(line) {
        return Blame::InSlots(found);
    }
    let passed_over = passed_over::find(line);
    if passed_over::does_queue_stand(line, passed_over.as_ref()) {
        let why_unserved = line.types.iter().find_map(|of| facts.why_unserved(&of.job_type));
        let older_work = older_work(line).filter(|_| why_unserved.is_none());
        return Blame::Queue { why_unserved, older_work };
    }
    if let Some(PassedOver { job_type, why }) = passed_over {
        return Blame::PassedOver { job_type, why };
    }
    if do_jobs_only_start(line) {
        return Blame::OnlyStarts;
    }
    if line.stands_still() {
        return Blame::Unknown;
    }
    if let Some(blame) = backlog::slower_type_or_flood(line, growth) {
        return blame;
    }
    if growth.is_some() {
        return Blame::Overload;
    }
    match backlog::only_waiting_type(line) {
        Some(job_type) => Blame::WaitsAlone { job_type },
        None => Blame::Unknown,
    }
}

fn older_work(line: &Line<'_>) -> Option<String> {
    let works = |other: &&WorkRecord| other.since_success_s() <= line.record.wait_limit_s;
    let others = line.records.named_queues.iter().filter(|it| it.named_queue != line.record.named_queue);
    let older =
        others.filter(works).flat_map(|other| &other.waits).filter(|wait| wait.seconds >= line.waited_s());
    older.max_by_key(|wait| wait.jobs)?.job_type.clone()
}

/// Whether no job has finished for as long as one may wait, although jobs run or keep starting.
fn do_jobs_only_start(line: &Line<'_>) -> bool {
    let (facts, limit_s) = (line.facts, line.record.wait_limit_s);
    let Some(pace) = &facts.sample.activity.pace else { return false };
    let (Some(since), Some(last_start)) = (pace.only_restarts_since, pace.last_progress) else {
        return false;
    };
    facts.ago_s(since) > limit_s
        && (!line.leases.is_empty() || (last_start - since).as_seconds_f64() > limit_s)
}
