//! The main loop of the worker.
//!
//! One task owns all state. It sends claims and results to the database sessions, handles the responses, starts
//! handlers, renews leases, and sleeps until there's more to do. Handlers run on their own tasks, outside any
//! transaction, unless a row lock holds their job.

use std::fmt::Display;
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use tokio::sync::watch;
use tokio::task::{JoinError, JoinSet};
use tokio::time::{sleep, sleep_until};

use super::changes::catalog_check::CatalogCheck;
use super::changes::history_check::HistoryCheck;
use super::claiming::budget::Budget;
use super::claiming::outage::Outage;
use super::claiming::suspects::Suspects;
use super::finishing::inflight::{InFlight, Key, time_asleep};
use super::finishing::results::Deferrals;
use super::finishing::unfinished::Unfinished;
use super::policy::{Brake, Refuses};
use super::reporting::heartbeat::{Heartbeat, read_paused};
use super::reporting::stats::Pace;
use super::row_lock::Interruption;
use super::running::handler::{AnyHandler, HandlerError};
use super::running::passwords::{PASSWORDS, Passwords};
use super::running::trial::Trial;
use super::served_queue::ServedQueue;
use super::sessions::{Answer, Outcome, Sessions, stop_patience};
use super::waking::debounce::Debounce;
use super::waking::listening::Listening;
use super::{Ending, Setup, WorkerError};
use crate::model::{DrainEvent, Message, MessageSink, Note, TableEvent, WorkerEvent};
use crate::postgres::{Listener, Session};
use crate::queue::Queue;
use crate::text::counted;

/// Pause before rescanning a queue whose table or due jobs were locked by other sessions.
pub(super) const CONTENDED_PAUSE: Duration = Duration::from_secs(1);

/// Returns [`stop_patience`] after the worker is asked to stop, which gives PostgreSQL time to respond.
async fn stop_timeout(mut stop: watch::Receiver<bool>, grace: Duration) {
    // An error means that the sender is gone, which stops the worker, too.
    let _ = stop.wait_for(|stop| *stop).await;
    sleep(stop_patience(grace)).await;
}

pub(super) struct HandlerResult {
    pub key: Key,
    pub job_type: String,
    pub result: Result<Result<(), HandlerError>, Interruption>,
    pub took: Duration,
}

pub(super) struct Run {
    pub(super) setup: Setup,
    pub(super) handler: Arc<dyn AnyHandler>,
    pub(super) passwords: Passwords,
    pub(super) sink: Arc<dyn MessageSink>,
    pub(super) stop: watch::Receiver<bool>,
    pub(super) sessions: Sessions,
    pub(super) listening: Listening,
    pub(super) heartbeat: Heartbeat,
    pub(super) history: HistoryCheck,
    pub(super) served: Vec<ServedQueue>,
    pub(super) has_hand_written: bool,
    /// The queue that may claim next.
    pub(super) turn: usize,
    pub(super) budget: Budget,
    pub(super) suspects: Suspects,
    pub(super) inflight: InFlight,
    pub(super) tasks: JoinSet<HandlerResult>,
    pub(super) pace: Pace,
    pub(super) deferrals: Deferrals,
    pub(super) unfinished: Unfinished,
    /// How long the machine had been suspended, as of the last check for overdue jobs.
    pub(super) asleep: Duration,
    /// If it runs only one job.
    pub(super) trial: Option<Trial>,
    pub(super) changes: CatalogCheck,
    pub(super) brake: Brake,
    /// When it opens a table again, after a migration.
    pub(super) refuses: Refuses,
    trouble: Option<Trouble>,
}

/// Why the worker can't go on.
struct Trouble {
    queue: usize,
    why: String,
    /// Only if the command has failed, so that another try may help.
    failure: Option<DrainEvent>,
}

