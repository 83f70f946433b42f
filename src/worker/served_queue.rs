//! A worker's state for one queue: the running scan, the next scan and the mark. A scan claims jobs until none is due.
//!
//! * Due order: jobs sorted by due time, oldest first. The head is the start of this order.
//! * Mark: a due time below which all jobs have probably been claimed. Most claims start at the mark, which is fast
//!   because it skips the dead index entries of finished jobs.
//! * Late commit: a transaction that commits long after its jobs were due, so the jobs appear below the mark.
//! * Lookback: a claim that also catches expired leases and late commits. See `lookbacks.rs`.
//! * Next-due check: a query for when the next job is due. It follows a claim that returned few jobs or none.

use std::time::{Duration, Instant};

use super::claiming::outage::Outage;
use super::finishing::drain_tally::DrainTally;
use super::finishing::streaks::Streaks;
use super::reporting::stats::Stats;
use super::reporting::steps::Moments;
use super::sessions::SentClaim;
use super::waking::debounce::Debounce;
use super::waking::lookbacks::Lookbacks;
use super::waking::poll::Poll;
use crate::model::{ScanReason, Step, Wake};
use crate::queue::{Claim, Mark, Queue};

/// The mark trails the last claimed due time by this much, because concurrent producers don't commit in due order.
const SLACK: Duration = Duration::from_secs(2);
/// An old snapshot makes it slow to find the next lease expiry. Next-due checks then look for it at most this often.
const LEASES_EVERY: Duration = Duration::from_secs(2);
/// Maximum number of announced due times to keep between two claims. A transaction usually announces one.
const MOST_DUE_TIMES: usize = 10_000;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Scan {
    pub reason: ScanReason,
    pub jobs: u64,
    /// When this scan's first wake-up arrived. The first claim that gets jobs consumes it to measure wake-up latency.
    pub woken: Option<Instant>,
    /// A claim came back empty although a job was due. The job arrived just after the claim, or is locked.
    pub retried_empty_claim: bool,
    /// The scan must end with a claim from the head, to find jobs that no wake-up announced.
    pub thorough: bool,
    /// The last claim reached its limit, so concurrent claims are worthwhile.
    pub last_claim_was_full: bool,
    /// The scan must claim again, for example because a wake-up arrived after the last claim was sent.
    pub again: bool,
    /// The next claim starts at the mark, even if a lookback is due.
    start_at_mark: bool,
}

#[derive(Debug)]
pub(super) struct ServedQueue {
    pub queue: Queue,
    pub stats: Stats,
    pub moments: Moments,
    pub scan: Option<Scan>,
    pub debounce: Debounce,
    /// Takes the place of the fallback scan until a wake-up is heard.
    pub poll: Option<Poll>,
    /// When the next scan begins without a wake-up, and why.
    timed_scan: Option<(Instant, ScanReason)>,
    /// The last scan stopped while jobs may have been due.
    pub unfinished: bool,
    /// Claims in flight.
    pub claims: Vec<SentClaim>,
    /// Number of claims that are being undone because their response was lost.
    pub undoing: usize,
    /// Maximum number of jobs per claim. Reduced after a claim times out.
    pub claim_limit: usize,
    /// Types that the handler doesn't know, and until when claims skip them.
    pub unknown_types: Vec<(String, Instant)>,
    /// Job types that a user has paused. An empty string means the whole queue.
    pub paused: Vec<String>,
    pub are_pauses_cut: bool,
    pub checking_next_due: bool,
    /// The last claim failed.
    pub is_failing: bool,
    /// Set when a claim finds the table locked. No scan starts before this time, since it would stall other queues.
    pub locked_until: Option<Instant>,
    /// PostgreSQL refuses claims with an error that retrying won't fix.
    pub claims_refused: bool,
    /// Since when the server refuses claims for another reason than a missing grant.
    pub refused_since: Option<Instant>,
    /// The same for results.
    pub results_fail_since: Option<Instant>,
    /// Whether to delete jobs as soon as they are done. Turned off if PostgreSQL refuses the delete.
    pub deletes_done: bool,
    /// Ids that a person wants left alone.
    pub skipped: Vec<String>,
    /// Jobs that are skipped if they fail once more.
    pub on_last_try: Vec<String>,
    pub streaks: Streaks,
    /// Only in a service, while it pauses.
    pub outage: Option<Outage>,
    /// The jobs that this worker has left without a further attempt.
    pub failed_for_good: u64,
    /// Whether its jobs run one at a time, whatever `concurrency` is.
    pub is_serial: bool,
    /// Only in a drain.
    pub tally: Option<DrainTally>,
    /// Types that a person wants left alone.
    pub left_out: Vec<String>,
    /// Why the last claims got no row lock, and how many in a row had that reason.
    obstacle: Option<String>,
    claims_at_obstacle: u32,
    mark: Mark,
    pub lookbacks: Lookbacks,
    /// Slow next-due checks skip lease expiries until this time.
    pub(super) check_leases_at: Instant,
    /// Due times that wake-ups have announced since the last claim.
    announced: Vec<f64>,
    /// `announced` is incomplete: a wake-up lacked due times or was dropped, or the list was full.
    is_due_unknown: bool,
}

