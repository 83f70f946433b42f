//! The server has no connection left for ordinary roles.

use super::{Facts, Judged, finding};
use crate::diagnosis::rule::connections::{describe_limit, reached_limits};
use crate::model::LimitOf;

finding! {
    name: "connections-full",
    title: "no connection is left",
    step: "end idle sessions",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::Fact,
    began: Began::WhenFirstSeen,
    scope: Scope::Server,
    needs: Needs::Sessions,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| *cause == super::connection_limit::FINDING),
    rows: Rows::Plain,
    leads_to: LeadsTo::Sessions,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    match reached_limits(facts).map(|all| all.iter().find(|limit| limit.of == LimitOf::Server)) {
        Ok(None) => Judged::good("not reached"),
        Ok(Some(limit)) => Judged::bad(format!("{} of {}", limit.used, limit.limit))
            .because(format!("{} · new producers and workers can't connect", describe_limit(limit))),
        Err(unjudged) => *unjudged,
    }
}
