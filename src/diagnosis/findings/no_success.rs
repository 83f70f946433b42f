//! A type that the user expects regularly hasn't succeeded in time. Its producer or scheduler may have died.

use super::{Clues, Culprit, Facts, Judged, Since, finding};
use crate::text::{age, counted};

finding! {
    name: "no-success",
    title: "an expected job is missing",
    fires_when: "no job of a queue or type has succeeded within its `expect_every`",
    gauge: Gauge::None,
    level: Level::Warn,
    lasts: Lasts::Value,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| cause.stops_queue() || *cause == super::stopped::FINDING),
    rows: Rows::Plain,
    leads_to: LeadsTo::Jobs,
}

fn judge(facts: Facts<'_>) -> Judged {
    if !facts.expects_successes() {
        return Judged::not_applicable("expect_every isn't set");
    }
    let silences = facts.silences();
    let mut proven = silences.iter().filter_map(|of| Some((of, of.seconds?)));
    let Some((first, seconds)) = proven.next() else {
        let Some(open) = silences.first() else { return Judged::good("no") };
        let name = open.job_type.unwrap_or("any job");
        return Judged::unknown(format!(
            "the rows don't show whether {name} succeeded in the last {}",
            age(open.limit_s)
        ));
    };
    let kind = first.job_type.map_or_else(String::new, |name| format!("{name} "));
    let verb = if first.is_probable { "was seen to succeed" } else { "has succeeded" };
    let time = format!("{}{}", if first.is_exact { "" } else { "at least " }, age(seconds));
    let others = match proven.count() {
        0 => String::new(),
        types => format!(" · and {}", counted(types as u64, "other type")),
    };
    Judged::bad(time.clone())
        .blaming(first.job_type.map(|name| Culprit::Type(name.to_owned())))
        .because(format!("no {kind}job {verb} for {time}, expected every {}{others}", age(first.limit_s)))
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let first = clues.facts.silences().into_iter().find(|of| of.seconds.is_some())?;
    Some(Since { or_earlier: !first.is_exact, ..clues.ago(first.seconds? - first.limit_s)? })
}
