//! What has happened in one named queue between two reads of its jobs?
//!
//! A job has left if a run has ended, or if the line has moved by more jobs than have started. A job that only starts is no
//! work, because its worker may die with it. Nor is a job that comes back.

use std::collections::HashMap;

use chrono::{DateTime, Utc};

use crate::estimate::proof::LastWork;
use crate::estimate::shrinking::Shrinking;
use crate::estimate::times::seconds_between;
use crate::model::constants::{FEW_FAILED, FRESH_ATTEMPTS, JUST_NOW_S, SAME_AGE_S, STOPPED_AFTER_S};
use crate::model::{Lease, Proof, Sample};

/// The open jobs of one named queue.
#[derive(Default)]
pub(super) struct Rows<'a> {
    pub ready: u64,
    pub is_estimate: bool,
    pub first_due: Option<DateTime<Utc>>,
    /// The same among the jobs that are late, and that are neither leftovers nor were retried.
    pub first_late_due: Option<DateTime<Utc>>,
    /// The same among the late jobs that are. The wait of the next job of their type is unknown.
    pub first_hidden_due: Option<DateTime<Utc>>,
    pub leases: Vec<&'a Lease>,
}

impl Rows<'_> {
    /// Most queues are healthy, and would only fill the recordings.
    pub(super) fn is_worth_judging(&self, now: DateTime<Utc>) -> bool {
        let is_old = |at: DateTime<Utc>| seconds_between(at, now) >= JUST_NOW_S;
        let is_unusual = |lease: &&Lease| lease.known_start().is_some_and(is_old) || !is_fresh(lease);
        self.first_due.is_some_and(is_old) || self.leases.iter().any(is_unusual)
    }
}

/// One read of the waiting jobs by type.
#[derive(Clone, Copy)]
pub(super) struct Look<'a> {
    pub sample: &'a Sample,
    pub at: DateTime<Utc>,
    pub before: Option<DateTime<Utc>>,
    /// Whether all ready jobs were read for their types.
    pub is_whole: bool,
    /// Whether a person has retried or released jobs since the read before.
    pub has_put_back: bool,
    pub is_record_complete: bool,
}

/// A running job as it was last seen.
struct Run {
    token: String,
    /// Whether its end would be work.
    may_succeed: bool,
}

#[derive(Default)]
pub(super) struct Watched {
    /// Since when no job can have left unseen.
    pub since: DateTime<Utc>,
    pub last_sign: Option<LastWork>,
    pub late_since: Option<DateTime<Utc>>,
    /// Newer jobs have passed those that were due before this time. It stays when their rows are pruned.
    pub served_after: Option<DateTime<Utc>>,
    /// Whether one of its first jobs has started or left since the read before.
    pub has_front_moved: bool,
    pub shrinking: Shrinking,
    pub shrinks_by: Option<f64>,
    pub is_pace_known: bool,
    ready: u64,
    /// The due time of the oldest row, as it was first read.
    first_due: Option<DateTime<Utc>>,
    /// By the job's id.
    runs: HashMap<String, Run>,
    /// When a job first joined the line behind rows that all stay.
    grown_at: Option<DateTime<Utc>>,
    /// Since when the queue has really waited, while jobs that were put back are older than that.
    front_before_retry: Option<DateTime<Utc>>,
}

impl Watched {
    pub(super) fn new(rows: &Rows<'_>, look: Look<'_>) -> Self {
        let mut watched = Self { since: look.at, ..Self::default() };
        if look.before.is_some() {
            // It was empty at the last read.
            return watched;
        }
        watched.remember(rows, look);
        watched.first_due = rows.first_due;
        if !look.is_record_complete {
            let at = last_start(rows, look.sample.taken_at);
            watched.last_sign = at.map(|at| LastWork { at, proof: Proof::StartSeen });
        }
        watched
    }

