//! Reads the leases between two samples. Where finished jobs are deleted, samples rarely catch a short run, so a job that
//! hangs would have nothing to be compared with.

use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};

use super::server_figures::measure;
use crate::config::Sampling;
use crate::estimate::{Estimator, MOST_GLIMPSED};
use crate::postgres::Session;
use crate::queue::Queue;
use crate::sampler::pacer::{Pacer, Read};

/// A queue gets this many reads in a period.
const READS: u32 = 150;
const PERIOD: Duration = Duration::from_secs(300);

#[derive(Default)]
pub(in crate::sampler) struct Glimpses {
    reads_left: u32,
    period_began: Option<Instant>,
    next: Option<Next>,
}

#[derive(Clone, Copy)]
struct Next {
    at: Instant,
    /// The last sample, by the server's clock and by ours.
    taken_at: DateTime<Utc>,
    arrived_at: Instant,
}

impl Glimpses {
    /// Follows each sample.
    pub(in crate::sampler) fn plan(&mut self, is_wanted: bool, taken_at: DateTime<Utc>) {
        let now = Instant::now();
        if is_wanted && self.period_began.is_none_or(|began| now - began >= PERIOD) {
            self.period_began = Some(now);
            self.reads_left = READS;
        }
        self.next = is_wanted.then_some(Next {
            at: now + Read::Glimpse.shortest_pause(),
            taken_at,
            arrived_at: now,
        });
    }

    pub(in crate::sampler) fn next_at(&self) -> Option<Instant> {
        if self.reads_left > 0 { self.next.map(|next| next.at) } else { None }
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
        let Some(next) = &mut self.next else { return };
        let reads_left = std::mem::take(&mut self.reads_left);
        let (leases, took_ms) =
            measure(session, sampling.probe_timeout, queue.leases(session, MOST_GLIMPSED as i64)).await;
        if let Ok(leases) = leases {
            estimator.add_glimpse(leases, next.taken_at + next.arrived_at.elapsed());
            self.reads_left = reads_left.saturating_sub(1);
            next.at =
                pacer.next_after(Read::Glimpse, Duration::from_secs_f64(took_ms / 1e3), Instant::now());
        }
    }
}
