//! Rows that nobody waits for: late jobs that later work has overtaken, and leases that are older than a week.
//!
//! Only later jobs of the same named queue make a leftover, and only once the first job in line has stood for 10 seconds.
//! Where finished jobs are deleted, a missing id names no queue. It counts until a watcher has seen work in another named
//! queue, and none in this one for 5 minutes.

use super::{Facts, Judged, finding};
use crate::diagnosis::cause::answer::{Blame, OtherProblem};
use crate::diagnosis::leases::rows::forgotten;
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::figures;
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::since::{Clues, Since};
use crate::diagnosis::rule::summary::Summary;
use crate::model::constants::FORGOTTEN_AFTER;
use crate::model::{JobMatch, JobState, Quality, TypeCount};
use crate::text::{age, counted};

finding! {
    name: "leftovers",
    title: "jobs were left behind",
    step: "find out why workers skip them",
    gauge: Gauge::Explains(figures::OLDEST),
    policy: Policy::Warning,
    kind: Kind::Leftovers,
    lasts: Lasts::Value,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| [super::never_claimed::FINDING, super::wake_ups_missing::FINDING].contains(cause)),
    rows: Rows::By(rows),
    leads_to: LeadsTo::Jobs,
    remedies: &[Remedy::StartWorker, Remedy::Release],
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
    let mut title = None;
    if let Some(first) = jobs.first() {
        if let Some(why) = why_unserved(facts) {
            title = Some("no worker serves these jobs");
            parts.push(why);
        }
        let oldest =
            facts.ready_types().max_by(|a, b| a.edge.unwrap_or(0.0).total_cmp(&b.edge.unwrap_or(0.0)));
        let culprit = oldest.map(|of| Culprit::Type(of.job_type.clone()));
        let kind = match &culprit {
            Some(Culprit::Type(name)) if !name.is_empty() => format!(" ({name})"),
            _ => String::new(),
        };
        let ready = quality.counted(jobs.len() as u64, "ready job");
        let are_forgotten = jobs.iter().all(|job| sample.taken_at - job.due > FORGOTTEN_AFTER);
        parts.push(match are_forgotten {
            true => format!("{ready} older than a week"),
            false => format!("later work has overtaken {ready}"),
        });
        parts.push(format!(
            "job {}{kind} has waited {}",
            first.id,
            age((sample.taken_at - first.due).as_seconds_f64())
        ));
        // While other jobs are late, too, this type is one of the victims, unless it waits alone.
        let is_blamed =
            facts.causes().first().is_some_and(|it| it.blame == Blame::Problem(OtherProblem::Leftovers));
        if title.is_some() || !facts.waits().latest.is_late() || is_blamed {
            culprits.extend(culprit);
        }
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
    let mut judged = Judged::bad(quality.counted((jobs.len() + leases.len()) as u64, "job"))
        .blaming(culprits)
        .because(parts.join(" · "));
    judged.title = title;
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

fn rows(facts: Facts<'_>, row: Summary) -> Vec<Summary> {
    forgotten(facts, if why_unserved(facts).is_some() { row } else { row.without(Remedy::StartWorker) })
}

/// The types whose oldest job is a leftover, and that should have a worker all the time.
fn types_left_behind(facts: Facts<'_>) -> Vec<&TypeCount> {
    let is_left = |of: &&TypeCount| {
        of.edge.unwrap_or(0.0) > facts.waits().longest_s.max(facts.wait_limit(Some(&of.job_type)))
    };
    facts.ready_types().filter(is_left).filter(|of| !facts.starts_on_demand(Some(&of.job_type))).collect()
}

fn why_unserved(facts: Facts<'_>) -> Option<String> {
    types_left_behind(facts)
        .into_iter()
        .find_map(|of| Some(format!("{}: {}", of.job_type, facts.why_unserved(&of.job_type)?)))
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let jobs = clues.facts.leftover_jobs().iter().map(|job| job.due);
    let leases =
        clues.facts.forgotten_leases().into_iter().filter_map(|lease| lease.since.or(lease.expires));
    jobs.chain(leases).min().map(Since::at)
}
