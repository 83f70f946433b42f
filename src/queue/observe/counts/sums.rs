//! Adds up groups of jobs by type and by cause.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::groups::{Errors, Group, Kind};
use crate::model::{
    ByType, Cause, Causes, FailureTimes, JobState, Limited, Quality, TimeSpan, TypeCount, as_age,
};

const MAX_CAUSES: usize = 500;

/// A number of jobs, and the groups that were read of them.
#[derive(Clone, Debug)]
pub(crate) struct Share<'a> {
    pub groups: Vec<&'a Group>,
    pub jobs: u64,
    pub quality: Quality,
}

impl<'a> Share<'a> {
    pub(crate) fn whole(group: &'a Group) -> Self {
        Self { groups: vec![group], jobs: group.jobs, quality: Quality::Exact }
    }
}

/// The groups of a share have one class. `more` is left to the caller.
pub(crate) fn sum_by_type(shares: &[Share<'_>]) -> ByType {
    let mut by_key: BTreeMap<&str, TypeCount> = BTreeMap::new();
    let mut found = ByType::default();
    for share in shares {
        found.seen += share.jobs;
        let Some(class) = share.groups.first().map(|group| &group.class) else { continue };
        let Some(Kind { key, name, queue }) = &class.kind else {
            found.leave_out(class.left_out_of.as_deref(), if class.is_paused { 0 } else { share.jobs });
            continue;
        };
        let sum = by_key.entry(key).or_insert_with(|| TypeCount {
            key: key.clone(),
            job_type: name.clone(),
            named_queue: queue.clone(),
            ..TypeCount::default()
        });
        sum.jobs += share.jobs;
        sum.given_up += if class.is_given_up { share.jobs } else { 0 };
        sum.retrying += if class.has_failed && class.state != JobState::Failed { share.jobs } else { 0 };
        sum.at_limit += if class.has_failed && class.is_at_limit { share.jobs } else { 0 };
        sum.is_estimate |= share.quality == Quality::Estimate;
        if class.state == JobState::Ready {
            let waits = share.groups.iter().filter_map(|group| as_age(group.waited_s));
            sum.edge = waits.chain(sum.edge).max_by(f64::total_cmp);
        }
    }
    found.types = by_key.into_values().collect();
    found.types.sort_by(|a, b| b.jobs.cmp(&a.jobs).then_with(|| a.job_type.cmp(&b.job_type)));
    found
}

/// Each share has one cause and one state. The largest come first, and what was given up comes last. `seen` and `more`
/// are left to the caller.
pub(crate) fn sum_by_cause(shares: &[Share<'_>]) -> Causes {
    let mut by_cause: BTreeMap<&str, Vec<&Share<'_>>> = BTreeMap::new();
    for share in shares {
        if let Some(errors) = share.groups.first().and_then(|group| group.errors.as_ref()) {
            by_cause.entry(&errors.cause).or_default().push(share);
        }
    }
    let mut causes: Vec<Cause> = by_cause.values().filter_map(|shares| sum_up(shares)).collect();
    causes.sort_by_key(|cause| {
        (cause.given_up, Reverse((cause.jobs + cause.left_behind + cause.at_limit, cause.retrying)))
    });
    let mut is_cut = false;
    let causes = Limited::new(causes, MAX_CAUSES).into_items(&mut is_cut);
    Causes { causes, is_cut, ..Causes::default() }
}

fn sum_up(shares: &[&Share<'_>]) -> Option<Cause> {
    let mut cause = Cause::default();
    let mut failed: Vec<&Group> = Vec::new();
    let mut retrying: Vec<&Group> = Vec::new();
    for share in shares {
        cause.is_estimate |= share.quality == Quality::Estimate;
        if share.groups.first()?.class.state == JobState::Failed {
            cause.jobs += share.jobs;
            failed.extend(&share.groups);
        } else if share.groups.first()?.class.state == JobState::Blocked {
            cause.left_behind += share.jobs;
            retrying.extend(&share.groups);
        } else if share.groups.first()?.class.is_at_limit {
            cause.at_limit += share.jobs;
            retrying.extend(&share.groups);
        } else {
            cause.retrying += share.jobs;
            retrying.extend(&share.groups);
        }
    }
    let described = if failed.is_empty() { &retrying } else { &failed };
    let errors: Vec<&Errors> = described.iter().filter_map(|group| group.errors.as_ref()).collect();
    let types: BTreeSet<&String> =
        described.iter().filter_map(|group| Some(&group.class.kind.as_ref()?.name)).collect();
    let newest = errors.iter().rev().max_by_key(|errors| errors.last)?;
    Some(Cause {
        cause: newest.cause.clone(),
        example: (!newest.cause.is_empty()).then(|| newest.example.clone()),
        example_id: Some(newest.example_id.clone()),
        last_retry: retrying.iter().filter_map(|group| group.errors.as_ref()?.last).max(),
        types: types.len() as u64,
        job_type: (*types.first()?).clone(),
        first: errors.iter().filter_map(|errors| errors.first).min(),
        last: newest.last,
        given_up: retrying.is_empty() && failed.iter().all(|group| group.class.is_given_up),
        times: failure_times(shares),
        ..cause
    })
}

/// If a share stands for more jobs than were read, they're taken to have failed at the same times.
fn failure_times(shares: &[&Share<'_>]) -> Vec<FailureTimes> {
    let mut by_type: BTreeMap<&str, FailureTimes> = BTreeMap::new();
    for share in shares {
        let read: u64 = share.groups.iter().map(|group| group.jobs).sum();
        let scaled = |jobs: u64| (jobs as f64 * share.jobs as f64 / read.max(1) as f64).round() as u64;
        for group in &share.groups {
            let (Some(kind), Some(errors)) = (&group.class.kind, &group.errors) else { continue };
            if group.class.state != JobState::Failed || group.class.is_given_up {
                continue;
            }
            let times = by_type.entry(&kind.name).or_default();
            times.job_type.clone_from(&kind.name);
            times.jobs += scaled(group.jobs);
            for span in &errors.spans {
                times.spans.push(TimeSpan { jobs: scaled(span.jobs), ..*span });
            }
        }
    }
    by_type.into_values().collect()
}
