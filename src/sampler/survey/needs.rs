//! Decides which figures of a pass have to come from the table's pages.

use crate::model::{JobState, Trouble};
use crate::queue::{Part, Queue};
use crate::sampler::job_figures::JobFigures;

const COUNTS: [(JobState, Part); 6] = [
    (JobState::Ready, Part::Ready),
    (JobState::Scheduled, Part::Scheduled),
    (JobState::Running, Part::Running),
    (JobState::Failed, Part::Failed),
    (JobState::Cancelled, Part::Cancelled),
    (JobState::Blocked, Part::Blocked),
];

#[derive(Clone, Debug, Default)]
pub(super) struct Needs {
    /// States that weren't counted.
    pub uncounted: Vec<JobState>,
    /// States whose count has stopped at its limit.
    pub capped: Vec<JobState>,
    pub age: bool,
    pub next: bool,
    pub leases: bool,
    pub expired: bool,
}

impl Needs {
    /// `cap` is the limit at which this pass stopped counting.
    pub(super) fn of(figures: &JobFigures, queue: &Queue, cap: u64) -> Self {
        let lacks = |trouble: Option<&Trouble>, part: Part| {
            matches!(trouble, Some(Trouble::Skipped(_) | Trouble::TimedOut))
                && queue.missing_figures().is_unindexed(part)
        };
        let mut needs = Self {
            age: lacks(figures.oldest.trouble(), Part::Oldest)
                || figures.has_pauses() && figures.oldest.is_skipped() && !queue.lacks_due_times(),
            next: lacks(figures.next.trouble(), Part::Next),
            leases: queue.is_placed(JobState::Running),
            expired: lacks(figures.counts.expired.trouble(), Part::Expired),
            ..Self::default()
        };
        for (state, part) in COUNTS {
            let Some(count) = figures.counts.of(state) else { continue };
            let is_behind_pauses = state == JobState::Ready && figures.has_pauses();
            if lacks(count.trouble(), part) {
                needs.uncounted.push(state);
            } else if count.is_bound() && (count.current() >= Some(&cap) || is_behind_pauses) {
                needs.capped.push(state);
            }
        }
        needs
    }

    /// The states whose pages must be found.
    pub(super) fn states(&self) -> Vec<JobState> {
        let mut states = [self.uncounted.as_slice(), &self.capped].concat();
        states.extend(self.age.then_some(JobState::Ready));
        states.extend(self.leases.then_some(JobState::Running));
        states.sort_unstable();
        states.dedup();
        states
    }

    pub(super) fn is_blind(&self) -> bool {
        self.age || self.uncounted.contains(&JobState::Ready)
    }

    pub(super) fn lacks_index(&self, state: JobState) -> bool {
        self.uncounted.contains(&state) || state == JobState::Running && self.leases
    }
}
