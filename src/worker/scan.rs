//! Scans: why the worker drains a queue now, and where in the due order its claims start.
//!
//! * Due order: by due time, the oldest first. Its beginning is the head.
//! * Mark: everything due before it has probably been claimed. Most claims start there, because that's fast.
//! * Late commit: a transaction that ends long after its jobs were due. They appear below the mark.

use std::time::{Duration, Instant};

use super::debounce::Debounce;
use super::late_commits::LateLooks;
use super::sessions::SentClaim;
use super::stats::Stats;
use super::steps::Moments;
use crate::model::{ScanReason, Step, Wake};
use crate::queue::{Claim, Mark, Queue};

/// The mark stands this far below the last claimed due time: producers that overlap don't commit in due order.
const SLACK: Duration = Duration::from_secs(2);
/// Time between two looks for the next lease that expires, while an old snapshot makes them slow.
const LEASES_EVERY: Duration = Duration::from_secs(2);
/// Due times to remember between two claims. Usually there's one for each transaction.
const MOST_DUE_TIMES: usize = 10_000;

/// One drain of a queue, from its reason until nothing is due.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Scan {
    pub reason: ScanReason,
    pub jobs: u64,
    /// When the first wake-up of this scan came. The first claim that gets jobs takes it, to measure the delay.
    pub woken: Option<Instant>,
    /// A claim came back empty although a job was due. The job arrived in between, or another session has locked it.
    pub doubted: bool,
    /// It ends with a claim from the head, to find jobs that no wake-up announced.
    pub thorough: bool,
    /// The last claim was full, so several claims at a time are worth it.
    pub last_claim_was_full: bool,
    /// A new reason to claim came after the last claim was sent.
    pub again: bool,
    /// The next claim starts at the mark.
    start_at_mark: bool,
}

