//! The reading of one state.

use chrono::{DateTime, Utc};

use crate::model::{JobState, Quality, Reading};
use crate::queue::{Class, Detail, Group, Subcounts};

#[derive(Clone, Debug)]
pub(super) struct Count {
    pub state: JobState,
    pub groups: Vec<Group>,
    pub detail: Detail,
    pub quality: Quality,
    /// Whether all of the state's rows were read, or all from a mark on.
    pub is_whole: bool,
    pub at: DateTime<Utc>,
}

impl Count {
    /// For a size that comes from the table's pages.
    pub(super) fn of_size(state: JobState, jobs: u64, quality: Quality, at: DateTime<Utc>) -> Self {
        let class = Class {
            state,
            kind: None,
            left_out_of: None,
            is_paused: false,
            is_given_up: false,
            has_failed: false,
            is_at_limit: false,
        };
        let group = Group {
            class,
            jobs,
            subcounts: Subcounts::default(),
            waited_s: None,
            version: 0,
            ranges: 0,
            bytes: 0,
            errors: None,
        };
        Self { state, groups: vec![group], detail: Detail::Count, quality, is_whole: false, at }
    }

    pub(super) fn has_types(&self) -> bool {
        self.detail >= Detail::Types
    }

    pub(super) fn jobs(&self) -> u64 {
        self.groups.iter().map(|group| group.jobs).sum()
    }

    pub(super) fn sum(&self, of: impl Fn(&Group) -> u64) -> Reading<u64> {
        Reading::new(self.groups.iter().map(of).sum(), self.quality, self.at)
    }

    /// Seconds since the first job that isn't paused became due.
    pub(super) fn waited_s(&self) -> Option<f64> {
        let open = self.groups.iter().filter(|group| !group.class.is_paused);
        open.filter_map(|group| group.waited_s).max_by(f64::total_cmp)
    }
}
