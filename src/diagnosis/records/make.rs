//! Fills the records of the table, of its named queues and of its types.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use chrono::{DateTime, Utc};

use super::failures::with_failures;
use super::long_runs::{self, LongRun};
use super::queues::{Queues, Waiting};
use super::record::{Debt, Owed, Records, Wait, Waits, WorkRecord};
use super::stuck::{Running, late_restart_s, owe_for_leases};
use super::{obstacles, piles, runs};
use crate::diagnosis::leases::standing::LeaseJudge;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::deaths::{death_share, failed_runs_in_a_row, spread_deaths};
use crate::model::constants::{FRESH_ATTEMPTS, JUST_NOW_S, SMALLEST_BACKLOG, STOPPED_AFTER_S};
use crate::model::{ByType, Deaths, Lease, Pace, Proof, QueuePace};

pub(in crate::diagnosis) fn make(facts: Facts<'_>) -> Records {
    let Queues { served, why_unread, all: queues } = Queues::find(facts);
    let mut leases: BTreeMap<&str, Vec<&Lease>> = BTreeMap::new();
    for lease in facts.leases() {
        leases.entry(lease.served_as(served).unwrap_or("")).or_default().push(lease);
    }
    let waits = facts.waits();
    let long_runs = long_runs::find(facts);
    let mut judge = LeaseJudge::new(facts);
    let table = of_table(facts, &waits, &long_runs, &mut judge);

    let mut own_waits: Vec<Vec<Wait>> = vec![Vec::new(); queues.len()];
    for wait in &waits.all {
        if let Some(place) = wait.queue {
            own_waits[place].push(wait.clone());
        }
    }
    let mut named_queues = Vec::new();
    for ((name, queue), own_waits) in queues.iter().zip(own_waits).filter(|_| !served.is_table()) {
        let failed =
            facts.sample.activity.last_jobs.current().and_then(|last| last.named_queues.get(*name));
        let mut record = WorkRecord {
            named_queue: Some((*name).to_owned()),
            has_leftovers: waits.with_leftovers.contains(&queue.place),
            wait_limit_s: facts.wait_limit(Some(name)),
            ..with_failures(facts, name, failed)
        };
        add_waits(&mut record, own_waits);
        add_long_runs(
            &mut record,
            long_runs.iter().filter(|run| run.lease.served_as(served) == Some(name)),
        );
        let leases = leases.get(name).map_or(&[][..], Vec::as_slice);
        record.running =
            leases.iter().filter(|lease| !lease.has_lapsed(facts.sample.taken_at)).count() as u64;
        match queue.pace {
            Some(pace) => {
                add_own_pace(facts, &mut record, pace, leases, &mut judge);
                record.worked_off_in_s = worked_off_in_s(facts, queue, pace, &table);
            }
            None => add_pace_of_table(&mut record, &table),
        }
        record.pile = piles::of_queue(facts, &record, queue, &table.pile);
        named_queues.push(record);
    }
    let is_owed =
        named_queues.iter().chain([&table]).any(|it| it.owed_for_s > Some(facts.shortest_patience(None)))
            || waits.all.iter().any(Wait::is_late);
    let is_any_late = table.waits.iter().any(Wait::is_late);
    let ready = facts.sample.groups.ready().current();
    Records {
        types: of_types(facts, &waits, &long_runs),
        why_unread: why_unread.filter(|_| is_any_late),
        may_lack_queues: is_any_late && ready.is_some_and(|ready| ready.more || ready.is_cut),
        may_lack_waits: is_any_late && ready.is_some_and(ByType::is_sampled),
        runs: if is_owed { runs::find(facts, &mut judge) } else { Vec::new() },
        has_several_queues: named_queues.len() > 1 || !facts.sample.activity.named_queues.is_empty(),
        obstacles: obstacles::find(facts),
        table,
        named_queues,
    }
}

