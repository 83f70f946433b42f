//! What has each type done lately, and which leases does it hold?

use std::collections::{BTreeMap, BTreeSet};

use super::evidence::Runs;
use crate::diagnosis::leases::standing::{LeaseJudge, Standing};
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::type_flow::{seen_slowdown, started_s, types_that_ran};
use crate::model::constants::{JUST_NOW_S, SLOWER, STOPPED_AFTER_S, WAITS_S};
use crate::model::{Lease, Slowed};

/// Of the types that only wait, the latest are enough. A table may have thousands.
const MOST_WAITING: usize = 20;

pub(super) fn find<'a>(facts: Facts<'a>, judge: &mut LeaseJudge<'a>) -> Vec<Runs> {
    let waits = facts.waits();
    let mut names = BTreeSet::from_iter(types_that_ran(facts));
    names.extend(waits.all.iter().take(MOST_WAITING).filter_map(|wait| wait.job_type.as_deref()));
    names.extend(facts.type_records().iter().map(|of| of.job_type.as_str()));
    let mut all = BTreeMap::from_iter(names.into_iter().map(|name| (name, of_type(facts, name))));
    for lease in facts.sample.shown_leases().current().into_iter().flatten() {
        let runs = all.entry(&lease.job_type).or_insert_with(|| of_type(facts, &lease.job_type));
        runs.leases += u64::from(!facts.is_forgotten(lease));
    }
    let hung = BTreeSet::from_iter(facts.hung_leases().into_iter().map(|lease| lease.id.as_str()));
    for lease in facts.leases().iter().filter(|lease| !facts.is_forgotten(lease)) {
        let runs = all.entry(&lease.job_type).or_insert_with(|| of_type(facts, &lease.job_type));
        let is_hung = hung.contains(lease.id.as_str());
        match judge.standing(lease) {
            Standing::Long(_) => runs.overrun += 1,
            Standing::Expired if is_hung => runs.overrun += 1,
            Standing::Expired | Standing::Orphaned(_) => {
                runs.abandoned += u64::from(facts.is_awaited(lease))
            }
            Standing::Normal | Standing::Undated => {}
        }
        if is_hung || is_live(facts, lease, waits.longest_free_s) {
            let run_s = lease.known_run_s(facts.sample.taken_at).unwrap_or(0.0);
            runs.live += 1;
            runs.old += u64::from(run_s > JUST_NOW_S);
            runs.longest_s = runs.longest_s.max(run_s);
            runs.are_starts_known &= lease.is_start_known();
            if let Some(due) = lease.run.due {
                runs.due_s = Some(facts.ago_s(due).max(runs.due_s.unwrap_or(0.0)));
            }
        }
    }
    // Of many leases only the first are listed.
    if !facts.sample.has_all_leases() || facts.sample.activity.are_leases_cut {
        for of in facts.sample.groups.running().current().into_iter().flat_map(|it| &it.types) {
            all.entry(&of.job_type).or_insert_with(|| of_type(facts, &of.job_type)).leases = of.jobs;
        }
    }
    all.into_values().collect()
}

fn of_type(facts: Facts<'_>, job_type: &str) -> Runs {
    let (flow, record) = (facts.flow_of(job_type), facts.record_of(job_type));
    let queue = record.and_then(|it| it.named_queue.as_deref()).or(job_type.split_once('/').map(|it| it.0));
    let seen = seen_slowdown(facts, job_type);
    // A timer may start the workers of this type. Its jobs have then waited as long before.
    let patience_s = facts.patience(Some(job_type), flow.longest_wait_s.or(Some(0.0)));
    let waits = facts.waits().of_type(job_type).is_some_and(|wait| wait.seconds > patience_s)
        && flow.ran_ago_s.is_none_or(|ago_s| ago_s > JUST_NOW_S);
    Runs {
        job_type: job_type.to_owned(),
        named_queue: facts.sample.ways.workers_serve.name(job_type, queue).map(str::to_owned),
        are_starts_known: true,
        started_s: started_s(facts, job_type),
        ended_s: flow.ran_ago_s,
        usual_s: record.and_then(|it| it.usual_run_s).or(seen.map(|slowed| slowed.usual_s)),
        slowed: recorded_slowdown(facts, job_type).or(seen),
        why_unserved: if waits { facts.why_unserved(job_type) } else { None },
        ..Runs::default()
    }
}

fn recorded_slowdown(facts: Facts<'_>, job_type: &str) -> Option<Slowed> {
    let record = facts.record_of(job_type)?;
    let (run_s, usual_s) = record.run_s.zip(record.usual_run_s)?;
    let runs_now = facts.ago_s(record.last_success?) <= STOPPED_AFTER_S.max(run_s * 2.0);
    (runs_now && run_s >= usual_s.max(0.05) * SLOWER).then_some(Slowed { run_s, usual_s })
}

fn is_live(facts: Facts<'_>, lease: &Lease, waited_s: f64) -> bool {
    let status = facts.roster().of_lease(lease);
    // A session that ended before the jobs began to wait is the likelier cause.
    let came_first = status.since.is_some_and(|at| facts.ago_s(at) + WAITS_S >= waited_s);
    let is_gone = status.is_missing() || status.is_in_doubt() && came_first;
    !lease.has_lapsed(facts.sample.taken_at) && !is_gone
}
