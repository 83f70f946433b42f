//! Collects the workers of one queue that pgwake saw start.
//!
//! A client starts with its first session that listens or claims. Further sessions are its pool's, unless they listen, because
//! a process has one listener. A session that replaces another is a reconnect.

use std::collections::{HashMap, HashSet};

use chrono::{DateTime, TimeDelta, Utc};

use super::listeners::WorkerSession;
use super::reconnects::{KEEP_FOR, MAX_KEPT};
use crate::model::{Arrival, Sample};

/// A process opens its sessions within this time.
const SAME_START: TimeDelta = TimeDelta::seconds(5);
/// A pool may have no session in use for this long.
const CLIENT_KEPT_FOR: TimeDelta = TimeDelta::minutes(5);

#[derive(Debug)]
struct SeenClient {
    first: DateTime<Utc>,
    last: DateTime<Utc>,
}

#[derive(Debug, Default)]
pub(super) struct Arrivals {
    recent: Vec<Arrival>,
    watched_since: Option<DateTime<Utc>>,
    clients: HashMap<String, SeenClient>,
    /// The pids that listened in the last pass.
    listeners: HashSet<i32>,
}

impl Arrivals {
    pub(super) fn update(&mut self, sessions: &[WorkerSession], sample: &mut Sample) {
        let now = sample.taken_at;
        let watched_since = *self.watched_since.get_or_insert(now);
        // Workers that report to pgwake are followed by their names.
        let has_reports = sample.workers.current().is_some_and(|rows| !rows.is_empty());
        self.clients.retain(|_, seen| now - seen.last < CLIENT_KEPT_FOR);
        for session in sessions {
            let is_new = match self.clients.get(&session.worker) {
                Some(seen) => {
                    session.ran_listen
                        && !self.listeners.contains(&session.pid)
                        && session.started - seen.first > SAME_START
                }
                None => session.started > watched_since,
            };
            if is_new && !session.is_successor && !has_reports {
                self.recent.push(Arrival { worker: session.worker.clone(), at: now });
            }
            self.clients
                .entry(session.worker.clone())
                .or_insert(SeenClient { first: now, last: now })
                .last = now;
        }
        self.listeners =
            sessions.iter().filter(|session| session.ran_listen).map(|session| session.pid).collect();
        self.recent.retain(|event| now - event.at < KEEP_FOR);
        self.recent.drain(..self.recent.len().saturating_sub(MAX_KEPT));
        sample.clients.arrivals.clone_from(&self.recent);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> DateTime<Utc> {
        DateTime::UNIX_EPOCH + TimeDelta::seconds(second)
    }

    fn session(pid: i32, worker: &str, started: i64, ran_listen: bool) -> WorkerSession {
        WorkerSession {
            pid,
            started: at(started),
            worker: worker.to_owned(),
            ran_listen,
            is_successor: false,
        }
    }

    #[test]
    fn each_process_starts_once() {
        let mut arrivals = Arrivals::default();
        let mut sessions = vec![session(1, "old", 0, true)];
        let mut pass = |second, new: Vec<WorkerSession>| {
            sessions.extend(new);
            let mut sample = Sample::empty("jobs", at(second));
            arrivals.update(&sessions, &mut sample);
            Vec::from_iter(sample.clients.arrivals.into_iter().map(|arrival| arrival.worker))
        };
        assert!(pass(10, Vec::new()).is_empty());
        assert_eq!(pass(20, vec![session(2, "new", 19, false)]), ["new"]);
        assert_eq!(pass(21, vec![session(3, "new", 20, true)]), ["new"], "its listener");
        assert_eq!(pass(60, vec![session(4, "old", 59, false)]), ["new"], "a pool grows");
        let back = WorkerSession { is_successor: true, ..session(5, "old", 69, true) };
        assert_eq!(pass(70, vec![back]), ["new"], "a reconnect");
        assert_eq!(pass(80, vec![session(6, "old", 79, true)]), ["new", "old"], "a second process");
    }
}
