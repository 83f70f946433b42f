//! Too few claims get jobs, mostly because the server refuses them.

use super::{Facts, Judged, figures, finding};
use crate::diagnosis::rule::culprit::worst_worker;
use crate::text::percent;

finding! {
    name: "claims-fail",
    title: "claims fail",
    step: "fix the error of the claims",
    gauge: Gauge::Explains(figures::CLAIM_SUCCESS),
    policy: Policy::CriticalByItself,
    kind: Kind::Specific,
    lasts: Lasts::Fact,
    began: Began::WhenFirstSeen,
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::Cause,
    may_be_lockout: false,
    folds: Folds::Under(Finding::stops_queue),
    rows: Rows::Plain,
    leads_to: LeadsTo::Events,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let vitals = &facts.sample.vitals;
    let (Some(success), Some(errors)) = (vitals.claim_success.current(), vitals.claim_errors.current())
    else {
        return Judged::unread(&vitals.claim_errors);
    };
    let (Some(success), Some(errors)) = (success, errors) else { return Judged::good("no claims") };
    let is_refused = *success < facts.limits.claim_success && errors * 2.0 > 1.0 - success;
    let is_waiting = facts.sample.counts.ready.current().is_some_and(|ready| *ready > 0);
    let culprit = worst_worker(facts, |worker| Some(worker.counters.claims_error as f64));
    Judged::bad_if(is_refused && is_waiting, percent(*errors)).blaming(culprit).because(format!(
        "the server refuses {} of the claims: the worker's log has the error · {}",
        percent(*errors),
        facts.waiting()
    ))
}
