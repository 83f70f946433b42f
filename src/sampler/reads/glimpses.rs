//! Reads the leases between two samples. Where finished jobs are deleted, samples rarely catch a short run, so a job that
//! hangs, or a type that begins to fail, would have nothing to be compared with.

use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};

use super::server_figures::measure;
use crate::config::Sampling;
use crate::estimate::{Estimator, GlimpsePace, MOST_GLIMPSED};
use crate::model::Lease;
use crate::postgres::Session;
use crate::queue::Queue;
use crate::sampler::pacer::{Pacer, Periodic, Read};

/// A queue gets this many reads in a period.
const READS: u32 = 150;
const PERIOD: Duration = Duration::from_secs(300);
/// It doesn't divide a second, so that the reads don't keep missing jobs that a timer adds.
const SPREAD_PAUSE: Duration = Duration::from_millis(870);

#[derive(Default)]
pub(in crate::sampler) struct Glimpses {
    reads_left: u32,
    period_began: Option<Instant>,
    /// `None` while no reads are wanted.
    last_sample: Option<LastSample>,
    leases: Periodic<Vec<Lease>>,
}

#[derive(Clone, Copy)]
struct LastSample {
    /// By the server's clock and by ours.
    taken_at: DateTime<Utc>,
    arrived_at: Instant,
    /// The least time between two reads.
    pause: Duration,
}

impl Glimpses {
    /// Follows each sample.
    pub(in crate::sampler) fn plan(&mut self, wanted: Option<GlimpsePace>, taken_at: DateTime<Utc>) {
        let pause = match wanted {
            Some(GlimpsePace::Spread) => SPREAD_PAUSE,
            Some(GlimpsePace::Dense) => Read::Glimpse.shortest_pause(),
            None => return self.last_sample = None,
        };
        let now = Instant::now();
        if self.period_began.is_none_or(|began| now - began >= PERIOD) {
            self.period_began = Some(now);
            self.reads_left = READS;
        }
        self.last_sample = Some(LastSample { taken_at, arrived_at: now, pause });
        self.leases.rest(now, pause);
    }

    pub(in crate::sampler) fn next_at(&self) -> Option<Instant> {
        (self.reads_left > 0 && self.last_sample.is_some()).then(|| self.leases.due_at())
    }

    /// A read that fails is the last of its period. The next pass reports the error.
    pub(in crate::sampler) async fn read(
        &mut self,
        session: &Session,
        queue: &Queue,
        estimator: &mut Estimator,
        sampling: &Sampling,
        pacer: &Pacer,
    ) {
        let Some(last) = self.last_sample else { return };
        let reads_left = std::mem::take(&mut self.reads_left);
        let (leases, took_ms) =
            measure(session, sampling.probe_timeout, queue.leases(session, MOST_GLIMPSED as i64)).await;
        let took = Duration::from_secs_f64(took_ms / 1e3);
        if let Ok(leases) = self.leases.keep_timed(pacer, Read::Glimpse, took, leases) {
            estimator.add_glimpse(std::mem::take(leases), last.taken_at + last.arrived_at.elapsed());
            self.reads_left = reads_left.saturating_sub(1);
            let now = Instant::now();
            if self.leases.due_at() < now + last.pause {
                self.leases.rest(now, last.pause);
            }
        }
    }
}
