//! The server's notification queue doesn't empty.

use super::{Facts, Judged, figures, finding};
use crate::diagnosis::rule::queue_holders::with_holders;
use crate::text::percent;

finding! {
    name: "notify-queue-grows",
    title: "notification queue grows",
    step: "find the listener that holds it",
    gauge: Gauge::Compares(figures::QUEUE_USAGE),
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::ValueFor(|facts| facts.limits.queue_usage_for_s),
    began: Began::WhenFirstSeen,
    scope: Scope::Server,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| {
        [super::notify_queue_fills::FINDING, super::listener_transaction::FINDING, super::listener_not_reading::FINDING].contains(cause)
    }),
    rows: Rows::Plain,
    leads_to: LeadsTo::Sessions,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let judged = Judged::reaches(&facts.sample.vitals.queue_usage, facts.limits.queue_usage_warn, percent);
    with_holders(facts, judged)
}
