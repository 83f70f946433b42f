//! Pairs the jobs of a saved batch with their rows: first by their places, and the rest by their keys.

use std::collections::HashSet;

use tokio_postgres::Row;
use tokio_postgres::types::Json;

use super::saved::{Candidate, RowMark, SavedBatch};
use crate::postgres::{Error, Transaction, column};
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::SAVED_JOBS;

/// The row of each job, as far as it's found.
pub(super) struct Rows {
    pub of_jobs: Vec<Option<Candidate>>,
}

impl Rows {
    pub(super) fn of(batch: &SavedBatch) -> Self {
        Self { of_jobs: batch.jobs.iter().map(|_| None).collect() }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.of_jobs.iter().all(Option::is_some)
    }

    /// A job gets a row if exactly one fits that no other job has. The lookup began with the batch's job number `first`.
    pub(super) fn add(
        &mut self,
        rows: &[Row],
        first: usize,
        fits: impl Fn(&Candidate) -> bool,
    ) -> Result<(), Error> {
        let mut taken: HashSet<String> =
            self.of_jobs.iter().flatten().map(|row| row.version.clone()).collect();
        let mut fitting: Vec<Vec<Candidate>> = self.of_jobs.iter().map(|_| Vec::new()).collect();
        for row in rows {
            let mut row = read_candidate(row)?;
            row.of_job += first;
            if fits(&row) && !taken.contains(&row.version) {
                fitting[row.of_job].push(row);
            }
        }
        for (found, mut rows) in self.of_jobs.iter_mut().zip(fitting) {
            if found.is_none() && rows.len() == 1 && taken.insert(rows[0].version.clone()) {
                *found = rows.pop();
            }
        }
        Ok(())
    }
}

/// Completes the marks of a batch that isn't committed yet. A job whose row a trigger has removed is dropped, and so
/// is one that it has kept open. Returns the number of the latter.
pub(super) async fn mark_rows(
    transaction: &Transaction<'_>,
    lookups: &[Statement],
    batch: &mut SavedBatch,
) -> Result<u64, Error> {
    let mut found = Rows::of(batch);
    let mut open = HashSet::new();
    for lookup in lookups {
        if !found.is_complete() {
            let jobs = Json(&batch.jobs);
            let rows = transaction.query(lookup.text(), &lookup.bind(&[SAVED_JOBS.is(&jobs)])?).await?;
            found.add(&rows, 0, |row| row.is_given_up)?;
            for row in &rows {
                let row = read_candidate(row)?;
                if !row.is_given_up {
                    open.insert(row.of_job);
                }
            }
        }
    }
    open.retain(|job| found.of_jobs[*job].is_none());
    for (job, row) in batch.jobs.iter_mut().zip(found.of_jobs) {
        job.left = row.map(|row| row.mark);
    }
    batch.jobs.retain(|job| job.left.is_some());
    Ok(open.len() as u64)
}

fn read_candidate(row: &Row) -> Result<Candidate, Error> {
    Ok(Candidate {
        of_job: column::<i64>(row, "pgwake_n")? as usize - 1,
        mark: RowMark {
            table: column(row, "part")?,
            place: column(row, "place")?,
            xmin: column(row, "written_by")?,
            values: column(row, "hash")?,
        },
        is_given_up: column(row, "is_given_up")?,
        version: column(row, "version")?,
    })
}
