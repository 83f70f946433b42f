//! The queue as a finding sees it if the user ignores that finding for some types.

use super::facts::Facts;
use super::memo::Memo;
use crate::model::{JobState, Reading, Sample};

/// Calls `judge` without the jobs of the types for which `finding` is ignored, so that they hide no other type.
pub(in crate::diagnosis) fn without_ignored<T>(
    facts: Facts<'_>,
    finding: &str,
    judge: impl FnOnce(Facts<'_>) -> T,
) -> T {
    let ways = &facts.sample.ways;
    if !ways.limits.iter().any(|own| own.job_type.is_some() && own.ignores(finding)) {
        return judge(facts);
    }
    let counts = |job_type: &str| !ways.ignores_type(finding, job_type);
    let mut sample = facts.sample.clone();
    keep_ready(&mut sample, &counts);
    keep_running(&mut sample, &counts);
    keep_failures(&mut sample, &counts);
    sample.ways.limits.retain(|own| own.job_type.as_deref().is_none_or(counts));
    let mut memo = Memo::with(facts.roster());
    memo.earlier_causes = facts.memo.map(|memo| memo.earlier_causes.clone()).unwrap_or_default();
    judge(Facts { sample: &sample, memo: Some(&memo), ..facts })
}

fn keep_ready(sample: &mut Sample, counts: &dyn Fn(&str) -> bool) {
    let (read_at, groups) = (sample.types_read_at(), &mut sample.groups);
    let since_s = (sample.taken_at - read_at).as_seconds_f64().max(0.0);
    let only_ignored = |of: Option<&crate::model::ByType>| {
        of.is_some_and(|of| {
            !of.more
                && !of.is_cut
                && !of.types.is_empty()
                && of.types.iter().all(|it| !counts(&it.job_type))
        })
    };
    if only_ignored(groups.scheduled().current()) {
        sample.activity.overdue = sample.activity.overdue.map(|_| Default::default());
    }
    if let Some(held) = sample.activity.held_back.current_mut() {
        held.blocked.retain(|group| {
            !only_ignored(
                groups.jobs_in(if group.are_ready { JobState::Ready } else { JobState::Blocked }).current(),
            )
        });
        if only_ignored(groups.ready().current()) {
            held.unclaimable.clear();
        }
    }
    let Some(ready) = groups.by_type.get_mut(&JobState::Ready).and_then(Reading::current_mut) else {
        return;
    };
    let ignored: u64 = ready.types.iter().filter(|of| !counts(&of.job_type)).map(|of| of.jobs).sum();
    if ignored == 0 {
        return;
    }
    ready.types.retain(|of| counts(&of.job_type));
    if let Some(pace) = &mut sample.activity.pace {
        // The ignored jobs may be the ones that have been late for so long.
        pace.late_since = None;
    }
    let is_sampled = ready.is_sampled();
    let others: u64 = ready.types.iter().map(|of| of.jobs).sum();
    let oldest_s = ready.types.iter().filter_map(|of| of.edge).max_by(f64::total_cmp);
    sample.counts.ready = sample
        .counts
        .ready
        .map(|jobs| if ready.is_cut { jobs.saturating_sub(ignored) } else { others.min(*jobs) });
    sample.vitals.oldest_ready =
        sample.vitals.oldest_ready.map(|all| Some((*all)?.min(oldest_s? + since_s)));
    if is_sampled && let Some(seconds) = sample.vitals.oldest_ready.current() {
        // Jobs of other types may be among those that weren't read.
        sample.vitals.oldest_ready = Reading::at_least(*seconds, sample.taken_at);
    }
    if let Some(line) = &mut sample.activity.line {
        line.overtaken.retain(|job| Some((read_at - job.due).as_seconds_f64() - 1.0) <= oldest_s);
        line.others_s = line.others_s.zip(oldest_s).map(|(all, own)| all.min(own + since_s));
    }
}

fn keep_running(sample: &mut Sample, counts: &dyn Fn(&str) -> bool) {
    let Some(leases) = sample.leases.current_mut() else { return };
    for lease in leases.extract_if(.., |lease| !counts(&lease.job_type)) {
        sample.counts.running = sample.counts.running.map(|jobs| jobs.saturating_sub(1));
        if lease.is_expired(sample.taken_at) {
            sample.counts.expired = sample.counts.expired.map(|jobs| jobs.saturating_sub(1));
        }
        if let Some(held) = sample.activity.held_back.current_mut() {
            held.blocked.retain(|group| group.by.job.as_ref() != Some(&lease.id));
        }
    }
}

fn keep_failures(sample: &mut Sample, counts: &dyn Fn(&str) -> bool) {
    let activity = &mut sample.activity;
    if let Some(last) = activity.last_jobs.current_mut() {
        last.types.retain(|name, _| counts(name));
    }
    if let Some(past) = activity.past.current_mut() {
        std::sync::Arc::make_mut(past).types.retain(|of| counts(&of.job_type));
    }
    if let Some(all) = activity.recurring.current_mut() {
        *all =
            all.iter().filter(|job| counts(job.job_type.as_ref().unwrap_or(&job.name))).cloned().collect();
    }
    if let Some(repeats) = activity.repeats.current_mut() {
        repeats.worst.retain(|job| counts(&job.job_type));
    }
    if let Some(attempts) = activity.attempts.current_mut() {
        attempts.types.retain(|of| counts(&of.job_type));
    }
}
