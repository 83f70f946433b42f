//! Harm: nearly all jobs of a type, or of the queue, have failed for minutes.
//!
//! Where successes are deleted, 20 new jobs must have failed over five minutes, none was seen to succeed, and one of these
//! is true:
//!
//! * No id is missing between the failed jobs. One `check` can see that, too.
//! * The failures, and the runs of other types that pgwake saw, explain the ids that left the table.
//! * The type fails as often as pgwake saw it succeed in the half hour before, and its runs were long enough for the
//!   samples to catch some.
//! * Each retry is a new row, as in Laravel, and the whole queue fails as often as rows left it before.

use super::{Facts, Judged, Verdict, failing, finding};
use crate::diagnosis::harm::by_queue::failing_queues;
use crate::diagnosis::harm::{Harm, Weight};
use crate::diagnosis::records::record::WorkRecord;
use crate::diagnosis::rule::by_queue::ByQueue;
use crate::diagnosis::state::jobs::failures::why_failures_are_unseen;
use crate::model::constants::{BROKEN_SHARE, SHARE_MARGIN};

const UNKNOWN_SHARE: &str = "many jobs fail, and successes are deleted, so nothing shows whether all fail";

finding! {
    name: "broken",
    title: "nearly all jobs keep failing",
    step: "fix the cause of the error",
    gauge: Gauge::None,
    policy: Policy::Harm(Harm::Broken),
    kind: Kind::Failures,
    lasts: Lasts::Value,
    began: Began::By(failing::began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| *cause == failing::FINDING),
    rows: Rows::Plain,
    leads_to: LeadsTo::Causes,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let mut judged = judge_table(facts);
    if judged.verdict.why_unjudged().is_none() {
        let records = facts.records();
        let nearly = failing_queues(&records, BROKEN_SHARE - SHARE_MARGIN)
            .into_iter()
            .map(|name| (name, Verdict::Near));
        let parts = records.named_queues.iter().chain(&records.types).filter(|it| it.may_all_fail());
        let in_doubt = parts.map(|it| (it.queue_name(), Verdict::NotApplicable(UNKNOWN_SHARE.to_owned())));
        judged.by_queue = ByQueue::new(facts, Harm::Broken, in_doubt.chain(nearly));
        if judged.verdict == Verdict::Good && records.all().any(WorkRecord::may_all_fail) {
            return Judged { by_queue: judged.by_queue, ..Judged::not_applicable(UNKNOWN_SHARE) };
        }
    }
    judged
}

fn judge_table(facts: Facts<'_>) -> Judged {
    match facts.failures().first() {
        Some(worst) if facts.harms().has(Harm::Broken) => {
            let job_type = worst.job_type.filter(|name| !name.is_empty());
            Judged {
                is_over: failing::are_all_over(facts),
                title_with_type: job_type.map(|name| format!("nearly all {name} jobs fail")),
                ..failing::blame(facts, worst)
            }
        }
        Some(worst) if worst.weight == Weight::NearlyBroken => {
            Judged { verdict: Verdict::Near, ..Judged::good("nearly") }
        }
        _ => why_failures_are_unseen(facts).map_or_else(|| Judged::good("no"), |why| Judged::lacking(&why)),
    }
}
