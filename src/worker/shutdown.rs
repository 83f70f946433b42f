//! Stops the worker: jobs may finish within the grace time, and the rest is given back.

use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};

use super::Summary;
use super::finishing::inflight::{RETRY_PAUSE, Stage};
use super::finishing::unfinished::name;
use super::run::Run;
use super::sessions::stop_patience;
use crate::model::{AwaitedJobs, DrainEvent, Message, TableEvent, WorkerEvent};
use crate::postgres::Error;
use crate::queue::{self, Giveback};
use crate::text::{counted, time_text};

/// How many times shutdown tries to give back unfinished jobs whose rows other sessions have locked.
const TRIES: usize = 5;

impl Run {
    /// Ends the worker, which has already stopped claiming.
    pub(super) async fn shut_down(&mut self) -> Summary {
        let mut given_back = self.finish_within_grace().await;
        self.record_last_results().await;
        // Processes that handlers have started must exit before another worker can get their jobs.
        self.tasks.shutdown().await;
        self.handler.wait_for_leftovers().await;
        given_back += self.give_back_all().await;
        let ended = (0..self.served.len()).flat_map(|at| self.inflight.in_queue(at));
        let mut ended: Vec<String> =
            ended.filter(|(_, job)| job.stage.has_ended()).map(|(id, _)| id.to_owned()).collect();
        let kept_results = ended.len();
        ended.extend_from_slice(self.unfinished.given_back());
        if !ended.is_empty() {
            self.note(
                true,
                format!("could not record the results of {}, which will run again", name(&ended)),
            );
        }
        let unrecorded = ended.len() as u64 + self.unfinished.refused_jobs();
        if let Some((_, session)) = self.sessions.any().filter(|_| self.heartbeat.reports) {
            let (host, pid) = (super::host_name(), super::process_id());
            let deleted = queue::delete_worker(&session, &self.setup.name, &host, pid);
            let _ = timeout(stop_patience(self.setup.settings.grace), deleted).await;
        }
        if let Some(local) = &self.heartbeat.local {
            local.set(Vec::new());
        }
        self.report_drain_totals();
        self.emit(WorkerEvent::Stopped { given_back, trouble: None });
        // A drain can't leave the jobs that it couldn't give back to a next worker.
        let kept = self.inflight.len().saturating_sub(kept_results) as u64;
        let unknown = if self.setup.until_empty || self.inflight.has_endless_lease() { kept } else { 0 };
        let mut summary = Summary { given_back, unrecorded, unknown, ..Summary::default() };
        for served in &self.served {
            let c = &served.stats.counters;
            summary.done += c.jobs_done;
            summary.failed += c.jobs_failed;
            summary.failed_for_good += served.failed_for_good;
            summary.lost += c.jobs_lost;
            summary.deferred += c.jobs_deferred;
        }
        summary
    }

    /// Gives back jobs that haven't started, and waits for the others until the grace time is over or the worker is
    /// asked to stop again. Returns how many were given back.
    async fn finish_within_grace(&mut self) -> u64 {
        let grace = self.setup.settings.grace;
        let mut end = Instant::now() + grace;
        let mut given_back = 0;
        // A worker that stops by itself hasn't been asked yet.
        let mut was_asked = *self.stop.borrow_and_update();
        let mut awaited = 0;
        loop {
            let now = Instant::now();
            self.sessions.connect_missing(&self.setup, now);
            self.record_results(now);
            self.send_heartbeat(now);
            self.stop_overdue();
            if timeout(self.answer_timeout(), self.renew_leases(now)).await.is_err() {
                self.sessions.drop_all();
                // The wait may have ended at a lease's deadline.
                self.stop_overdue();
            }
            // Jobs can't be given back without a session. A new one may open within the grace time.
            if self.sessions.any().is_some() {
                given_back += self.give_back(Stage::is_unstarted).await.0;
            }
            // Wait only `stop_patience` for a claim's response, not the whole grace time.
            if end.saturating_duration_since(now) + stop_patience(grace) < grace {
                self.undo_claims();
            }
            if self.stop.has_changed().is_ok_and(|again| again) {
                self.stop.mark_unchanged();
                if std::mem::replace(&mut was_asked, true) {
                    end = Instant::now();
                }
            }
            let left = end.saturating_duration_since(Instant::now());
            // A claim in flight may still return jobs, which must be given back, too.
            let is_claiming = self.served.iter().any(|served| !served.claims.is_empty());
            let is_unstarted = |at| self.inflight.in_queue(at).all(|(_, job)| job.stage.is_unstarted());
            let can_end = self.inflight.is_empty() || self.sessions.any().is_some();
            let is_idle = !is_claiming && can_end && (0..self.served.len()).all(is_unstarted);
            if is_idle || left.is_zero() {
                return given_back;
            }
            if self.tasks.len() != awaited {
                self.report_awaited(left, awaited == 0);
                awaited = self.tasks.len();
            }
            self.wait_for_end(left.min(RETRY_PAUSE)).await;
        }
    }

    /// Says which jobs the worker waits for. The log gets that only once.
    fn report_awaited(&self, left: Duration, is_first: bool) {
        let jobs = (0..self.served.len()).flat_map(|at| self.inflight.in_queue(at));
        let running = jobs.filter(|(_, job)| matches!(job.stage, Stage::Running(_))).map(|(id, _)| id);
        let Some(first) = running.min_by(|a, b| queue::compare_ids(a, b)) else { return };
        let left_ms = u64::try_from(left.as_millis()).unwrap_or(u64::MAX);
        let awaited = AwaitedJobs { jobs: self.tasks.len() as u64, first: first.to_owned(), left_ms };
        if is_first {
            let grace = time_text(self.setup.settings.grace);
            self.note(false, format!("stopping: waiting up to {grace} for {}", awaited.name()));
        }
        self.sink.emit(Message::Table(TableEvent::Drain(DrainEvent::Waits(awaited))));
    }

