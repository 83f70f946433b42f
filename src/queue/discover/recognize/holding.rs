//! What a worker must ask about a table: how the application holds a job, and whether it deletes done ones.

use super::clocks::clocks_to_write;
use super::draft::Draft;
use crate::model::JobState;
use crate::queue::discover::writes::layout_for_work;
use crate::queue::profile::{Hold, Kind, LayoutSql, Role, Transition};

impl Draft {
    /// Asks the table as a worker would write it.
    pub(super) fn as_worked<T>(&self, ask: impl FnOnce(LayoutSql<'_>) -> T) -> T {
        let layout = layout_for_work(self.layout(), &self.shape, &self.reading.words);
        let clocks = clocks_to_write(&layout, &self.shape, &self.time);
        ask(LayoutSql { layout: &layout, shape: &self.shape, clocks: &clocks })
    }

    /// Whether the state column may have a word that the profile doesn't know.
    pub(super) fn may_have_other_word(&self) -> bool {
        let layout = self.layout();
        let Some(status) = layout.column(Role::Status).and_then(|name| self.shape.column(name)) else {
            return false;
        };
        if status.kind == Kind::Bool && layout.states.len() > 1 {
            return false;
        }
        status.labels.is_empty() || status.labels.iter().any(|word| layout.state_of(word).is_none())
    }

    /// The word for running, unless it's only assumed.
    pub(super) fn running_word(&self) -> Option<&String> {
        let layout = self.layout();
        if layout.assumed_word(JobState::Running).is_some() {
            None
        } else {
            layout.words(JobState::Running).first()
        }
    }

    pub(super) fn is_hold_open(&self) -> bool {
        self.layout().hold.is_none()
            && (self.running_word().is_none() || self.as_worked(|table| table.needs_hold()))
    }

    /// Whether only a deletion could end a job, and nobody has agreed to that.
    pub(super) fn is_deletion_open(&self) -> bool {
        let layout = self.layout();
        let has_no_word = layout.every_row_waits || !self.may_have_other_word();
        has_no_word
            && !layout.deletes_done()
            && !layout.has(Role::DoneAt)
            && !self.as_worked(|table| table.marks_done())
    }

    /// In the application's words. `None` if the table can't hold a job that way.
    pub(super) fn describe_hold(&self, hold: Hold) -> Option<String> {
        match hold {
            Hold::Word => Some(self.describe_word(self.running_word()?)),
            Hold::Marker if self.running_word().is_some() => None,
            Hold::Marker => {
                let marker = self.layout().column(self.as_worked(|table| table.lock_marker())?)?;
                Some(match self.layout().column(Role::Status) {
                    Some(status) => format!("it sets {marker}, and leaves {status} as it is"),
                    None => format!("it sets {marker}"),
                })
            }
            Hold::RowLock => Some("it locks the row (FOR UPDATE), or doesn't mark it at all".to_owned()),
        }
    }

    pub(super) fn describe_word(&self, word: &str) -> String {
        format!("it sets {} to '{word}'", self.layout().column(Role::Status).unwrap_or_default())
    }

    pub(super) fn set_hold(&mut self, hold: Hold) {
        self.amend(|layout| {
            layout.hold = Some(hold);
            if hold == Hold::RowLock {
                layout.writes.remove(&Transition::Claim);
            }
        });
    }
}
