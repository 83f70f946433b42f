//! A worker's run of only one job, and what that did to the job's row.

use super::output::{Output, text_of};
use crate::model::{ColumnChange, FirstJob};
use crate::postgres::Session;
use crate::queue::{Queue, RowExcerpt};
use crate::text::clean;
use crate::text::error::hide_secrets;
use crate::worker::Summary;

#[derive(Default)]
pub(crate) struct Trial {
    job: Option<TriedJob>,
    /// Why the job wasn't done, or why no job could be claimed.
    pub error: Option<String>,
    pub output: Output,
}

struct TriedJob {
    queue: usize,
    id: String,
    before: RowExcerpt,
}

impl Trial {
    pub(crate) fn has_job(&self) -> bool {
        self.job.is_some()
    }

    pub(crate) fn set_job(&mut self, queue: usize, id: &str, before: Option<RowExcerpt>) {
        self.job = Some(TriedJob { queue, id: id.to_owned(), before: before.unwrap_or_default() });
        self.error = None;
    }

    pub(crate) async fn report(
        self,
        queues: &[&Queue],
        session: Option<&Session>,
        summary: &Summary,
    ) -> FirstJob {
        let why =
            self.error.map_or_else(String::new, |error| format!(": {}", clean(&hide_secrets(&error))));
        let Some(job) = self.job else {
            let outcome = if why.is_empty() {
                "No due job was claimed.".to_owned()
            } else {
                format!("No job could be claimed{why}.")
            };
            return FirstJob { outcome, ..FirstJob::default() };
        };
        let queue = queues[job.queue];
        let what = match summary {
            Summary { done: 1.., .. } => "is done".to_owned(),
            Summary { failed: 1.., .. } => format!("has failed{why}"),
            Summary { deferred: 1.., .. } => format!("was postponed{why}"),
            Summary { lost: 1.., unrecorded: 0, .. } => {
                "was taken away while it ran, so it may run twice".to_owned()
            }
            Summary { given_back: 1.., .. } => "was stopped and given back".to_owned(),
            _ => format!("has run, but its result wasn't recorded{why}"),
        };
        let outcome = format!("Job {} of {} {what}.", clean(&job.id), queue.name());
        let mut report = FirstJob { outcome, is_done: summary.done > 0, ..FirstJob::default() };
        report.stdout = hide_secrets(&text_of(&self.output.stdout));
        if report.is_done {
            report.stderr = hide_secrets(&text_of(&self.output.stderr));
        }
        let after = match session {
            Some(session) => queue.row_excerpt(session, &job.id).await.ok(),
            None => None,
        };
        match after {
            Some(Some(after)) => compare(&mut report, queue, &job.before, &after),
            Some(None) => report.outcome += " Its row is gone.",
            None => report.outcome += " Its row couldn't be read again.",
        }
        report
    }
}

/// Only values that have changed are shown, because the others may be secrets. A payload never is.
fn compare(report: &mut FirstJob, queue: &Queue, before: &RowExcerpt, after: &RowExcerpt) {
    for (before, after) in before.0.iter().zip(&after.0) {
        let column = clean(&before.column);
        let is_payload = queue.payload_column() == Some(&before.column);
        let show = |json: &str| match serde_json::from_str::<String>(json) {
            _ if is_payload && json != "null" => "(hidden)".to_owned(),
            Ok(text) => clean(&hide_secrets(&text)),
            Err(_) => clean(&hide_secrets(json)),
        };
        if before == after {
            report.unchanged.push(column);
        } else {
            report.changes.push(ColumnChange {
                column,
                before: show(&before.json),
                after: show(&after.json),
            });
        }
    }
}
