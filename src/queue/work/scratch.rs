//! Scratch queues are the only queues where practice handlers may mark jobs as done without running them.

use crate::model::JobState;
use crate::postgres::{Error, Session, column};
use crate::queue::Queue;
use crate::queue::statement::parameters::RELATION;
use crate::queue::statement::required;

/// Marks a queue as scratch. It must be empty, or marked already, because its jobs may be real work.
pub async fn mark_scratch(session: &Session, queue: &Queue) -> Result<(), Error> {
    if queue.is_scratch() {
        return Ok(());
    }
    let relation = queue.profile().relation();
    let marked = required(&queue.inner.sql.mark_scratch)?.rows(session, &[RELATION.is(&relation)]).await?;
    if marked.is_empty() {
        return Err(Error::NotApplicable(format!(
            "queue {} is not empty; only an empty queue can be marked as scratch, because practice handlers mark its \
             jobs as done without doing them",
            queue.name()
        )));
    }
    Ok(())
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub ready: u64,
    pub running: u64,
    pub done: u64,
    pub failed: u64,
}

impl Queue {
    /// Counts every job by reading the whole table: for drills and demos, which check the final state. The monitor's
    /// counts are capped.
    pub async fn tally(&self, session: &Session) -> Result<Tally, Error> {
        let word = |state| self.plain_table().map(|table| table.word(state));
        let rows = required(&self.inner.sql.tally)?.rows(session, &[]).await?;
        let mut out = Tally::default();
        for row in rows {
            let (state, n): (String, i64) = (column(&row, "status")?, column(&row, "jobs")?);
            let n = u64::try_from(n).unwrap_or(0);
            match Some(state.as_str()) {
                s if s == word(JobState::Ready) => out.ready = n,
                s if s == word(JobState::Running) => out.running = n,
                s if s == word(JobState::Done) => out.done = n,
                s if s == word(JobState::Failed) => out.failed = n,
                _ => {}
            }
        }
        Ok(out)
    }
}
