//! The main loop of the worker.
//!
//! One task owns all state. It sends claims and results to the database sessions, handles the responses, starts
//! handlers, renews leases, and sleeps until there's more to do. Handlers run on their own tasks, outside any
//! transaction.

use std::fmt::Display;
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use futures_util::future::{join_all, try_join_all};
use tokio::sync::{broadcast, watch};
use tokio::task::{JoinError, JoinSet};
use tokio::time::{sleep, sleep_until, timeout};

use super::budget::Budget;
use super::debounce::Debounce;
use super::handler::{AnyHandler, HandlerError};
use super::history_check::HistoryCheck;
use super::inflight::{InFlight, Key, time_asleep};
use super::results::Deferrals;
use super::served_queue::ServedQueue;
use super::sessions::{Answer, Answers, Outcome, SessionId, SessionSlot};
use super::stats::{CLAIMS_WINDOW, Pace, RECOVERY_WINDOW, Times};
use super::suspects::Suspects;
use super::{Setup, Summary};
use crate::model::{Event, Note, Phases, Sink, VERSION, Wake, WorkerEvent, WorkerRow};
use crate::postgres::{Backoff, Error, ListenState, Listener, Session};
use crate::queue::{self, Queue, ServerClock};

/// How long to wait for a response after the worker has been asked to stop.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

const CLOSE_TIMEOUT: Duration = Duration::from_millis(500);

/// Pause before rescanning a queue whose table or due jobs were locked by other sessions.
pub(super) const CONTENDED_PAUSE: Duration = Duration::from_secs(1);

/// Heartbeat interval while a dashboard shows the workers' steps.
const WATCHED_HEARTBEAT: Duration = Duration::from_millis(500);

/// How long the first scan waits for LISTEN.
pub(super) const LISTEN_PATIENCE: Duration = Duration::from_secs(3);

/// Returns [`ANSWER_TIMEOUT`] after the worker is asked to stop, which gives PostgreSQL time to respond.
async fn stop_timeout(mut stop: watch::Receiver<bool>) {
    // An error means that the sender is gone, which stops the worker, too.
    let _ = stop.wait_for(|stop| *stop).await;
    sleep(ANSWER_TIMEOUT).await;
}

/// The paused types of each queue, if they can be read.
async fn read_paused(queues: &[Queue], session: &Session) -> Vec<Option<Vec<String>>> {
    join_all(queues.iter().map(|queue| async move { queue.paused_types(session).await.ok() })).await
}

pub(super) struct HandlerResult {
    pub key: Key,
    pub job_type: String,
    pub result: Result<(), HandlerError>,
    pub took: Duration,
}

/// Tracks a reconnect of the listen session until a claim has succeeded on every queue.
pub(super) struct Reconnect {
    pub lost_at: Instant,
    pub back_at: Instant,
    pub phases: Phases,
    pub jobs: u64,
    /// Indexes of the queues that have had no successful claim yet.
    pub waits_for: Vec<usize>,
}

pub(super) struct Run {
    pub(super) setup: Setup,
    pub(super) handler: Arc<dyn AnyHandler>,
    pub(super) sink: Arc<dyn Sink>,
    pub(super) stop: watch::Receiver<bool>,
    pub(super) slots: Vec<SessionSlot>,
    pub(super) answers: Answers,
    pub(super) backoff: Backoff,
    pub(super) served: Vec<ServedQueue>,
    pub(super) inflight: InFlight,
    pub(super) tasks: JoinSet<HandlerResult>,
    pub(super) budget: Budget,
    /// Kept so that the listen session stays open.
    _listener: Arc<Listener>,
    pub(super) listen: watch::Receiver<ListenState>,
    pub(super) wakes: broadcast::Receiver<Wake>,
    /// Generation of the listen session at the last startup or reconnect scan.
    pub(super) listen_generation: u64,
    /// The listen session is down, and `reconnects` already counts this outage.
    pub(super) is_listen_lost: bool,
    pub(super) reconnect: Option<Reconnect>,
    pub(super) started: bool,
    /// The queue that may claim next.
    pub(super) turn: usize,
    pub(super) began: Instant,
    pub(super) fallback_at: Instant,
    pub(super) heartbeat_at: Instant,
    /// The server's clock, while a dashboard shows the steps of workers.
    watched: Option<ServerClock>,
    /// Whether the worker writes a row about itself.
    pub(super) reports: bool,
    /// Whether the worker needs a heartbeat, to write its own row or to read the paused job types.
    has_heartbeat: bool,
    pub(super) reconnects: i64,
    pub(super) recovery: Times,
    pub(super) pace: Pace,
    pub(super) deferrals: Deferrals,
    pub(super) suspects: Suspects,
    pub(super) history: HistoryCheck,
    /// The session for large payloads. A running fetch takes it out of this field.
    pub(super) payload_session: Option<Session>,
    /// Finished jobs that could not be recorded.
    pub(super) unrecorded: u64,
    /// Whether a heartbeat is in flight.
    is_reporting: bool,
    /// How long the machine had been suspended, as of the last check for overdue jobs.
    pub(super) asleep: Duration,
}

