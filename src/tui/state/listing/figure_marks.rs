//! The marks of the five figures, and their past, which colours the graphs.

use std::collections::VecDeque;
use std::time::Duration;

use crate::diagnosis::{Assessment, Level};

/// An alert that comes and goes can't make the past grow without end.
const MOST_CHANGES: usize = 2_000;

/// `None` for a figure that's fine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct FigureMarks {
    pub notify_queue: Option<Level>,
    pub oldest: Option<Level>,
    pub leases: Option<Level>,
    pub claims: Option<Level>,
}

impl FigureMarks {
    pub(crate) fn of(assessment: &Assessment) -> Self {
        let blamed = &assessment.blamed;
        let has_stuck = assessment.stuck_leases.counts.current().is_some_and(|leases| leases.stuck() > 0);
        let is_any_blamed = blamed.stuck > Some(Level::Ok) && !blamed.leases.is_empty();
        Self {
            notify_queue: blamed.notify_queue,
            oldest: blamed.oldest,
            leases: (has_stuck || is_any_blamed).then(|| blamed.stuck.unwrap_or(Level::Ok)),
            claims: blamed.claims,
        }
    }
}

#[derive(Clone, Copy, Debug)]
struct Change {
    /// By the monotonic clock.
    at: Duration,
    marks: FigureMarks,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct MarkHistory(VecDeque<Change>);

impl MarkHistory {
    pub(in crate::tui::state) fn note(&mut self, marks: FigureMarks, at: Duration) {
        if self.0.back().map(|last| last.marks).unwrap_or_default() == marks {
            return;
        }
        if self.0.len() == MOST_CHANGES {
            self.0.pop_front();
        }
        self.0.push_back(Change { at, marks });
    }

    pub(crate) fn at(&self, at: Duration) -> FigureMarks {
        let later = self.0.partition_point(|change| change.at <= at);
        later.checked_sub(1).map(|last| self.0[last].marks).unwrap_or_default()
    }
}
