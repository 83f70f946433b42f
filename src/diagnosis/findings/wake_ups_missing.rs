//! New jobs wait for a poll, because no wake-up is sent or nobody answers it.

use super::{Clues, Facts, Judged, Since, finding};
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::Summary;
use crate::diagnosis::state::wake_ups::chain::Break;
use crate::diagnosis::state::wake_ups::missing_link::WakeUps;
use crate::text::percent;

finding! {
    name: "wake-ups-missing",
    title: "wake-ups don't arrive",
    fires_when: "new jobs wait, because no wake-up is sent or nobody answers it",
    gauge: Gauge::None,
    policy: Policy::Warning,
    lasts: Lasts::Fact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::Cause,
    may_be_lockout: true,
    folds: Folds::Under(Finding::stops_queue),
    rows: Rows::By(rows),
    leads_to: LeadsTo::WakeUps,
    remedies: &[Remedy::Wake],
}

fn judge(facts: Facts<'_>) -> Judged {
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
                .pending_until(facts.is_any_late())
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
        _ => None,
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