impl ServedQueue {
    pub(super) fn new(queue: Queue, deletes_done: bool, debounce: Debounce) -> Self {
        Self {
            queue,
            stats: Stats::default(),
            moments: Moments::default(),
            scan: None,
            debounce,
            poll: None,
            timed_scan: None,
            unfinished: false,
            claims: Vec::new(),
            undoing: 0,
            claim_limit: usize::MAX,
            unknown_types: Vec::new(),
            paused: Vec::new(),
            are_pauses_cut: false,
            checking_next_due: false,
            is_failing: false,
            locked_until: None,
            claims_refused: false,
            refused_since: None,
            results_fail_since: None,
            deletes_done,
            skipped: Vec::new(),
            on_last_try: Vec::new(),
            streaks: Streaks::default(),
            outage: None,
            failed_for_good: 0,
            is_serial: false,
            tally: None,
            left_out: Vec::new(),
            obstacle: None,
            claims_at_obstacle: 0,
            mark: Mark::HEAD,
            lookbacks: Lookbacks::new(Instant::now()),
            check_leases_at: Instant::now(),
            announced: Vec::new(),
            is_due_unknown: false,
        }
    }

    /// Begins a scan unless the table is locked. A running scan claims again and keeps the `stronger` reason.
    ///
    /// A fallback scan counts as a notify scan if a wake-up is pending, because that wake-up announced the jobs.
    /// If it resumes a postponed scan, it has that scan's reason.
    pub(super) fn begin_scan(&mut self, reason: ScanReason, now: Instant) {
        if let Some(poll) = &mut self.poll {
            poll.next_at = None;
        }
        let woken = self.debounce.scanned(now);
        let postponed = self.timed_scan.filter(|_| self.unfinished).map(|(_, reason)| reason);
        let reason = match (reason, woken) {
            (ScanReason::Fallback, Some(_)) => ScanReason::Notify,
            (ScanReason::Fallback, None) => postponed.unwrap_or(reason),
            _ => reason,
        };
        if self.locked_until.is_some_and(|until| now < until) {
            if let Some((_, next)) = &mut self.timed_scan {
                *next = stronger(*next, reason);
            }
            return;
        }
        self.timed_scan = None;
        self.unfinished = false;
        // Look for late commits only if some due times are unknown, or if looking is cheap.
        let is_worth_it = std::mem::take(&mut self.is_due_unknown) || !self.lookbacks.is_head_slow();
        self.lookbacks.request(now, is_worth_it);
        match &mut self.scan {
            None => {
                let start_at_mark = self.lookbacks.is_head_slow();
                self.scan = Some(Scan { reason, woken, start_at_mark, ..Scan::default() });
            }
            Some(scan) => {
                scan.again = true;
                scan.reason = stronger(scan.reason, reason);
            }
        }
    }

    /// Records the start of a scan as a step for dashboards, unless a scan is already running.
    pub(super) fn note_scan_start(&mut self, reason: ScanReason, now: Instant) {
        if self.scan.is_none() {
            self.moments.add(now, Step::Looked(reason));
        }
    }

    pub(super) fn begin_thorough_scan(&mut self, reason: ScanReason, now: Instant) {
        self.begin_scan(reason, now);
        self.lookbacks.request_head(now);
        if let Some(scan) = &mut self.scan {
            scan.thorough = true;
            if scan.reason == ScanReason::Fallback && self.lookbacks.is_head_bearable() {
                // The claim from the head finds whatever a claim from the mark would.
                scan.start_at_mark = false;
            }
        }
    }

    /// Forgets positions and ids after the table's history has changed, and scans it from the head.
    pub(super) fn start_over(&mut self, now: Instant) {
        self.mark = Mark::HEAD;
        self.lookbacks = Lookbacks::new(now);
        self.queue.forget_refused();
        self.begin_thorough_scan(ScanReason::Reconnect, now);
    }

    /// Whether every claim gets a token that no other claim has.
    pub(super) fn has_unique_tokens(&self) -> bool {
        self.queue.has_token_column() && !self.queue.may_repeat_ids()
    }

