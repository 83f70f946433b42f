//! Harm: a job has waited ten times its limit, and the backlog won't be gone soon.

use super::{Clues, Facts, Judged, Since, Verdict, finding, with_backlog};
use crate::diagnosis::harm::Harm;
use crate::diagnosis::records::record::Wait;
use crate::diagnosis::rule::by_queue::ByQueue;
use crate::diagnosis::rule::figures;
use crate::diagnosis::rule::remedy::Remedy;
use crate::model::constants::VERY_LATE;
use crate::text::age;

finding! {
    name: "very-late",
    title: "jobs are very late",
    step: "find out what slows the workers",
    gauge: Gauge::Harm(figures::OLDEST),
    policy: Policy::Harm(Harm::VeryLate),
    kind: Kind::Backlog,
    lasts: Lasts::ValueFor(|facts| facts.limits.broken_for_s),
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| {
        cause.explains_waiting() || [super::stopped::FINDING, super::oldest_ready::FINDING].contains(cause)
    }),
    rows: Rows::Plain,
    leads_to: LeadsTo::Jobs,
    remedies: &[Remedy::Postpone, Remedy::GiveUp],
}

fn judge(facts: Facts<'_>) -> Judged {
    if let Some(unjudged) = facts.why_lateness_is_unknown() {
        return unjudged;
    }
    let unread = facts.sample.activity.overdue.missed().map(|why| ("", Verdict::Skipped(why.to_string())));
    Judged { by_queue: ByQueue::new(facts, Harm::VeryLate, unread), ..judge_table(facts) }
}

fn judge_table(facts: Facts<'_>) -> Judged {
    let Some(wait) = very_late_wait(facts) else {
        // A read that failed doesn't show that scheduled jobs are on time, or that each backlog shrinks.
        let doubt = facts.harms().table.doubt.map(str::to_owned).or(facts.records().why_unread.clone());
        let may_be_very_late = facts.records().table.waits.iter().any(|wait| wait.lateness() > VERY_LATE);
        return match facts.sample.activity.overdue.missed().map(ToString::to_string) {
            Some(why) => Judged::skipped(why),
            None => doubt.filter(|_| may_be_very_late).map_or_else(|| Judged::good("no"), Judged::skipped),
        };
    };
    if wait.is_overdue {
        return Judged::bad(age(wait.seconds))
            .about(super::scheduled_overdue::overdue_jobs(facts))
            .because(format!("scheduled jobs are up to {} overdue", age(wait.seconds)));
    }
    let mut judged = with_backlog(facts, Judged::bad(age(wait.seconds)), None);
    judged.detail += &format!(" · limit {}", age(wait.limit_s));
    judged
}

fn very_late_wait(facts: Facts<'_>) -> Option<Wait> {
    let harms = facts.harms();
    harms.table.latest.clone().filter(|_| harms.table.is_very_late())
}

fn began(clues: Clues<'_>) -> Option<Since> {
    match very_late_wait(clues.facts).filter(|wait| wait.is_overdue) {
        Some(wait) => clues.ago(wait.seconds),
        None => clues.backlog_start(),
    }
}
