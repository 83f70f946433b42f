//! Reads the leases between two samples. Where finished jobs are deleted, samples rarely catch a short run, so a job that
//! hangs, or a type that begins to fail, would have nothing to be compared with.

use std::time::{Duration, Instant};

use super::server_figures::measure_and_date;
use crate::config::Sampling;
use crate::estimate::{Estimator, GlimpsePace, MOST_GLIMPSED};
use crate::model::Lease;
use crate::postgres::Session;
use crate::queue::Queue;
use crate::sampler::pacer::{Pacer, Periodic, Read};

/// A queue gets this many dense reads in a period. The estimator limits the spread ones.
const READS: u32 = 150;
const PERIOD: Duration = Duration::from_secs(300);
/// It doesn't divide a second, so that the reads don't keep missing jobs that a timer adds.
const SPREAD_PAUSE: Duration = Duration::from_millis(870);

#[derive(Default)]
pub(in crate::sampler) struct Glimpses {
    reads_left: u32,
    period_began: Option<Instant>,
    /// `None` while no reads are wanted.
    pace: Option<GlimpsePace>,
    leases: Periodic<Vec<Lease>>,
}

impl Glimpses {
    /// Follows each sample.
    pub(in crate::sampler) fn plan(&mut self, wanted: Option<GlimpsePace>) {
        self.pace = wanted;
        let Some(pace) = wanted else { return };
        let now = Instant::now();
        if self.period_began.is_none_or(|began| now - began >= PERIOD) {
            self.period_began = Some(now);
            self.reads_left = READS;
        }
        self.leases.rest(now, least_pause(pace));
    }

    pub(in crate::sampler) fn next_at(&self) -> Option<Instant> {
        (self.reads_left > 0 && self.pace.is_some()).then(|| self.leases.due_at())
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
        let Some(pace) = self.pace else { return };
        let reads_left = std::mem::take(&mut self.reads_left);
        let read = queue.leases(session, MOST_GLIMPSED as i64);
        let (leases, timing) = measure_and_date(session, sampling.probe_timeout, read).await;
        let took = Duration::from_secs_f64(timing.took_ms / 1e3);
        if let Ok(leases) = self.leases.keep_timed(pacer, Read::Glimpse, took, leases)
            && let Some(at) = timing.began
        {
            estimator.add_glimpse(std::mem::take(leases), at);
            self.reads_left = match pace {
                GlimpsePace::Spread => reads_left,
                GlimpsePace::Dense => reads_left.saturating_sub(1),
            };
            let now = Instant::now();
            let pause = least_pause(pace);
            if self.leases.due_at() < now + pause {
                self.leases.rest(now, pause);
            }
        }
    }
}

fn least_pause(pace: GlimpsePace) -> Duration {
    match pace {
        GlimpsePace::Spread => SPREAD_PAUSE,
        GlimpsePace::Dense => Read::Glimpse.shortest_pause(),
    }
}