    /// Replaces the list of paused job types. Resuming starts a thorough scan, since the jobs may be below the mark.
    pub(super) fn set_paused(&mut self, paused: Vec<String>, now: Instant) {
        let is_resumed = self.paused.iter().any(|job_type| !paused.contains(job_type));
        self.paused = paused;
        if is_resumed {
            self.begin_thorough_scan(ScanReason::Notify, now);
        }
    }

    /// Whether the last claim was full, so that more jobs are about to come.
    pub(super) fn has_backlog(&self) -> bool {
        self.scan.is_some_and(|scan| scan.last_claim_was_full)
    }

    /// The most jobs that the claims in flight can return.
    pub(super) fn requested_jobs(&self) -> usize {
        self.claims.iter().map(|claim| claim.request.limit).sum()
    }

    /// Whether another claim may be sent now. Concurrent claims only pay off if the last claim was full. They also need
    /// a token column: without it, the jobs of a lost claim look like the jobs of another claim.
    pub(super) fn can_send_claim(&self) -> bool {
        let Some(scan) = self.scan.filter(|_| !self.checking_next_due) else { return false };
        (self.claims.is_empty() || scan.last_claim_was_full)
            && self.allows_another_claim()
            && self.outage.as_ref().is_none_or(Outage::allows_claim)
    }

    pub(super) fn runs_one_at_a_time(&self) -> bool {
        self.is_serial || self.outage.is_some()
    }

    pub(super) fn allows_another_claim(&self) -> bool {
        self.has_unique_tokens() || self.claims.is_empty() && self.undoing == 0
    }

    /// Whether the scan has to claim again, regardless of what the last claim returned.
    pub(super) fn must_claim_again(&self, now: Instant) -> bool {
        self.scan.is_some_and(|scan| scan.again) || self.lookbacks.next_at().is_some_and(|at| at <= now)
    }

    /// Empties `announced`. Returns the due times below the mark (late commits), with the earliest as the claim's start.
    /// The caller sends a claim for just these due times, and a normal claim follows.
    pub(super) fn take_late(&mut self) -> Option<(Mark, Vec<f64>)> {
        let late: Vec<f64> = self.announced.drain(..).filter(|due| Mark(*due) < self.mark).collect();
        let first = late.iter().copied().reduce(f64::min)?;
        self.claim_again();
        Some((Mark(first), late))
    }

    fn claim_again(&mut self) {
        if let Some(scan) = &mut self.scan {
            scan.again = true;
        }
    }

    /// Plans the next claim. Returns the lookback's index (`None` for a normal claim) and the start position.
    pub(super) fn start_claim(&mut self, now: Instant) -> (Option<usize>, Mark) {
        let start_at_mark = self.scan.as_mut().is_some_and(|scan| {
            scan.again = false;
            std::mem::take(&mut scan.start_at_mark)
        });
        let lookback = if start_at_mark { None } else { self.lookbacks.start(now, self.mark) };
        lookback.map_or((None, self.mark), |(lookback, from)| (Some(lookback), from))
    }

    /// Continues the scan at the mark after a lookback timed out, so that new jobs aren't delayed.
    pub(super) fn lookback_was_too_slow(&mut self, lookback: usize, sent_at: Instant, took: Duration) {
        self.lookbacks.answered(lookback, sent_at, took);
        if let Some(scan) = &mut self.scan {
            (scan.thorough, scan.start_at_mark) = (false, true);
        }
    }

    /// Returns `(start, skip_leases)`: normally the claim's start and `false`. If the head is slow and the scan isn't
    /// thorough, the check starts at the mark and looks at leases at most once per `LEASES_EVERY`.
    pub(super) fn plan_next_due_check(&mut self, sent: &SentClaim, now: Instant) -> (Mark, bool) {
        let is_fast = !self.lookbacks.is_head_slow() || self.scan.is_some_and(|scan| scan.thorough);
        let only_waiting = !is_fast && now < self.check_leases_at;
        if !only_waiting {
            self.check_leases_at = now + LEASES_EVERY;
        }
        (if is_fast { sent.request.from } else { self.mark }, only_waiting)
    }

    /// Moves the mark after a claim. `is_full` means that the claim reached its limit and may have left due jobs.
    pub(super) fn move_mark(&mut self, sent: &SentClaim, claim: &Claim, is_full: bool) {
        let reached = claim.last_due.earlier_by(SLACK);
        if let Some(lookback) = sent.lookback {
            self.lookbacks.answered(lookback, sent.sent_at, claim.took);
        }
        if is_full && !sent.request.due.is_empty() {
            self.announced.extend(&sent.request.due);
            self.claim_again();
        }
        if sent.lookback.is_some() && is_full {
            // The lookback hit its limit, so more jobs may follow. Move the mark to where it stopped, even backwards.
            self.mark = reached;
        } else if sent.request.from <= self.mark {
            self.mark = self.mark.max(reached);
        }
    }

