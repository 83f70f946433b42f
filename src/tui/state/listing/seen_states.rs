//! The states that a queue's jobs have had since the dashboard opened. The others get no column.

use crate::model::{JobState, Reading, Sample, Trouble};

#[derive(Clone, Debug, Default)]
pub(in crate::tui::state) struct SeenStates(Vec<JobState>);

fn count_of(sample: &Sample, state: JobState) -> Option<&Reading<u64>> {
    match state {
        JobState::Scheduled => Some(&sample.counts.scheduled),
        JobState::Running => Some(&sample.counts.running),
        JobState::Failed => Some(&sample.counts.failed),
        _ => None,
    }
}

fn has_retries(sample: &Sample) -> bool {
    let groups = sample.groups.by_type.values().filter_map(Reading::value);
    groups.flat_map(|group| &group.types).any(|of| of.retrying > of.at_limit)
}

impl SeenStates {
    pub(in crate::tui::state) fn note(&mut self, sample: &Sample) {
        for state in JobState::ALL {
            let has_jobs = count_of(sample, state).and_then(Reading::value) > Some(&0);
            if !self.0.contains(&state) && (has_jobs || state == JobState::Failed && has_retries(sample)) {
                self.0.push(state);
            }
        }
    }

    /// A count that has failed doesn't show that there are no such jobs.
    pub(super) fn has_never_had(&self, sample: &Sample, state: JobState) -> bool {
        let trouble = count_of(sample, state).and_then(Reading::trouble);
        !self.0.contains(&state) && matches!(trouble, None | Some(Trouble::NotYet))
    }
}
