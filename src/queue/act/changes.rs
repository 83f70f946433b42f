//! What the actions on a queue may write, so that a role can be given just those rights.

use crate::model::JobState;
use crate::queue::Queue;
use crate::queue::profile::ActionCase;

pub(crate) struct Changes {
    /// The parts of the statements that write, or that decide what's written.
    pub sql: Vec<String>,
    /// The columns that change in the job table. `None` in a library, whose next release may need others, and in
    /// an application's table, where the embedded worker does.
    pub columns: Option<Vec<String>>,
}

impl Queue {
    /// `None` if no action is offered. On an application's table, a drain counts as one.
    pub(crate) fn changes(&self) -> Option<Changes> {
        let library = &self.inner.library;
        let mut parts = Vec::new();
        let mut columns = self.plain_table().map(|table| table.changed_columns()).unwrap_or_default();
        let mut has_only_columns = !self.is_watched_through_sql() && !self.profile().is_hand_written();
        for case in ActionCase::ALL.into_iter().filter(|case| self.case(*case).is_offered()) {
            let action = self.case(case);
            // Every action locks its jobs.
            parts.push(format!("update {}", self.profile().relation()));
            parts.extend(action.set.clone());
            parts.extend(action.with_list.as_deref().map(locking));
            parts.extend(action.skip.iter().map(|rule| rule.when.clone()));
            columns.extend_from_slice(&self.inner.description.action(case).columns);
            has_only_columns &= action.set.is_some();
        }
        parts.extend(library.undo.iter().map(|undo| locking(&undo.with_list)));
        parts.extend(
            library
                .calls_change
                .iter()
                .map(|table| locking(&format!("insert into {table}; delete from {table}"))),
        );
        for pauses in self.inner.pauses.iter() {
            parts
                .extend([&pauses.pause, &pauses.resume].into_iter().filter(|sql| !sql.is_empty()).cloned());
        }
        if self.profile().is_hand_written() && !self.profile().is_written_in_sql() {
            // The profile may say how a job ends only once somebody has answered the drain's questions.
            let deletes = self.deletes_done() || library.sources(JobState::Done).is_empty();
            let verb = if deletes { "delete from" } else { "update" };
            parts.push(locking(&format!("{verb} {}", self.profile().relation())));
        }
        let is_offered = !parts.is_empty() && !self.is_view();
        is_offered.then(|| Changes { sql: parts, columns: has_only_columns.then_some(columns) })
    }
}

/// Says in the text what the statement around it does: it locks the rows that it then deletes.
fn locking(sql: &str) -> String {
    format!("{sql}\nfor update")
}
