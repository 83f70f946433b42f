//! Claims jobs for the handlers, and finds out whether a queue has more.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::config::WorkerSettings;
use crate::model::{ClaimOutcome, Recovery, ScanReason, Step, Trouble, WorkerEvent};
use crate::postgres::{Backoff, Error, Session};
use crate::queue::{self, Claim, ClaimRequest, ClaimedRow, Job, JobFilter, Mark, NextDue};
use crate::worker::finishing::inflight::{Stage, cleanup_time};
use crate::worker::row_lock::{Taken, Watch, default_time_limit};
use crate::worker::run::{CONTENDED_PAUSE, HandlerResult, Run};
use crate::worker::running::exec::GRACE;
use crate::worker::running::output::TRIAL_OUTPUT;
use crate::worker::running::passwords::PASSWORDS;
use crate::worker::running::row_file::ROW;
use crate::worker::served_queue::ServedQueue;
use crate::worker::sessions::{NextDueCheck, Outcome, SentClaim, SessionId};

/// A job is claimed ahead only if a handler will probably start it within `AHEAD` and within 1/`AHEAD_OF_LEASE` of its
/// lease. Otherwise another worker could start it sooner.
const AHEAD: Duration = Duration::from_secs(1);
const AHEAD_OF_LEASE: u32 = 10;

/// How long claims skip a job type that the handler doesn't know.
const SKIP_TYPE: Duration = Duration::from_secs(300);
const MOST_SKIPPED: usize = 1000;

impl Run {
    /// Sends claims for the queues that are being drained, on all free sessions, so that handlers don't wait for jobs
    /// while there's a backlog.
    pub(crate) async fn send_claims(&mut self, now: Instant) {
        // Opens the next window, even if nothing can be claimed now.
        self.budget.left(now);
        self.claim_suspect(now);
        if self.suspects.holds_claims_until(now).is_some() {
            return;
        }
        while let Some(at) = self.next_queue() {
            if self.session_to_claim(at).is_none() {
                return;
            }
            let requested: usize = self.served.iter().map(ServedQueue::requested_jobs).sum();
            let s = self.setup.settings;
            let room = self.room().saturating_sub(requested);
            // While jobs are waiting for a handler or being claimed, there's time to wait until a whole batch fits.
            let has_stock = requested + self.inflight.waiting() > 0;
            if room == 0 || (has_stock && room < s.batch) {
                return;
            }
            let mut left = self.budget.left(now).saturating_sub(requested as u64);
            if left == 0 && requested == 0 && !self.budget.is_waiting() {
                self.decide_budget(at, now).await;
                left = self.budget.left(now);
            }
            let left = usize::try_from(left).unwrap_or(usize::MAX);
            let queue = &self.served[at].queue;
            let takes_one =
                queue.locks_rows() || queue.may_repeat_ids() || self.served[at].runs_one_at_a_time();
            let batch = if takes_one { 1 } else { s.batch };
            let limit = batch.min(room).min(left).min(self.served[at].claim_limit);
            if limit == 0 {
                return;
            }
            let Some((id, session)) = self.session_to_claim(at) else { return };
            self.turn = at + 1;
            let sent = self.new_claim(at, limit, (!session.is_behind_pooler()).then(|| session.pid()));
            self.send_claim(id, session, sent);
        }
    }

    /// A free session. With a backlog, a claim may also follow another on its session, so that the server doesn't idle
    /// between them. Their answers may be handled in either order, so a worker that runs one job at a time doesn't.
    fn session_to_claim(&self, at: usize) -> Option<(SessionId, Arc<Session>)> {
        let (served, s) = (&self.served[at], self.setup.settings);
        let may_follow = served.has_backlog() && served.claim_limit >= s.batch && s.concurrency > 1;
        self.sessions
            .free_to_claim()
            .or_else(|| self.sessions.free_for_second_claim().filter(|_| may_follow))
    }

