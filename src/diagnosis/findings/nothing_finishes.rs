//! Workers hold jobs but finish none, while more jobs wait or they keep taking new ones.

use super::{Clues, Facts, Judged, Since, finding};
use crate::diagnosis::cause::passed_over::do_jobs_only_run_elsewhere;
use crate::diagnosis::leases::restart::restart_advice;
use crate::diagnosis::leases::rows;
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::state::jobs::standstill::{Standstill, unusual_pause};
use crate::diagnosis::state::limits::{is_expected_run, shortest_long_run};
use crate::diagnosis::state::workers::words::START_WORKERS;
use crate::diagnosis::words;
use crate::model::Lease;
use crate::model::constants::{MANY_HELD, STOPPED_AFTER_S};
use crate::text::{age, counted};

finding! {
    name: "nothing-finishes",
    title: "running, but nothing finishes",
    when_over: "jobs no longer run without finishing",
    fires_when: "some jobs are running and others are ready, but none has started or finished for \
        unusually long; or ten have started since the last one finished",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::LongRun,
    lasts: Lasts::Fact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::Symptom,
    may_be_lockout: false,
    folds: Folds::Under(Finding::stops_queue),
    rows: Rows::By(rows::standstill),
    leads_to: LeadsTo::Leases,
    remedies: &[Remedy::Release],
}

fn judge(facts: Facts<'_>) -> Judged {
    super::unless_type_holds_slots(facts, judge_leases(facts))
}

fn judge_leases(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    let Some(running) = facts.at_work() else { return Judged::unread(&s.counts.running) };
    let figure = counted(running, "job");
    let leases = facts.leases();
    let is_done_seen = s.flow.done.current().is_some_and(|done| *done > 0.0);
    let pile = piles_up(facts);
    let is_expected = pile.is_none() && leases.iter().any(|lease| is_expected_run(facts, lease));
    let still = pile.or_else(|| unusual_pause(facts, facts.waits().longest_free_s));
    let Some(still) = still.filter(|still| still.seconds >= shortest_long_run(facts)) else {
        return Judged::good(figure);
    };
    // A job under a row lock of pgwake's worker ends at its time limit.
    if running == 0 || is_done_seen || is_expected || facts.own_row_locks() > 0 {
        return Judged::good(figure);
    }
    if pile.is_none() && do_jobs_only_run_elsewhere(facts, &facts.causes()) {
        return Judged::good(figure);
    }
    if !still.is_proven && leases.iter().all(|lease| lease.since.is_none()) {
        return Judged::not_applicable("the table doesn't say when jobs started");
    }
    let longest = leases.iter().min_by_key(|lease| (lease.known_start().is_none(), lease.known_start()));
    let departure = facts.about_missing_workers();
    let title = departure.is_some().then_some("the workers have probably gone");
    let departure = departure.map_or_else(String::new, |text| format!("{text} · {START_WORKERS} · "));
    let is_ripe = facts.waits().latest.is_late() || still.seconds > STOPPED_AFTER_S;
    let restart = restart_advice(facts, &Vec::from_iter(leases)).filter(|_| is_ripe);
    let restart = restart.map_or_else(String::new, |advice| format!("{advice} · "));
    let judged = Judged { title, ..Judged::bad(figure.clone()) }.pending_until(is_ripe).because(format!(
        "{departure}{restart}{figure} running, none finished for {} · {}",
        age(still.seconds),
        facts.waiting()
    ));
    words::with_cause(facts, words::with_job(judged, longest))
}

fn began(clues: Clues<'_>) -> Option<Since> {
    match piles_up(clues.facts) {
        Some(pile) => clues.ago(pile.seconds),
        None => clues.quiet_for(None).or_else(|| clues.standstill_start()),
    }
}

/// Jobs that have only started since the last one finished. No job waits then, as in a library where a failed job keeps its lease.
fn piles_up(facts: Facts<'_>) -> Option<Standstill> {
    let since = facts.sample.activity.pace.as_ref()?.only_restarts_since?;
    let mut starts: Vec<_> = facts
        .leases()
        .iter()
        .filter(|lease| !is_expected_run(facts, lease))
        .filter_map(Lease::known_start)
        .collect();
    starts.retain(|start| *start > since);
    let seconds = (facts.sample.taken_at - *starts.iter().min()?).as_seconds_f64();
    (starts.len() as u64 >= MANY_HELD).then_some(Standstill { seconds, is_proven: true })
}
