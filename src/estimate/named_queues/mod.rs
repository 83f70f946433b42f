//! How does work move in each named queue? Work in another queue is no sign of life, and its backlog is no forecast.
//!
//! A named queue has stopped only with proof. So its last work is the latest of these times:
//!
//! 1. The last success that the table records for it (`record`).
//! 2. When one of its jobs was last seen to leave (`watched`). This is left out if the table would show each of its successes.
//! 3. The time before which a success can't be ruled out, because neither the record nor the watch goes back so far.
//!
//! Example: a table deletes its successes, and pgwake opens at 12:00. The oldest job of `mail` stays, while the jobs of `reports`
//! come and go. At 12:05, the last work of `reports` is now, and that of `mail` was at 12:00, by `NotRuledOut`.

mod others;
mod record;
mod watched;

use std::collections::BTreeMap;

use chrono::{DateTime, TimeDelta, Utc};

use self::others::WorkOfOthers;
use self::record::{QueueEnds, Record};
use self::watched::{Look, Rows, Watched};
use super::history::Sums;
use super::pace::oldest_in_turn_s;
use super::proof::LastWork;
use super::shrinking::{Backlog, done_on_record, rate_of_runs, recorded_rate};
use super::times::{seconds_before, seconds_between};
use crate::config::Thresholds;
use crate::model::constants::{SAME_AGE_S, STOPPED_AFTER_S, TYPES_ARE_OLD_S};
use crate::model::{ByType, JobState, Proof, QueuePace, Sample};
use crate::queue::Inflow;

/// A table that has shown only one name for this long is one queue again.
const NAMES_ARE_KEPT: TimeDelta = TimeDelta::hours(1);

/// What the rest of the estimator knows about this sample.
#[derive(Clone, Copy)]
pub(super) struct Context<'a> {
    pub ends: &'a Sums,
    pub inflow: Option<&'a Inflow>,
    pub limits: &'a Thresholds,
    /// Jobs per second that get done in the whole table, at most.
    pub most_done: Option<f64>,
    /// When a person last retried or released jobs.
    pub put_back_at: Option<DateTime<Utc>>,
    /// Whether waiting jobs have lately left the table without running.
    pub are_jobs_dropped: bool,
}

#[derive(Default)]
pub(super) struct NamedQueues {
    /// Those with waiting or running jobs.
    watched: BTreeMap<String, Watched>,
    /// When the waiting jobs were last read by type.
    read_at: Option<DateTime<Utc>>,
    last_name: Option<String>,
    /// When a name last differed from the one before.
    had_several_at: Option<DateTime<Utc>>,
    others: WorkOfOthers,
}

impl NamedQueues {
    pub(super) fn update(&mut self, sample: &Sample, context: Context<'_>) -> Vec<QueuePace> {
        let Some(reading) = sample.groups.by_type.get(&JobState::Ready) else { return Vec::new() };
        let Some((ready, read_at)) = reading.current().zip(reading.at()) else { return Vec::new() };
        if sample.ways.workers_serve.is_table()
            || seconds_between(read_at, sample.taken_at) > TYPES_ARE_OLD_S
        {
            return Vec::new();
        }
        let rows = rows_by_queue(sample, ready, read_at, context.limits);
        let record = Record::of(sample, context.ends);
        self.note_names(rows.keys().copied().chain(record.names()), sample.taken_at);
        let before = self.read_at.replace(read_at);
        for (name, at) in record.last_successes() {
            self.others.note(name, at);
        }
        for (name, _) in self.watched.extract_if(.., |name, _| !rows.contains_key(name.as_str())) {
            // Its last jobs have left.
            if !ready.more && !ready.lacks_named_queues() {
                self.others.note(&name, read_at);
            }
        }
        for (name, rows) in &rows {
            let ends = record.of_queue(name);
            let look = Look {
                sample,
                at: read_at,
                before,
                is_whole: !ready.is_sampled(),
                has_put_back: context.put_back_at > before,
                is_record_complete: record.is_complete_for(ends),
            };
            if !self.watched.contains_key(*name) {
                self.watched.insert((*name).to_owned(), Watched::new(rows, look));
            }
            let Some(watched) = self.watched.get_mut(*name) else { continue };
            if before != Some(read_at) {
                watched.compare(rows, look);
                follow_backlog(watched, name, rows, look, &record, context);
            }
            if let Some(sign) = watched.last_sign {
                self.others.note(name, sign.at);
            }
        }
        let mut paces = Vec::new();
        for (name, rows) in rows.iter().filter(|(_, rows)| rows.is_worth_judging(sample.taken_at)) {
            let Some(watched) = self.watched.get_mut(*name) else { continue };
            let served_after = record.of_queue(name).and_then(|ends| ends.served_after(context.ends));
            watched.served_after = watched.served_after.max(served_after);
            paces.push(describe(name, watched, rows, sample, &record, self.others.beside(name)));
        }
        let has_several = self.had_several_at.is_some_and(|at| sample.taken_at - at < NAMES_ARE_KEPT);
        if has_several { paces } else { Vec::new() }
    }

