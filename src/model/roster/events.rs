//! The starts and ends of workers that one sample has added to the roster.

use chrono::{DateTime, Utc};

use super::sessions::EndedSession;
use super::worker::{Listing, RosterEntry};
use crate::model::Sample;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum RosterChange {
    Started,
    SignedOff,
    /// Its limit has passed. The time is that of its last heartbeat.
    Died,
    /// A session has begun that listens or claims.
    SessionBegan,
    SessionEnded,
    /// Its worker may go on without it.
    ListenerEnded,
    /// Its session had no application name, so nothing says which worker it was.
    NamelessSessionEnded,
    /// The session showed only its transactions, so it may be another program's.
    UnclearSessionEnded,
    /// Another worker runs a job that it held when it left. Its name is empty if the table has none.
    TakenOver,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct RosterEvent {
    pub change: RosterChange,
    pub worker: String,
    pub at: DateTime<Utc>,
}

/// `before` is the same worker in the previous roster. `was_list_read` says that a new row can't have been there then.
pub(super) fn of_worker(
    worker: &RosterEntry,
    before: Option<&RosterEntry>,
    was_list_read: bool,
    now: DateTime<Utc>,
) -> Vec<RosterEvent> {
    let event = |change, at| RosterEvent { change, worker: worker.name.clone(), at };
    let before = before.filter(|before| !matches!(before.listing, Listing::Removed(_) | Listing::Never));
    let mut events = Vec::new();
    if worker.role().is_none() {
        let is_new = before.is_none_or(|before| before.row_began() < worker.row_began());
        let is_seen_to_start = was_list_read && worker.counts_as_alive();
        match worker.listing {
            Listing::Alive | Listing::Dead if is_new => {
                let start = worker.row_began().or(is_seen_to_start.then_some(now));
                events.extend(start.map(|at| event(RosterChange::Started, at)));
            }
            Listing::Removed(at) if before.is_some() && !worker.was_dead => {
                events.push(event(RosterChange::SignedOff, at));
            }
            _ => {}
        }
    }
    if worker.is_dead() && !before.is_some_and(|before| before.was_dead) {
        events.extend(worker.last_heartbeat().map(|at| event(RosterChange::Died, at)));
    }
    events
}

/// `known` are the ended sessions of the previous roster, and `last_arrival` the newest start that it has told.
pub(super) fn of_sessions(
    sample: &Sample,
    known: &[EndedSession],
    last_arrival: Option<DateTime<Utc>>,
) -> Vec<RosterEvent> {
    let mut events = Vec::new();
    for departure in &sample.clients.departures {
        if known.iter().all(|ended| ended.departure != *departure) {
            let change = if departure.uncertain {
                RosterChange::UnclearSessionEnded
            } else if departure.only_listened {
                RosterChange::ListenerEnded
            } else if departure.application.is_empty() {
                RosterChange::NamelessSessionEnded
            } else {
                RosterChange::SessionEnded
            };
            events.push(RosterEvent { change, worker: departure.worker.clone(), at: departure.at });
        }
    }
    // A row says more about a start than a session does.
    if !sample.library_workers.is_current() {
        for arrival in sample.clients.arrivals.iter().filter(|arrival| Some(arrival.at) > last_arrival) {
            events.push(RosterEvent {
                change: RosterChange::SessionBegan,
                worker: arrival.worker.clone(),
                at: arrival.at,
            });
        }
    }
    events
}
