//! Which link is missing between a new job and its claim: the wake-up, or a worker's answer to it.
//!
//! If workers were seen to answer wake-ups and have stopped, a line below the verdict says so. It warns only if the jobs
//! then wait for six seconds or more. A worker that has always polled gets no such line.

use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::wake_ups::chain::{Break, Chain, Polling, Step, Wait};
use crate::diagnosis::state::workers::signs_of_life::{has_claim_in, has_heartbeat_in};
use crate::model::constants::{
    FAR_BEYOND_POLL, JUST_NOW_S, NOT_ANNOUNCED, NOT_POLLED_S, PICK_UP_S, SAME_AGE_S, WAITS_S,
};
use crate::model::{BudgetState, Lease, Reading, WorkerRow};
use crate::text::{age, millis};

const UNHEARD: &str = "wake-ups are sent, but no session is seen to listen";

pub(in crate::diagnosis) enum WakeUps<'a> {
    /// The workers may poll on purpose.
    Optional,
    Unremarkable,
    /// Jobs wait because of that.
    Missed {
        missing: Break,
        why: String,
    },
    /// A worker lives, but neither listens nor polls, so no job starts.
    Unheard {
        why: String,
    },
    /// The share of new jobs that were found without one.
    Counted(&'a Reading<Option<f64>>),
}

pub(in crate::diagnosis) struct MissingLink {
    pub missing: Break,
    /// What that does to the jobs.
    effect: String,
}

impl Break {
    pub(crate) fn sign(self) -> &'static str {
        match self {
            Self::Unsent => "jobs arrive without a wake-up",
            Self::Unanswered => "nobody answers wake-ups",
        }
    }

    fn next_step(self) -> &'static str {
        match self {
            Self::Unsent => "nothing sends them, so check the trigger or the producer",
            Self::Unanswered => "restart the worker; a pooler may be in the way",
        }
    }
}

impl<'a> Facts<'a> {
    pub(in crate::diagnosis) fn wake_ups(&self) -> WakeUps<'a> {
        if let Some(MissingLink { missing, effect }) =
            link_missing_now(*self).or_else(|| link_missing_lately(*self))
        {
            let hint = if missing == Break::Unanswered && seems_to_lack_listener(*self) {
                " · no session is seen to listen"
            } else {
                ""
            };
            let why = format!("{}, so {effect} · {}{hint}", missing.sign(), missing.next_step());
            return WakeUps::Missed { missing, why };
        }
        if let Some(why) = why_probably_deaf(*self) {
            return WakeUps::Unheard { why };
        }
        if !self.sample.reports_no_workers() {
            WakeUps::Counted(&self.sample.vitals.fallback_share)
        } else if self.sample.ways.always_wakes || chain_of(*self).claimed_within_s.is_some() {
            WakeUps::Unremarkable
        } else {
            WakeUps::Optional
        }
    }
}

/// What this sample adds to the chain. It came `seconds` after the one before.
pub(in crate::diagnosis) fn step_of_chain(facts: Facts<'_>, wake_ups: f64, seconds: f64) -> Option<Step> {
    facts.sample.vitals.oldest_ready.current()?;
    let wait = wait_of_first_job(facts, seconds);
    let newest =
        facts.leases().iter().filter(|lease| lease.attempts <= Some(1)).max_by_key(|lease| lease.since);
    let claimed_after_s = newest.and_then(|lease| {
        let (due, start) = lease.run.due.zip(lease.since)?;
        let after_s = (start - due).as_seconds_f64();
        let is_new = (facts.sample.taken_at - start).as_seconds_f64() <= seconds;
        (is_new && (0.0..=seconds).contains(&after_s)).then_some(after_s)
    });
    Some(Step {
        seconds,
        has_wake_up: wake_ups > 0.0,
        has_new_job: facts.sample.flow.arrived.current().map(|rate| *rate > 0.0),
        has_moved: facts.quiet_s().is_some_and(|quiet_s| quiet_s <= seconds)
            || facts.sample.flow.done.current() > Some(&0.0),
        wait,
        claimed_after_s,
        listeners: facts.worker_sessions().map(|sessions| sessions.listeners),
    })
}