impl Run {
    pub(super) async fn prepare(
        setup: Setup,
        handler: Arc<dyn AnyHandler>,
        session: Session,
        queues: Vec<Queue>,
        listener: Arc<Listener>,
        sink: Arc<dyn Sink>,
        stop: watch::Receiver<bool>,
    ) -> Self {
        let now = Instant::now();
        // A schema may have no table of workers, or the role may not write it. The worker then runs without a row.
        let reports = queue::has_workers(&session).await.unwrap_or(false);
        let s = setup.settings;
        let deletes_done = s.keep == Some(Duration::ZERO);
        let paused = read_paused(&queues, &session).await;
        let has_pauses = queues.iter().any(|queue| queue.pauses_table().is_some());
        let serve = |(queue, paused): (Queue, Option<Vec<String>>)| {
            let mut served = ServedQueue::new(queue, deletes_done, Debounce::new(s.debounce, s.eager));
            served.paused = paused.unwrap_or_default();
            served
        };
        let slot = |slot| SessionSlot { id: SessionId { slot, serial: 0 }, ..SessionSlot::default() };
        let mut run = Self {
            budget: Budget::new(s.budget, s.budget_window, now),
            listen: listener.state(),
            wakes: listener.wakes(),
            _listener: listener,
            setup,
            handler,
            sink,
            stop,
            slots: (0..s.sessions.max(1)).map(slot).collect(),
            answers: Answers::default(),
            backoff: Backoff::default(),
            served: queues.into_iter().zip(paused).map(serve).collect(),
            inflight: InFlight::default(),
            tasks: JoinSet::new(),
            listen_generation: 0,
            is_listen_lost: false,
            reconnect: None,
            started: false,
            turn: 0,
            began: now,
            fallback_at: now + s.fallback,
            heartbeat_at: now,
            watched: None,
            reports,
            has_heartbeat: reports || has_pauses,
            reconnects: 0,
            recovery: Times::default(),
            pace: Pace::default(),
            deferrals: Deferrals::default(),
            suspects: Suspects::default(),
            history: HistoryCheck::default(),
            payload_session: None,
            unrecorded: 0,
            is_reporting: false,
            asleep: time_asleep(),
        };
        run.connected(0, session);
        run
    }

    pub(super) async fn run(mut self) -> Summary {
        let drained = AssertUnwindSafe(self.work()).catch_unwind().await;
        // Shut down even after a panic, because handlers are still running and leases are still held.
        let mut summary = self.shut_down().await;
        if let Err(panic) = drained {
            resume_unwind(panic);
        }
        if self.setup.until_empty {
            summary.left = self.count_left().await;
        }
        self.close_sessions().await;
        summary
    }

    /// Waits for the sessions to close, because the process may be suspended next. Times out on a dead connection.
    async fn close_sessions(&mut self) {
        // Statements in flight hold a reference to their session.
        self.answers.0.shutdown().await;
        let sessions = self.slots.iter_mut().filter_map(|slot| Arc::into_inner(slot.session.take()?));
        let closed = join_all(sessions.chain(self.payload_session.take()).map(Session::close));
        let _ = timeout(CLOSE_TIMEOUT, closed).await;
    }

