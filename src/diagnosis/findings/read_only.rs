//! The server is read-only, so workers can't claim jobs.

use super::{Facts, Judged, finding};

finding! {
    name: "read-only",
    title: "the server accepts no writes",
    step: "check for a fail-over",
    gauge: Gauge::None,
    policy: Policy::CriticalByItself,
    kind: Kind::Specific,
    lasts: Lasts::Fact,
    began: Began::WhenFirstSeen,
    scope: Scope::Database,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::Cause,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Plain,
    leads_to: LeadsTo::Workers,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.evidence.read_only;
    match reading.current() {
        None => Judged::unread(reading),
        Some(read_only) => Judged::bad_if(*read_only, if *read_only { "read-only" } else { "writable" })
            .because("default_transaction_read_only is on, so no job can be claimed or added"),
    }
}
