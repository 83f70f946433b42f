//! What a person can do about stuck jobs whose worker isn't known to be gone.

use super::rescue::Takeover;
use super::restart::restart_advice;
use crate::diagnosis::rule::summary::NextStep;
use crate::diagnosis::state::facts::Facts;
use crate::model::constants::JUST_NOW_S;
use crate::model::{Holder, Lease, WorkerEvidence};
use crate::text::{age, width};

/// A longer name would push the sentence into a second line.
const SHORT_NAME: usize = 14;
/// Another worker works if it was seen to claim within this time.
const WORKS_WITHIN_S: f64 = 60.0;

/// A release frees no slot of a worker that lives. So where the workers live or none gets work done, they need a restart.
pub(super) fn for_stuck(facts: Facts<'_>, leases: &[&Lease]) -> NextStep {
    if let Some(advice) = restart_advice(facts, leases) {
        return NextStep::Do(advice);
    }
    if Takeover::of(facts, leases).is_some_and(Takeover::is_soon) {
        let lease = if leases.len() == 1 { "its lease" } else { "their leases" };
        return NextStep::Wait(format!("wait for {lease} to end"));
    }
    let roster = facts.roster();
    let is_of_first = |lease: &&Lease| lease.holder == leases[0].holder && Holder::is_name(&lease.holder);
    let has_one_worker = leases.len() == 1 || leases.iter().all(is_of_first);
    let may_be_gone = leases.iter().any(|lease| roster.of_lease(lease).is_in_doubt());
    let do_all_claim = leases.iter().all(|lease| roster.of_lease(lease).evidence == WorkerEvidence::Claim);
    let is_overdue =
        facts.waits().latest.is_late() && facts.records().table.since_success_s() > WORKS_WITHIN_S;
    let does_all_work_stand = (is_overdue || facts.do_workers_hang())
        && !leases.iter().any(|lease| does_another_work(facts, lease));
    match (may_be_gone || !do_all_claim && !does_all_work_stand, has_one_worker) {
        (true, _) => NextStep::ReleaseIfGone { has_one_worker },
        (false, true) if Holder::is_name(&leases[0].holder) => {
            NextStep::Do(format!("restart {}", worker_of(leases)))
        }
        (false, _) => NextStep::restart_workers(),
    }
}

/// One of the holders of these jobs.
pub(in crate::diagnosis) fn worker_of(leases: &[&Lease]) -> &'static str {
    match leases {
        [] | [_] => "its worker",
        [first, others @ ..] if others.iter().all(|lease| lease.holder == first.holder) => "their worker",
        _ => "one of their workers",
    }
}

/// `w1 has claimed nothing for 8m, while another works`. A living worker with one slot looks the same.
pub(in crate::diagnosis) fn about_idle_holder(
    facts: Facts<'_>,
    lease: &Lease,
    all: &[&Lease],
) -> Option<String> {
    let roster = facts.roster();
    let holder = roster.find(&lease.holder).filter(|_| Holder::is_name(&lease.holder))?;
    let idle_s = facts.ago_s(holder.last_claim?);
    if idle_s <= JUST_NOW_S || !does_another_work(facts, lease) {
        return None;
    }
    let time = match holder.was_listed_before_last_claim() {
        true => format!("for {}", age(idle_s)),
        false => "since pgwake started".to_owned(),
    };
    let name = if width(&lease.holder) <= SHORT_NAME { &lease.holder } else { worker_of(all) };
    Some(format!("{name} has claimed nothing {time}, while another works"))
}

fn does_another_work(facts: Facts<'_>, lease: &Lease) -> bool {
    let roster = facts.roster();
    let own_s =
        roster.find(&lease.holder).and_then(|it| it.last_claim).map_or(f64::INFINITY, |at| facts.ago_s(at));
    let others = roster.workers.iter().filter(|worker| worker.name != lease.holder);
    others
        .filter_map(|worker| worker.last_claim)
        .any(|at| facts.ago_s(at) < WORKS_WITHIN_S.min(own_s / 2.0))
}
