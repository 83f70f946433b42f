//! A listening session has a transaction open, so the notification queue can't shrink.

use super::{Clues, Culprit, Facts, Judged, Since, Verdict, finding};
use crate::diagnosis::rule::queue_holders;
use crate::model::{Session, SessionMark};
use crate::text::age;

finding! {
    name: "listener-transaction",
    title: "listener in a transaction",
    step: "end that transaction",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::Value,
    began: Began::By(began),
    scope: Scope::Server,
    needs: Needs::Sessions,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| *cause == super::notify_queue_fills::FINDING),
    rows: Rows::Plain,
    leads_to: LeadsTo::Sessions,
    remedies: &[],
}

/// Judges p99 of the open transactions: with fewer than a hundred listeners, that's the oldest. Whether a session listens
/// is a guess from its statements, because the server doesn't show the channels of other sessions.
fn judge(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.sessions;
    if !reading.is_current() {
        return Judged::unread(reading);
    }
    let open = |s: &Session| s.transaction_age.unwrap_or(0.0);
    let mut listeners: Vec<&Session> = facts.marked(SessionMark::ProbableListener).collect();
    listeners.sort_by(|a, b| open(a).total_cmp(&open(b)));
    let rank = (listeners.len() * 99).div_ceil(100);
    let p99 = rank.checked_sub(1).and_then(|at| listeners.get(at)).copied().filter(|s| open(s) > 0.0);
    let judged = Judged::above(&reading.map(|_| p99.map(open)), facts.limits.listener_transaction_s, age);
    if judged.verdict != Verdict::Bad
        && let Some((suspects, open_s)) = queue_holders::suspects(facts)
    {
        let evidence = format!("{} · notifications pile up", suspects.evidence());
        return Judged::bad(age(open_s)).blaming(suspects.culprits).because(evidence);
    }
    match p99 {
        Some(s) => judged.blaming([Culprit::Session(s.pid)]).because(format!(
            "pid {} ({}), probably a listener, has had a transaction open for {}",
            s.pid,
            s.application,
            age(open(s))
        )),
        None => judged.unless_hidden(facts),
    }
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let (_, open) = clues.facts.longest_of(SessionMark::ProbableListener)?;
    clues.ago(open)
}