    pub(crate) fn send_claim(&mut self, id: SessionId, session: Arc<Session>, sent: SentClaim) {
        self.sessions.slots[id.slot].claiming += 1;
        let served = &mut self.served[sent.queue];
        served.claims.push(sent.clone());
        let queue = served.queue.clone();
        let connections = self.sessions.for_row_locks.clone();
        self.sessions.answers.add(id, async move {
            let outcome = match &sent.suspect {
                Some(job) => queue.claim_by_id(&session, &sent.request, job).await.map(Taken::from),
                None if queue.locks_rows() => Box::pin(connections.claim(&queue, &sent.request)).await,
                None => queue.claim_unsuspected(&session, &sent.request).await.map(Taken::from),
            };
            let took = sent.sent_at.elapsed();
            Outcome::Claimed(sent, took, Box::new(outcome))
        });
    }

    /// The queues take turns, so that a large backlog in one doesn't hold up the others.
    fn next_queue(&self) -> Option<usize> {
        let n = self.served.len();
        (0..n).map(|i| (self.turn + i) % n).find(|i| {
            self.served[*i].can_send_claim() && !self.has_all_locks(*i) && !self.waits_for_turn(*i)
        })
    }

    /// Whether this queue's jobs run one at a time, and such a job is being claimed or hasn't ended. A failure counts
    /// until it's recorded, because that may stop the worker.
    pub(super) fn waits_for_turn(&self, at: usize) -> bool {
        if !self.served[at].runs_one_at_a_time() {
            return false;
        }
        for (other, served) in self.served.iter().enumerate() {
            let is_busy = !served.claims.is_empty()
                || self.inflight.in_queue(other).any(|(_, job)| !matches!(job.stage, Stage::Ended(Ok(()))));
            if is_busy && (other == at || served.is_serial && self.served[at].is_serial) {
                return true;
            }
        }
        false
    }

    /// A job counts until its result is committed, because it has a connection, and the next one mustn't overtake it.
    fn has_all_locks(&self, at: usize) -> bool {
        let queue = &self.served[at].queue;
        let most = if queue.keeps_order() { 1 } else { self.setup.settings.concurrency };
        queue.locks_rows() && self.inflight.in_queue(at).count() >= most
    }

    /// How many more jobs to claim: one per free handler, plus some ahead. Unrecorded results count toward an overall
    /// limit, so that they don't pile up.
    pub(super) fn room(&self) -> usize {
        if let Some(trial) = &self.trial {
            return usize::from(!trial.has_job());
        }
        let s = self.setup.settings;
        let stock = 2 * s.batch * self.sessions.slots.len();
        let time = AHEAD.min(s.lease / AHEAD_OF_LEASE);
        let mut ahead = self.pace.begun_within(time, s.concurrency).min(stock);
        // An application may take a job back at some time after its claim that only its code knows.
        if self.has_hand_written {
            ahead = 0;
        }
        let at_work = self.tasks.len() + self.inflight.waiting();
        let room = (s.concurrency + ahead).saturating_sub(at_work);
        let most = s.concurrency + ahead + 2 * stock;
        room.min(most.saturating_sub(self.inflight.len()))
    }

    fn new_claim(&mut self, at: usize, limit: usize, pid: Option<i32>) -> SentClaim {
        let sent_at = Instant::now();
        let except_ids = self.ids_to_skip(at, sent_at);
        let served = &mut self.served[at];
        let late = served.take_late();
        let (lookback, from, due) = match late {
            Some((from, due)) => (None, from, due),
            None => {
                let (lookback, from) = served.start_claim(sent_at);
                (lookback, from, Vec::new())
            }
        };
        let reason = served.scan.map_or(ScanReason::Fallback, |scan| scan.reason);
        served.unknown_types.retain(|(_, until)| *until > sent_at);
        let types = self.handler.types();
        let is_paused = served.paused.iter().any(String::is_empty);
        let unknown = served.unknown_types.iter().map(|(job_type, _)| job_type);
        let which = JobFilter {
            // An empty list of types matches no job.
            types: if is_paused { Some(Vec::new()) } else { (!types.is_empty()).then(|| types.to_vec()) },
            except: unknown.chain(&served.paused).chain(&served.left_out).cloned().collect(),
            // While large payloads are queued, claim only small jobs, so that they aren't held up.
            only_small: self.inflight.has_large() && !served.queue.keeps_order(),
            except_ids,
        };
        let request = ClaimRequest::new(&self.setup.name, limit, self.setup.settings.lease);
        let mut request = ClaimRequest { from, due, which, only_waiting: lookback.is_none(), ..request };
        if let Some(outage) = &mut served.outage {
            let skipped = outage.begin_claim();
            request.which.except.extend(skipped.types);
            request.which.except_ids.extend(skipped.ids);
            // The jobs that earlier tries have passed over are below the mark.
            request = ClaimRequest { from: Mark::HEAD, due: Vec::new(), only_waiting: false, ..request };
        }
        SentClaim { queue: at, request, pid, reason, sent_at, lookback, suspect: None }
    }

