//! Pairs the jobs of a saved batch with their rows: first by their places, and the rest by their keys.

use std::collections::HashSet;

use tokio_postgres::Row;

use super::saved::{Candidate, RowMark, SavedBatch};
use crate::postgres::{Error, TextRow, column};

/// The row of each job, as far as it's found.
pub(super) struct Rows {
    pub of_jobs: Vec<Option<Candidate>>,
    /// The jobs that have a row which isn't given up.
    open: HashSet<usize>,
}

impl Rows {
    pub(super) fn of(batch: &SavedBatch) -> Self {
        Self { of_jobs: batch.jobs.iter().map(|_| None).collect(), open: HashSet::new() }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.of_jobs.iter().all(Option::is_some)
    }

    /// A job gets a row if exactly one fits that no other job has. The lookup began with the batch's job number `first`.
    pub(super) fn add(&mut self, rows: Vec<Candidate>, first: usize, fits: impl Fn(&Candidate) -> bool) {
        let mut taken: HashSet<String> =
            self.of_jobs.iter().flatten().map(|row| row.version.clone()).collect();
        let mut fitting: Vec<Vec<Candidate>> = self.of_jobs.iter().map(|_| Vec::new()).collect();
        for mut row in rows {
            row.of_job += first;
            if !row.is_given_up {
                self.open.insert(row.of_job);
            }
            if fits(&row) && !taken.contains(&row.version) {
                fitting[row.of_job].push(row);
            }
        }
        for (found, mut rows) in self.of_jobs.iter_mut().zip(fitting) {
            if found.is_none() && rows.len() == 1 && taken.insert(rows[0].version.clone()) {
                *found = rows.pop();
            }
        }
    }

    /// Completes the marks of a batch that was just given up. A job whose row a trigger has removed is dropped, and so
    /// is one that it has kept open. Returns the number of the latter.
    pub(super) fn mark(mut self, batch: &mut SavedBatch) -> u64 {
        self.open.retain(|job| self.of_jobs[*job].is_none());
        for (job, row) in batch.jobs.iter_mut().zip(self.of_jobs) {
            job.left = row.map(|row| row.mark);
        }
        batch.jobs.retain(|job| job.left.is_some());
        self.open.len() as u64
    }
}

pub(super) fn read_candidates(rows: &[Row]) -> Result<Vec<Candidate>, Error> {
    rows.iter().map(read_candidate).collect()
}

/// Reads the answer to a simple query.
pub(super) fn parse_candidates(rows: &[TextRow]) -> Result<Vec<Candidate>, Error> {
    let all: Option<Vec<Candidate>> = rows.iter().map(parse_candidate).collect();
    all.ok_or_else(|| Error::Value("the row of a given-up job can't be read".to_owned()))
}

fn parse_candidate(row: &TextRow) -> Option<Candidate> {
    Some(Candidate {
        of_job: row.number_in::<usize>("pgwake_n")? - 1,
        mark: RowMark {
            table: row.number_in("part")?,
            place: row.text_in("place")?.to_owned(),
            xmin: row.number_in("written_by")?,
            values: row.text_in("hash")?.to_owned(),
        },
        is_given_up: row.is_true_in("is_given_up"),
        version: row.text_in("version")?.to_owned(),
    })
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
