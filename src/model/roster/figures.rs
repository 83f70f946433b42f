//! The published figures of live workers. They go by the limits for heartbeats alone, so a silent worker counts.

use crate::model::{Reading, Sample, Trouble, WorkerRow, bounds};

impl Sample {
    /// The reports of pgwake's workers that count as alive.
    pub(crate) fn live_reports(&self) -> impl Iterator<Item = &WorkerRow> {
        self.workers.current().into_iter().flatten().filter(|row| row.is_alive(self.taken_at))
    }

    /// Whether this is somebody else's queue, whose workers don't report to pgwake.
    pub(crate) fn reports_no_workers(&self) -> bool {
        matches!(self.workers.trouble(), Some(Trouble::NotApplicable(_)))
            || self.ways.is_foreign && self.workers.current().is_some_and(Vec::is_empty)
    }

    /// Known if the library's heartbeats were read, or without those pgwake's reports.
    pub(crate) fn workers_alive(&self) -> Reading<usize> {
        let at = self.taken_at;
        if self.library_workers.is_unread() {
            // Those that were seen last are read first.
            let alive = self.workers.map(|all| all.iter().filter(|w| w.is_alive(at)).count());
            let is_cut = alive.value().is_some_and(|alive| *alive >= bounds::WORKERS);
            return alive.bound_if(is_cut);
        }
        let alive = self.library_workers.map(|all| all.iter().filter(|w| w.is_alive(at)).count());
        let workers = self
            .library_workers
            .map(|all| all.iter().filter(|w| w.role.is_none() && w.is_alive(at)).count());
        workers.bound_if(alive.value().is_some_and(|alive| *alive >= bounds::WORKERS))
    }
}