    pub(super) fn emit(&self, event: WorkerEvent) {
        self.sink.emit(Event::Worker(event));
    }

    pub(super) fn warn(&self, at: usize, text: impl Display) {
        self.note(true, format!("{}: {text}", self.served[at].queue.name()));
    }

    pub(super) fn note(&self, warn: bool, text: String) {
        self.sink.emit(Event::Note(Note { warn, text: crate::text::clean(&text) }));
    }

    /// Works until the worker is asked to stop or, with `until_empty`, until no job is due.
    async fn work(&mut self) {
        self.emit(WorkerEvent::Started { name: self.setup.name.clone() });
        while !self.is_stopping() {
            self.stop_overdue();
            let (stop, end) = (self.stop.clone(), self.inflight.first_stop);
            tokio::select! {
                biased;
                () = self.step(Instant::now()) => {}
                () = stop_timeout(stop) => self.drop_sessions(),
                () = sleep_until(end.unwrap_or_else(Instant::now).into()), if end.is_some() => self.drop_sessions(),
            }
            if self.setup.until_empty && (self.served.iter().all(|s| s.claims_refused) || self.is_empty()) {
                break;
            }
            self.wait().await;
        }
    }

    /// Counts due jobs that the worker leaves behind. Unless it was asked to stop, these are jobs that it couldn't
    /// claim or record, or whose type is unknown or paused. New arrivals count only if the table has to be queried.
    async fn count_left(&self) -> Option<u64> {
        if self.served.iter().any(|s| s.claims_refused) {
            return None;
        }
        if !self.is_stopping()
            && self.served.iter().all(|s| s.unknown_types.is_empty() && s.paused.is_empty())
        {
            let refused = self.served.iter().map(|s| s.queue.refused_jobs() as u64).sum::<u64>();
            return Some(refused + self.unrecorded);
        }
        if !self.handler.types().is_empty() {
            // Jobs can't be counted by type.
            return None;
        }
        let (_, session) = self.session()?;
        let mut left = 0;
        for served in &self.served {
            left += super::count_due(&session, &served.queue).await.ok()?.0;
        }
        Some(left)
    }

    /// Does all work that is due. The caller cancels it if it outlasts a stop request's timeout or a lease.
    async fn step(&mut self, now: Instant) {
        self.ensure_sessions(now);
        self.check_history();
        // Record results first. After an outage their leases may have expired, so the jobs could be claimed again.
        self.record_results(now);
        self.start_handlers();
        self.renew_leases(now).await;
        self.heartbeat(now);
        self.begin_scans(now);
        self.send_claims(now).await;
        self.fetch_payload();
        self.start_handlers();
        self.record_results(now);
    }

    /// Drops all sessions after a statement got no response in time. That statement's session is unusable, and the
    /// other sessions connect to the same server.
    pub(super) fn drop_sessions(&mut self) {
        for slot in 0..self.slots.len() {
            self.session_lost(self.slots[slot].id, &Error::Deadline(ANSWER_TIMEOUT));
        }
    }

    /// Whether the worker was asked to stop, or every `Stop` handle has been dropped.
    pub(super) fn is_stopping(&self) -> bool {
        *self.stop.borrow() || self.stop.has_changed().is_err()
    }

    async fn wait(&mut self) {
        let until = self.next_deadline();
        tokio::select! {
            biased;
            _ = self.stop.changed() => {}
            Some(answer) = self.answers.0.join_next() => self.take_answer(answer),
            Some(done) = self.tasks.join_next_with_id(), if !self.tasks.is_empty() => self.handlers_ended(done),
            // Only `Ok`: a listener without channels has ended, and would return an error each time.
            Ok(()) = self.listen.changed() => self.listen_changed(),
            wake = self.wakes.recv() => self.take_wake_up(wake),
            () = sleep_until(until.into()) => {}
        }
    }