    /// Goes through an earlier watcher's sample without its ends, and then takes what that one has concluded.
    pub(super) fn resume(&mut self, sample: &Sample, context: Context<'_>) {
        self.update(sample, context);
        for pace in &sample.activity.named_queues {
            self.had_several_at = Some(sample.taken_at);
            let Some(watched) = self.watched.get_mut(&pace.name) else { continue };
            let is_seen = pace.proof != Proof::NotRuledOut;
            watched.last_sign = is_seen.then_some(LastWork { at: pace.last_work, proof: pace.proof });
            watched.since = watched.since.min(pace.last_work);
            watched.late_since =
                watched.late_since.map(|since| pace.late_since.unwrap_or(since).min(since));
            watched.served_after = pace.served_after;
        }
    }

    fn note_names<'a>(&mut self, names: impl Iterator<Item = &'a str>, now: DateTime<Utc>) {
        for name in names {
            match &self.last_name {
                Some(last) if last == name => {}
                Some(_) => {
                    self.had_several_at = Some(now);
                    self.last_name = Some(name.to_owned());
                    return;
                }
                None => self.last_name = Some(name.to_owned()),
            }
        }
    }
}

/// Paused jobs don't wait.
fn rows_by_queue<'a>(
    sample: &'a Sample,
    ready: &'a ByType,
    read_at: DateTime<Utc>,
    limits: &Thresholds,
) -> BTreeMap<&'a str, Rows<'a>> {
    let ways = &sample.ways;
    let pauses = sample.pauses.value().map_or(&[][..], Vec::as_slice);
    // An older job is a leftover, or it was retried.
    let in_turn_s = oldest_in_turn_s(sample).unwrap_or(0.0) + SAME_AGE_S;
    let mut all: BTreeMap<&str, Rows<'_>> = BTreeMap::new();
    for of in ready.types.iter().filter(|of| !pauses.iter().any(|pause| pause.covers(&of.job_type))) {
        let rows = all.entry(of.served_as(ways.workers_serve).unwrap_or("")).or_default();
        rows.ready += of.jobs;
        rows.is_estimate |= of.is_estimate;
        let Some(waited_s) = of.edge else { continue };
        let due = seconds_before(read_at, waited_s);
        rows.first_due = rows.first_due.into_iter().chain(due).min();
        let limit_s =
            ways.limit(Some(&of.job_type), |own| own.oldest_ready_s).unwrap_or(limits.oldest_ready_s);
        let resumed_s = sample.resumed_s(&of.job_type).unwrap_or(f64::INFINITY);
        if waited_s.min(resumed_s) > limit_s {
            let due = seconds_before(read_at, waited_s.min(resumed_s));
            let is_hidden = sample.activity.line.is_some() && waited_s > in_turn_s;
            let first = if is_hidden { &mut rows.first_hidden_due } else { &mut rows.first_late_due };
            *first = first.iter().copied().chain(due).min();
        }
    }
    for (name, rows) in &mut all {
        let left_out = ready.left_out_of(ways.workers_serve, name);
        rows.ready += left_out.unwrap_or(0);
        rows.is_estimate |= left_out.is_none();
    }
    for lease in sample.leases.value().into_iter().flatten() {
        all.entry(lease.served_as(ways.workers_serve).unwrap_or("")).or_default().leases.push(lease);
    }
    all
}

