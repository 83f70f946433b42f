//! Adds up what a queue's workers report.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};

use crate::model::{Counters, Sample, WorkerRow};

/// Sums of the workers' counters that never shrink, even when a worker ends and its row disappears.
#[derive(Clone, Debug, Default)]
pub(crate) struct WorkerTotals {
    /// Whether any report could be read. Until then the totals are unknown, not zero.
    pub known: bool,
    pub total: Counters,
    pub reconnects: i64,
    /// Whether any worker has reported that counts its reconnects.
    pub knows_reconnects: bool,
    /// Last report of each worker, by name.
    seen: BTreeMap<String, WorkerRow>,
}

fn is_same_process(later: &WorkerRow, earlier: &WorkerRow) -> bool {
    // The SQL functions report the pid of their session, which changes with each reconnect.
    let has_same_pid = later.uses_sql() || later.pid == earlier.pid;
    let is_same = later.started_at == earlier.started_at && later.host == earlier.host && has_same_pid;
    is_same && later.counters.since(&earlier.counters).is_some()
}

impl WorkerTotals {
    pub(super) fn add_sample(&mut self, sample: &Sample, previous: Option<DateTime<Utc>>) {
        if let Some(rows) = sample.workers.current() {
            self.add(rows, previous);
            self.knows_reconnects |= !rows.is_empty() && sample.vitals.reconnects.is_current();
        }
    }

    /// Adds the reports of a sample. Jobs that a worker did before the exporter first saw it don't count, unless it
    /// started after the `previous` sample.
    fn add(&mut self, rows: &[WorkerRow], previous: Option<DateTime<Utc>>) {
        self.known = true;
        let mut before = std::mem::take(&mut self.seen);
        for row in rows {
            let last = before.remove(&row.name);
            self.seen.insert(row.name.clone(), row.clone());
            let is_new = previous.is_some_and(|previous| row.started_at > previous);
            let from = match last {
                Some(last) if is_same_process(row, &last) => (last.counters, last.reconnects),
                None if !is_new => continue,
                // A new process, maybe with the name of an earlier one.
                _ => (Counters::default(), 0),
            };
            if let Some(more) = row.counters.since(&from.0) {
                self.total = self.total.plus(&more);
            }
            self.reconnects += (row.reconnects - from.1).max(0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> DateTime<Utc> {
        DateTime::from_timestamp(second, 0).unwrap()
    }

    fn row(name: &str, start: i64, done: i64) -> WorkerRow {
        WorkerRow {
            name: name.to_owned(),
            started_at: at(start),
            seen_at: at(start),
            counters: Counters { jobs_done: done, ..Counters::default() },
            reconnects: done / 10,
            ..WorkerRow::default()
        }
    }

    /// Totals of done jobs and reconnects after each sample. The first sample is taken at second 100.
    fn totals(samples: &[&[WorkerRow]]) -> Vec<(i64, i64)> {
        let mut totals = WorkerTotals::default();
        let add = |(i, rows): (usize, &&[WorkerRow])| {
            let previous = (i > 0).then(|| at(99 + i64::try_from(i).unwrap()));
            totals.add(rows, previous);
            (totals.total.jobs_done, totals.reconnects)
        };
        samples.iter().enumerate().map(add).collect()
    }

    #[test]
    fn jobs_done_before_the_first_sample_dont_count() {
        let passes: &[&[WorkerRow]] = &[&[row("a", 0, 500)], &[row("a", 0, 520)], &[row("a", 0, 520)]];
        assert_eq!(totals(passes), [(0, 0), (20, 2), (20, 2)]);
    }

    #[test]
    fn totals_stay_when_a_worker_ends_and_include_all_jobs_of_a_new_one() {
        let passes: &[&[WorkerRow]] = &[
            &[row("a", 0, 500), row("b", 0, 10)],
            &[row("a", 0, 510), row("b", 0, 20)],
            &[row("b", 0, 20)],
            &[row("b", 0, 20), row("c", 103, 30)],
        ];
        assert_eq!(totals(passes), [(0, 0), (20, 2), (20, 2), (50, 5)]);
    }

    #[test]
    fn another_process_with_the_same_name_starts_at_zero() {
        let passes: &[&[WorkerRow]] = &[&[row("a", 0, 500)], &[row("a", 0, 510)], &[row("a", 101, 40)]];
        assert_eq!(totals(passes), [(0, 0), (10, 1), (50, 5)]);
        // A new process counts from zero even if it has done more jobs than its predecessor.
        let passes: &[&[WorkerRow]] = &[&[row("a", 0, 10)], &[row("a", 101, 40)]];
        assert_eq!(totals(passes), [(0, 0), (40, 4)]);
        let elsewhere = WorkerRow { host: "other".to_owned(), ..row("a", 0, 40) };
        assert_eq!(totals(&[&[row("a", 0, 10)], &[elsewhere]]), [(0, 0), (40, 4)]);
    }

    #[test]
    fn a_row_that_disappears_for_a_while_doesnt_count_twice() {
        let passes: &[&[WorkerRow]] = &[&[row("a", 0, 500)], &[], &[row("a", 0, 700)], &[row("a", 0, 701)]];
        assert_eq!(totals(passes), [(0, 0), (0, 0), (0, 0), (1, 0)]);
    }
}