    /// Handles a session's response. Callers must pass the errors of cancelled tasks, too: a `select!` that only
    /// matched `Ok` would stop waiting for all other responses.
    pub(super) fn take_answer(&mut self, joined: Result<Answer, JoinError>) {
        let Ok(Answer { session: id, outcome }) = joined else { return };
        let slot = &mut self.slots[id.slot];
        if matches!(outcome, Outcome::Recorded(..) | Outcome::Reported(..)) && slot.id == id {
            slot.recording -= 1;
        }
        match outcome {
            Outcome::Connected(Ok(session)) => {
                if self.backoff.attempts() > 1 && self.session().is_none() {
                    self.note(false, "connected again".to_owned());
                }
                self.connected(id.slot, session);
                self.heartbeat_at = Instant::now();
            }
            Outcome::Connected(Err(error)) => {
                slot.connecting = false;
                slot.reconnect_at = Some(Instant::now() + self.backoff.next_pause());
                self.note(true, format!("can't connect: {}; trying again", error.details()));
            }
            Outcome::SessionEnded(error) => self.session_lost(id, &error),
            Outcome::Reported(report, paused) => {
                for (at, paused) in paused.into_iter().enumerate() {
                    let Some(paused) = paused.filter(|now| *now != self.served[at].paused) else {
                        continue;
                    };
                    // Claims find the suspects again, unless they're paused.
                    self.suspects.forget_queue(at);
                    self.served[at].set_paused(paused, Instant::now());
                }
                self.reported(id, report);
            }
            Outcome::Claimed(sent, took, outcome) => self.claim_answered(id, sent, took, outcome),
            Outcome::NextDueChecked(check, earliest) => self.next_due_checked(id, &check, earliest),
            Outcome::HistoryRead(point) => self.history_read(point),
            Outcome::ClaimUndone(queue, jobs) => self.claim_undone(queue, jobs),
            Outcome::PayloadFetched(key, token, payload, session) => {
                self.payload_session = session;
                self.payload_fetched(key, &token, payload);
            }
            Outcome::Recorded(queue, results, Ok(finished)) => {
                self.results_recorded(queue, &results, &finished)
            }
            Outcome::Recorded(queue, results, Err(error)) => {
                self.recording_failed(id, queue, &results, &error)
            }
        }
    }

    fn reported(&mut self, id: SessionId, report: Result<Option<ServerClock>, Error>) {
        self.is_reporting = false;
        match report {
            Ok(clock) => {
                if self.reports {
                    // A successful write proves that the session is healthy.
                    self.backoff = Backoff::default();
                }
                self.watched = clock;
                if clock.is_some() {
                    self.heartbeat_at = self.heartbeat_at.min(Instant::now() + WATCHED_HEARTBEAT);
                }
            }
            Err(error) => {
                if error.needs_new_session() {
                    self.session_lost(id, &error);
                } else {
                    // Wait a full interval: the heartbeat may have been stuck on a lock and held up claims.
                    self.heartbeat_at = Instant::now() + self.setup.settings.heartbeat;
                }
            }
        }
    }

    fn next_deadline(&self) -> Instant {
        let mut next = self.fallback_at;
        let mut sooner = |at: Option<Instant>| {
            if let Some(at) = at {
                next = next.min(at);
            }
        };
        sooner(self.inflight.next_lease());
        sooner(self.next_record());
        sooner(self.suspects.holds_claims_until(Instant::now()));
        sooner((self.has_heartbeat && !self.is_reporting).then_some(self.heartbeat_at));
        for slot in self.slots.iter().filter(|s| s.session.is_none() && !s.connecting) {
            sooner(slot.reconnect_at);
        }
        sooner((!self.started).then(|| self.began + LISTEN_PATIENCE));
        for served in &self.served {
            sooner(served.debounce.due());
            sooner(served.next_scan().map(|(at, _)| at));
        }
        if self.budget.is_waiting() && self.served.iter().any(|s| s.scan.is_some()) {
            sooner(Some(self.budget.reopens()));
        }
        next
    }

    pub(super) fn session(&self) -> Option<(SessionId, Arc<Session>)> {
        self.slots.iter().find_map(SessionSlot::live)
    }