    /// Registers a wake-up (`None` if some were dropped). A running fallback scan counts as a notify scan from now on.
    pub(super) fn wake_up(&mut self, wake: Option<&Wake>, now: Instant) {
        match wake {
            Some(wake) if self.announced.len() < MOST_DUE_TIMES => {
                self.announced.extend(&wake.due);
                self.is_due_unknown |= wake.is_due_unknown;
            }
            _ => self.is_due_unknown = true,
        }
        self.poll = None;
        self.debounce.wake_up(now, fastrand::f64());
        if let Some(scan) = &mut self.scan {
            scan.reason = stronger(scan.reason, ScanReason::Notify);
        }
    }

    pub(super) fn next_poll(&self) -> Option<Instant> {
        self.poll?.next_at
    }

    /// Whether a wake-up should announce each new job.
    pub(super) fn expects_wake_ups(&self) -> bool {
        self.poll.is_none() && self.queue.channel().is_some()
    }

    /// When to scan if no wake-up arrives, and why. Jobs that become due in quick succession share one scan.
    pub(super) fn next_scan(&self) -> Option<(Instant, ScanReason)> {
        self.timed_scan.map(|(at, reason)| (self.debounce.not_before(at), reason))
    }

    /// Ends the scan and schedules the next. `pause` is the time until the next job is due, if there is such a job.
    pub(super) fn end_scan(&mut self, pause: Option<Duration>) -> Option<Scan> {
        let timed = pause.map(|pause| (Instant::now() + pause, ScanReason::Fallback));
        let ended = self.scan.take();
        if let Some(poll) = &mut self.poll {
            poll.pause(Instant::now());
        }
        let lookback = self.lookbacks.next_at().zip(ended.map(|scan| scan.reason));
        // Another scan may have been requested since this one began.
        let requested = self.timed_scan.take();
        self.timed_scan = timed.into_iter().chain(lookback).chain(requested).min_by_key(|(at, _)| *at);
        ended
    }

    /// Handles a claim that was empty although a job is due. Returns whether to claim again, which a scan does once.
    pub(super) fn take_empty_claim_retry(&mut self) -> bool {
        self.lookbacks.request(Instant::now(), !self.lookbacks.is_head_slow());
        self.scan.as_mut().is_some_and(|scan| !std::mem::replace(&mut scan.retried_empty_claim, true))
    }

    /// Makes the next scan begin at `at` or earlier.
    pub(super) fn scan_by(&mut self, at: Instant) {
        match &mut self.timed_scan {
            Some((next, _)) => *next = at.min(*next),
            None => self.timed_scan = Some((at, ScanReason::Fallback)),
        }
    }

    /// Stops the scan and schedules it to restart at `at` with the same `ScanReason`.
    pub(super) fn postpone_scan(&mut self, at: Instant) -> Option<Scan> {
        let ended = self.scan.take();
        self.unfinished = true;
        // If a concurrent claim failed first, it has already ended the scan and saved the reason in `timed_scan`.
        let reason = ended.map(|scan| scan.reason).or(self.timed_scan.map(|(_, reason)| reason));
        self.timed_scan = Some((at, reason.unwrap_or(ScanReason::Fallback)));
        ended
    }

    /// Returns an obstacle once, when it has lasted. Beside a busy relay, most are gone by the next claim.
    pub(super) fn note_obstacle(&mut self, obstacle: Option<String>) -> Option<String> {
        const LASTING: u32 = 3;
        if self.obstacle != obstacle {
            self.obstacle = obstacle;
            self.claims_at_obstacle = 0;
        }
        self.claims_at_obstacle = self.claims_at_obstacle.saturating_add(1);
        if self.claims_at_obstacle == LASTING { self.obstacle.clone() } else { None }
    }
}

/// `Reconnect` replaces any reason. `Notify` replaces `Fallback`. Otherwise the reason stays.
fn stronger(reason: ScanReason, more: ScanReason) -> ScanReason {
    let is_announced = reason == ScanReason::Fallback && more == ScanReason::Notify;
    if more == ScanReason::Reconnect || is_announced { more } else { reason }
}

/// The pause until the next fallback scan. `jitter` (0 to 1) shortens it by up to a tenth, so that workers spread out
/// without ever exceeding `interval`.
pub(super) fn fallback_pause(interval: Duration, jitter: f64) -> Duration {
    interval.mul_f64(1.0 - 0.1 * jitter)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fallback_scan_is_never_later_than_its_interval() {
        let interval = Duration::from_secs(30);
        assert_eq!(fallback_pause(interval, 0.0), interval);
        assert_eq!(fallback_pause(interval, 1.0), Duration::from_secs(27));
    }
}