    pub(super) fn compare(&mut self, rows: &Rows<'_>, look: Look<'_>) {
        let tolerance_s = SAME_AGE_S + look.sample.cost.pass_ms / 1e3;
        let moved_s = match (self.first_due, rows.first_due) {
            (Some(was), Some(is)) => seconds_between(was, is),
            (Some(_), None) => f64::INFINITY,
            (None, Some(is)) => seconds_between(look.before.unwrap_or(is), is).min(0.0),
            (None, None) => 0.0,
        };
        let has_advanced = moved_s > tolerance_s;
        let has_come_back = moved_s < -tolerance_s;
        let new_runs = Vec::from_iter(rows.leases.iter().filter(|lease| !self.has_run(lease)));
        let started = new_runs.len() as u64;
        if has_come_back || self.first_due.is_none() {
            // Its oldest job wasn't waiting when the others started.
            self.served_after = None;
        } else {
            let first_attempts = new_runs.iter().filter(|lease| lease.attempts <= Some(1));
            self.served_after =
                first_attempts.filter_map(|lease| lease.run.due).chain(self.served_after).max();
        }
        let fewer = self.ready.saturating_sub(rows.ready);

        let has_run_ended = self.has_run_ended(rows) && !has_come_back && !look.has_put_back;
        let have_jobs_vanished = fewer > started || has_advanced && started == 0;
        if (has_run_ended || have_jobs_vanished) && !look.is_record_complete {
            let proof = if has_run_ended { Proof::RunEnded } else { Proof::JobsKeepVanishing };
            self.last_sign = Some(LastWork { at: look.at, proof });
        }
        if !look.is_whole {
            self.since = look.at;
        }

        self.has_front_moved = has_advanced || fewer > 0 || started > 0;
        if self.has_front_moved {
            self.grown_at = None;
        } else if rows.ready > self.ready && look.is_whole && !rows.is_estimate {
            self.grown_at.get_or_insert(look.at);
        }
        if has_come_back && look.has_put_back {
            self.front_before_retry.get_or_insert(self.first_due.unwrap_or(look.at));
        }
        self.front_before_retry.take_if(|before| rows.first_due.is_none_or(|due| due >= *before));
        if self.front_before_retry.is_none() {
            self.follow_late_jobs(rows, has_advanced, has_run_ended || have_jobs_vanished);
        }
        if has_advanced || has_come_back || self.first_due.is_none() {
            self.first_due = rows.first_due;
        }
        self.remember(rows, look);
    }

    /// Missing ids of other queues make the first jobs of this one look like leftovers. But leftovers don't advance.
    fn follow_late_jobs(&mut self, rows: &Rows<'_>, has_advanced: bool, has_any_left: bool) {
        let first_late = rows.first_late_due.or(rows.first_hidden_due.filter(|_| has_advanced));
        if first_late.is_some() {
            self.late_since = self.late_since.or(first_late);
        } else if rows.first_hidden_due.is_none() || has_any_left {
            self.late_since = None;
        }
    }

    /// `None` if the age of its oldest row says it all, or if nothing else is known.
    pub(super) fn waits_since(&self, rows: &Rows<'_>) -> Option<DateTime<Utc>> {
        self.front_before_retry.or(self.grown_at.filter(|_| rows.first_hidden_due.is_some()))
    }

    fn has_run(&self, lease: &Lease) -> bool {
        self.runs.get(&lease.id).is_some_and(|run| run.token == lease.token)
    }

    fn has_run_ended(&self, rows: &Rows<'_>) -> bool {
        let could_end = self.runs.values().filter(|run| run.may_succeed).count();
        let is_still_there = |lease: &&&Lease| self.runs.get(&lease.id).is_some_and(|run| run.may_succeed);
        rows.leases.iter().filter(is_still_there).count() < could_end
    }

    fn remember(&mut self, rows: &Rows<'_>, look: Look<'_>) {
        self.ready = rows.ready;
        self.runs.clear();
        for lease in &rows.leases {
            let may_succeed = is_fresh(lease) && !lease.has_lapsed(look.sample.taken_at);
            self.runs.insert(lease.id.clone(), Run { token: lease.token.clone(), may_succeed });
        }
    }
}

fn is_fresh(lease: &Lease) -> bool {
    lease.attempts <= Some(FRESH_ATTEMPTS)
}

/// A first look takes a young run for the successor of one that has ended, unless runs have piled up.
fn last_start(rows: &Rows<'_>, now: DateTime<Utc>) -> Option<DateTime<Utc>> {
    let starts = rows.leases.iter().filter(|lease| is_fresh(lease)).map(|lease| lease.since.unwrap_or(now));
    let old = starts.clone().filter(|at| seconds_between(*at, now) > STOPPED_AFTER_S).count();
    if old as u64 >= FEW_FAILED { None } else { starts.max() }
}
