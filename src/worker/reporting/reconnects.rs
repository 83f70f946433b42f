//! The list of a worker's last reconnects, which its heartbeat writes to `pgwake.workers`.

use std::time::{Duration, Instant};

use crate::postgres::{Listener, Outage, Outages};
use crate::queue::{NumberedOutage, ReportedReconnect, ServerClock};

const KEEP: usize = 10;
/// Outages of the listen session and of the work sessions that are this close have one cause, and count once.
const SAME_CAUSE: Duration = Duration::from_secs(1);

pub(crate) struct Reconnects {
    last: Vec<NumberedOutage>,
    /// Outages of the work sessions in which the listen session stayed up.
    of_work_only: i64,
    listen_read_until: Instant,
    work_read_until: Instant,
    /// Whether `pgwake.workers` has the current list.
    pub is_written: bool,
}

impl Reconnects {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            last: Vec::new(),
            of_work_only: 0,
            listen_read_until: now,
            work_read_until: now,
            is_written: false,
        }
    }

    /// Adds the outages that have ended. Returns the list if it has to be written.
    pub(crate) fn update(
        &mut self,
        listener: &Listener,
        is_listener_lost: bool,
        work: &Outages,
    ) -> Option<Vec<NumberedOutage>> {
        for outage in listener.outages_after(self.listen_read_until) {
            self.listen_read_until = outage.back_at;
            self.add(outage);
        }
        let ended = work.ended_after(self.work_read_until).into_iter();
        for outage in ended.filter(|outage| outage.back_at.elapsed() >= SAME_CAUSE) {
            self.work_read_until = outage.back_at;
            let overlaps = |known: &NumberedOutage| {
                known.outage.lost_at <= outage.back_at + SAME_CAUSE
                    && outage.lost_at <= known.outage.back_at + SAME_CAUSE
            };
            if !is_listener_lost && !self.last.iter().any(overlaps) {
                self.of_work_only += 1;
                self.add(outage);
            }
        }
        (!std::mem::replace(&mut self.is_written, true)).then(|| self.last.clone())
    }

    /// The number of all reconnects, given that of the listen session.
    pub(crate) fn count(&self, of_listener: i64) -> i64 {
        (of_listener + self.of_work_only).max(self.listed())
    }

    pub(super) fn dated(&self, clock: ServerClock) -> Vec<ReportedReconnect> {
        let mut all = Vec::new();
        for NumberedOutage { number, outage } in &self.last {
            all.push(ReportedReconnect {
                number: *number,
                at: clock.at(outage.back_at),
                away_ms: Some((outage.back_at - outage.lost_at).as_secs_f64() * 1e3),
                reason: Some(crate::text::clean(&outage.loss.to_string())),
                backend: None,
            });
        }
        all
    }

    fn listed(&self) -> i64 {
        self.last.last().map_or(0, |newest| newest.number)
    }

    fn add(&mut self, outage: Outage) {
        self.last.push(NumberedOutage { number: self.listed() + 1, outage });
        if self.last.len() > KEEP {
            self.last.remove(0);
        }
        self.is_written = false;
    }
}
