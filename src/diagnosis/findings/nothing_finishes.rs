//! Workers hold jobs but finish none, while more jobs wait or they keep taking new ones.

use super::{Clues, Facts, Judged, Since, finding};
use crate::diagnosis::cause::answer::Blame;
use crate::diagnosis::leases::restart::restart_advice;
use crate::diagnosis::leases::rows;
use crate::diagnosis::records::evidence::StallKind;
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::state::workers::words::START_WORKERS;
use crate::diagnosis::words;
use crate::model::constants::STOPPED_AFTER_S;
use crate::text::{age, counted};

finding! {
    name: "nothing-finishes",
    title: "running, but nothing finishes",
    step: "read the workers' log",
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
    let hung = facts.hung_leases().len() as u64;
    let figure = counted(running + hung, "job");
    let causes = facts.causes();
    let Some((cause, stall)) = causes.first().and_then(|cause| Some((cause, cause.stall?))) else {
        return Judged::good(figure);
    };
    match stall.kind {
        StallKind::NoStart => return Judged::good(figure),
        StallKind::Undated => return Judged::not_applicable("the table doesn't say when jobs started"),
        StallKind::NoEnd | StallKind::PilingUp => {}
    }
    let leases = facts.leases();
    let is_ripe = facts.waits().latest.is_late() || stall.seconds > STOPPED_AFTER_S;
    let are_gone = matches!(cause.blame, Blame::Workers { .. });
    let mut evidence = Vec::from_iter(are_gone.then(|| START_WORKERS.to_owned()));
    evidence
        .extend([format!("{figure} running, none finished for {}", age(stall.seconds)), facts.waiting()]);
    if hung > 0 {
        evidence.push(s.quality_of_leases().counted(hung, "expired lease"));
    }
    evidence.extend(restart_advice(facts, &Vec::from_iter(leases)).filter(|_| is_ripe));
    let title = are_gone.then_some("the workers have probably gone");
    let judged =
        Judged { title, ..Judged::bad(figure) }.pending_until(is_ripe).because(evidence.join(" · "));
    let longest = leases.iter().min_by_key(|lease| (lease.known_start().is_none(), lease.known_start()));
    words::with_cause(cause, words::with_job(judged, longest))
}

fn began(clues: Clues<'_>) -> Option<Since> {
    match clues.facts.records().obstacles.stall {
        Some(stall) if stall.kind == StallKind::PilingUp => clues.ago(stall.seconds),
        _ => clues.quiet_for(None).or_else(|| clues.standstill_start()),
    }
}