    fn ids_to_skip(&self, at: usize, now: Instant) -> Vec<String> {
        let mut ids = self.inflight.ids_to_skip(at, self.served[at].has_unique_tokens(), now);
        ids.extend(self.suspects.ids_in(at));
        ids.extend_from_slice(&self.served[at].skipped);
        ids
    }

    pub(crate) fn claim_answered(
        &mut self,
        id: SessionId,
        sent: SentClaim,
        took: Duration,
        outcome: Result<Taken, Error>,
    ) {
        self.sessions.finish_claiming(id);
        let served = &mut self.served[sent.queue];
        let Some(open) = served.claims.iter().position(|c| c.request.token == sent.request.token) else {
            return;
        };
        served.claims.swap_remove(open);
        let Taken { mut claim, locks, obstacle } = match outcome {
            Ok(taken) => taken,
            Err(error) => {
                if let (Error::Deadline(_), Some(lookback)) = (&error, sent.lookback) {
                    served.lookback_was_too_slow(lookback, sent.sent_at, took);
                }
                self.claim_failed(id, sent.queue, &error, took);
                if error.is_session_lost() {
                    if matches!(error, Error::Deadline(_)) {
                        self.served[sent.queue].claim_limit = (sent.request.limit / 2).max(1);
                    }
                    self.undo_claim(sent);
                }
                return;
            }
        };
        match &mut served.poll {
            Some(poll) if claim.jobs.is_empty() => poll.found_nothing(took),
            Some(poll) => poll.found_jobs(),
            None => {}
        }
        let (took, taken) = (claim.took, claim.jobs.len() + claim.gave_up as usize + claim.suspects.len());
        self.suspects.add(sent.queue, std::mem::take(&mut claim.suspects), Instant::now());
        self.sessions.backoff = Backoff::default();
        self.budget.spend(claim.jobs.len() as u64);
        if sent.suspect.is_none() {
            served.move_mark(&sent, &claim, taken >= sent.request.limit);
        }
        served.claim_limit = served.claim_limit.saturating_add(1);
        served.claims_refused = false;
        served.refused_since = None;
        served.locked_until = None;
        served.failed_for_good += claim.gave_up;
        let mut has_further_claim = false;
        match (&mut served.outage, claim.jobs.first()) {
            (Some(outage), Some(job)) => outage.begin_try(&job.id, &job.job_type),
            (Some(outage), None) => has_further_claim = outage.miss(),
            (None, _) => {}
        }
        let queue = served.queue.name().to_owned();
        if let Some(obstacle) = served.note_obstacle(obstacle) {
            self.note_for_trial(&obstacle);
            self.warn(sent.queue, obstacle);
        }
        if !claim.refused.is_empty() {
            self.suspect_change(sent.queue);
        }
        for (id, mut loss) in claim.refused.iter().cloned() {
            loss.message = crate::text::clean(&format!("{}; job {id} is skipped", loss.message));
            self.note_for_trial(&loss);
            self.emit(WorkerEvent::ClaimFailed { queue: queue.clone(), loss });
        }
        if claim.gave_up > 0 {
            self.emit(WorkerEvent::Exhausted { queue, jobs: claim.gave_up });
        }
        self.report_recovery(&sent, claim.jobs.len() as u64);
        if let Some(job) = claim.jobs.first().filter(|_| sent.suspect.is_some()) {
            let why = "because its lease has expired before and it may be what kills workers";
            self.warn(sent.queue, format!("running job {} apart from others, {why}", job.id));
        }
        if taken > 0 {
            self.take_jobs(&sent, claim);
        }
        for (id, lock) in locks {
            self.inflight.set_lock(&(sent.queue, id), lock);
        }
        // Claiming again right away only pays off if this claim was at least half full.
        if 2 * taken < sent.request.limit && sent.suspect.is_none() && !has_further_claim {
            self.check_next_due(id, &sent, taken > 0, took);
        }
    }

