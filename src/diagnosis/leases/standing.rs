//! Is a lease stuck? It's *abandoned* only if its worker counts as dead, or its end has passed. Otherwise it's *long* if its job has
//! run, or has sent no heartbeat, for longer than its limit. That's only a comparison.
//!
//! The limit comes from the best source that there is:
//!
//! 1. the type's `longest_run` or its longest run, if other workers seem to have replaced the holder;
//! 2. the user's `longest_run`;
//! 3. the job's own timeout;
//! 4. the type's recent runs;
//! 5. a general limit, which is shorter if other jobs get done. The type's older runs can move it.
//!
//! A doubt counts for the job. While its own heartbeats come, only the first three apply. A run without a recorded start is as long
//! as pgwake has watched it. The row's other times date it only if no backlog could have delayed its start: its type's last jobs
//! show how long one waits, and without them a backlog may have lasted for a quarter of an hour. Until then, it's only *suspected*.
//!
//! A limit that passed while the table was locked doesn't count, until the worker has had time to catch up.
//!
//! Example: mails take up to 20 s, and one has run for 10 minutes on a living worker. It's long by the fourth source, and not abandoned.

use std::collections::HashMap;
use std::sync::Arc;

use crate::diagnosis::rule::since::Since;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::type_flow::has_any_past;
use crate::diagnosis::state::limits::{shortest_long_run, too_long_after, usual_run_on_record};
use crate::model::constants::{BESIDE_OTHERS_S, MISSED_BEATS, STOPPED_AFTER_S, WITHOUT_PAST_S};
use crate::model::{Death, Lease, OnFailure, Roster, WorkerEvidence};

/// A job without a recorded start may have waited this long in a backlog that has left no trace.
const LONGEST_BACKLOG_S: f64 = 6.0 * 3_600.0;
/// However quick its type is, a run may take this long.
const QUICK_RUN_S: f64 = 2.0;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Standing {
    /// Its worker counts as dead.
    Orphaned(Death),
    /// The lease has ended. Its worker may live.
    Expired,
    Long(LongRun),
    /// It was there when pgwake arrived a moment ago, and its row has no time to go by.
    Undated,
    Normal,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct LongRun {
    pub seconds: f64,
    pub dated_by: DatedBy,
    pub limit: RunLimit,
    pub is_worker_alive: bool,
    /// Whether the row has a column for heartbeats, and this run has written none.
    pub lacks_heartbeat: bool,
}

/// Where the length of a run comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DatedBy {
    Start,
    /// The run is at least this long.
    Watching,
    /// The run is at most this long.
    OtherTimes,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct RunLimit {
    pub seconds: f64,
    pub basis: Basis,
}

/// What a run is compared with.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Basis {
    Configured,
    Timeout,
    OwnPast {
        usual_s: f64,
    },
    /// The longest run of its type. That's enough, because other workers seem to have replaced its own.
    ReplacedHolder,
    OtherJobs,
    NoPast,
    /// The time counts from the last heartbeat, and not from the start.
    Heartbeat,
}

/// Classifies the leases of one sample. It looks up each type once, because there may be thousands of leases.
pub(crate) struct LeaseJudge<'a> {
    facts: Facts<'a>,
    roster: Arc<Roster>,
    /// The limits that come from the configuration or from a type's own past.
    limits: HashMap<&'a str, Option<RunLimit>>,
    has_any_past: bool,
    shortest_long_s: f64,
}

impl<'a> LeaseJudge<'a> {
    pub(crate) fn new(facts: Facts<'a>) -> Self {
        Self {
            facts,
            roster: facts.roster(),
            limits: HashMap::new(),
            has_any_past: has_any_past(facts),
            shortest_long_s: shortest_long_run(facts),
        }
    }

    pub(crate) fn standing(&mut self, lease: &'a Lease) -> Standing {
        let standing = self.by_limits(lease);
        let overdue_since = match standing {
            Standing::Expired => lease.expires,
            Standing::Long(run) => {
                Since::before(self.facts.sample.taken_at, run.seconds - run.limit.seconds).map(|it| it.at)
            }
            _ => None,
        };
        if overdue_since.is_some_and(|at| self.roster.does_lock_explain(at)) {
            Standing::Normal
        } else {
            standing
        }
    }

    fn by_limits(&mut self, lease: &'a Lease) -> Standing {
        let sample = self.facts.sample;
        if let Some(death) = self.roster.death_of_lease(lease) {
            return Standing::Orphaned(death);
        }
        if lease.has_lapsed(sample.taken_at) {
            // An assumed end proves nothing, so a long job stays long while workers have time to take it over.
            let overdue_s = lease.expires.map_or(0.0, |end| (sample.taken_at - end).as_seconds_f64());
            if sample.ways.lease_assumption.is_some() && overdue_s <= self.facts.fallback_s {
                return self.long_run(lease).map_or(Standing::Expired, Standing::Long);
            }
            return Standing::Expired;
        }
        if let Some(long) = self.long_run(lease) {
            return Standing::Long(long);
        }
        let is_dated = lease.since.is_some() || lease.run.not_before.is_some() || lease.run.is_start_seen;
        let is_watched = lease.known_run_s(sample.taken_at).is_some_and(|s| s > self.shortest_long_s);
        if is_dated || is_watched || lease.run.heartbeat_at.is_some() {
            Standing::Normal
        } else {
            Standing::Undated
        }
    }

