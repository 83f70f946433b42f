//! Work gets done, but jobs become due faster.

use super::{Facts, Judged, Verdict, finding};
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::state::lingering::LastGrowth;
use crate::model::Attempts;
use crate::model::constants::{
    GROWTH_JOBS, GROWTH_SHARE, LINGERS_S, MOVES_WITHIN_S, SMALLEST_BACKLOG, WAITS_S,
};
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
    if judged.verdict == Verdict::Bad {
        return judged;
    }
    if facts.sample.vitals.oldest_ready.is_current() && earlier_growth(facts).is_some() {
        return describe(facts, None).pending_until_late(facts);
    }
    // Once a job is late, that's the finding.
    if facts.is_any_late() || !facts.has_long_backlog() {
        return judged;
    }
    Judged { title: Some("a long backlog"), ..describe(facts, facts.direction()) }.pending_until(false)
}

/// What the next sample has to remember.
pub(in crate::diagnosis) fn last_growth(facts: Facts<'_>) -> Option<LastGrowth> {
    if judge_growth(facts).verdict != Verdict::Bad {
        return earlier_growth(facts);
    }
    Some(LastGrowth { at: facts.sample.taken_at, jobs: facts.awaited_ready()? })
}

/// An overload grows in fits and starts. It's over once the backlog has shrunk for a while, or is gone.
fn earlier_growth(facts: Facts<'_>) -> Option<LastGrowth> {
    let last = facts.lingering().growth?;
    let Some(jobs) = facts.awaited_ready().filter(|_| facts.sample.vitals.oldest_ready.is_current()) else {
        return Some(last);
    };
    if jobs < SMALLEST_BACKLOG || facts.oldest_free() <= WAITS_S {
        return None;
    }
    let shrinks = match facts.sample.counts.ready.exact_value() {
        Some(_) => jobs < last.jobs && facts.trend.ready_growth < Some(GROWTH_JOBS),
        None => facts.is_backlog_shrinking(),
    };
    if !shrinks {
        return Some(LastGrowth { at: facts.sample.taken_at, jobs });
    }
    (facts.ago_s(last.at) < LINGERS_S).then_some(last)
}

fn describe(facts: Facts<'_>, direction: Option<String>) -> Judged {
    let arrived = facts.trend.now.arrived.map_or_else(|| "—".to_owned(), rate);
    Judged::bad(facts.waiting())
        .blaming(facts.culprit_of_backlog())
        .about_backlog(facts, facts.largest_backlog())
        .because(format!(
            "{} · {arrived} in · {}",
            facts.describe_backlog(None, direction),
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
