//! The rows of problems with stuck jobs.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::next_step;
use super::restart::restart_advice;
use super::standing::{Basis, DatedBy, LeaseJudge, LongRun, Standing};
use super::uncompared::uncompared_runs;
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::{NextStep, StuckJobs, Summary};
use crate::diagnosis::state::facts::Facts;
use crate::model::{Holder, Lease, Quality, Served, WorkerEvidence};
use crate::text::{age, counted};

/// A longer id would push the rest out of a title.
const SHORT_ID: usize = 12;

/// The jobs whose worker is gone or whose lease has ended.
pub(in crate::diagnosis) fn abandoned_jobs(facts: Facts<'_>) -> Option<StuckJobs> {
    let mut judge = LeaseJudge::new(facts);
    let mut leases = Vec::new();
    for lease in facts.leases().iter().filter(|lease| !facts.is_forgotten(lease)) {
        if matches!(judge.standing(lease), Standing::Orphaned(_) | Standing::Expired) {
            leases.push(lease);
        }
    }
    if leases.is_empty() {
        return None;
    }
    let mut stuck = collect(&leases, true);
    // A list that's cut gives no count.
    if let Some(&expired) = facts.sample.counts.expired.current()
        && expired > stuck.jobs
        && facts.sample.quality_of_leases() != Quality::Exact
    {
        let mut holders: Vec<&Holder> = facts.sample.holders.current().into_iter().flatten().collect();
        holders.retain(|holder| holder.expired > 0);
        holders.sort_by_key(|holder| Reverse(holder.expired));
        stuck.jobs = expired;
        stuck.holders = holders.into_iter().map(|holder| holder.name.clone()).collect();
    }
    Some(stuck)
}

/// One row for all [`abandoned_jobs`].
pub(in crate::diagnosis) fn abandoned(facts: Facts<'_>, mut row: Summary) -> Vec<Summary> {
    let Some(stuck) = abandoned_jobs(facts) else { return vec![row] };
    let is_counted = stuck.jobs > stuck.ids.len() as u64;
    let quality =
        if is_counted { facts.sample.counts.expired.quality() } else { facts.sample.quality_of_leases() };
    row.jobs = stuck.jobs;
    row.damage = quality.counted(row.jobs, "job");
    if let Some(holders) = describe_holders(&stuck) {
        row.damage += &format!(" of {holders}");
    }
    vec![Summary { stuck: Some(stuck), ..row }]
}

/// One row for all jobs that run long.
pub(in crate::diagnosis) fn long(facts: Facts<'_>, mut row: Summary) -> Vec<Summary> {
    let mut judge = LeaseJudge::new(facts);
    let mut leases = Vec::new();
    let mut longest: Option<LongRun> = None;
    let mut are_workers_replaced = true;
    for lease in leases_of_blamed_type(facts, &row) {
        if let Standing::Long(run) = judge.standing(lease) {
            leases.push(lease);
            are_workers_replaced &=
                matches!(run.limit.basis, Basis::ReplacedHolder) || lease.run.has_successor;
            if longest.is_none_or(|longest| run.seconds > longest.seconds) {
                longest = Some(run);
            }
        }
    }
    let Some(longest) = longest else { return vec![uncompared(facts, row)] };
    let stuck = StuckJobs { are_workers_replaced, ..collect(&leases, false) };
    row.jobs = leases.len() as u64;
    let probably = if longest.dated_by == DatedBy::OtherTimes { " probably" } else { "" };
    match leases[..] {
        [only] if only.id.len() <= SHORT_ID => row.title = format!("job {} is{probably} stuck", only.id),
        [_] => {}
        _ => {
            let jobs = facts.sample.quality_of_leases().counted(row.jobs, "job");
            row.title = format!("{jobs} are{probably} stuck");
        }
    }
    let whose = if leases.len() == 1 { "its" } else { "their" };
    let compared = match longest.limit.basis {
        Basis::OwnPast { usual_s } => format!("such jobs usually take {}", age(usual_s.max(0.1))),
        Basis::ReplacedHolder => format!("{whose} worker is probably gone"),
        Basis::Heartbeat => format!("no heartbeat for {}", age(longest.seconds)),
        _ => format!("the limit is {}", age(longest.limit.seconds)),
    };
    let by = describe_holders(&stuck).map(|names| format!(" by {names}")).unwrap_or_default();
    row.damage = format!("{} held{by} for {}; {compared}", counted(row.jobs, "job"), age(longest.seconds));
    vec![Summary { stuck: Some(stuck), ..with_step(facts, &leases, row) }]
}

fn with_step(facts: Facts<'_>, leases: &[&Lease], mut row: Summary) -> Summary {
    row.step = Some(next_step::for_stuck(facts, leases));
    if restart_advice(facts, leases).is_some() { row.without(Remedy::Release) } else { row }
}

