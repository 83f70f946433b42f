//! Work has stalled while the server refuses new connections, so workers probably can't connect.

use super::{FINDINGS, Facts, Judged, Verdict, finding};
use crate::diagnosis::rule::connections::{describe_limit, reached_limits};
use crate::model::LimitOf;
use crate::model::constants::WAITS_S;

finding! {
    name: "connection-limit",
    title: "connection limit is reached",
    step: "end sessions, or raise the limit",
    gauge: Gauge::None,
    policy: Policy::CriticalByItself,
    kind: Kind::Specific,
    lasts: Lasts::Fact,
    began: Began::WhenFirstSeen,
    scope: Scope::Queue,
    needs: Needs::Sessions,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Plain,
    leads_to: LeadsTo::Sessions,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let limit = match reached_limits(facts) {
        Ok([]) => return Judged::good("not reached"),
        Ok([first, ..]) => first,
        Err(unjudged) => return *unjudged,
    };
    // A pool may fill the limit of its role or database all day, so such a limit is no problem without a symptom.
    let mut symptoms = FINDINGS.iter().filter(|finding| finding.may_be_lockout);
    let stands_still = limit.of == LimitOf::Server && facts.waits().longest_s >= WAITS_S && facts.is_idle();
    let has_stalled = stands_still || symptoms.any(|finding| finding.judge(facts).verdict == Verdict::Bad);
    Judged::bad_if(has_stalled && !facts.is_blocked(), format!("{} of {}", limit.used, limit.limit))
        .because(format!("{} · workers can't connect · {}", describe_limit(limit), facts.waiting()))
}
