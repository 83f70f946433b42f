//! Deletes old finished jobs, a page of the table at a time.

use std::time::Duration;

use crate::model::JobState;
use crate::postgres::{Arg, Error, Session};
use crate::queue::Queue;
use crate::queue::profile::Role;
use crate::queue::statement::parameters::{KEEP_S, LIMIT, WANTED_ID};
use crate::queue::statement::required;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Pruned {
    /// Number of rows in the page. Fewer than requested means that the end of the table was reached.
    pub rows: usize,
    pub gone: u64,
    /// Whether any job in the page was created before the retention cutoff.
    pub early: bool,
    /// The last id of the page. The next page starts after it.
    pub last: Option<String>,
    /// The last id up to which every row from the start of the page was deleted.
    pub cleared: Option<String>,
}

impl Queue {
    /// Why a retention period can't be applied to this queue. `None` if it can.
    pub fn retention_problem(&self) -> Option<&'static str> {
        let Some(table) = self.plain_table() else {
            return Some("its profile has no fencing, or its times aren't in the server's zone");
        };
        let others = [JobState::Ready, JobState::Running, JobState::Failed].map(|state| table.word(state));
        let done = table.word(JobState::Done);
        if !table.layout.has(Role::FinishedAt) && !table.layout.has(Role::DoneAt) {
            Some("its profile names no finished_at and no done_at")
        } else if !table.layout.has(Role::CreatedAt) {
            // Without it, the scan for old jobs wouldn't know where to stop.
            Some("its profile names no created_at")
        } else if done.is_empty() || others.contains(&done) {
            Some("its profile has no distinct status for done jobs")
        } else {
            None
        }
    }

    pub fn may_delete(&self) -> bool {
        self.inner.may_delete
    }

    /// Whether ids come from a sequence, so that id order is creation order. That isn't true of random ids.
    pub fn ids_grow(&self) -> bool {
        self.inner.sequence.is_some()
    }

    /// Reads the next `limit` rows in id order, starting after the id `after`, and deletes the jobs that have been done
    /// for longer than `keep`. Skips locked rows, and locks only rows that it deletes.
    pub async fn prune(
        &self,
        session: &Session,
        keep: Duration,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Pruned, Error> {
        let values = [
            LIMIT.with(Arg::Int(i64::try_from(limit).unwrap_or(i64::MAX))),
            KEEP_S.with(Arg::Float(keep.as_secs_f64())),
            WANTED_ID.with(Arg::Text(after.unwrap_or_default())),
        ];
        let prune = if after.is_some() { &self.inner.sql.prune_after } else { &self.inner.sql.prune };
        let lines = required(prune)?.text_rows(session, &values).await?;
        let Some(line) = lines.first() else { return Ok(Pruned::default()) };
        Ok(Pruned {
            rows: line.number_in("rows").unwrap_or(0),
            gone: line.number_in("gone").unwrap_or(0),
            early: line.is_true_in("early"),
            last: line.text_in("last").map(str::to_owned),
            cleared: line.text_in("cleared").map(str::to_owned),
        })
    }
}