impl Run {
    pub(super) async fn prepare(
        setup: Setup,
        handler: Arc<dyn AnyHandler>,
        session: Session,
        queues: Vec<Queue>,
        listener: Arc<Listener>,
        sink: Arc<dyn MessageSink>,
        stop: watch::Receiver<bool>,
    ) -> Self {
        let inflight = InFlight::for_queues(&queues);
        let now = Instant::now();
        let heartbeat = Heartbeat::new(&session, &queues).await;
        let s = setup.settings;
        let deletes_done = s.keep == Some(Duration::ZERO);
        let paused = read_paused(&queues, &session).await;
        let serve = |(queue, paused): (Queue, Option<Vec<String>>)| {
            let mut served = ServedQueue::new(queue, deletes_done, Debounce::new(s.debounce, s.eager));
            served.paused = paused.unwrap_or_default();
            served
        };
        Self {
            sessions: Sessions::new(&setup, session, super::table_words(&queues)),
            passwords: Passwords::of(&setup.conninfo),
            setup,
            handler,
            sink,
            stop,
            listening: Listening::new(listener, s.fallback, now),
            heartbeat,
            history: HistoryCheck { is_due: true, ..HistoryCheck::default() },
            has_hand_written: queues.iter().any(|queue| queue.profile().is_hand_written()),
            served: queues.into_iter().zip(paused).map(serve).collect(),
            turn: 0,
            budget: Budget::new(s.budget, s.budget_window, now),
            suspects: Suspects::default(),
            inflight,
            tasks: JoinSet::new(),
            pace: Pace::default(),
            deferrals: Deferrals::default(),
            unfinished: Unfinished::default(),
            asleep: time_asleep(),
            trial: None,
            changes: CatalogCheck::default(),
            brake: Brake::default(),
            refuses: Refuses::default(),
            trouble: None,
        }
    }

    pub(super) async fn run(mut self) -> Ending {
        let drained = AssertUnwindSafe(self.work()).catch_unwind().await;
        // Shut down even after a panic, because handlers are still running and leases are still held.
        let mut summary = self.shut_down().await;
        if let Err(panic) = drained {
            resume_unwind(panic);
        }
        self.check_history_at_end().await;
        self.check_lost_jobs(&mut summary).await;
        summary.unknown += self.count_jobs_of_lost_claims().await;
        if self.setup.until_empty {
            summary.left = self.count_left(summary.unrecorded).await;
        }
        let has_row_to_show =
            |trouble: &Trouble| matches!(trouble.failure, Some(DrainEvent::FailedWithoutRule(_)));
        if let Some(trial) = self.trial.take()
            && self.trouble.as_ref().is_none_or(has_row_to_show)
        {
            let queues: Vec<&Queue> = self.served.iter().map(|served| &served.queue).collect();
            let session = self.sessions.any().map(|(_, session)| session);
            let report = trial.report(&queues, session.as_deref(), &summary);
            let report = PASSWORDS.scope(self.passwords.clone(), report).await;
            self.sink.emit(Message::Table(TableEvent::Drain(DrainEvent::Tried(report))));
        }
        self.sessions.close().await;
        let done = summary.done.unsigned_abs();
        let trouble = self.trouble.take().map(|trouble| self.report_trouble(trouble, done));
        let failing =
            self.served.iter().find(|s| s.failed_for_good > 0 || s.stats.counters.jobs_failed > 0);
        Ending {
            summary,
            trouble,
            failing_queue: failing.map(|served| served.queue.name().to_owned()),
            may_miss_jobs: false,
        }
    }