fn wait_of_first_job(facts: Facts<'_>, step_s: f64) -> Wait {
    let waited_s = facts.waits().longest_free_s;
    if waited_s <= 0.0 {
        return Wait::Nobody;
    }
    if facts.is_blocked() {
        return Wait::Excused;
    }
    if facts.at_work() != Some(0) {
        let is_older = |lease: &Lease| {
            lease
                .known_start()
                .is_some_and(|start| (facts.sample.taken_at - start).as_seconds_f64() >= waited_s)
        };
        let are_all_older = !facts.leases().is_empty() && facts.leases().iter().all(is_older);
        return if are_all_older { Wait::BehindRuns } else { Wait::Excused };
    }
    match facts.quiet_s() {
        // Work is dated by the sample that first shows it.
        Some(quiet_s) if quiet_s + step_s + SAME_AGE_S < waited_s => Wait::AfterWork(quiet_s),
        _ => Wait::Idle(waited_s),
    }
}

fn chain_of(facts: Facts<'_>) -> Chain {
    facts.heard.map(|heard| heard.chain).unwrap_or_default()
}

/// A link is missing if a worker is known to be ready for the jobs that wait. Its report, its session or its polls show that.
pub(in crate::diagnosis) fn link_missing_now(facts: Facts<'_>) -> Option<MissingLink> {
    let is_silent = facts.heard.is_some_and(|heard| heard.is_silent);
    // A second without a new job isn't silent, but no wake-up has come back either.
    let was_silent = chain_of(facts).lately_missing == Some(Break::Unsent)
        && facts.heard.is_some_and(|heard| heard.per_second == 0.0);
    let missing = if is_silent || was_silent { Break::Unsent } else { Break::Unanswered };
    let share = facts.sample.vitals.fallback_share.current().copied().flatten();
    let is_found_by_scans =
        is_silent && !facts.sample.reports_no_workers() && share > Some(facts.limits.fallback_share);
    if is_found_by_scans || reports_idle_listener(facts, is_silent) {
        return Some(MissingLink { missing, effect: usual_effect(facts) });
    }
    if let Some(polling) = polling(facts).filter(|polling| is_delay(facts, polling.wait_s)) {
        return Some(MissingLink { missing: polling.missing, effect: waits_for_poll(polling) });
    }
    (is_silent && has_idle_session(facts)).then(|| MissingLink { missing, effect: usual_effect(facts) })
}

/// There are moments between two polls when no job waits. A wait that outlasts the polls has another cause.
fn link_missing_lately(facts: Facts<'_>) -> Option<MissingLink> {
    let missing = chain_of(facts).lately_missing?;
    if facts.is_blocked() || facts.waits().latest.is_late() || facts.about_missing_workers().is_some() {
        return None;
    }
    Some(MissingLink { missing, effect: usual_effect(facts) })
}

fn usual_effect(facts: Facts<'_>) -> String {
    if facts.sample.reports_no_workers() {
        return "they wait for the next poll".to_owned();
    }
    format!("workers find jobs by their fallback scan within {}", age(facts.fallback_s))
}