    fn take_jobs(&mut self, sent: &SentClaim, mut claim: Claim) {
        let at = sent.queue;
        let lease = self.setup.settings.lease;
        let served = &mut self.served[at];
        served.stats.claim.record(claim.took);
        served.is_failing = false;
        let n = claim.jobs.len() as i64;
        let mut reason = sent.reason;
        if let Some(scan) = &mut served.scan {
            if let Some(woken) = scan.woken.take() {
                served.stats.wake.record(sent.sent_at.saturating_duration_since(woken));
            }
            scan.jobs += n as u64;
            scan.retried_empty_claim = false;
            scan.last_claim_was_full = claim.jobs.len() >= sent.request.limit;
            reason = scan.reason;
        }
        *served.stats.counters.found_mut(reason) += n;
        if reason == ScanReason::Fallback {
            let is_timed = |job: &&Job| job.was_scheduled || job.was_expired || !served.expects_wake_ups();
            let timed = claim.jobs.iter().filter(is_timed).count();
            served.stats.counters.found_timed += timed as i64;
        }
        if let Some(first) = claim.jobs.first() {
            // The expiry minus the lease length is the time of the claim, by the server's clock.
            let are_new = claim.jobs.iter().all(|job| !job.was_scheduled && !job.was_expired);
            let claimed_at = if are_new { first.expires.map(|end| end - lease) } else { None };
            served.moments.add(
                Instant::now(),
                Step::Claimed {
                    jobs: n as u64,
                    id: first.id.clone(),
                    job_type: first.job_type.clone(),
                    ms: claim.took.as_secs_f64() * 1e3,
                    reason,
                    waited_ms: claimed_at.map(|at| (Mark::at(at).0 - claim.last_due.0) * 1e3),
                },
            );
            self.report_claim(at, ClaimOutcome::Got, n as u64, claim.took);
        }
        for mut job in claim.jobs {
            job.reason = Some(reason);
            let id = job.id.clone();
            if let Some(earlier) = self.inflight.insert(at, job, sent.sent_at, lease) {
                self.report_lost(at, &id, &earlier, earlier.stage.last_step());
            }
            let ClaimedRow { json, before } = claim.rows.remove(&id).unwrap_or_default();
            if let Some(trial) = &mut self.trial {
                trial.set_job(at, &id, before);
            }
            if let Some(json) = json {
                self.inflight.set_row(&(at, id), json);
            }
        }
    }

    fn report_claim(&mut self, at: usize, outcome: ClaimOutcome, jobs: u64, took: Duration) {
        let served = &mut self.served[at];
        served.stats.counters.claim(outcome);
        let (queue, ms) = (served.queue.name().to_owned(), took.as_secs_f64() * 1000.0);
        self.emit(WorkerEvent::Claim { queue, outcome, jobs, ms });
    }

