//! No new sample arrives, or the standby lags behind.

use super::{Facts, Judged, finding};
use crate::text::{age, ago};

finding! {
    name: "numbers-stale",
    title: "numbers are stale",
    step: "check the network and the server",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::Value,
    began: Began::By(|clues| clues.ago(clues.facts.lag_s().unwrap_or(0.0))),
    scope: Scope::Samples,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| [super::table_locked::FINDING, super::table_missing::FINDING].contains(cause)),
    rows: Rows::Plain,
    leads_to: LeadsTo::Events,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    if let Some(behind) = facts.lag_s() {
        let behind = age(behind.floor());
        return Judged::bad(format!("{behind} behind"))
            .because(format!("the replay of this standby is {behind} behind its primary"));
    }
    let seconds = facts.age_s;
    Judged::bad_if(seconds > facts.longest_pause_s(), format!("{} old", age(seconds)))
        .because(format!("last sample {} · the state now is unknown", ago(seconds)))
}