    fn connected(&mut self, at: usize, session: Session) {
        let slot = &mut self.slots[at];
        let id = SessionId { slot: at, serial: slot.id.serial + 1 };
        let ended = session.wait_ended();
        self.history.check_soon();
        *slot = SessionSlot { session: Some(Arc::new(session)), id, ..SessionSlot::default() };
        self.answers.add(id, async move { Outcome::SessionEnded(Error::Statement(ended.await)) });
    }

    pub(super) fn session_lost(&mut self, id: SessionId, error: &Error) {
        let slot = &mut self.slots[id.slot];
        if slot.id != id || slot.session.take().is_none() {
            return;
        }
        log::info!("lost a database session, reconnecting: {}", error.details());
        // The first attempt is made at once. If the new session fails, too, the pauses get longer.
        let first = self.backoff.attempts() == 0;
        let pause = self.backoff.next_pause();
        slot.reconnect_at = Some(Instant::now() + if first { Duration::ZERO } else { pause });
    }

    /// Connects each slot that has no session, once its back-off has elapsed.
    pub(super) fn ensure_sessions(&mut self, now: Instant) {
        for slot in &mut self.slots {
            if slot.session.is_some() || slot.connecting || slot.reconnect_at.is_some_and(|at| at > now) {
                continue;
            }
            slot.connecting = true;
            let (setup, id) = (self.setup.clone(), slot.id);
            self.answers.add(id, async move { Outcome::Connected(super::connect(&setup).await) });
        }
    }

    pub(super) fn heartbeat(&mut self, now: Instant) {
        // Only one heartbeat at a time: it may wait for a lock, and results queue up behind it.
        if !self.has_heartbeat || self.is_reporting || now < self.heartbeat_at {
            return;
        }
        self.heartbeat_at = now + self.setup.settings.heartbeat;
        let Some((id, session)) = self.session() else { return };
        self.is_reporting = true;
        let rows: Vec<WorkerRow> = self.served.iter().map(|served| self.worker_row(served)).collect();
        let moments =
            self.served.iter_mut().map(|s| self.watched.and_then(|clock| s.moments.report(clock)));
        let reports: Vec<_> = rows.into_iter().zip(moments).filter(|_| self.reports).collect();
        let queues = self.queues();
        self.slots[id.slot].recording += 1;
        self.answers.add(id, async move {
            let report = async {
                // Pipeline the writes, because this session records no results until they finish.
                try_join_all(reports.iter().map(async |(row, moments)| {
                    queue::upsert_worker(&session, row).await?;
                    match moments {
                        Some(moments) => queue::write_steps(&session, &row.name, &row.queue, moments).await,
                        None => Ok(()),
                    }
                }))
                .await?;
                queue::ask_for_watchers(&session).await
            };
            let report = report.await;
            let is_lost = report.as_ref().is_err_and(Error::is_session_lost);
            let paused = if is_lost { Vec::new() } else { read_paused(&queues, &session).await };
            Outcome::Reported(report, paused)
        });
    }

    fn worker_row(&self, served: &ServedQueue) -> WorkerRow {
        WorkerRow {
            name: self.setup.name.clone(),
            queue: served.queue.name().to_owned(),
            host: super::host_name(),
            pid: super::process_id(),
            version: VERSION.to_owned(),
            counters: served.stats.counters,
            reconnects: self.reconnects,
            recovery: self.recovery.percentiles(RECOVERY_WINDOW),
            wake_latency: served.stats.wake.percentiles(CLAIMS_WINDOW),
            claim: served.stats.claim.percentiles(CLAIMS_WINDOW),
            budget: self.budget.state(),
            types: self.handler.types().to_vec(),
            // The server fills in the remaining fields.
            ..WorkerRow::default()
        }
    }

    /// Whether no job is claimed, none is being claimed, and the last scan found none that is due soon.
    fn is_empty(&self) -> bool {
        self.started
            && self.inflight.is_empty()
            && self.suspects.is_empty()
            && !self.has_open_claims()
            && self.served.iter().filter(|s| !s.claims_refused).all(|s| {
                s.scan.is_none()
                    && !s.unfinished
                    && s.next_scan().is_none_or(|(at, _)| at > Instant::now() + CONTENDED_PAUSE)
            })
    }
}