    /// How long the job may have run, if that could be too long and only the general limits apply to it.
    pub(in crate::diagnosis) fn uncompared_s(&mut self, lease: &'a Lease) -> Option<f64> {
        if lease.silent_s(self.facts.sample.taken_at).is_some()
            || !matches!(self.limit(lease, false)?.basis, Basis::OtherJobs | Basis::NoPast)
        {
            return None;
        }
        self.possible_run_s(lease).filter(|seconds| *seconds > self.shortest_long_s)
    }

    /// The length of a run since its start, or else since the earliest time that its row allows.
    fn possible_run_s(&self, lease: &Lease) -> Option<f64> {
        let mut start = lease.known_start();
        if !lease.is_start_known()
            && let Some(earliest) = lease.run.not_before
        {
            start = Some(start.map_or(earliest, |seen| seen.min(earliest)));
        }
        Some((self.facts.sample.taken_at - start?).as_seconds_f64())
    }

    fn long_run(&mut self, lease: &'a Lease) -> Option<LongRun> {
        let now = self.facts.sample.taken_at;
        let silent_s = lease.silent_s(now);
        let lacks_heartbeat = silent_s.is_none() && self.facts.sample.ways.has_job_heartbeats;
        let is_worker_alive = self.roster.is_kept_alive(lease);
        let limit = self.limit_of_replaced(lease).or_else(|| self.limit(lease, is_worker_alive))?;
        let dated =
            |seconds, dated_by| LongRun { seconds, dated_by, limit, is_worker_alive, lacks_heartbeat };
        let mut unseen_backlog_s = BESIDE_OTHERS_S;
        if let Some(seconds) = silent_s {
            let allowed_s = limit.seconds.clamp(Lease::ALIVE_FOR_S, STOPPED_AFTER_S);
            let allowed_s =
                allowed_s.max(self.facts.sample.ways.heartbeat_gap_s().unwrap_or(0.0) * MISSED_BEATS);
            if seconds > allowed_s {
                let limit = RunLimit { seconds: allowed_s, basis: Basis::Heartbeat };
                return Some(LongRun { limit, is_worker_alive: false, ..dated(seconds, DatedBy::Start) });
            }
            if !matches!(limit.basis, Basis::Configured | Basis::Timeout | Basis::ReplacedHolder) {
                // A job that's alive isn't compared with others. But a library's heartbeats come from another thread.
                let ways = &self.facts.sample.ways;
                if ways.library.is_none() || !ways.leases_follow_heartbeats() {
                    return None;
                }
                unseen_backlog_s = LONGEST_BACKLOG_S;
            }
        }
        if let Some(seconds) = lease.known_run_s(now)
            && seconds > limit.seconds
        {
            let dated_by = if lease.since.is_some() { DatedBy::Start } else { DatedBy::Watching };
            return Some(dated(seconds, dated_by));
        }
        let seconds = self.hinted_s(lease, limit.seconds)?;
        let watched_s = lease.known_run_s(now).unwrap_or(0.0);
        let is_confirmed = self.confirmed_after_s(lease, limit).is_some_and(|after_s| watched_s > after_s);
        (seconds > unseen_backlog_s || is_confirmed).then(|| dated(seconds, DatedBy::OtherTimes))
    }

    /// The length of a run by its row's other times, if that exceeds `allowed_s` even after a usual wait.
    fn hinted_s(&self, lease: &Lease, allowed_s: f64) -> Option<f64> {
        let facts = self.facts;
        // Behind a backlog, an old job may have started just now.
        let has_backlog = facts.waits().longest_s > facts.limits.oldest_ready_s;
        if lease.is_start_known() || lease.run.not_before.is_none() || has_backlog {
            return None;
        }
        let seconds = self.possible_run_s(lease)?;
        let seen_wait_s = facts.flow_of(&lease.job_type).longest_wait_s.unwrap_or(0.0);
        let waited_s = seen_wait_s.max(facts.wait_limit(Some(&lease.job_type)));
        (seconds > allowed_s + waited_s).then_some(seconds)
    }

    /// How much watching confirms such a hint. A later attempt may have begun at any time, as after a release.
    fn confirmed_after_s(&self, lease: &Lease, limit: RunLimit) -> Option<f64> {
        let Basis::OwnPast { usual_s } = limit.basis else { return None };
        let is_wait_known = self.facts.flow_of(&lease.job_type).longest_wait_s.is_some();
        let is_retry = lease.attempts.is_some_and(|attempts| attempts > 1);
        (is_wait_known && !is_retry && lease.run.heartbeat_at.is_none()).then_some(usual_s.max(QUICK_RUN_S))
    }

