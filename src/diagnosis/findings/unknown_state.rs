//! Rows are in a state that the profile doesn't know, so they may be jobs that wait.

use super::{Facts, Judged, finding};

finding! {
    name: "unknown-state",
    title: "rows in an unknown state",
    step: "say what that state means",
    gauge: Gauge::None,
    policy: Policy::Doubt,
    kind: Kind::Specific,
    lasts: Lasts::Value,
    began: Began::WhenFirstSeen,
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Plain,
    leads_to: LeadsTo::Table,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.activity.other_states;
    match reading.current() {
        None => Judged::without(reading, "not checked in this table"),
        Some(others) if others.words.is_empty() && others.more => {
            Judged::good("none among the newest rows")
        }
        Some(others) if others.words.is_empty() => Judged::good("none"),
        Some(others) => {
            let rows = others.describe();
            Judged::bad(&rows).because(format!("{rows} · the profile doesn't say whether they wait"))
        }
    }
}