    fn report_trouble(&self, Trouble { queue, mut why, failure }: Trouble, done: u64) -> WorkerError {
        // After a refused result, another try would run that job twice.
        if let Some(mut failure) = failure.filter(|_| self.unfinished.refused_jobs() == 0) {
            self.complete_stop(queue, &mut failure);
            if let DrainEvent::KeepsFailing(runs) = &failure {
                for effect in [runs.about_failed_for_good(), runs.about_attempts()].into_iter().flatten() {
                    why += &format!("; {effect}");
                }
            }
            self.sink.emit(Message::Table(TableEvent::Drain(failure)));
        }
        let why = format!(
            "the worker stopped after {}, because {}{}",
            counted(done, "done job"),
            crate::text::clean(&why),
            self.unfinished.about_refused()
        );
        WorkerError::UnfitQueue(self.served[queue].queue.name().to_owned(), why)
    }

    /// Makes the worker stop in an orderly way, and end with an error.
    pub(super) fn stop_with_error(&mut self, at: usize, why: &str) {
        self.trouble.get_or_insert_with(|| Trouble { queue: at, why: why.to_owned(), failure: None });
    }

    pub(super) fn stop_for_command(&mut self, at: usize, why: &str, failure: DrainEvent) {
        self.trouble.get_or_insert_with(|| Trouble {
            queue: at,
            why: why.to_owned(),
            failure: Some(failure),
        });
    }

    pub(super) fn has_trouble(&self) -> bool {
        self.trouble.is_some()
    }

    pub(super) fn note_for_trial(&mut self, error: &dyn Display) {
        if let Some(trial) = &mut self.trial {
            trial.error = Some(error.to_string());
        }
    }

    pub(super) fn emit(&self, event: WorkerEvent) {
        self.sink.emit(Message::Worker(event));
    }

    pub(super) fn warn(&self, at: usize, text: impl Display) {
        self.note(true, format!("{}: {text}", self.served[at].queue.name()));
    }

    pub(super) fn note(&self, warn: bool, text: String) {
        self.sink.emit(Message::Note(Note { warn, text: crate::text::clean(&text) }));
    }

    /// Works until the worker is asked to stop or, with `until_empty`, until no job is due.
    async fn work(&mut self) {
        self.emit(WorkerEvent::Started { name: self.setup.name.clone() });
        self.name_earlier_jobs_at_limit().await;
        while !self.is_stopping() && self.trouble.is_none() {
            self.stop_overdue();
            let (stop, end) = (self.stop.clone(), self.inflight.first_stop);
            let grace = self.setup.settings.grace;
            tokio::select! {
                biased;
                () = self.step(Instant::now()) => {}
                () = stop_timeout(stop, grace) => self.sessions.drop_all(),
                () = sleep_until(end.unwrap_or_else(Instant::now).into()), if end.is_some() => self.sessions.drop_all(),
            }
            if self.trouble.is_some() {
                break;
            }
            if self.setup.until_empty && (self.served.iter().all(|s| s.claims_refused) || self.is_empty()) {
                break;
            }
            if self.trial.as_ref().is_some_and(Trial::has_job) && self.inflight.is_empty() {
                break;
            }
            self.wait().await;
        }
    }

    /// Counts due jobs that the worker leaves behind. Unless it was asked to stop, these are jobs that it couldn't
    /// claim or record, or whose type is unknown or paused. New arrivals count only if the table has to be queried.
    async fn count_left(&self, unrecorded: u64) -> Option<u64> {
        if self.served.iter().any(|s| s.claims_refused) {
            return None;
        }
        let mut at_limit = 0;
        for at in 0..self.served.len() {
            at_limit += self.jobs_at_limit(at).await?.len() as u64;
        }
        if !self.is_stopping()
            && self.served.iter().all(|s| {
                s.unknown_types.is_empty() && s.paused.is_empty() && s.queue.wait_for_first_job().is_none()
            })
        {
            let refused = self.served.iter().map(|s| s.queue.refused_jobs() as u64).sum::<u64>();
            return Some(refused + unrecorded + at_limit);
        }
        if !self.handler.types().is_empty() {
            // Jobs can't be counted by type.
            return None;
        }
        let (_, session) = self.sessions.any()?;
        let mut left = 0;
        for served in &self.served {
            left += super::count_due(&session, &served.queue).await.ok()?.0;
        }
        Some(left.max(at_limit))
    }

