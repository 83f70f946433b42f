//! Since when a finding has been true: by the times in the database, or else by when pgwake first saw it.

use chrono::{DateTime, TimeDelta, Utc};

use super::alerts::Phase;
use super::facts::Facts;
use super::finding::{Finding, Judged};
use super::orphans::Held;
use crate::model::{Attempts, Reading, Rebuilt, SessionMark};

/// A finding that appears within this many seconds of the first sample may have been true before it.
const FROM_THE_START_S: f64 = 5.0;

/// The start of a problem, by the server's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Since {
    pub at: DateTime<Utc>,
    /// Whether nothing is known about the time before, so that it may have begun earlier.
    pub or_earlier: bool,
}

impl Since {
    fn before(at: DateTime<Utc>, seconds: f64) -> Option<Self> {
        let at = at.checked_sub_signed(TimeDelta::try_milliseconds((seconds * 1e3) as i64)?)?;
        Some(Self { at, or_earlier: false })
    }

    fn at(at: DateTime<Utc>) -> Self {
        Self { at, or_earlier: false }
    }

    /// `since 03:07 (5m02s)`, or `since 03:07 or earlier`. `clock` is the start as a time of day.
    pub(crate) fn describe(&self, clock: &str, now: DateTime<Utc>) -> String {
        if self.or_earlier {
            return format!("since {clock} or earlier");
        }
        let lasted = crate::text::age((now - self.at).as_seconds_f64().floor());
        format!("since {clock} ({})", lasted.replace(".0s", "s"))
    }
}

/// What pgwake knows from having watched.
#[derive(Clone, Copy)]
pub(super) struct Watched<'a> {
    pub phase: Phase,
    /// Seconds from the first sample to the newest.
    pub seconds: f64,
    pub past: Option<&'a Reading<Rebuilt>>,
}

pub(super) fn find(facts: Facts<'_>, finding: &Finding, judged: &Judged, watched: Watched<'_>) -> Since {
    let now = facts.sample.taken_at;
    let first_seen = match watched.phase {
        Phase::Ok => now,
        Phase::Pending { since } => since,
        Phase::Firing { since } => {
            Since::before(since, finding.fires_after_s(facts).max(0.0)).map_or(since, |began| began.at)
        }
    };
    let was_there = watched.seconds - (now - first_seen).as_seconds_f64() < FROM_THE_START_S;
    // The rebuilt past says nothing about a problem that began after it was read.
    let past = watched.past.filter(|past| was_there || past.at().is_some_and(|at| at >= first_seen));
    let evidence = past.and_then(|past| by_past(past, finding, judged));
    let evidence = evidence.or_else(|| by_sample(facts, finding, judged));
    let seen = Since { at: first_seen, or_earlier: was_there };
    evidence.filter(|since| since.at <= first_seen).unwrap_or(seen)
}

fn by_past(reading: &Reading<Rebuilt>, finding: &Finding, judged: &Judged) -> Option<Since> {
    let (past, at) = (reading.value()?, reading.at()?);
    match finding.name {
        "failing" => {
            let of = |job_type| past.failing.iter().find(|f| f.job_type.as_deref() == job_type);
            let of_all = || of(None).filter(|_| judged.figure == "all types");
            let found = of(Some(judged.figure.as_str())).or_else(of_all)?;
            Some(Since { or_earlier: found.or_earlier, ..Since::before(at, found.since_s)? })
        }
        "oldest-ready" | "falling-behind" => Since::before(at, past.backlog_since_s()?),
        _ => None,
    }
}