/// Says so if wake-ups were sent while no job started, and nobody seems to listen.
pub(in crate::diagnosis) fn about_unheard_wake_ups(facts: Facts<'_>) -> Option<&'static str> {
    let still = facts.standstill().filter(|still| still.is_proven)?;
    let chain = chain_of(facts);
    // The wake-up of the first waiting job is as old as the standstill.
    let is_sent = chain.woken_ago_s? <= still.seconds + SAME_AGE_S && chain.lacking != Some(Break::Unsent);
    let lacks_listener = facts.sample.clients.lacks_listener && facts.worker_sessions()?.listeners == 0;
    (is_sent && lacks_listener && facts.sample.reports_no_workers() && facts.at_work() == Some(0))
        .then_some(UNHEARD)
}

/// The evidence that a live worker would take the jobs if it heard of them. One that claims in vain serves other queues.
fn why_probably_deaf(facts: Facts<'_>) -> Option<String> {
    let unheard = about_unheard_wake_ups(facts)?;
    let still = facts.standstill()?;
    let is_alive = has_heartbeat_in(facts, still) || facts.has_statement_in(still);
    let do_others_run =
        still.seconds + WAITS_S < facts.waits().longest_free_s && still.seconds <= facts.wait_limit(None);
    let is_unserved = facts.ready_types().any(|of| facts.why_unserved(&of.job_type).is_some());
    if !is_alive
        || do_others_run
        || is_unserved
        || has_claim_in(facts, still)
        || facts.about_missing_workers().is_some()
    {
        return None;
    }
    Some(format!(
        "{unheard}, and no job has started for {} · {}",
        age(still.seconds),
        Break::Unanswered.next_step()
    ))
}

fn polling(facts: Facts<'_>) -> Option<Polling> {
    if facts.is_blocked() || facts.starts_on_demand(facts.waits().latest.job_type.as_deref()) {
        return None;
    }
    chain_of(facts).polling
}

/// Only where wake-ups are expected.
fn lacking(facts: Facts<'_>) -> Option<Break> {
    let chain = chain_of(facts);
    let are_expected = facts.sample.ways.always_wakes || chain.claimed_within_s.is_some();
    if are_expected { chain.lacking } else { None }
}

/// Whether such a wait is a fault. Some workers poll on purpose.
fn is_delay(facts: Facts<'_>, wait_s: f64) -> bool {
    let default_s = facts.sample.activity.poll.current().copied().unwrap_or(0.0);
    let was_prompt = chain_of(facts).claimed_within_s.is_some();
    was_prompt && wait_s >= NOT_POLLED_S
        || facts.sample.ways.always_wakes && wait_s >= JUST_NOW_S.max(default_s * FAR_BEYOND_POLL)
}

/// Only a hint: the server shows a session's last statement, and not its channels.
fn seems_to_lack_listener(facts: Facts<'_>) -> bool {
    facts.worker_sessions().is_some_and(|sessions| sessions.listeners == 0 && sessions.unclear == 0)
}

/// A remark for a healthy queue whose workers don't report: how soon they claim, or why they don't.
pub(in crate::diagnosis) fn about_wake_ups(facts: Facts<'_>) -> Option<String> {
    if !facts.sample.reports_no_workers() {
        return None;
    }
    if let Some(polling) = polling(facts) {
        return Some(format!("{}, so {}", polling.missing.sign(), waits_for_poll(polling)));
    }
    if let Some(lacking) = lacking(facts) {
        return Some(lacking.sign().to_owned());
    }
    // Coarse, so that a calm screen stays still.
    let seconds = chain_of(facts).claim_within_s?;
    let bound =
        [0.1, 1.0].into_iter().find(|bound| seconds <= *bound + 0.05 * *bound).unwrap_or(seconds.ceil());
    Some(format!("claimed within {}", age(bound)))
}

/// A note for a queue whose workers have answered wake-ups, and don't any more. A quick poll may keep all jobs within their limit.
pub(in crate::diagnosis) fn about_lost_wake_ups(facts: Facts<'_>) -> Option<String> {
    let chain = chain_of(facts);
    if !facts.sample.reports_no_workers() || !chain.were_answered {
        return None;
    }
    if let Some(polling) = polling(facts) {
        return Some(format!("{}, so {}", polling.missing.sign(), waits_for_poll(polling)));
    }
    let is_lost = chain.without_listener_s > Some(NOT_POLLED_S)
        && facts.sample.clients.lacks_listener
        && facts.about_missing_workers().is_none();
    is_lost.then(|| "no session listens for wake-ups any more, so jobs wait for a poll".to_owned())
}

pub(in crate::diagnosis) fn do_wake_ups_work(facts: Facts<'_>) -> bool {
    polling(facts).is_none() && lacking(facts).is_none()
}

/// What the Wake-ups screen says about the links between a commit and its claim.
pub(crate) struct Links {
    pub missing: Option<Break>,
    /// If not, the workers may poll on purpose.
    pub is_fault: bool,
    /// Such as `within 14ms`. Empty until idle workers have got new jobs.
    pub claimed: String,
    /// About how long a job waits for a poll, if that was seen.
    pub poll_s: Option<f64>,
}

pub(crate) fn describe_links(facts: Facts<'_>) -> Links {
    let polling = polling(facts);
    let (missing, is_fault) = match facts.wake_ups() {
        WakeUps::Missed { missing, .. } => (Some(missing), true),
        WakeUps::Unheard { .. } => (Some(Break::Unanswered), true),
        _ => (polling.map(|polling| polling.missing).or(lacking(facts)), false),
    };
    let longest_s = facts.waits().longest_s;
    let claimed = match (polling, chain_of(facts).claim_within_s) {
        (Some(polling), _) => format!("by a poll, in ~{}", age(polling.wait_s.round())),
        _ if missing.is_some() && longest_s <= facts.shortest_patience(None) => "by a poll".to_owned(),
        _ if longest_s > facts.shortest_patience(None) => format!("late: one waits {}", age(longest_s)),
        (None, Some(seconds)) => format!("within {}", millis(Some(seconds * 1e3))),
        (None, None) => String::new(),
    };
    Links { missing, is_fault, claimed, poll_s: polling.map(|polling| polling.wait_s) }
}

fn waits_for_poll(polling: Polling) -> String {
    format!("jobs wait about {} for a poll", age(polling.wait_s.round()))
}

/// Whether a worker says that it listens and could claim, while jobs wait.
fn reports_idle_listener(facts: Facts<'_>, is_silent: bool) -> bool {
    let is_unannounced =
        is_silent && facts.heard.is_some_and(|heard| heard.longest_wait_s >= NOT_ANNOUNCED);
    // No wake-up is sent when a scheduled job becomes due. pgwake's workers track due times, but workers that use the
    // SQL functions may only poll.
    let are_idle = facts.is_idle()
        && facts.waits().longest_s >= PICK_UP_S
        && facts.sample.live_reports().any(|w| sleeps(facts, w));
    // On a hand-written table, a worker polls until it has heard a wake-up.
    let polls =
        |worker: &WorkerRow| facts.sample.ways.customs.may_only_poll && worker.counters.wakeups == 0;
    let listens = facts.sample.live_reports().any(|worker| !worker.uses_sql() && !polls(worker));
    listens && may_claim(facts) && (is_unannounced || are_idle)
}

/// Whether a session is known to listen and has nothing to do, while jobs wait for longer than a quick poll takes.
fn has_idle_session(facts: Facts<'_>) -> bool {
    let sessions = facts.worker_sessions().unwrap_or_default();
    // A listener's last statement may be another one. But a worker that took jobs at once while wake-ups came, listens.
    let is_there = sessions.workers > 0 || facts.has_active_worker();
    let was_woken = is_there && chain_of(facts).claimed_within_s.is_some();
    let waited = facts
        .quiet_s()
        .map_or(facts.waits().longest_free_s, |quiet| quiet.min(facts.waits().longest_free_s));
    let would_listen = sessions.listeners > 0 || is_there && is_delay(facts, waited);
    let listens = was_woken || would_listen && facts.sample.ways.always_wakes;
    facts.sample.reports_no_workers()
        && listens
        && facts.at_work() == Some(0)
        && waited >= NOT_POLLED_S
        && !facts.is_blocked()
}

/// Whether a worker is awake enough to report, but doesn't look for the jobs that wait. If no wake-up is sent, that
/// needs no proof. Otherwise the worker may as well be frozen, or claim in vain.
fn sleeps(facts: Facts<'_>, worker: &WorkerRow) -> bool {
    let reported_s = (facts.sample.taken_at - worker.seen_at).as_seconds_f64();
    let has_reported =
        reported_s + 1.0 < facts.waits().longest_s && worker.idle_s.is_none_or(|idle| idle >= PICK_UP_S);
    has_reported || facts.heard.is_none_or(|heard| heard.per_second == 0.0)
}

/// Whether any worker could claim jobs now. If not, the wait has another cause, such as a lock or claim errors.
fn may_claim(facts: Facts<'_>) -> bool {
    let has_budget =
        facts.sample.live_reports().any(|w| w.types.is_empty() && w.budget != BudgetState::Waiting);
    let has_errors = facts.sample.vitals.claim_errors.current().copied().flatten().is_some_and(|e| e > 0.0);
    has_budget && !facts.is_blocked() && !has_errors
}