    /// How long a run of normal standing may have lasted, if only its row's other times say that it's too long.
    pub(in crate::diagnosis) fn suspected_s(&mut self, lease: &'a Lease) -> Option<f64> {
        if lease.is_start_known() || lease.run.heartbeat_at.is_some() {
            return None;
        }
        let limit = self.limit(lease, false)?;
        let is_uncompared = matches!(limit.basis, Basis::OtherJobs | Basis::NoPast)
            && usual_run_on_record(self.facts, &lease.job_type).is_none();
        let seconds = self.hinted_s(lease, if is_uncompared { 0.0 } else { limit.seconds })?;
        if is_uncompared && seconds <= STOPPED_AFTER_S {
            return None;
        }
        matches!(self.standing(lease), Standing::Normal).then_some(seconds)
    }

    /// The limit that a job has passed, if its holder has no session and starts no jobs, or has a successor.
    fn limit_of_replaced(&self, lease: &Lease) -> Option<RunLimit> {
        let facts = self.facts;
        let is_replaced = match self.roster.of_lease(lease).evidence {
            WorkerEvidence::OthersRestarted => lease.run.is_holder_replaced,
            evidence => evidence == WorkerEvidence::HasSuccessor,
        };
        if !is_replaced {
            return None;
        }
        let seconds = self.longest_run_s(lease)?.max(self.shortest_long_s);
        (lease.known_run_s(facts.sample.taken_at)? > seconds)
            .then_some(RunLimit { seconds, basis: Basis::ReplacedHolder })
    }

    /// Whether a few more samples may show that the job is stuck: by the usual time of its type, or by its holder's successors.
    pub(in crate::diagnosis) fn may_prove_stuck(&mut self, lease: &'a Lease) -> bool {
        let lacks_usual_time = lease.run.is_overtaken && self.uncompared_s(lease) >= Some(STOPPED_AFTER_S);
        let may_be_confirmed = self.suspected_s(lease).is_some()
            && self.limit(lease, false).is_some_and(|limit| self.confirmed_after_s(lease, limit).is_some());
        lacks_usual_time || may_be_confirmed || self.may_prove_replaced(lease)
    }

    fn may_prove_replaced(&self, lease: &Lease) -> bool {
        if self.roster.of_lease(lease).evidence != WorkerEvidence::OthersRestarted {
            return false;
        }
        let allowed_s = self.longest_run_s(lease).unwrap_or(0.0).max(self.shortest_long_s);
        lease.known_run_s(self.facts.sample.taken_at) > Some(allowed_s)
            && self.limit_of_replaced(lease).is_none()
    }

    fn longest_run_s(&self, lease: &Lease) -> Option<f64> {
        self.facts.run_limit(&lease.job_type).or(self.facts.flow_of(&lease.job_type).longest_run_s)
    }

    fn limit(&mut self, lease: &'a Lease, is_worker_alive: bool) -> Option<RunLimit> {
        let facts = self.facts;
        let of_type =
            *self.limits.entry(&lease.job_type).or_insert_with(|| limit_of_type(facts, &lease.job_type));
        if matches!(of_type, Some(RunLimit { basis: Basis::Configured, .. })) {
            return of_type;
        }
        if let Some(seconds) = lease.run.timeout_s {
            return Some(RunLimit { seconds, basis: Basis::Timeout });
        }
        if let Some(mut limit) = of_type {
            // There, a job that has failed once looks like one that hangs.
            if facts.sample.ways.on_failure() == OnFailure::Waits && lease.attempts <= Some(1) {
                limit.seconds = limit.seconds.max(facts.wait_limit(Some(&lease.job_type)));
            }
            return Some(limit);
        }
        let mut limit = RunLimit { seconds: WITHOUT_PAST_S, basis: Basis::NoPast };
        if (self.has_any_past || lease.run.is_overtaken) && !is_worker_alive {
            limit = RunLimit { seconds: BESIDE_OTHERS_S, basis: Basis::OtherJobs };
        }
        // Too few runs to call them usual still show that a type may take that long.
        if let Some(longest_s) = facts.flow_of(&lease.job_type).longest_run_s {
            limit.seconds = limit.seconds.max(longest_s * 2.0);
        }
        // The longer record may name a stuck job sooner, but excuses none.
        if let Some(usual_s) = usual_run_on_record(facts, &lease.job_type)
            && let Some(seconds) = too_long_after(facts, &lease.job_type, Some(usual_s))
            && seconds < limit.seconds
        {
            let seconds = seconds.max(facts.wait_limit(Some(&lease.job_type))).min(limit.seconds);
            limit = RunLimit { seconds, basis: Basis::OwnPast { usual_s } };
        }
        Some(limit)
    }
}

fn limit_of_type(facts: Facts<'_>, job_type: &str) -> Option<RunLimit> {
    if let Some(seconds) = facts.run_limit(job_type) {
        return Some(RunLimit { seconds, basis: Basis::Configured });
    }
    let usual_s = facts.usual_run(job_type)?;
    let seconds = too_long_after(facts, job_type, Some(usual_s))?;
    Some(RunLimit { seconds, basis: Basis::OwnPast { usual_s } })
}
