//! Rows that nobody waits for: late jobs that later work has overtaken, and leases that are older than a week.

use super::{Facts, Judged, finding};
use crate::diagnosis::leases::rows::forgotten;
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::figures;
use crate::diagnosis::rule::since::{Clues, Since};
use crate::model::constants::FORGOTTEN_AFTER;
use crate::model::{JobMatch, JobState, Quality};
use crate::text::{age, counted};

finding! {
    name: "leftovers",
    title: "jobs were left behind",
    fires_when: "later work has overtaken up to ten late jobs, or any number after a week; or a lease is older than a week",
    gauge: Gauge::Explains(figures::OLDEST),
    policy: Policy::Warning,
    lasts: Lasts::Value,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| *cause == super::never_claimed::FINDING),
    rows: Rows::By(forgotten),
    leads_to: LeadsTo::Jobs,
}

fn judge(facts: Facts<'_>) -> Judged {
    let sample = facts.sample;
    if !sample.counts.ready.is_current() {
        return Judged::unread(&sample.counts.ready);
    }
    let jobs = facts.leftover_jobs();
    let leases = facts.forgotten_leases();
    let has_more = sample.activity.line.as_ref().is_some_and(|line| line.has_more);
    let quality = if has_more { Quality::AtLeast } else { Quality::Exact };
    let mut parts = Vec::new();
    let mut culprits = Vec::new();
    if let Some(first) = jobs.first() {
        let culprit = facts.worst_type(|of| of.edge.unwrap_or(0.0));
        let kind = match &culprit {
            Some(Culprit::Type(name)) if !name.is_empty() => format!(" ({name})"),
            _ => String::new(),
        };
        parts.push(format!(
            "later work has overtaken {} · job {}{kind} has waited {}",
            quality.counted(jobs.len() as u64, "ready job"),
            first.id,
            age((sample.taken_at - first.due).as_seconds_f64())
        ));
        culprits.extend(culprit);
    }
    if let Some(first) = leases.first() {
        parts.push(format!(
            "{} older than a week, such as that of job {}",
            counted(leases.len() as u64, "lease"),
            first.id
        ));
        culprits.extend(Culprit::of_lease(first));
    }
    if parts.is_empty() {
        return Judged::good("none");
    }
    let judged = Judged::bad(quality.counted((jobs.len() + leases.len()) as u64, "job"))
        .blaming(culprits)
        .because(parts.join(" · "));
    if jobs.is_empty() {
        return judged;
    }
    let mut set = JobMatch::in_state(JobState::Ready);
    if has_more {
        // Only jobs that are this old can be too many to list.
        set.older_than_s = Some(FORGOTTEN_AFTER.as_seconds_f64());
    } else {
        set.ids = Some(jobs.iter().map(|job| job.id.clone()).collect());
    }
    judged.about(set)
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let jobs = clues.facts.leftover_jobs().iter().map(|job| job.due);
    let leases =
        clues.facts.forgotten_leases().into_iter().filter_map(|lease| lease.since.or(lease.expires));
    jobs.chain(leases).min().map(Since::at)
}
