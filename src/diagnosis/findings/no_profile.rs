//! `check` or the exporter has found a table by itself, and would page for it if it had a profile.

use super::{FINDINGS, Facts, Judged, Scope, Verdict, finding, stopped};
use crate::diagnosis::rule::finding::Level;

finding! {
    name: "no-profile",
    title: "no page without a profile",
    step: "check the guess, and save it",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::ValueFor(|facts| stopped::FINDING.fires_after_s(facts)),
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
    let Some(gets_jobs) = facts.sample.activity.gets_jobs else {
        return Judged::not_applicable("only for a table that check or the exporter has guessed");
    };
    if !gets_jobs {
        return Judged::good("no job within a day");
    }
    let mut found = Judged::good("not critical");
    for finding in FINDINGS.iter().filter(|it| it.scope == Scope::Queue && it.level == Level::Critical) {
        let judged = finding.judge(facts);
        match &judged.verdict {
            Verdict::Bad if finding.level_for(&judged) == Level::Critical => {
                return Judged::bad(finding.title_for(&judged));
            }
            Verdict::Near if finding.is_harm() => found.verdict = Verdict::Near,
            Verdict::Unknown(why) | Verdict::Skipped(why) if *finding == stopped::FINDING => {
                found = Judged::skipped(why);
            }
            _ => {}
        }
    }
    found
}
