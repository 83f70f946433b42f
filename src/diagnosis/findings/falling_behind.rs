//! Work gets done, but jobs become due faster.

use super::{Facts, Judged, Verdict, finding};
use crate::diagnosis::rule::remedy::Remedy;
use crate::model::Attempts;
use crate::model::constants::{GROWTH_JOBS, GROWTH_SHARE, MOVES_WITHIN_S, SMALLEST_BACKLOG};
use crate::text::rate;

finding! {
    name: "falling-behind",
    title: "falling behind",
    when_over: "no longer falling behind",
    fires_when: "jobs wait longer than usual, and more become due than get done",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Backlog,
    lasts: Lasts::Fact,
    began: Began::By(|clues| clues.backlog_start()),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| {
        cause.delays_jobs() || [super::type_waits::FINDING, super::oldest_ready::FINDING].contains(cause)
    }),
    rows: Rows::Plain,
    leads_to: LeadsTo::Jobs,
    remedies: &[Remedy::GiveUp],
}

fn judge(facts: Facts<'_>) -> Judged {
    let judged = judge_growth(facts);
    // Once a job is late, that's the finding.
    if judged.verdict == Verdict::Bad || facts.is_any_late() || !facts.has_long_backlog() {
        return judged;
    }
    let arrived = facts.trend.now.arrived.map_or_else(|| "—".to_owned(), rate);

    Judged { title: Some("a long backlog"), ..Judged::bad(facts.waiting()) }
        .pending_until(false)
        .blaming(facts.culprit_of_backlog())
        .about_backlog(facts, facts.largest_backlog())
        .because(format!(
            "{} · {arrived} in · {}",
            facts.about_backlog(None),
            facts.done_text(facts.trend.now.done)
        ))
}

fn judge_growth(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    if !s.vitals.oldest_ready.is_current() {
        return Judged::not_applicable("the age of the oldest ready job is unknown");
    }
    let late = facts.lateness();
    let usual = facts.usual_pause().unwrap_or(0.0);
    let patience = facts.patience_of_latest(Some(usual)).max(facts.poll_patience(late.job_type));
    let are_few = s.counts.ready.exact_value().is_some_and(|jobs| *jobs < SMALLEST_BACKLOG);
    if late.seconds.min(facts.oldest_free()) <= patience || are_few {
        return Judged::good("no");
    }
    if s.flow.done.is_bound() {
        return Judged::skipped("more jobs may get done than were seen");
    }
    let (Some(arrived), Some(done)) = (facts.inflow(), facts.trend.now.done) else {
        return Judged::skipped("the rates aren't known");
    };
    let ended = facts.outflow().unwrap_or(done);
    let growth = arrived - ended;
    let moves = done > 0.0
        && facts.quiet_s().map_or(s.flow.done.current() != Some(&0.0), |quiet| quiet < MOVES_WITHIN_S);
    // The inflow includes the jobs that arrive in a pause, so the ready ones must be seen to grow.
    let may_only_pause_grow = s.counts.paused.is_some() && facts.trend.ready_growth < Some(GROWTH_JOBS);
    let grows = moves
        && !may_only_pause_grow
        && !facts.trend.has_shrunk
        && !facts.trend.is_burst
        && growth > (GROWTH_SHARE * ended).max(GROWTH_JOBS / Attempts::RATE_SPAN_S);
    if !grows {
        return Judged::good("no");
    }
    Judged::bad(rate(growth))
        .pending_until_late(facts)
        .blaming(facts.culprit_of_backlog())
        .about_backlog(facts, facts.largest_backlog())
        .because(format!(
            "{} · {} in · {} done",
            facts.describe_backlog(None, Some(format!("growing by {}", rate(growth)))),
            rate(arrived),
            rate(done)
        ))
}
