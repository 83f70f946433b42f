//! Which jobs of the made-up table would the key of a problem take?

use super::reads::at;
use super::world::{Job, World};
use crate::diagnosis::{Assessment, Problem};
use crate::model::{JobAction, JobMatch, JobState, Which};

/// What one key takes on one row.
pub(super) struct Taken<'a> {
    pub(super) row: &'a Problem,
    pub(super) action: JobAction,
    pub(super) jobs: Vec<&'a Job>,
}

/// Every key on every row, whether it's offered or not.
pub(super) fn taken_by_keys<'a>(assessment: &'a Assessment, world: &'a World) -> Vec<Taken<'a>> {
    let mut all = Vec::new();
    for row in assessment.problems.iter() {
        for action in JobAction::ALL {
            let only = match row.summary.target(action) {
                Some(Which::Job(id)) => JobMatch::with_ids(vec![id]),
                Some(Which::All(only) | Which::Listed(only)) => only,
                None => continue,
            };
            all.push(Taken { row, action, jobs: find(world, action, &only) });
        }
    }
    all
}

fn find<'a>(world: &'a World, action: JobAction, only: &JobMatch) -> Vec<&'a Job> {
    let mut jobs = Vec::new();
    for job in &world.jobs {
        let state = match job.started {
            Some(_) => JobState::Running,
            None if job.due > world.now => JobState::Scheduled,
            None => JobState::Ready,
        };
        let applies =
            action.applies_to(Some(state)) || only.ids.is_some() && action.applies_by_id(Some(state));
        let is_old = only.older_than_s.is_none_or(|seconds| (world.now - job.due) as f64 >= seconds);
        let has_failed = job.failed_at.is_some();
        if applies && is_old && only.state.is_none_or(|it| it == state) && (has_failed || !only.has_failed)
        {
            jobs.push(job);
        }
    }
    if action == JobAction::Retry {
        let since = only.ended_since.map(|moment| moment.at(at(world.now)));
        let failed = world.ends.iter().filter(|end| !end.has_succeeded && Some(at(end.at)) >= since);
        jobs.extend(failed.map(|end| &end.job));
    }
    jobs.retain(|job| {
        only.ids.as_ref().is_none_or(|ids| ids.contains(&job.id.to_string()))
            && only.job_type.as_ref().is_none_or(|name| *name == job.full_type())
            && only.named_queue.as_deref().is_none_or(|name| job.named_queue == Some(name))
    });
    jobs
}
