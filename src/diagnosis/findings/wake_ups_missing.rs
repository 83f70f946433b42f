//! New jobs wait for a poll, because no wake-up is sent or nobody answers it.

use super::{Clues, Facts, Judged, Since, Verdict, finding};
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::Summary;
use crate::diagnosis::state::wake_ups::chain::Break;
use crate::diagnosis::state::wake_ups::missing_link::WakeUps;
use crate::model::UnheardJob;
use crate::model::constants::SAME_AGE_S;
use crate::text::{age, percent};

finding! {
    name: "wake-ups-missing",
    title: "wake-ups don't arrive",
    step: "check the NOTIFY and the listeners",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::Fact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::Cause,
    may_be_lockout: true,
    folds: Folds::Under(|cause| cause.stops_queue() || *cause == super::worker_stuck::FINDING),
    rows: Rows::By(rows),
    leads_to: LeadsTo::WakeUps,
    remedies: &[Remedy::Wake],
}

fn judge(facts: Facts<'_>) -> Judged {
    let judged = judge_chain(facts);
    if judged.verdict == Verdict::Bad {
        return judged;
    }
    let Some(job) = job_without_wake_up(facts) else { return judged };
    let waited_s = (facts.sample.taken_at - job.due).as_seconds_f64();
    Judged { title: Some("a job has lost its wake-up"), ..Judged::bad(age(waited_s)) }
        .pending_until(waited_s > facts.longest_wait_limit())
        .because(format!("job {} came while a listener was away, and has waited {}", job.id, age(waited_s)))
}

/// A job that the listener has left alone since it's back, although it's idle or takes newer ones.
fn job_without_wake_up(facts: Facts<'_>) -> Option<&UnheardJob> {
    let job = facts.sample.activity.pace.as_ref()?.unheard_job.as_ref()?;
    let back_s = (facts.sample.taken_at - job.listener_back_at).as_seconds_f64();
    // Any other late job is a larger fault, which this doesn't explain.
    let is_passed_over = job.is_overtaken && !facts.waits().latest.is_late();
    let is_first =
        facts.waits().longest_s <= (facts.sample.taken_at - job.due).as_seconds_f64() + SAME_AGE_S;
    // A later job has had its wake-up. If that starts nothing either, a lost one isn't the cause.
    let is_idle = is_first
        && !job.has_line_grown
        && facts.at_work() <= Some(0)
        && facts.quiet_s().is_none_or(|quiet_s| quiet_s > back_s)
        && facts.worker_sessions().is_some_and(|sessions| sessions.listeners > 0);
    let has_had_time = back_s > facts.shortest_patience(None).max(facts.poll_patience(None));
    (has_had_time && !facts.is_blocked() && (is_passed_over || is_idle)).then_some(job)
}

fn judge_chain(facts: Facts<'_>) -> Judged {
    let shares = match facts.wake_ups() {
        WakeUps::Optional => return Judged::not_applicable("its workers may poll"),
        WakeUps::Unremarkable => return Judged::good("no"),
        WakeUps::Missed { missing, why } => {
            let title = (missing == Break::Unanswered).then_some("the worker doesn't hear wake-ups");
            return Judged { title, ..Judged::bad(missing.sign()) }
                .because(format!("{why} · {}", facts.waiting()));
        }
        WakeUps::Unheard { why } => {
            let title = Some("the worker probably doesn't listen");
            return Judged { title, ..Judged::bad(Break::Unanswered.sign()) }
                .pending_until(facts.waits().latest.is_late())
                .because(format!("{why} · {}", facts.waiting()));
        }
        WakeUps::Counted(shares) => shares,
    };
    match shares.current() {
        None => Judged::unread(shares),
        Some(None) => Judged::good("no jobs"),
        Some(Some(share)) => {
            Judged::bad_if(*share > facts.limits.fallback_share, percent(*share)).because(format!(
                "workers found {} of the new jobs without a wake-up, by their fallback scan",
                percent(*share)
            ))
        }
    }
}

/// The table doesn't show since when a worker has only polled.
fn began(clues: Clues<'_>) -> Option<Since> {
    match clues.facts.wake_ups() {
        WakeUps::Unheard { .. } => clues.standstill_start(),
        _ => job_without_wake_up(clues.facts).map(|job| Since::at(job.due)),
    }
}

/// Another wake-up helps only a worker that hears it.
fn rows(facts: Facts<'_>, row: Summary) -> Vec<Summary> {
    match facts.wake_ups() {
        WakeUps::Missed { missing: Break::Unanswered, .. } | WakeUps::Unheard { .. } => {
            vec![row.without(Remedy::Wake)]
        }
        _ => vec![row],
    }
}
