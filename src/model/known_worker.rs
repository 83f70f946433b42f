//! One list of the workers on record, from pgwake's reports and from the library's heartbeats.

use chrono::{DateTime, Utc};

use super::{LibraryWorker, Reading, Sample, WorkerRow, bounds};

#[derive(Clone, Copy, Debug)]
pub(crate) struct KnownWorker<'a> {
    pub name: &'a str,
    pub started_at: Option<DateTime<Utc>>,
    pub seen_at: DateTime<Utc>,
    /// These two hold at the time of the sample.
    pub silent_s: f64,
    pub is_alive: bool,
    /// What it does instead of running jobs, such as `dispatcher`.
    pub role: Option<&'a str>,
    pub record: WorkerRecord<'a>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum WorkerRecord<'a> {
    Report(&'a WorkerRow),
    Heartbeat(&'a LibraryWorker),
}

impl<'a> KnownWorker<'a> {
    pub(crate) fn report(&self) -> Option<&'a WorkerRow> {
        match self.record {
            WorkerRecord::Report(row) => Some(row),
            WorkerRecord::Heartbeat(_) => None,
        }
    }

    pub(crate) fn lived_at(&self, time: DateTime<Utc>) -> bool {
        match self.record {
            WorkerRecord::Report(row) => row.is_alive(time),
            WorkerRecord::Heartbeat(row) => row.is_alive(time),
        }
    }

    /// `None` if it doesn't say what it serves.
    pub(crate) fn serves(&self, job_type: &str) -> Option<bool> {
        match self.record {
            WorkerRecord::Report(row) => Some(row.may_claim(job_type)),
            WorkerRecord::Heartbeat(row) => row.queues.is_some().then(|| row.serves(job_type)),
        }
    }
}

impl Sample {
    /// A name may have several rows.
    pub(crate) fn known_workers(&self) -> impl Iterator<Item = KnownWorker<'_>> {
        let now = self.taken_at;
        let reports = self.workers.current().into_iter().flatten().map(move |row| KnownWorker {
            name: &row.name,
            started_at: Some(row.started_at),
            seen_at: row.seen_at,
            silent_s: (now - row.seen_at).as_seconds_f64(),
            is_alive: row.is_alive(now),
            role: None,
            record: WorkerRecord::Report(row),
        });
        reports.chain(self.library_workers.current().into_iter().flatten().map(move |row| KnownWorker {
            name: &row.name,
            started_at: row.started_at,
            seen_at: row.seen_at,
            silent_s: row.silent_s(now),
            is_alive: row.is_alive(now),
            role: row.role.as_deref(),
            record: WorkerRecord::Heartbeat(row),
        }))
    }

    /// The live workers that run jobs.
    pub(crate) fn live_workers(&self) -> impl Iterator<Item = KnownWorker<'_>> {
        self.known_workers().filter(|worker| worker.is_alive && worker.role.is_none())
    }

    /// The reports of those that send pgwake any.
    pub(crate) fn live_reports(&self) -> impl Iterator<Item = &WorkerRow> {
        self.live_workers().filter_map(|worker| worker.report())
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
