//! What the ends of sessions say about workers. None of it proves a death, because a lost connection looks the same.

use std::cmp::Ordering;

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::constants::{AFTER_THE_STOP_S, PICK_UP_S};
use crate::model::{Departure, Sample};

const KEPT_FOR: TimeDelta = TimeDelta::hours(1);
const MOST: usize = 100;
/// Two reads of the sessions may notice one end this far apart.
const NOTICED_WITHIN: TimeDelta = TimeDelta::seconds(12);

#[derive(Clone, Debug)]
pub(super) struct EndedSession {
    pub departure: Departure,
    /// Whether its client has a session again.
    pub is_back: bool,
}

impl EndedSession {
    /// A departure has the time at which its pass began, so the worker's last claim may be a moment later.
    pub(super) fn is_before(&self, sign: Option<DateTime<Utc>>) -> bool {
        sign.is_some_and(|at| (at - self.departure.at).as_seconds_f64() > PICK_UP_S)
    }
}

/// The sessions that pgwake saw end, the oldest first. A sample has only those of the last minutes.
pub(super) fn ended(before: &[EndedSession], sample: &Sample) -> Vec<EndedSession> {
    let clients = &sample.clients;
    let mut all = before.to_vec();
    all.retain(|ended| {
        ended.departure.at <= sample.taken_at && sample.taken_at - ended.departure.at < KEPT_FOR
    });
    for departure in &clients.departures {
        if before.iter().all(|known| known.departure != *departure) {
            all.push(EndedSession { departure: departure.clone(), is_back: false });
        }
    }
    all.drain(..all.len().saturating_sub(MOST));
    for EndedSession { departure, is_back } in &mut all {
        let follows =
            |worker: &String, at: DateTime<Utc>| *worker == departure.worker && at >= departure.at;
        *is_back |= clients.reconnects.iter().any(|event| follows(&event.worker, event.at))
            || clients.arrivals.iter().any(|event| follows(&event.worker, event.at));
    }
    all
}

/// When the last of the workers' sessions ended, unless something has shown a worker since.
pub(super) fn all_left_at(
    sample: &Sample,
    ended: &[EndedSession],
    last_heartbeat: Option<DateTime<Utc>>,
) -> Option<DateTime<Utc>> {
    let sessions = sample.activity.sessions.current()?;
    let left_at = sessions.all_left_at?;
    let was_only_listener = ended.last().is_some_and(|EndedSession { departure, .. }| {
        departure.is_still_connected && left_at - departure.at <= NOTICED_WITHIN
    });
    if was_only_listener {
        return None;
    }
    let last_job = sample.activity.pace.as_ref().and_then(|pace| pace.last_progress);
    let has_later_sign =
        last_job.max(last_heartbeat).is_some_and(|at| (at - left_at).as_seconds_f64() > PICK_UP_S);
    let may_reconnect = (sample.taken_at - left_at).as_seconds_f64() < AFTER_THE_STOP_S;
    (sessions.workers == 0 && !may_reconnect && !has_later_sign).then_some(left_at)
}

impl Sample {
    /// The last end of a worker's session that this sample has, even if its client is back.
    pub(crate) fn last_session_end(&self) -> Option<DateTime<Utc>> {
        let departures = self.clients.departures.iter().filter(|event| !event.is_still_connected);
        let departures = departures.map(|event| event.at);
        let reconnects = self.clients.reconnects.iter().map(|event| event.at);
        let all_left_at = self.activity.sessions.current().and_then(|sessions| sessions.all_left_at);
        departures.chain(reconnects).chain(all_left_at).max()
    }
}

/// The start of the oldest session that may be a worker's, by the last two reads.
///
/// A session is judged by its last statement, so a single read may miss one that every other read counts.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct FirstSession {
    read_at: Option<DateTime<Utc>>,
    by_last_read: Option<DateTime<Utc>>,
    by_read_before: Option<DateTime<Utc>>,
}

impl FirstSession {
    pub(super) fn next(self, sample: &Sample) -> Self {
        let reading = &sample.activity.sessions;
        let by_read_before = match reading.at().cmp(&self.read_at) {
            Ordering::Greater => self.by_last_read,
            Ordering::Equal => self.by_read_before,
            Ordering::Less => None,
        };
        let by_last_read = reading.current().and_then(|sessions| sessions.first_started);
        Self { read_at: reading.at(), by_last_read, by_read_before }
    }

    pub(super) fn start(self) -> Option<DateTime<Utc>> {
        let last = self.by_last_read?;
        Some(self.by_read_before.map_or(last, |before| before.min(last)))
    }
}
