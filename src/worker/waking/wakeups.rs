//! Begins scans: at the start, after a wake-up, after the fallback interval, and when the listen session is back.

use std::time::Instant;

use tokio::sync::broadcast::error::{RecvError, TryRecvError};

use super::listening::Reconnect;
use crate::model::{ScanReason, Step, Wake};
use crate::postgres::ListenState;
use crate::worker::run::Run;
use crate::worker::served_queue::fallback_pause;

impl Run {
    /// Handles a wake-up. All queues get scanned, but only queues on its channel count the scan as a notify scan.
    pub(crate) fn take_wake_up(&mut self, wake: Result<Wake, RecvError>) {
        let now = Instant::now();
        let wake = match wake {
            Ok(wake) => Some(wake),
            // Some wake-ups were dropped, on any of the channels.
            Err(RecvError::Lagged(_)) => None,
            Err(RecvError::Closed) => return,
        };
        for served in &mut self.served {
            if served.queue.channel().is_none() {
                continue;
            }
            if let Some(wake) = &wake {
                if served.queue.channels().all(|own| wake.channel != own) {
                    continue;
                }
                served.stats.counters.wakeups += i64::try_from(wake.count).unwrap_or(i64::MAX);
                served.moments.add(now, Step::Heard(wake.count));
            }
            served.wake_up(wake.as_ref(), now);
        }
    }

    pub(crate) fn listen_changed(&mut self) {
        let state = self.listening.state.borrow_and_update().clone();
        match state {
            ListenState::Up { generation, lost_at, phases, .. }
                if generation > self.listening.generation =>
            {
                // After two reconnects in quick succession, only the latest generation is seen here.
                if self.listening.generation > 0 {
                    let lost = i64::try_from(generation - self.listening.generation).unwrap_or(i64::MAX);
                    self.listening.reconnects += lost - i64::from(self.listening.is_lost);
                }
                self.listening.is_lost = false;
                self.listening.generation = generation;
                let reason =
                    if self.listening.has_scanned { ScanReason::Reconnect } else { ScanReason::Startup };
                if let (true, Some(lost_at)) = (self.listening.has_scanned, lost_at) {
                    let waits_for = (0..self.served.len()).collect();
                    let back_at = Instant::now();
                    self.listening.reconnect =
                        Some(Reconnect { lost_at, back_at, phases, jobs: 0, waits_for });
                }
                self.scan_all(reason, Instant::now());
            }
            // Every failed reconnect attempt reports `Down` again, so count only the first.
            ListenState::Down if self.listening.generation > 0 && !self.listening.is_lost => {
                self.listening.is_lost = true;
                self.listening.reconnects += 1;
            }
            _ => {}
        }
    }

    fn scan_all(&mut self, reason: ScanReason, now: Instant) {
        self.listening.has_scanned = true;
        self.history.check_soon();
        self.listening.fallback_at = now + fallback_pause(self.setup.settings.fallback, fastrand::f64());
        for served in &mut self.served {
            if reason == ScanReason::Fallback && served.next_poll().is_some() {
                continue;
            }
            served.note_scan_start(reason, now);
            served.begin_thorough_scan(reason, now);
        }
    }

    pub(crate) fn begin_scans(&mut self, now: Instant) {
        if !self.listening.has_scanned {
            // LISTEN comes first, so that no job is missed. Without it, fallback scans find the jobs.
            let state = self.listening.state.borrow_and_update().clone();
            match state {
                ListenState::Up { generation, .. } => {
                    self.listening.generation = generation;
                    self.scan_all(ScanReason::Startup, now);
                }
                ListenState::Starting if self.listening.first_scan_by().is_some_and(|at| now < at) => {
                    return;
                }
                _ => self.scan_all(ScanReason::Startup, now),
            }
        }
        // Reads wake-ups that have arrived. Otherwise their jobs would count as found by a fallback scan.
        loop {
            match self.listening.wakes.try_recv() {
                Ok(wake) => self.take_wake_up(Ok(wake)),
                Err(TryRecvError::Lagged(n)) => self.take_wake_up(Err(RecvError::Lagged(n))),
                Err(_) => break,
            }
        }
        if now >= self.listening.fallback_at {
            self.scan_all(ScanReason::Fallback, now);
        }
        if self.served.iter().any(|s| s.debounce.is_due(now)) {
            // A wake-up scans all queues, so the next fallback scan can wait. But if claims from the head are slow,
            // only a fallback scan is guaranteed to send one.
            if !self.served.iter().any(|served| served.lookbacks.is_head_slow()) {
                self.listening.fallback_at =
                    now + fallback_pause(self.setup.settings.fallback, fastrand::f64());
            }
            for served in &mut self.served {
                if served.debounce.is_due(now) {
                    served.note_scan_start(ScanReason::Notify, now);
                }
                served.begin_scan(ScanReason::Fallback, now);
            }
        }
        for served in &mut self.served {
            let has_rested = served.outage.as_mut().is_some_and(|outage| outage.wake(now));
            if has_rested || served.next_poll().is_some_and(|at| at <= now) {
                served.note_scan_start(ScanReason::Fallback, now);
                served.begin_thorough_scan(ScanReason::Fallback, now);
            }
            if let Some((_, reason)) = served.next_scan().filter(|(at, _)| *at <= now) {
                // A timed scan with any other reason only follows up on an earlier scan.
                if reason == ScanReason::Fallback {
                    served.note_scan_start(reason, now);
                }
                served.begin_scan(reason, now);
            }
        }
    }
}