    /// Records finished jobs, because they would run again if they were given back.
    async fn record_last_results(&mut self) {
        self.record_results(Instant::now() + RETRY_PAUSE);
        self.wait_for_untraceable_claims().await;
        self.undo_claims();
        let end = Instant::now() + self.answer_timeout();
        while self.has_open_claims()
            || self.inflight.is_recording_under_lock()
            || self.sessions.slots.iter().any(|s| s.session.is_some() && s.recording > 0)
        {
            let left = end.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return;
            }
            self.wait_for_end(left).await;
            self.record_results(Instant::now() + RETRY_PAUSE);
        }
    }

    /// In a table without holder and token, only a claim's response says which jobs to give back.
    async fn wait_for_untraceable_claims(&mut self) {
        let end = Instant::now() + self.answer_timeout();
        while self
            .served
            .iter()
            .any(|served| !served.claims.is_empty() && !served.queue.finds_lost_claims())
        {
            let Some(left) = end.checked_duration_since(Instant::now()) else { return };
            self.wait_for_end(left).await;
        }
    }

    /// How long to wait for a response. While handlers run, the wait ends by the earliest lease deadline.
    fn answer_timeout(&mut self) -> Duration {
        self.inflight.update_deadlines();
        let patience = stop_patience(self.setup.settings.grace);
        let left = |end: Instant| end.saturating_duration_since(Instant::now());
        self.inflight
            .first_stop
            .filter(|_| !self.tasks.is_empty())
            .map_or(patience, |end| left(end).min(patience))
    }

    /// Waits up to `pause` for a response to arrive or a handler to finish.
    async fn wait_for_end(&mut self, pause: Duration) {
        tokio::select! {
            biased;
            Some(answer) = self.sessions.answers.0.join_next() => self.take_answer(answer),
            Some(done) = self.tasks.join_next_with_id(), if !self.tasks.is_empty() => self.handlers_ended(done),
            () = sleep(pause) => {}
        }
    }

    /// Gives jobs back to the queues. An attempt that never began doesn't count. Returns the number given back and the
    /// last error. Jobs that couldn't be given back stay in flight, because a row or table lock may be brief.
    async fn give_back(&mut self, which: impl Fn(&Stage) -> bool) -> (u64, Option<Error>) {
        let (mut given_back, mut failure) = (0, None);
        for at in 0..self.served.len() {
            let jobs = self.inflight.in_queue(at).filter(|(_, job)| which(&job.stage));
            let rest: Vec<Giveback> = jobs
                .map(|(id, job)| {
                    // If it was the last attempt and counted, an application's workers might never take the job.
                    let started =
                        !job.stage.is_unstarted() && !self.served[at].queue.profile().is_hand_written();
                    Giveback { id: id.to_owned(), token: job.token.clone(), started }
                })
                .collect();
            if self.served[at].queue.locks_rows() {
                given_back += self.unlock(at, rest);
                continue;
            }
            let Some((id, session)) = self.sessions.any().filter(|_| !rest.is_empty()) else { continue };
            let queue = self.served[at].queue.clone();
            let longest = self.answer_timeout();
            let given = timeout(longest, queue.give_back(&session, &rest)).await;
            let outcome = match given.unwrap_or(Err(Error::Deadline(longest))) {
                Ok(outcome) => outcome,
                Err(error) => {
                    if error.is_session_lost() {
                        self.sessions.lost(id, &error);
                    }
                    failure = Some(error);
                    continue;
                }
            };
            let is_kept = |id: &String| {
                outcome.busy.contains(id) || outcome.refused.iter().any(|(other, _)| other == id)
            };
            for id in &outcome.recorded {
                if self.inflight.get(&(at, id.clone())).is_some_and(|job| job.stage.has_ended()) {
                    self.unfinished.note_given_back(id);
                }
            }
            for job in rest.into_iter().filter(|job| !is_kept(&job.id)) {
                self.inflight.remove(&(at, job.id));
            }
            given_back += outcome.recorded.len() as u64;
            if !outcome.recorded.is_empty() {
                let _ = timeout(self.answer_timeout(), queue.wake(&session)).await;
            }
        }
        (given_back, failure)
    }

    /// Gives back jobs that only a row lock holds, and returns their number.
    fn unlock(&mut self, at: usize, jobs: Vec<Giveback>) -> u64 {
        for Giveback { id, .. } in &jobs {
            if self.inflight.remove(&(at, id.clone())).is_some_and(|job| job.stage.has_ended()) {
                self.unfinished.note_given_back(id);
            }
        }
        jobs.len() as u64
    }

    async fn give_back_all(&mut self) -> u64 {
        let mut all = 0;
        let is_connected = self.sessions.any().is_some();
        let mut why = if is_connected { "their rows are locked" } else { "no connection" }.to_owned();
        for _ in 0..TRIES {
            let (given_back, failure) = self.give_back(|_| true).await;
            all += given_back;
            if let Some(error) = failure {
                why = error.details().to_string();
            }
            if self.inflight.is_empty() || self.sessions.any().is_none() {
                break;
            }
            sleep(RETRY_PAUSE / 5).await;
        }
        if !self.inflight.is_empty() {
            let jobs = counted(self.inflight.len() as u64, "job");
            let end = if self.inflight.has_endless_lease() {
                "somebody releases them"
            } else {
                "the leases expire"
            };
            self.note(true, format!("{jobs} kept until {end}: {why}"));
        }
        all
    }
}
