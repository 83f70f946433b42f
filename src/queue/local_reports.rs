//! The reports of a dashboard's own worker in a database without `pgwake.workers`. They pass through memory.

use std::sync::Arc;

use parking_lot::Mutex;

use crate::model::WorkerRow;
use crate::postgres::Error;
use crate::queue::observe::{ReportedReconnect, WorkerPast};

#[derive(Clone, Debug)]
pub(crate) struct LocalReport {
    pub row: WorkerRow,
    pub reconnects: Vec<ReportedReconnect>,
}

#[derive(Debug, Default)]
struct Shared {
    /// One for each queue that the worker serves.
    reports: Vec<LocalReport>,
    is_watched: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct LocalReports(Arc<Mutex<Shared>>);

impl LocalReports {
    pub(crate) fn set(&self, reports: Vec<LocalReport>) {
        self.0.lock().reports = reports;
    }

    /// Says whether the dashboard shows the steps of workers.
    pub(crate) fn set_watched(&self, is_watched: bool) {
        self.0.lock().is_watched = is_watched;
    }

    pub(crate) fn is_watched(&self) -> bool {
        self.0.lock().is_watched
    }

    /// Adds the worker's row to those that the database has for this queue, if it has any.
    pub(crate) fn add_to(&self, queue: &str, workers: &mut Result<Vec<WorkerRow>, Error>) {
        for report in self.0.lock().reports.iter().filter(|report| report.row.queue == queue) {
            match workers {
                Ok(rows) => rows.push(report.row.clone()),
                Err(_) => *workers = Ok(vec![report.row.clone()]),
            }
        }
    }

    pub(crate) fn pasts(&self) -> Vec<WorkerPast> {
        let mut pasts = Vec::new();
        for LocalReport { row, reconnects } in &self.0.lock().reports {
            pasts.push(WorkerPast {
                worker: row.name.clone(),
                queue: row.queue.clone(),
                is_in_schema: true,
                reconnects: Some(reconnects.clone()),
                claims: Vec::new(),
            });
        }
        pasts
    }
}