fn uncompared(facts: Facts<'_>, mut row: Summary) -> Summary {
    let leases = uncompared_runs(facts);
    if leases.is_empty() {
        // A run that's only suspected may have begun a moment ago.
        return row.without(Remedy::Release);
    }
    let roster = facts.roster();
    let are_workers_replaced = leases.iter().all(|lease| {
        matches!(
            roster.of_lease(lease).evidence,
            WorkerEvidence::OthersRestarted | WorkerEvidence::HasSuccessor
        )
    });
    let jobs = facts.sample.quality_of_leases().counted(leases.len() as u64, "job");
    let verb = if leases.len() == 1 { "runs" } else { "run" };
    row.title = format!("{jobs} {verb} long");
    Summary {
        stuck: Some(StuckJobs { are_workers_replaced, ..collect(&leases, false) }),
        ..with_step(facts, &leases, row)
    }
}

/// The row of the leftovers. Nobody may want such an old job to run, so it leads to a look.
pub(in crate::diagnosis) fn forgotten(facts: Facts<'_>, row: Summary) -> Vec<Summary> {
    let leases = facts.forgotten_leases();
    if leases.is_empty() {
        return vec![row];
    }
    vec![Summary { stuck: Some(collect(&leases, false)), ..row }]
}

/// The row of a standstill. Its workers may be alive, so it leads to a look.
pub(in crate::diagnosis) fn standstill(facts: Facts<'_>, row: Summary) -> Vec<Summary> {
    let served = facts.sample.ways.workers_serve;
    let mut leases = leases_of_blamed_type(facts, &row);
    let standing_queue = match facts.records().table.waits.first() {
        Some(wait) => facts.records().queue_of(wait).named_queue.clone(),
        None => queue_with_most(&leases, served),
    };
    // A job of another named queue has a part only if it's stuck itself.
    let mut judge = LeaseJudge::new(facts);
    leases.retain(|lease| match judge.standing(lease) {
        Standing::Normal | Standing::Undated => lease.served_as(served) == standing_queue.as_deref(),
        Standing::Long(_) | Standing::Expired | Standing::Orphaned(_) => true,
    });
    if leases.is_empty() {
        return vec![row];
    }
    let mut row = Summary { stuck: Some(collect(&leases, false)), ..with_step(facts, &leases, row) };
    if !facts.hung_leases().is_empty() {
        row.step = Some(NextStep::restart_workers());
    }
    vec![row]
}

fn queue_with_most(leases: &[&Lease], served: Served) -> Option<String> {
    let mut held: BTreeMap<&str, usize> = BTreeMap::new();
    for name in leases.iter().filter_map(|lease| lease.served_as(served)) {
        *held.entry(name).or_default() += 1;
    }
    Some(held.into_iter().max_by_key(|(_, jobs)| *jobs)?.0.to_owned())
}

/// The leases of the type that the row blames. If it blames none, those of all types.
fn leases_of_blamed_type<'a>(facts: Facts<'a>, row: &Summary) -> Vec<&'a Lease> {
    let has_blamed_type = row.culprits.iter().any(|culprit| matches!(culprit, Culprit::Type(_)));
    let mut leases = Vec::new();
    for lease in facts.leases().iter().filter(|lease| !facts.is_forgotten(lease)) {
        if !has_blamed_type || row.culprits.contains(&Culprit::Type(lease.job_type.clone())) {
            leases.push(lease);
        }
    }
    leases
}

pub(in crate::diagnosis) fn collect(leases: &[&Lease], are_abandoned: bool) -> StuckJobs {
    let mut held: BTreeMap<&str, usize> = BTreeMap::new();
    for lease in leases {
        *held.entry(&lease.holder).or_default() += 1;
    }
    let mut holders: Vec<String> = held.keys().map(|name| (*name).to_owned()).collect();
    holders.sort_by_cached_key(|name| Reverse(held.get(name.as_str()).copied()));
    StuckJobs {
        ids: leases.iter().map(|lease| lease.id.clone()).collect(),
        holders,
        are_abandoned,
        are_workers_replaced: false,
        jobs: leases.len() as u64,
    }
}

fn describe_holders(stuck: &StuckJobs) -> Option<String> {
    let first = stuck.holders.iter().find(|name| Holder::is_name(name))?;
    Some(match stuck.holders.len() - 1 {
        0 => first.clone(),
        others => format!("{first} and {}", counted(others as u64, "other")),
    })
}

#[cfg(test)]
mod tests {
    use chrono::{DateTime, TimeDelta};

    use super::*;
    use crate::config::Thresholds;
    use crate::model::{Reading, Sample};

    #[test]
    fn a_release_takes_all_expired_leases_although_few_are_listed() {
        let at = DateTime::UNIX_EPOCH;
        let mut sample = Sample::empty("jobs", at);
        let lease = Lease { expires: Some(at - TimeDelta::minutes(9)), ..Lease::default() };
        sample.leases = Reading::exact(vec![lease], at);
        sample.counts.running = Reading::exact(400, at);
        sample.holders = Reading::exact(vec![Holder { held: 400, expired: 400, ..Holder::default() }], at);
        sample.counts.expired = Reading::exact(400, at);
        let stuck = abandoned_jobs(Facts::new(&sample, &Thresholds::default(), 30.0)).unwrap();
        assert_eq!((stuck.jobs, stuck.to_match().ids), (400, None));
    }
}