    /// Starts waiting jobs, as many as may run at once.
    pub(crate) fn start_handlers(&mut self) {
        while self.tasks.len() < self.setup.settings.concurrency {
            let WorkerSettings { lease, grace, .. } = self.setup.settings;
            let watch = self.inflight.next_lock().map(|lock| Watch {
                lock,
                lease,
                time_limit: default_time_limit(self.handler.as_ref()),
                cleanup: cleanup_time(lease) * 5 / 4,
                sink: self.sink.clone(),
            });
            let (handler, tasks) = (&self.handler, &mut self.tasks);
            let started = self.inflight.start_next(|key, job, row| {
                let handler = handler.clone();
                let job_type = job.job_type.clone();
                let run = async move {
                    let began = Instant::now();
                    let result = match watch {
                        Some(watch) => ROW.scope(row, Box::pin(watch.run(handler.as_ref(), job))).await,
                        None => Ok(ROW.scope(row, handler.start(job)).await),
                    };
                    HandlerResult { key, job_type, result, took: began.elapsed() }
                };
                let run = GRACE.scope(grace, run);
                let run = PASSWORDS.scope(self.passwords.clone(), run);
                match &self.trial {
                    Some(trial) => tasks.spawn(TRIAL_OUTPUT.scope(trial.output.clone(), run)),
                    None => tasks.spawn(run),
                }
            });
            if !started {
                return;
            }
        }
    }

    /// Makes claims skip a type that the handler doesn't know.
    pub(crate) fn skip_type(&mut self, at: usize, job_type: String, now: Instant) {
        let unknown = &mut self.served[at].unknown_types;
        if unknown.len() < MOST_SKIPPED && !unknown.iter().any(|(known, _)| *known == job_type) {
            unknown.push((job_type.clone(), now + SKIP_TYPE));
            let why = "because the handler doesn't know this type";
            self.warn(at, format!("leaving jobs of type {job_type} to other workers for 5 minutes, {why}"));
        }
    }

    /// Sends the next-due check after a claim returned few jobs or none: is nothing due, or are the due jobs locked?
    fn check_next_due(&mut self, id: SessionId, sent: &SentClaim, got_jobs: bool, claim_took: Duration) {
        let at = sent.queue;
        let served = &mut self.served[at];
        let Some(scan) = &mut served.scan else { return };
        scan.last_claim_was_full = false;
        // A thorough scan must not end with a claim from the mark.
        if sent.request.from != Mark::HEAD && scan.thorough {
            served.lookbacks.request_head(Instant::now());
        }
        // If another claim is in flight or about to be sent, leave the next-due check to that claim.
        let is_last = served.claims.is_empty() && !served.must_claim_again(Instant::now());
        let Some((id, session)) = self.sessions.slots[id.slot].live().filter(|_| is_last) else {
            if !got_jobs {
                self.report_claim(at, ClaimOutcome::Empty, 0, claim_took);
            }
            return;
        };
        served.checking_next_due = true;
        self.sessions.slots[id.slot].claiming += 1;
        let (from, only_waiting) = served.plan_next_due_check(sent, Instant::now());
        let (queue, which) = (served.queue.clone(), sent.request.which.clone());
        let check = NextDueCheck { queue: at, got_jobs, only_waiting, claim_took, sent_at: Instant::now() };
        self.sessions.answers.add(id, async move {
            let earliest = queue.next_due(&session, from, &which, only_waiting).await;
            Outcome::NextDueChecked(check, earliest)
        });
    }

    /// Ends the scan if no job is due. Postpones the scan if other sessions have locked the due jobs.
    pub(crate) fn next_due_checked(
        &mut self,
        id: SessionId,
        check: &NextDueCheck,
        earliest: Result<NextDue, Error>,
    ) {
        self.sessions.finish_claiming(id);
        let now = Instant::now();
        let served = &mut self.served[check.queue];
        served.checking_next_due = false;
        if let Some(poll) = &mut served.poll {
            poll.found_nothing(now - check.sent_at);
        }
        let (outcome, ended) = match earliest {
            Ok(_) if served.must_claim_again(now) => (ClaimOutcome::Empty, None),
            // More jobs have become due since the claim. The next scan takes them together.
            Ok(NextDue::DueNow) if check.got_jobs => {
                (ClaimOutcome::Got, served.end_scan(Some(Duration::ZERO)))
            }
            // The job may have become due since the claim. Assume it's locked only if a second claim misses it, too.
            Ok(NextDue::DueNow) if served.take_empty_claim_retry() => (ClaimOutcome::Empty, None),
            Ok(NextDue::DueNow) => (ClaimOutcome::Contended, served.postpone_scan(now + CONTENDED_PAUSE)),
            Ok(NextDue::In(pause)) => (ClaimOutcome::Empty, served.end_scan(Some(pause))),
            Ok(NextDue::Nothing) => (ClaimOutcome::Empty, served.end_scan(None)),
            Err(error) => return self.claim_failed(id, check.queue, &error, check.claim_took),
        };
        if !check.got_jobs {
            self.report_claim(check.queue, outcome, 0, check.claim_took);
        }
        let Some(scan) = ended else { return };
        if check.only_waiting {
            let served = &mut self.served[check.queue];
            served.scan_by(served.check_leases_at);
        }
        if scan.jobs == 0 {
            self.served[check.queue].moments.found_nothing(now);
        }
        let queue = self.served[check.queue].queue.name().to_owned();
        self.emit(WorkerEvent::Drained { queue, reason: scan.reason, jobs: scan.jobs });
    }

