//! Workers try to claim ready jobs and get none.

use super::{Culprit, Facts, Judged, figures, finding};
use crate::model::{Reading, SessionMark};
use crate::text::{age, percent};

finding! {
    name: "claims-empty",
    title: "claims return no jobs",
    step: "check what the workers filter by",
    gauge: Gauge::Explains(figures::CLAIM_SUCCESS),
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::Fact,
    began: Began::WhenFirstSeen,
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(Finding::stops_queue),
    rows: Rows::Plain,
    leads_to: LeadsTo::Events,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let vitals = &facts.sample.vitals;
    let judged = Judged::below(&vitals.claim_success, facts.limits.claim_success, percent);
    let success = judged.figure.clone();
    let share = |reading: &Reading<Option<f64>>| reading.current().copied().flatten().unwrap_or(0.0);
    if share(&vitals.claim_errors) * 2.0 > 1.0 - share(&vitals.claim_success) {
        return judged.because(format!(
            "only {success} of the claims got jobs · the worker's log has the server's error · {}",
            facts.waiting()
        ));
    }
    let longest = facts.longest_of(SessionMark::LongTransaction);
    let judged = judged.blaming(longest.map(|(session, _)| Culprit::Session(session.pid)));
    let suspect = longest.map_or_else(String::new, |(s, open)| {
        format!(" · perhaps because of pid {}, in a transaction for {}", s.pid, age(open))
    });
    judged.because(format!("only {success} of the claims got jobs{suspect} · {}", facts.waiting()))
}
