//! Begins a sample with the figures that were read. One whose read has failed keeps its last value, beside the error.

use std::mem::take;

use super::observation::Observation;
use crate::model::{Cost, Counts, Holder, Lease, NotifyLock, Reading, Sample, Session, Vitals, WorkerRow};

/// They're as they were read, because an estimate mustn't be applied to them twice.
#[derive(Default)]
pub(super) struct LastFigures {
    pub counts: Counts,
    pub vitals: Vitals,
    pub leases: Reading<Vec<Lease>>,
    pub holders: Reading<Vec<Holder>>,
    pub workers: Reading<Vec<WorkerRow>>,
    next_scheduled: Reading<Option<f64>>,
    sessions: Reading<Vec<Session>>,
    notify_lock: Reading<NotifyLock>,
    connections: Reading<(i64, i64)>,
}

impl LastFigures {
    pub(super) fn of(sample: &Sample) -> Self {
        Self {
            counts: sample.counts.clone(),
            vitals: sample.vitals.clone(),
            leases: sample.leases.clone(),
            holders: sample.holders.clone(),
            workers: sample.workers.clone(),
            next_scheduled: sample.next_scheduled.clone(),
            sessions: sample.sessions.clone(),
            notify_lock: sample.notify_lock.clone(),
            connections: sample.connections.clone(),
        }
    }

    /// The leases and the workers get their last values later, because the holders go by what this pass has read.
    pub(super) fn begin_sample(&self, read: &mut Observation) -> Sample {
        let (jobs, server) = (&mut read.jobs, &mut read.server);
        Sample {
            pass: read.pass,
            cost: Cost { pass_ms: read.batch_ms, ..read.cost },
            counts: jobs.counts_or_last(&self.counts),
            groups: take(&mut jobs.groups),
            pauses: take(&mut jobs.pauses),
            next_scheduled: take(&mut jobs.next).or_last(&self.next_scheduled),
            vitals: Vitals {
                oldest_ready: take(&mut jobs.oldest).or_last(&self.vitals.oldest_ready),
                queue_usage: server.queue_usage.clone().or_last(&self.vitals.queue_usage),
                ..Vitals::default()
            },
            leases: if jobs.keeps_leases { self.leases.clone() } else { take(&mut jobs.leases) },
            workers: take(&mut read.workers),
            sessions: take(&mut server.sessions).or_last(&self.sessions),
            notify_lock: take(&mut server.notify_lock).or_last(&self.notify_lock),
            connections: take(&mut server.connections).or_last(&self.connections),
            evidence: take(&mut read.evidence),
            survey: jobs.survey.take(),
            ways: take(&mut read.ways),
            library_workers: take(&mut read.periodic.library_workers),
            ..Sample::empty(take(&mut read.queue), read.taken_at)
        }
    }
}
