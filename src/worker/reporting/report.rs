//! Sends heartbeats, and handles their answers.

use std::time::{Duration, Instant};

use super::heartbeat::Beat;
use super::stats::{CLAIMS_WINDOW, RECOVERY_WINDOW};
use crate::model::{Message, Moments, Pause, VERSION, Who, WorkerRow};
use crate::postgres::{Backoff, Error};
use crate::queue::{LocalReport, LocalReports, ServerClock};
use crate::worker::run::Run;
use crate::worker::served_queue::ServedQueue;
use crate::worker::sessions::SessionId;
use crate::worker::waking::listening::Listening;

/// Heartbeat interval while a dashboard shows the workers' steps.
const WATCHED_HEARTBEAT: Duration = Duration::from_millis(500);

/// An answer that is this old on arrival says little about when the server read its clock.
const LATE_CLOCK: Duration = Duration::from_millis(100);
/// How long an earlier reading of the server's clock is preferred to a late one.
const KEEP_CLOCK: Duration = Duration::from_secs(60);

/// The reading by which steps are dated. A late one would shift them by half of its delay.
fn better_clock(known: Option<ServerClock>, new: ServerClock, now: Instant) -> ServerClock {
    match known {
        Some(known) if now > new.read_at + LATE_CLOCK && now < known.read_at + KEEP_CLOCK => known,
        _ => new,
    }
}

impl Run {
    pub(crate) fn send_heartbeat(&mut self, now: Instant) {
        if self.heartbeat.next_at().is_none_or(|at| now < at) {
            return;
        }
        self.heartbeat.at = now + self.setup.settings.heartbeat;
        let Some((id, session)) = self.sessions.any() else { return };
        self.heartbeat.is_in_flight = true;
        let Listening { listener, is_lost, last_reconnects, .. } = &mut self.listening;
        let reconnects = last_reconnects.update(listener, *is_lost, &self.sessions.outages);
        let rows: Vec<WorkerRow> = self.served.iter().map(|served| self.worker_row(served)).collect();
        let is_local = self.heartbeat.local.is_some();
        let watched = self.heartbeat.watched.filter(|_| !is_local);
        let moments =
            self.served.iter_mut().map(|s| watched.and_then(|clock| s.moments.report(clock))).collect();
        let beat = Beat {
            queues: self.queues(),
            rows,
            moments,
            reconnects,
            reports: self.heartbeat.reports,
            is_local,
        };
        self.sessions.slots[id.slot].recording += 1;
        self.sessions.answers.add(id, async move { beat.send(&session).await });
    }

    fn worker_row(&self, served: &ServedQueue) -> WorkerRow {
        WorkerRow {
            name: self.setup.name.clone(),
            queue: served.queue.name().to_owned(),
            host: crate::worker::host_name(),
            pid: crate::worker::process_id(),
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

    pub(crate) fn reported(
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
                self.heartbeat.watched =
                    clock.map(|new| better_clock(self.heartbeat.watched, new, Instant::now()));
                let mut is_watched = clock.is_some();
                if let Some((local, clock)) = self.heartbeat.local.clone().zip(self.heartbeat.watched) {
                    self.report_locally(&local, clock);
                    is_watched = local.is_watched();
                }
                if is_watched {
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

    /// Gives the dashboard in this process what it would otherwise read from `pgwake.workers`.
    fn report_locally(&mut self, local: &LocalReports, clock: ServerClock) {
        let seen_at = clock.at(Instant::now());
        let started_at = *self.heartbeat.started_at.get_or_insert(seen_at);
        let reconnects = self.listening.last_reconnects.dated(clock);
        let mut reports = Vec::new();
        for served in &self.served {
            let row = WorkerRow { started_at, seen_at, ..self.worker_row(served) };
            reports.push(LocalReport { row, reconnects: reconnects.clone() });
        }
        local.set(reports);
        for served in self.served.iter_mut().filter(|_| local.is_watched()) {
            if let Some(moments) = served.moments.report(clock) {
                let (queue, who) = (served.queue.name().to_owned(), Who::Worker(self.setup.name.clone()));
                self.sink.emit(Message::Moments(Moments { queue, who, moments }));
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_reading_of_the_clock_replaces_only_an_old_one() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let clock = |ms| ServerClock { read_at: at(ms), time: chrono::DateTime::UNIX_EPOCH };
        for (read, now, chosen) in [(500, 501, 500), (3_000, 5_500, 0), (70_000, 72_500, 70_000)] {
            assert_eq!(better_clock(Some(clock(0)), clock(read), at(now)).read_at, at(chosen));
        }
        assert_eq!(better_clock(None, clock(3_000), at(5_500)).read_at, at(3_000));
    }
}
