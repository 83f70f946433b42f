//! Keeps the causes of failure in their order while their counts overtake each other.

use crate::model::{Cause, JobGroups};

/// The causes in the order in which they came. Of those that came together, the largest is first.
#[derive(Clone, Debug, Default)]
pub(in crate::tui::state) struct SeenCauses(Vec<String>);

impl SeenCauses {
    pub(in crate::tui::state) fn note(&mut self, groups: &JobGroups) {
        let Some(found) = groups.causes.value() else { return };
        let mut causes: Vec<&Cause> = found.causes.iter().collect();
        causes.sort_by_cached_key(|cause| self.place_of(cause));
        self.0 = causes.into_iter().map(|cause| cause.cause.clone()).collect();
    }

    pub(super) fn place_of(&self, cause: &Cause) -> usize {
        self.0.iter().position(|seen| *seen == cause.cause).unwrap_or(usize::MAX)
    }
}
