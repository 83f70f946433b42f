//! The server's notification queue is filling up. When it's full, no commit with a wake-up succeeds.

use super::{Facts, Judged, figures, finding};
use crate::diagnosis::rule::queue_holders::with_holders;
use crate::text::{age, percent};

finding! {
    name: "notify-queue-fills",
    title: "notification queue fills",
    step: "end the listener that holds it",
    gauge: Gauge::Compares(figures::QUEUE_USAGE),
    policy: Policy::CriticalByItself,
    kind: Kind::Specific,
    lasts: Lasts::Value,
    began: Began::WhenFirstSeen,
    scope: Scope::Server,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Plain,
    leads_to: LeadsTo::Sessions,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let usage = &facts.sample.vitals.queue_usage;
    let judged = Judged::reaches(usage, facts.limits.queue_usage_critical, percent);
    let left = usage.current().and_then(|usage| facts.sample.evidence.full_in(*usage));
    let end = match (usage.current(), left) {
        (Some(usage), _) if *usage >= 0.999 => "producers can't commit".to_owned(),
        (_, Some(left)) => format!("full in {}, then producers can't commit", age(left)),
        _ => "when it's full, producers can't commit".to_owned(),
    };
    let mut judged = with_holders(facts, judged);
    judged.detail += &format!(" · {end}");
    judged
}