fn of_table<'a>(
    facts: Facts<'a>,
    waits: &Waits,
    long_runs: &[LongRun<'_>],
    judge: &mut LeaseJudge<'a>,
) -> WorkRecord {
    let activity = &facts.sample.activity;
    let pace = activity.pace.as_ref();
    let last_work = pace.and_then(Pace::last_work);
    let known_since = pace.and_then(|pace| pace.known_since);
    let mut record = WorkRecord {
        has_leftovers: !facts.leftover_jobs().is_empty(),
        running: facts.at_work().unwrap_or(0),
        oldest_due_s: facts.sample.vitals.oldest_ready.is_current().then_some(0.0),
        wait_limit_s: facts.wait_limit(None),
        last_success_s: last_work.map(|at| facts.ago_s(at).max(0.0)),
        proof: pace.and_then(|pace| pace.proof),
        why_work_may_go_on: why_work_may_go_on(facts),
        death_share_of_hour: spread_deaths(facts).map(Deaths::share),
        ..with_failures(facts, "", facts.failed_jobs(None))
    };
    add_waits(&mut record, waits.all.clone());
    add_long_runs(&mut record, long_runs.iter());
    let leases = Vec::from_iter(facts.leases());
    let late_since = pace.and_then(|pace| pace.late_since).filter(|_| !facts.has_type_limits());
    owe_for_late_jobs(facts, &mut record, late_since, &leases);
    let mut owe_unnamed = |source: Owed, seconds: Option<f64>, limit_s: f64| {
        if let Some(seconds) = seconds.filter(|seconds| *seconds > limit_s) {
            record.owe(source, Some(seconds));
            record.unnamed_debts.push(Debt { seconds, limit_s });
        }
    };
    // Even a few overdue jobs are owed.
    owe_unnamed(
        Owed::OverdueJob,
        activity.overdue.current().map(|it| it.longest_s),
        facts.wait_limit(None),
    );
    owe_unnamed(Owed::CancelledJobs, activity.unserved.map(|it| it.due_for_s), facts.longest_wait_limit());
    // Where successes leave no trace, only the ids can rule out that quick jobs come and go beside the stuck ones. One missing
    // id may be an insert that isn't committed yet.
    let may_hide_work =
        known_since.is_some() && activity.seen_ends.is_none_or(|seen| seen.lately.succeeded > 1);
    if pace.is_some() && !may_hide_work {
        owe_for_leases(
            facts,
            &mut record,
            Running { leases: &leases, last_work: last_work.max(known_since) },
            judge,
        );
    }
    // The rates may be from before a stop.
    if record.without_success_s() <= STOPPED_AFTER_S {
        record.worked_off_in_s = facts.worked_off_in_s();
    }
    record.pile = piles::of_table(facts, &record);
    record.may_show_work = known_since.is_some() || record.without_success_s() < JUST_NOW_S;
    record
}

fn why_work_may_go_on(facts: Facts<'_>) -> Option<&'static str> {
    let Some(pace) = &facts.sample.activity.pace else { return Some("starts of jobs weren't followed") };
    if pace.may_move {
        return Some("jobs have vanished, by work or by a purge");
    }
    let now = facts.sample.taken_at;
    for lease in facts.leases() {
        let is_undated = lease.since.is_none() && !lease.run.is_start_seen && !lease.is_expired(now);
        if is_undated && pace.known_since.is_some() && lease.known_run_s(now) < Some(STOPPED_AFTER_S) {
            return Some("a job runs, and the table doesn't say since when");
        }
    }
    let last_change = facts.sample.survey.as_ref().and_then(|survey| survey.last_change);
    let has_changed =
        last_change.is_some_and(|at| Some(at) == pace.known_since && facts.ago_s(at) < JUST_NOW_S);
    has_changed.then_some("rows change on pages that weren't read")
}

fn add_waits(record: &mut WorkRecord, waits: Vec<Wait>) {
    if let Some(latest) = waits.first() {
        record.oldest_due_s = Some(latest.seconds);
        record.wait_limit_s = latest.limit_s;
    }
    let is_overdue = waits.first().is_some_and(|wait| wait.is_overdue);
    record.owe(if is_overdue { Owed::OverdueJob } else { Owed::DueJob }, record.oldest_due_s);
    record.waits = waits;
}

fn add_long_runs<'a>(record: &mut WorkRecord, runs: impl Iterator<Item = &'a LongRun<'a>>) {
    for run in runs {
        record.has_usual_long_run = true;
        record.long_run_s = record.long_run_s.max(run.allowed_s);
    }
}

/// The front of the line also moves if each job that starts is lost.
fn owe_for_late_jobs(
    facts: Facts<'_>,
    record: &mut WorkRecord,
    late_since: Option<DateTime<Utc>>,
    leases: &[&Lease],
) {
    if !record.waits.iter().any(|wait| wait.is_late() && !wait.is_overdue) {
        return;
    }
    record.owe(Owed::LateJobs, late_since.map(|at| facts.ago_s(at)));
    record.owe(Owed::LateJobs, late_restart_s(facts, leases.iter().copied()));
    // No excuse of the waiting jobs covers a quick job that starts again and again.
    let is_quick = |lease: &&Lease| {
        lease.attempts > Some(FRESH_ATTEMPTS) && !long_runs::is_long(facts, &lease.job_type)
    };
    let restarted_s = late_restart_s(facts, leases.iter().copied().filter(is_quick)).unwrap_or(0.0);
    record.owed_beside_waits_s = record.owed_beside_waits_s.max(restarted_s);
}