    /// Reports recovery from a lost listen session, once a claim sent after the reconnect has succeeded on every queue.
    /// Draining the backlog may take much longer.
    fn report_recovery(&mut self, sent: &SentClaim, jobs: u64) {
        let Some(reconnect) = self.listening.reconnect.as_mut().filter(|r| sent.sent_at >= r.back_at)
        else {
            return;
        };
        reconnect.jobs += jobs;
        reconnect.waits_for.retain(|at| *at != sent.queue);
        let Some(reconnect) = self.listening.reconnect.take_if(|r| r.waits_for.is_empty()) else { return };
        let took = reconnect.lost_at.elapsed();
        self.listening.recovery.record(took);
        self.emit(WorkerEvent::Recovered(Recovery {
            phases: reconnect.phases,
            scanned_ms: u64::try_from(took.as_millis()).unwrap_or(u64::MAX),
            jobs: reconnect.jobs,
        }));
        self.heartbeat.at = Instant::now();
    }

    fn claim_failed(&mut self, id: SessionId, at: usize, error: &Error, took: Duration) {
        let served = &mut self.served[at];
        // The failed claim may have been the lookback from the head, so repeat that (rate-limited after a timeout).
        if matches!(error, Error::Deadline(_)) {
            served.lookbacks.request(Instant::now(), true);
        } else {
            served.lookbacks.request_head(Instant::now());
        }
        // The first failure shows up on dashboards at once.
        if !std::mem::replace(&mut served.is_failing, true) {
            self.heartbeat.at = Instant::now();
        }
        served.claims_refused = error.is_lasting();
        if error.needs_new_session() {
            self.sessions.lost(id, error);
        } else {
            let is_locked = error.trouble() == Trouble::Locked;
            let pause = match (is_locked, served.locked_until) {
                // Most locks are short, so wait once more before other queues get the session to themselves.
                (true, None) => Duration::ZERO,
                (true, Some(_)) => CONTENDED_PAUSE,
                (false, _) => self.sessions.backoff.next_pause(),
            };
            let next = Instant::now() + pause;
            served.locked_until = is_locked.then_some(next);
            served.postpone_scan(next);
        }
        self.note_for_trial(error);
        self.note_claim_error(at, error);
        self.report_claim(at, ClaimOutcome::Error, 0, took);
        let queue = self.served[at].queue.name().to_owned();
        self.emit(WorkerEvent::ClaimFailed { queue, loss: error.details() });
    }

    async fn decide_budget(&mut self, at: usize, now: Instant) {
        let Some((id, session)) = self.sessions.any() else { return };
        let median = self.served[at].stats.claim.percentiles(self.budget.age(now)).p50;
        let decided = match queue::read_load(&session).await {
            Ok(load) => self.budget.decide(&load, median, now),
            Err(error) if error.is_session_lost() => return self.sessions.lost(id, &error),
            Err(error) => self.budget.wait(format!("could not read the load: {}", error.details())),
        };
        if let Some(why) = decided {
            self.emit(WorkerEvent::Budget { state: self.budget.state(), why });
        }
    }
}
