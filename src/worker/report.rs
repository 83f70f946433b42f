//! Sends heartbeats, and handles their answers.

use std::time::{Duration, Instant};

use super::heartbeat::Beat;
use super::listening::Listening;
use super::run::Run;
use super::served_queue::ServedQueue;
use super::sessions::SessionId;
use super::stats::{CLAIMS_WINDOW, RECOVERY_WINDOW};
use crate::model::{Pause, VERSION, WorkerRow};
use crate::postgres::{Backoff, Error};
use crate::queue::ServerClock;

/// Heartbeat interval while a dashboard shows the workers' steps.
const WATCHED_HEARTBEAT: Duration = Duration::from_millis(500);

impl Run {
    pub(super) fn send_heartbeat(&mut self, now: Instant) {
        if self.heartbeat.next_at().is_none_or(|at| now < at) {
            return;
        }
        self.heartbeat.at = now + self.setup.settings.heartbeat;
        let Some((id, session)) = self.sessions.any() else { return };
        self.heartbeat.is_in_flight = true;
        let Listening { listener, is_lost, last_reconnects, .. } = &mut self.listening;
        let reconnects = last_reconnects.update(listener, *is_lost, &self.sessions.outages);
        let rows: Vec<WorkerRow> = self.served.iter().map(|served| self.worker_row(served)).collect();
        let moments = self
            .served
            .iter_mut()
            .map(|s| self.heartbeat.watched.and_then(|clock| s.moments.report(clock)));
        let moments = moments.collect();
        let beat =
            Beat { queues: self.queues(), rows, moments, reconnects, reports: self.heartbeat.reports };
        self.sessions.slots[id.slot].recording += 1;
        self.sessions.answers.add(id, async move { beat.send(&session).await });
    }

    fn worker_row(&self, served: &ServedQueue) -> WorkerRow {
        WorkerRow {
            name: self.setup.name.clone(),
            queue: served.queue.name().to_owned(),
            host: super::host_name(),
            pid: super::process_id(),
            version: VERSION.to_owned(),
            counters: served.stats.counters,
            reconnects: self.listening.last_reconnects.count(self.listening.reconnects),
            recovery: self.listening.recovery.percentiles(RECOVERY_WINDOW),
            wake_latency: served.stats.wake.percentiles(CLAIMS_WINDOW),
            claim: served.stats.claim.percentiles(CLAIMS_WINDOW),
            budget: self.budget.state(),
            types: self.handler.types().to_vec(),
            // The server fills in the remaining fields.
            ..WorkerRow::default()
        }
    }

    pub(super) fn reported(
        &mut self,
        id: SessionId,
        report: Result<Option<ServerClock>, Error>,
        paused: Vec<Option<Vec<String>>>,
    ) {
        for (at, paused) in paused.into_iter().enumerate() {
            let Some(paused) = paused.filter(|now| *now != self.served[at].paused) else {
                continue;
            };
            // Claims find the suspects again, unless they're paused.
            self.suspects.forget_queue(at);
            self.served[at].set_paused(paused, Instant::now());
        }
        self.warn_of_cut_pauses();
        self.heartbeat.is_in_flight = false;
        match report {
            Ok(clock) => {
                if self.heartbeat.reports {
                    // A successful write proves that the session is healthy.
                    self.sessions.backoff = Backoff::default();
                }
                self.heartbeat.watched = clock;
                if clock.is_some() {
                    self.heartbeat.at = self.heartbeat.at.min(Instant::now() + WATCHED_HEARTBEAT);
                }
            }
            Err(error) => {
                self.listening.last_reconnects.is_written = false;
                if error.needs_new_session() {
                    self.sessions.lost(id, &error);
                } else {
                    // Wait a full interval: the heartbeat may have been stuck on a lock and held up claims.
                    self.heartbeat.at = Instant::now() + self.setup.settings.heartbeat;
                }
            }
        }
    }

    fn warn_of_cut_pauses(&mut self) {
        for at in 0..self.served.len() {
            let is_cut = Pause::is_list_cut(self.served[at].paused.len());
            let was_cut = std::mem::replace(&mut self.served[at].are_pauses_cut, is_cut);
            if is_cut && !was_cut {
                self.warn(
                    at,
                    format!(
                        "the list of pauses is cut at {}, so jobs of the other paused types still run",
                        Pause::MOST
                    ),
                );
            }
        }
    }
}