fn by_sample(facts: Facts<'_>, finding: &Finding, judged: &Judged) -> Option<Since> {
    let s = facts.sample;
    let ago = |seconds: Option<f64>| Since::before(s.taken_at, seconds?);
    let waited = Some(facts.oldest()).filter(|oldest| *oldest > 0.0);
    let held = || facts.leases().iter().filter_map(|lease| facts.held_s(lease));
    let shortest = |times: &[Option<f64>]| times.iter().flatten().copied().min_by(f64::total_cmp);
    match finding.name {
        "failing" => streak(facts, judged),
        "no-worker" => {
            let silent = last_heartbeat(facts).map(|at| (s.taken_at - at).as_seconds_f64());
            let expired = first_expiry(facts).map(|at| (s.taken_at - at).as_seconds_f64());
            ago(shortest(&[silent.or(waited).or(expired), facts.quiet_s()]))
        }
        "worker-gone" => first_death(facts).map(Since::at),
        "leases-expired" => first_expiry(facts).map(Since::at),
        "oldest-ready" | "falling-behind" => ago(waited),
        "nothing-starts" => ago(facts.standstill().map(|still| still.seconds)),
        "worker-stuck" => ago(shortest(&[waited, facts.quiet_s()])),
        "nothing-finishes" => ago(shortest(&[held().min_by(f64::total_cmp), facts.quiet_s()])),
        "job-runs-long" => {
            let is_named = |id: &str| judged.detail.starts_with(&format!("job {id} "));
            ago(facts.held_s(facts.leases().iter().find(|lease| is_named(&lease.id))?))
        }
        "type-waits" => {
            let is_named = |job_type: &str| judged.figure.starts_with(&format!("{job_type} for "));
            Since::before(
                facts.backlog?.taken_at,
                facts.ready_types().find(|of| is_named(&of.job_type))?.edge?,
            )
        }
        "jobs-blocked" => {
            let reading = &s.activity.held_back;
            let named =
                reading.current()?.blocked.iter().find(|group| judged.detail.contains(&group.by.what))?;
            Since::before(reading.at()?, shortest(&[Some(named.waited_s), named.by.held_s])?)
        }
        "scheduled-overdue" => {
            Since::before(s.activity.overdue.at()?, s.activity.overdue.current()?.longest_s)
        }
        "table-locked" => ago(s.evidence.table_locks.current()?.first()?.seconds),
        "rows-locked" => ago(s.evidence.locked_rows.current()?.stuck_by()?.seconds),
        "notify-lock" => ago(s.notify_lock.current()?.longest),
        "listener-transaction" => {
            ago(facts.longest_of(SessionMark::ProbableListener).map(|(_, open)| open))
        }
        "numbers-stale" => ago(facts.lag_s().or(Some(0.0))),
        _ => None,
    }
}

/// The first failure after the last success. The sample looks back only a few minutes.
fn streak(facts: Facts<'_>, judged: &Judged) -> Option<Since> {
    let reading = &facts.sample.activity.attempts;
    let attempts = reading.current()?;
    let outcomes = attempts.of_type(&judged.figure).map_or(&attempts.all, |of| &of.outcomes);
    let seconds = outcomes.streak_s?;
    let seen_s = attempts.reach_s.map_or(Attempts::LATELY_S, |reach| reach.min(Attempts::LATELY_S));
    let or_earlier =
        outcomes.last_success_s.is_none_or(|success| success > seen_s) && seconds > seen_s * 0.9;
    Some(Since { or_earlier, ..Since::before(reading.at()?, seconds)? })
}

fn first_expiry(facts: Facts<'_>) -> Option<DateTime<Utc>> {
    facts.expired_leases().filter_map(|lease| lease.expires).min()
}

/// The name and the last heartbeat of each worker on record.
fn heartbeats<'a>(facts: Facts<'a>) -> impl Iterator<Item = (&'a str, DateTime<Utc>)> {
    let own = facts.sample.workers.current().into_iter().flatten().map(|w| (w.name.as_str(), w.seen_at));
    own.chain(facts.library_workers().into_iter().flatten().map(|w| (w.name.as_str(), w.seen_at)))
}

fn last_heartbeat(facts: Facts<'_>) -> Option<DateTime<Utc>> {
    heartbeats(facts).map(|(_, at)| at).max()
}

/// The earliest last sign of life among the dead workers that hold jobs.
fn first_death(facts: Facts<'_>) -> Option<DateTime<Utc>> {
    let holders = facts.sample.holders.current()?.iter();
    let deaths = facts.deaths();
    let ends = holders.filter_map(|holder| {
        deaths.of(Held {
            holder: &holder.name,
            since: holder.oldest_since,
            expires: holder.next_expiry,
        })?;
        let beats = heartbeats(facts).filter(|(name, _)| *name == holder.name && facts.is_gone(name));
        beats.map(|(_, at)| at).max().max(holder.oldest_since).or(holder.next_expiry)
    });
    ends.min()
}