fn follow_backlog(
    watched: &mut Watched,
    name: &str,
    rows: &Rows<'_>,
    look: Look<'_>,
    record: &Record<'_>,
    context: Context<'_>,
) {
    if context.are_jobs_dropped {
        watched.shrinking.forget_counts();
    }
    let ends = record.of_queue(name);
    let most_done = match record.attempts.zip(ends).filter(|_| look.is_record_complete) {
        Some((attempts, ends)) => Some(done_on_record(attempts, context.ends, ends.types.iter().copied())),
        // This queue may delete its successes, while others keep them.
        None if record.attempts.is_some_and(|attempts| attempts.is_whole) => None,
        None => context.most_done,
    };
    let backlog = Backlog {
        most_done,
        at: look.at,
        ready: (look.is_whole && !rows.is_estimate).then_some(rows.ready),
        oldest_s: rows.first_due.map(|due| seconds_between(due, look.at)),
        has_any_left: watched.has_front_moved,
        inflow: context.inflow.map(|all| all.by_named_queue.get(name).copied().unwrap_or(0.0)),
    };
    let done_in_turn = |_| {
        let Some(due_by) = rows.first_late_due.or(rows.first_due) else { return 0.0 };
        let due_by = due_by + TimeDelta::seconds(1);
        let mut rate = 0.0;
        if let Some((attempts, ends)) = record.attempts.zip(ends) {
            rate = recorded_rate(attempts, context.ends, ends.types.iter().copied(), due_by);
        }
        if look.is_record_complete {
            return rate;
        }
        rate.max(rate_of_runs(rows.leases.iter().copied(), due_by, look.sample.taken_at))
    };
    watched.shrinks_by = watched.shrinking.add(&backlog, done_in_turn);
    let has_both_rates = backlog.inflow.is_some() && record.has_successes_of(ends);
    watched.is_pace_known =
        backlog.ready.is_some() && (has_both_rates || watched.shrinking.has_a_minute(look.at));
}

fn describe(
    name: &str,
    watched: &Watched,
    rows: &Rows<'_>,
    sample: &Sample,
    record: &Record<'_>,
    others_worked_at: Option<DateTime<Utc>>,
) -> QueuePace {
    let ends = record.of_queue(name);
    let unknown_until = record.covers_since.map_or(watched.since, |since| since.min(watched.since));
    let mut last = LastWork { at: unknown_until, proof: Proof::NotRuledOut };
    for work in ends.and_then(QueueEnds::last_work).into_iter().chain(watched.last_sign) {
        if work.at >= last.at {
            last = work;
        }
    }
    let would_show_own_work = record.covers_since.is_some_and(|since| Some(since) <= rows.first_due)
        || seconds_between(last.at, sample.taken_at) > STOPPED_AFTER_S;
    QueuePace {
        name: name.to_owned(),
        last_work: last.at.min(sample.taken_at),
        proof: last.proof,
        is_recorded: record.covers_since.is_some(),
        late_since: watched.late_since,
        waits_since: watched.waits_since(rows),
        served_after: watched.served_after,
        is_overtaken: !(would_show_own_work && others_worked_at > rows.first_due),
        shrinks_by: watched.shrinks_by,
        is_pace_known: watched.is_pace_known,
        rates: watched.shrinking.rates(),
        is_overloaded: watched.shrinks_by.is_none() && watched.shrinking.grows_steadily(),
    }
}