fn add_own_pace<'a>(
    facts: Facts<'a>,
    record: &mut WorkRecord,
    pace: &QueuePace,
    leases: &[&'a Lease],
    judge: &mut LeaseJudge<'a>,
) {
    record.last_success_s = Some(facts.ago_s(pace.last_work).max(0.0));
    record.proof = Some(pace.proof);
    owe_for_late_jobs(facts, record, pace.late_since, leases);
    if pace.is_recorded {
        owe_for_leases(facts, record, Running { leases, last_work: Some(pace.last_work) }, judge);
    }
    record.may_show_work = !pace.is_recorded || record.without_success_s() < JUST_NOW_S;
    if pace.proof == Proof::NotRuledOut && record.since_success_s() <= STOPPED_AFTER_S {
        record.why_work_may_go_on = Some("it's too early to tell whether each named queue gets work done");
    }
}

/// The table is known to have only this queue, or nothing in this queue has waited or run for long.
fn add_pace_of_table(record: &mut WorkRecord, table: &WorkRecord) {
    record.last_success_s = table.last_success_s;
    record.proof = table.proof;
    record.why_work_may_go_on = table.why_work_may_go_on;
    record.worked_off_in_s = table.worked_off_in_s;
    record.may_show_work = table.may_show_work;
}

/// The table's forecast counts, too, if the queue's own pace is unknown, or if no other queue has a backlog.
fn worked_off_in_s(
    facts: Facts<'_>,
    queue: &Waiting<'_>,
    pace: &QueuePace,
    table: &WorkRecord,
) -> Option<f64> {
    let jobs = queue.jobs();
    let own_s = pace.shrinks_by.map(|rate| jobs as f64 / rate);
    let in_table = facts.sample.counts.ready.current().copied().unwrap_or(u64::MAX);
    let is_only_backlog = jobs >= SMALLEST_BACKLOG && in_table < jobs + SMALLEST_BACKLOG;
    let of_table_s = table.worked_off_in_s.filter(|_| !pace.is_pace_known || is_only_backlog);
    own_s.into_iter().chain(of_table_s).min_by(f64::total_cmp)
}

fn of_types(facts: Facts<'_>, waits: &Waits, long_runs: &[LongRun<'_>]) -> Vec<WorkRecord> {
    let mut waited_s: HashMap<&str, f64> = HashMap::new();
    for wait in &waits.all {
        waited_s.extend(wait.job_type.as_deref().map(|name| (name, wait.seconds)));
    }
    let pasts: HashMap<&str, _> =
        facts.type_records().iter().map(|past| (past.job_type.as_str(), past)).collect();
    let mut names: BTreeSet<&str> = long_runs.iter().map(|run| run.lease.job_type.as_str()).collect();
    for of in facts.ready_types() {
        names.insert(&of.job_type);
        // Its oldest job is a leftover, or it was retried.
        if let Some(seconds) = of.edge {
            waited_s.entry(&of.job_type).or_insert(seconds);
        }
    }
    if let Some(last) = facts.sample.activity.last_jobs.current() {
        names.extend(last.types.keys().map(String::as_str));
    }
    for (name, past) in &pasts {
        if facts.deaths_in_a_row(past).is_some() || death_share(facts, past).is_some() {
            names.insert(name);
        }
    }
    let mut records = Vec::new();
    for name in names {
        let past = pasts.get(name);
        let queue =
            past.and_then(|past| past.named_queue.as_deref()).or(name.split_once('/').map(|it| it.0));
        let last_success = facts.sample.activity.successes.by_type.get(name);
        let mut record = WorkRecord {
            job_type: Some(name.to_owned()),
            in_queue: facts.sample.ways.workers_serve.name(name, queue).map(str::to_owned),
            deaths_in_a_row: match past {
                Some(past) => facts.deaths_in_a_row(past).map(|deaths| deaths.jobs),
                None => failed_runs_in_a_row(facts, name),
            },
            death_share_of_hour: past.and_then(|past| death_share(facts, past)),
            oldest_due_s: waited_s.get(name).copied(),
            wait_limit_s: facts.wait_limit(Some(name)),
            last_success_s: last_success.map(|at| facts.ago_s(*at).max(0.0)),
            ..with_failures(facts, name, facts.failed_jobs(Some(name)))
        };
        record.owe(Owed::DueJob, record.oldest_due_s);
        add_long_runs(&mut record, long_runs.iter().filter(|run| run.lease.job_type == name));
        records.push(record);
    }
    records
}
