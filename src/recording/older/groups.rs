//! The jobs by type and by cause. Older recordings have them in a backlog every few seconds, and not in each sample.

use serde_json::Value;

use crate::model::{Causes, FailureTimes, JobGroups, JobState, Reading, Sample, TimeSpan};

/// The groups in the JSON of a backlog. `None` if it has none, as today.
pub(super) fn take_from(backlog: &mut Value) -> serde_json::Result<Option<JobGroups>> {
    let Some(backlog) = backlog.as_object_mut() else { return Ok(None) };
    let mut groups = JobGroups::default();
    for state in JobState::ALL {
        let jobs: Option<Reading<_>> =
            backlog.remove(state.word()).map(serde_json::from_value).transpose()?;
        if let Some(jobs) = jobs.filter(|jobs| !jobs.is_unread()) {
            groups.by_type.insert(state, jobs);
        }
    }
    if let Some(causes) = backlog.remove("causes") {
        groups.causes = serde_json::from_value(causes)?;
    }
    add_given_up(&mut groups);
    add_times(&mut groups.causes);
    Ok((!groups.is_unread()).then_some(groups))
}

/// Such a backlog shows a give-up only by its cause.
fn add_given_up(groups: &mut JobGroups) {
    let causes = groups.causes.value().into_iter().flat_map(|found| &found.causes);
    let given_up: Vec<_> = causes.filter(|cause| cause.given_up && cause.types == 1).collect();
    let failed = groups.by_type.get_mut(&JobState::Failed).and_then(Reading::value_mut);
    for of in failed.into_iter().flat_map(|found| &mut found.types) {
        let jobs: u64 =
            given_up.iter().filter(|cause| cause.job_type == of.job_type).map(|cause| cause.jobs).sum();
        of.given_up = of.given_up.max(jobs.min(of.jobs));
    }
}

/// Gives a sample the groups of a backlog.
pub(super) fn copy_into(sample: &mut Sample, groups: &JobGroups) {
    sample.groups = groups.clone();
    add_retrying(sample);
}

/// For a while, samples had all groups but that of the done jobs.
pub(super) fn add_done(sample: &mut Sample, groups: &JobGroups) {
    if let Some(done) = groups.by_type.get(&JobState::Done) {
        sample.groups.by_type.entry(JobState::Done).or_insert_with(|| done.clone());
    }
}

/// Adds the counts that a sample has only in its groups.
pub(super) fn upgrade_sample(sample: &mut Sample) {
    add_times(&mut sample.groups.causes);
    let Sample { counts, groups, pauses, .. } = sample;
    if let (None, Some(found)) = (&counts.given_up, groups.causes.value()) {
        let jobs: u64 = found.causes.iter().filter(|cause| cause.given_up).map(|cause| cause.jobs).sum();
        counts.given_up = (jobs > 0).then(|| groups.causes.map(|_| jobs).bound_if(found.more));
    }
    if let (None, Some(ready), Some(pauses)) =
        (&counts.paused, groups.by_type.get(&JobState::Ready), pauses.value())
    {
        let types = ready.value().into_iter().flat_map(|found| &found.types);
        let paused = types.filter(|of| pauses.iter().any(|pause| pause.covers(&of.job_type)));
        let jobs: u64 = paused.map(|of| of.jobs).sum();
        let is_cut = ready.value().is_some_and(|found| found.more);
        counts.paused = (jobs > 0).then(|| ready.map(|_| jobs).bound_if(is_cut));
    }
}

/// Such a sample says how many jobs of a type are retried, but not in which state. Most wait for their back-off.
fn add_retrying(sample: &mut Sample) {
    for listed in sample.activity.attempts.current().into_iter().flat_map(|attempts| &attempts.types) {
        let mut left = listed.outcomes.retrying;
        for state in [JobState::Scheduled, JobState::Ready, JobState::Running] {
            let Some(found) = sample.groups.by_type.get_mut(&state).and_then(Reading::value_mut) else {
                continue;
            };
            if let Some(of) = found.types.iter_mut().find(|of| of.job_type == listed.job_type) {
                of.retrying = left.min(of.jobs);
                left -= of.retrying;
            }
        }
    }
}

/// Such a cause has only the first and the last time, and one of its types.
fn add_times(causes: &mut Reading<Causes>) {
    for cause in causes.value_mut().into_iter().flat_map(|found| &mut found.causes) {
        if cause.times.is_empty() && cause.jobs > 0 && !cause.given_up {
            let span =
                cause.first.zip(cause.last).map(|(first, last)| TimeSpan { first, last, jobs: cause.jobs });
            let spans = Vec::from_iter(span);
            cause.times.push(FailureTimes { job_type: cause.job_type.clone(), jobs: cause.jobs, spans });
        }
    }
}