#[derive(Debug)]
pub(super) struct ServedQueue {
    pub queue: Queue,
    pub stats: Stats,
    pub moments: Moments,
    pub scan: Option<Scan>,
    pub debounce: Debounce,
    /// When the next scan begins without a wake-up, and why.
    timed_scan: Option<(Instant, ScanReason)>,
    /// The last scan stopped while jobs may have been due.
    pub unfinished: bool,
    /// Claims under way.
    pub claims: Vec<SentClaim>,
    /// Claims whose answer got lost and that aren't undone yet.
    pub undoing: usize,
    /// Jobs that one claim may bring: fewer after a claim that took too long.
    pub claim_limit: usize,
    /// Types that the handler doesn't know, and until when claims skip them.
    pub unknown_types: Vec<(String, Instant)>,
    /// Types that a person has paused. Empty text: the whole queue.
    pub paused: Vec<String>,
    /// The look at the head of the due order is under way.
    pub checking_head: bool,
    /// The last claim failed.
    pub is_failing: bool,
    /// The table was locked by others. No scan begins earlier, because its claims would hold up the other queues.
    pub locked_until: Option<Instant>,
    /// PostgreSQL refuses claims for a reason that a retry doesn't remove.
    pub claims_refused: bool,
    /// Done jobs are deleted at once, unless PostgreSQL has refused that.
    pub deletes_done: bool,
    mark: Mark,
    pub late_looks: LateLooks,
    /// While looks for leases are slow, the next one comes after this.
    pub(super) check_leases_at: Instant,
    /// Due times that wake-ups named since the last claim.
    announced: Vec<f64>,
    /// A wake-up since the last scan didn't name all due times.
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
            timed_scan: None,
            unfinished: false,
            claims: Vec::new(),
            undoing: 0,
            claim_limit: usize::MAX,
            unknown_types: Vec::new(),
            paused: Vec::new(),
            checking_head: false,
            is_failing: false,
            locked_until: None,
            claims_refused: false,
            deletes_done,
            mark: Mark::HEAD,
            late_looks: LateLooks::new(Instant::now()),
            check_leases_at: Instant::now(),
            announced: Vec::new(),
            is_due_unknown: false,
        }
    }

    /// Begins a scan. If one is under way, it goes on and claims again, and takes over the reason of a reconnect.
    ///
    /// A fallback scan that also answers a waiting wake-up is named after the wake-up, because that announced its jobs.
    pub(super) fn begin_scan(&mut self, reason: ScanReason, now: Instant) {
        let woken = self.debounce.scanned(now);
        let reason = match (reason, woken) {
            (ScanReason::Fallback, Some(_)) => ScanReason::Notify,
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
        // A slow look isn't worth it if the due times are known.
        let is_worth_it = std::mem::take(&mut self.is_due_unknown) || !self.late_looks.is_head_slow();
        self.late_looks.request(now, is_worth_it);
        match &mut self.scan {
            None => {
                let start_at_mark = self.late_looks.is_head_slow();
                self.scan = Some(Scan { reason, woken, start_at_mark, ..Scan::default() });
            }
            Some(scan) => {
                scan.again = true;
                scan.reason = stronger(scan.reason, reason);
            }
        }
    }

    /// Notes why a scan begins now, unless one is under way.
    pub(super) fn note_scan_start(&mut self, reason: ScanReason, now: Instant) {
        if self.scan.is_none() {
            self.moments.add(now, Step::Looked(reason));
        }
    }

    /// Begins a scan that doesn't end before a claim from the head.
    pub(super) fn begin_thorough_scan(&mut self, reason: ScanReason, now: Instant) {
        self.begin_scan(reason, now);
        self.late_looks.request_head(now);
        if let Some(scan) = &mut self.scan {
            scan.thorough = true;
        }
    }

    /// Takes over what is paused now. Resumed jobs may be due before the mark.
    pub(super) fn set_paused(&mut self, paused: Vec<String>, now: Instant) {
        let is_resumed = self.paused.iter().any(|job_type| !paused.contains(job_type));
        self.paused = paused;
        if is_resumed {
            self.begin_thorough_scan(ScanReason::Notify, now);
        }
    }

    /// Jobs that claims under way may bring.
    pub(super) fn requested_jobs(&self) -> usize {
        self.claims.iter().map(|claim| claim.request.limit).sum()
    }

    /// Whether another claim may be sent now. Several at a time only make sense if the last one was full. If the table
    /// has no token column, a lost claim can only be recognized while no other is under way.
    pub(super) fn can_send_claim(&self) -> bool {
        let Some(scan) = self.scan.filter(|_| !self.checking_head) else { return false };
        let has_tokens = self.queue.profile().columns.lease_token.is_some();
        (self.claims.is_empty() || scan.last_claim_was_full && has_tokens)
            && (self.undoing == 0 || has_tokens)
    }

    /// Whether the scan has to claim again, whatever the last claim brought.
    pub(super) fn must_claim_again(&self, now: Instant) -> bool {
        self.scan.is_some_and(|scan| scan.again) || self.late_looks.next_at().is_some_and(|at| at <= now)
    }

    /// Takes the due times of late commits that wake-ups have named. They get a claim of their own, and then another follows.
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

    /// Returns which look for late commits the next claim is, if any, and where it starts.
    pub(super) fn start_claim(&mut self, now: Instant) -> (Option<usize>, Mark) {
        let start_at_mark = self.scan.as_mut().is_some_and(|scan| {
            scan.again = false;
            std::mem::take(&mut scan.start_at_mark)
        });
        let look = if start_at_mark { None } else { self.late_looks.start(now, self.mark) };
        look.map_or((None, self.mark), |(look, from)| (Some(look), from))
    }

    /// Lets the scan go on at the mark, so that new jobs don't wait for a look that takes too long.
    pub(super) fn look_was_too_slow(&mut self, look: usize, sent_at: Instant, took: Duration) {
        self.late_looks.answered(look, sent_at, took);
        if let Some(scan) = &mut self.scan {
            (scan.thorough, scan.start_at_mark) = (false, true);
        }
    }

    /// Returns where to search for the next due job, and whether to skip running jobs. An old snapshot makes it slow to search
    /// from the head or for expired leases. Then only thorough scans do the first, and the second happens only now and then.
    pub(super) fn plan_head_check(&mut self, sent: &SentClaim, now: Instant) -> (Mark, bool) {
        let is_fast = !self.late_looks.is_head_slow() || self.scan.is_some_and(|scan| scan.thorough);
        let only_waiting = !is_fast && now < self.check_leases_at;
        if !only_waiting {
            self.check_leases_at = now + LEASES_EVERY;
        }
        (if is_fast { sent.request.from } else { self.mark }, only_waiting)
    }

    /// Moves the mark after a claim. A full one may have left jobs behind.
    pub(super) fn move_mark(&mut self, sent: &SentClaim, claim: &Claim, is_full: bool) {
        let reached = claim.last_due.earlier_by(SLACK);
        if let Some(look) = sent.look {
            self.late_looks.answered(look, sent.sent_at, claim.took);
        }
        if is_full && !sent.request.due.is_empty() {
            self.announced.extend(&sent.request.due);
            self.claim_again();
        }
        if sent.look.is_some() && is_full {
            // The other jobs of a late commit come next, below the old mark.
            self.mark = reached;
        } else if sent.request.from <= self.mark {
            self.mark = self.mark.max(reached);
        }
    }

    /// Jobs that a running fallback scan finds from now on count as found by this wake-up.
    pub(super) fn wake_up(&mut self, wake: Option<&Wake>, now: Instant) {
        match wake {
            Some(wake) if self.announced.len() < MOST_DUE_TIMES => {
                self.announced.extend(&wake.due);
                self.is_due_unknown |= wake.is_due_unknown;
            }
            _ => self.is_due_unknown = true,
        }
        self.debounce.wake_up(now, fastrand::f64());
        if let Some(scan) = &mut self.scan {
            scan.reason = stronger(scan.reason, ScanReason::Notify);
        }
    }

    /// When to scan without another wake-up, and why. Jobs that become due shortly after each other share one scan.
    pub(super) fn next_scan(&self) -> Option<(Instant, ScanReason)> {
        self.timed_scan.map(|(at, reason)| (self.debounce.not_before(at), reason))
    }

    /// Ends the scan. The next job is due after `pause`; `None` if no job waits.
    pub(super) fn end_scan(&mut self, pause: Option<Duration>) -> Option<Scan> {
        let timed = pause.map(|pause| (Instant::now() + pause, ScanReason::Fallback));
        let ended = self.scan.take();
        let late = self.late_looks.next_at().zip(ended.map(|scan| scan.reason));
        // Another scan may have been requested since this one began.
        let requested = self.timed_scan.take();
        self.timed_scan = timed.into_iter().chain(late).chain(requested).min_by_key(|(at, _)| *at);
        ended
    }

    /// Whether to claim once more before assuming that other workers hold the due jobs.
    pub(super) fn take_empty_claim_retry(&mut self) -> bool {
        self.late_looks.request(Instant::now(), !self.late_looks.is_head_slow());
        self.scan.as_mut().is_some_and(|scan| !std::mem::replace(&mut scan.doubted, true))
    }

    /// Makes the next scan begin at `at` or earlier.
    pub(super) fn scan_by(&mut self, at: Instant) {
        match &mut self.timed_scan {
            Some((next, _)) => *next = at.min(*next),
            None => self.timed_scan = Some((at, ScanReason::Fallback)),
        }
    }

    /// Stops the scan and begins it again at `at`, for the same reason.
    pub(super) fn postpone_scan(&mut self, at: Instant) -> Option<Scan> {
        let ended = self.scan.take();
        self.unfinished = true;
        // With several claims under way, the first that failed has ended the scan and kept its reason.
        let reason = ended.map(|scan| scan.reason).or(self.timed_scan.map(|(_, reason)| reason));
        self.timed_scan = Some((at, reason.unwrap_or(ScanReason::Fallback)));
        ended
    }
}

/// The reason that counts if there are two. A reconnect replaces every other, a wake-up only [`ScanReason::Fallback`].
fn stronger(reason: ScanReason, more: ScanReason) -> ScanReason {
    let is_announced = reason == ScanReason::Fallback && more == ScanReason::Notify;
    if more == ScanReason::Reconnect || is_announced { more } else { reason }
}

/// The pause until the next fallback scan. `jitter` (0 to 1) shortens it by up to a tenth, so that workers spread out
/// and none scans later than after `interval`.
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