    /// Does all work that is due. The caller cancels it if it outlasts a stop request's timeout or a lease.
    async fn step(&mut self, now: Instant) {
        self.sessions.connect_missing(&self.setup, now);
        self.check_history();
        self.follow_tables(now).await;
        // Record results first. After an outage their leases may have expired, so the jobs could be claimed again.
        self.record_results(now);
        self.start_handlers();
        self.renew_leases(now).await;
        self.send_heartbeat(now);
        self.report_drain(now);
        self.begin_scans(now);
        self.send_claims(now).await;
        self.fetch_payload();
        self.start_handlers();
        self.record_results(now);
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
            Some(answer) = self.sessions.answers.0.join_next() => self.take_answer(answer),
            Some(done) = self.tasks.join_next_with_id(), if !self.tasks.is_empty() => self.handlers_ended(done),
            // Only `Ok`: a listener without channels has ended, and would return an error each time.
            Ok(()) = self.listening.state.changed() => self.listen_changed(),
            wake = self.listening.wakes.recv() => self.take_wake_up(wake),
            () = sleep_until(until.into()) => {}
        }
    }

    /// Handles a session's response. Callers must pass the errors of cancelled tasks, too: a `select!` that only
    /// matched `Ok` would stop waiting for all other responses.
    pub(super) fn take_answer(&mut self, joined: Result<Answer, JoinError>) {
        let Ok(Answer { session: id, outcome }) = joined else { return };
        if matches!(outcome, Outcome::Recorded(..) | Outcome::Reported(..)) {
            self.sessions.finish_recording(id);
        }
        match outcome {
            Outcome::Connected(Ok(session)) => {
                if self.sessions.backoff.attempts() > 1 && self.sessions.any().is_none() {
                    self.note(false, "connected again".to_owned());
                }
                self.sessions.connected(id.slot, session);
                self.history.check_soon();
                self.heartbeat.at = Instant::now();
            }
            Outcome::Connected(Err(error)) => {
                self.sessions.connect_failed(id.slot);
                self.note(true, format!("can't connect: {}; trying again", error.details()));
            }
            Outcome::SessionEnded(error) => self.sessions.lost(id, &error),
            Outcome::Reported(report, paused) => self.reported(id, report, paused),
            Outcome::Claimed(sent, took, outcome) => self.claim_answered(id, sent, took, *outcome),
            Outcome::NextDueChecked(check, earliest) => self.next_due_checked(id, &check, earliest),
            Outcome::HistoryRead(point) => self.history_read(point),
            Outcome::ClaimUndone(undone) => self.claim_undone(undone),
            Outcome::PayloadFetched(key, token, payload, session) => {
                self.sessions.for_payloads = session;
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

    fn next_deadline(&self) -> Instant {
        let mut next = self.listening.fallback_at;
        let mut sooner = |at: Option<Instant>| {
            if let Some(at) = at {
                next = next.min(at);
            }
        };
        sooner(self.inflight.next_lease());
        sooner(self.next_record());
        sooner(self.suspects.holds_claims_until(Instant::now()));
        sooner(self.heartbeat.next_at());
        sooner(self.next_drain_report());
        sooner(self.sessions.next_reconnect());
        sooner(self.listening.first_scan_by());
        for served in &self.served {
            sooner(served.debounce.due());
            sooner(served.next_poll());
            sooner(served.outage.as_ref().and_then(Outage::rest_until));
            sooner(served.next_scan().map(|(at, _)| at));
        }
        if self.budget.is_waiting() && self.served.iter().any(|s| s.scan.is_some()) {
            sooner(Some(self.budget.reopens()));
        }
        next
    }

    /// Whether no job is claimed, none is being claimed, and the last scan found none that is due soon.
    fn is_empty(&self) -> bool {
        self.listening.has_scanned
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
