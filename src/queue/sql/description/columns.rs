//! Which columns of the job table stand behind the parts of a job.

use std::collections::BTreeSet;

use super::expression::columns_read;
use crate::queue::profile::Library;

/// The names of columns.
#[derive(Clone, Debug)]
pub(in crate::queue) struct Columns {
    pub of_id: BTreeSet<String>,
    pub of_key: BTreeSet<String>,
    /// Those that a search for arguments reads.
    pub of_payload: BTreeSet<String>,
    /// A worker's result changes these, even if it writes the same state.
    pub of_result: BTreeSet<String>,
    /// Those that the page of a job reads. The others are the application's own.
    pub of_page: BTreeSet<String>,
}

impl Columns {
    pub(super) fn of(library: &Library) -> Self {
        let job = &library.job;
        let arguments = library.arguments.iter().map(|more| &more.value);
        Self {
            of_id: columns_read([&job.id]),
            of_key: columns_read(&job.key),
            of_payload: columns_read(job.payload.iter().chain(arguments)),
            of_result: columns_read([&job.attempts, &job.error, &job.finished_at].into_iter().flatten()),
            of_page: columns_read(on_page(library)),
        }
    }
}

fn on_page(library: &Library) -> Vec<&String> {
    let (job, lease) = (&library.job, &library.lease);
    let mut all = vec![&job.id, &job.by_id, &job.run_at, &lease.holder, &lease.until];
    let texts = [&job.status, &job.queue, &job.kind, &job.key, &job.error, &job.worker, &job.waits_for];
    let numbers = [&job.attempts, &job.max_attempts, &job.expiries];
    let starts = [&job.created_at, &job.started_at, &job.running_since];
    let ends = [&job.finished_at, &job.failed_at, &job.cancelled_at];
    all.extend(texts.into_iter().chain(numbers).chain(starts).chain(ends).flatten());
    match &job.payload {
        Some(payload) => all.push(payload),
        None => all.extend(library.arguments.iter().map(|more| &more.value)),
    }
    for source in library.states.values().flatten() {
        all.push(&source.condition);
        all.extend(source.from.iter().chain(&source.by_id));
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::queue::profile::JobSql;

    #[test]
    fn a_column_counts_by_its_name_and_only_as_one_of_the_job() {
        let job = JobSql {
            id: "t.\"Job \"\"Id\"\"\"".to_owned(),
            payload: Some("coalesce(t.args, (select part.body from parts part))".to_owned()),
            ..JobSql::default()
        };
        let columns = Columns::of(&Library { job, ..Library::default() });
        assert_eq!(Vec::from_iter(&columns.of_payload), ["args"]);
        assert_eq!(Vec::from_iter(&columns.of_page), ["Job \"Id\"", "args"]);
    }
}
