//! Collects the reconnects of one queue's workers: those that they report, and those that pgwake saw.
//!
//! The SQL functions miss a reconnect if the server hasn't yet noticed that the old connection is dead.

use std::collections::HashMap;

use chrono::{DateTime, TimeDelta, Utc};

use super::claiming::Sign;
use super::listeners::{Listeners, are_of};
use super::losses::Losses;
use crate::model::{Reconnected, WorkerRow};
use crate::queue::{Queue, WorkerPast};

pub(super) const KEEP_FOR: TimeDelta = TimeDelta::minutes(10);
const CLAIMER_REPLACED: &str = "its claiming session ended, and another began";
const POLLER_REPLACED: &str = "it keeps running transactions, so it may be a worker; no claim was seen";
pub(super) const MAX_KEPT: usize = 100;
/// A worker that uses the SQL functions reports a reconnect this soon after it listens again.
const REPORTED_WITHIN: TimeDelta = TimeDelta::seconds(3);

/// The newest reconnect of a worker that has become an event.
#[derive(Clone, Copy, Debug)]
struct Known {
    pid: i32,
    number: i64,
}

#[derive(Debug, Default)]
pub(super) struct Reconnects {
    pub recent: Vec<Reconnected>,
    /// Number of reconnects of listeners that no worker reported.
    pub seen: u64,
    /// The schema is older than V16, so the SQL functions count neither reconnects nor missed jobs.
    pub is_schema_old: bool,
    known: HashMap<String, Known>,
    last_replacement: u64,
}

impl Reconnects {
    /// Whether the workers' rows may have something new.
    pub(super) fn needs_pasts(&self, workers: &[WorkerRow]) -> bool {
        workers.iter().any(|worker| match self.known_number(worker) {
            Some(number) => worker.reconnects > number || worker.uses_sql() && self.is_schema_old,
            None => true,
        })
    }

    /// `None` for a new worker, and for a new process with the name of an earlier one.
    fn known_number(&self, worker: &WorkerRow) -> Option<i64> {
        let known = self.known.get(&worker.name)?;
        let is_same = (worker.uses_sql() || worker.pid == known.pid) && worker.reconnects >= known.number;
        is_same.then_some(known.number)
    }

    /// `backends` says when each session of a worker that uses the SQL functions was last seen.
    pub(super) fn add_reported(
        &mut self,
        workers: &[WorkerRow],
        pasts: &HashMap<&str, &WorkerPast>,
        backends: &HashMap<i32, DateTime<Utc>>,
    ) {
        if let Some(past) = pasts.values().next() {
            self.is_schema_old = !past.is_in_schema;
        }
        let mut known = HashMap::new();
        let mut new = Vec::new();
        for worker in workers {
            let before = self.known_number(worker);
            let number = match pasts.get(worker.name.as_str()).map(|past| &past.reconnects) {
                None => before,
                Some(None) => {
                    let more = before.map_or(0, |before| worker.reconnects.saturating_sub(before));
                    new.extend((0..more.min(10)).map(|_| without_details(worker)));
                    Some(worker.reconnects)
                }
                Some(Some(entries)) => {
                    // The list and the counter weren't read at the same moment.
                    let is_new = |number| number > before.unwrap_or(0) && number <= worker.reconnects;
                    let entries = || entries.iter().filter(|entry| is_new(entry.number));
                    new.extend(entries().map(|entry| {
                        let seen_at = entry.backend.and_then(|pid| backends.get(&pid));
                        let unseen = seen_at.map(|at| (entry.at - *at).as_seconds_f64());
                        let away = entry.away_ms.map(|ms| ms / 1e3).into_iter().chain(unseen);
                        Reconnected {
                            at: entry.at,
                            away_seconds: away.filter(|seconds| *seconds >= 0.0).reduce(f64::min),
                            away_at_most: worker.uses_sql(),
                            reason: entry.reason.clone(),
                            ..without_details(worker)
                        }
                    }));
                    entries().map(|entry| entry.number).max().or(before).or(Some(0))
                }
            };
            known.extend(number.map(|number| (worker.name.clone(), Known { pid: worker.pid, number })));
        }
        new.sort_by_key(|event| event.at);
        self.recent.extend(new);
        self.known = known;
    }

    /// Adds the replaced sessions of this queue, unless one of the `workers` has reported the same reconnect.
    pub(super) fn add_seen(
        &mut self,
        queue: &Queue,
        listeners: &Listeners,
        losses: &Losses,
        workers: &[WorkerRow],
        now: DateTime<Utc>,
    ) {
        let may_be_reported = workers.iter().any(WorkerRow::uses_sql);
        for replacement in listeners.replacements_after(self.last_replacement) {
            if may_be_reported && now - replacement.noticed_at < REPORTED_WITHIN {
                return;
            }
            let Some(was_cut) = replacement.doubt.map_or(Some(true), |gap| losses.has_cut_in(gap)) else {
                return;
            };
            self.last_replacement = replacement.number;
            let is_same = |other: &Reconnected| {
                !other.seen
                    && other.away_at_most
                    && (other.at - replacement.event.at).abs() < REPORTED_WITHIN
            };
            if !was_cut || self.recent.iter().any(is_same) {
                continue;
            }
            if are_of(&replacement.channels, queue) {
                self.seen += 1;
                self.recent.push(Reconnected { listens: true, ..replacement.event.clone() });
            } else if replacement.signs.contains(&Sign::of(queue).text) {
                let mut event = replacement.event.clone();
                event.reason.get_or_insert_with(|| CLAIMER_REPLACED.to_owned());
                self.recent.push(event);
            } else if !workers.iter().any(|worker| worker.is_alive(now))
                && listeners.may_be_worker_of(replacement, queue)
            {
                let reason = Some(POLLER_REPLACED.to_owned());
                self.recent.push(Reconnected { reason, uncertain: true, ..replacement.event.clone() });
            }
        }
    }

    pub(super) fn forget_old(&mut self, now: DateTime<Utc>) {
        self.recent.retain(|event| now - event.at < KEEP_FOR);
        self.recent.drain(..self.recent.len().saturating_sub(MAX_KEPT));
    }
}

/// The event for a worker that only counts its reconnects.
fn without_details(worker: &WorkerRow) -> Reconnected {
    Reconnected { worker: worker.name.clone(), at: worker.seen_at, ..Reconnected::default() }
}
