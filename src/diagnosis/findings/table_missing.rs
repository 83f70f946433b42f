//! The queue's table was renamed or dropped.

use super::{Facts, Judged, finding};
use crate::model::Trouble;

finding! {
    name: "table-missing",
    title: "table missing",
    step: "check the last migration",
    gauge: Gauge::None,
    policy: Policy::CriticalByItself,
    kind: Kind::Specific,
    lasts: Lasts::Fact,
    began: Began::WhenFirstSeen,
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::Cause,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Plain,
    leads_to: LeadsTo::Events,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let ready = &facts.sample.counts.ready;
    match ready.trouble() {
        Some(Trouble::Missing) => Judged::bad("missing")
            .because("the queue's table, or a column of its profile, no longer exists: renamed or dropped"),
        Some(Trouble::NotYet) => Judged::unread(ready),
        _ => Judged::good("found"),
    }
}
