//! Did the workers' sessions end when the work did?
//!
//! Many libraries end each poll with a COMMIT, so one look can't tell their sessions from others.
//!
//! 1. A session that may be a worker's is followed from read to read.
//! 2. If it lasted for 4 s, and ended within 12 s of the last job, it was probably a worker's.
//! 3. A session that began at about that time may be its successor, as in a deploy.
//! 4. The workers have all left once the last session that was seen to be a worker's has ended, whenever the last job did.
//! 5. A worker's statement is remembered while its session lasts, because the next COMMIT hides it.
//!
//! Example: sessions 1, 2 and 3 are there after 0, 3 and 6 s, and only session 1 after 9 s. If the last job ended after 7 s, two
//! workers have left. If jobs went on for a minute, none has.

use std::collections::HashMap;

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{EndedSessions, WorkerSessions};
use crate::queue::Connected;

/// A session lasts if it was seen for this long. That of a web request or of a single poll doesn't.
const LASTS: TimeDelta = TimeDelta::seconds(4);
/// Two things that are at most this far apart happened together.
const TOGETHER: TimeDelta = TimeDelta::seconds(12);

struct Followed {
    first_seen: DateTime<Utc>,
    /// Whether the read before didn't have it.
    was_seen_to_begin: bool,
    /// Whether any read showed a worker's statement.
    is_worker: bool,
    last_active: Option<DateTime<Utc>>,
}

/// The two reads between which a session ended.
struct End {
    last_seen: DateTime<Utc>,
    missed: DateTime<Utc>,
}

#[derive(Default)]
pub(super) struct SessionWatch {
    last_read: Option<DateTime<Utc>>,
    /// All sessions of the last read.
    pids: Vec<i32>,
    /// Those that may be a worker's, by any read.
    followed: HashMap<i32, Followed>,
    /// The ends of lasting sessions.
    ends: Vec<End>,
    /// When a worker's lasting session was last missed.
    worker_missed: Option<DateTime<Utc>>,
    last_claim: Option<DateTime<Utc>>,
}

impl SessionWatch {
    pub(super) fn add(&mut self, connected: &Connected, at: DateTime<Utc>) {
        let Some(pids) = &connected.pids else {
            *self = Self::default();
            return;
        };
        let before = self.last_read.replace(at);
        for (_, session) in self.followed.extract_if(|pid, _| !pids.contains(pid)) {
            if let Some(before) = before
                && at - before <= TOGETHER
                && before - session.first_seen >= LASTS
            {
                self.ends.push(End { last_seen: before, missed: at });
                if session.is_worker {
                    self.worker_missed = Some(at);
                }
            }
        }
        for pid in &connected.candidates {
            let was_seen_to_begin = before.is_some() && !self.pids.contains(pid);
            let new = Followed { first_seen: at, was_seen_to_begin, is_worker: false, last_active: None };
            let session = self.followed.entry(*pid).or_insert(new);
            session.is_worker |= connected.workers.contains(pid);
            if connected.active == Some(*pid) {
                session.last_active = connected.counts.last_active;
            }
        }
        self.last_claim = self.last_claim.max(connected.counts.last_claim);
        self.pids.clone_from(pids);
    }

    /// Adds what earlier reads have shown.
    pub(super) fn complete(
        &mut self,
        sessions: Option<&mut WorkerSessions>,
        last_job: Option<DateTime<Utc>>,
    ) {
        let ended = self.ended_with(last_job);
        let Some(sessions) = sessions else { return };
        sessions.ended = ended;
        sessions.last_claim = sessions.last_claim.max(self.last_claim);
        for session in self.followed.values() {
            sessions.last_active = sessions.last_active.max(session.last_active);
        }
        if self.followed.values().any(|session| session.is_worker) {
            return;
        }
        sessions.all_left_at = match ended {
            Some(ended) if ended.has_successor => None,
            _ => self.worker_missed.max(self.ends.last().map(|end| end.missed)),
        };
    }

    /// The sessions that ended together with the last job. Forgets the others.
    fn ended_with(&mut self, last_job: Option<DateTime<Utc>>) -> Option<EndedSessions> {
        self.ends
            .retain(|end| last_job.is_some_and(|last_job| (end.last_seen - last_job).abs() <= TOGETHER));
        let first_end = self.ends.first()?.last_seen;
        let has_successor = self
            .followed
            .values()
            .any(|session| session.was_seen_to_begin && session.first_seen >= first_end - TOGETHER);
        Some(EndedSessions { sessions: self.ends.len() as u64, has_successor })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The reads are 3 s apart.
    fn ended(reads: &[&[i32]], last_job_s: i64) -> Option<EndedSessions> {
        let at = |second: i64| DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
        let mut sessions = SessionWatch::default();
        for (read, pids) in (0..).zip(reads) {
            let connected =
                Connected { pids: Some(pids.to_vec()), candidates: pids.to_vec(), ..Connected::default() };
            sessions.add(&connected, at(read * 3));
        }
        sessions.ended_with(Some(at(last_job_s)))
    }

    #[test]
    fn the_example() {
        let stop: [&[i32]; 4] = [&[1, 2, 3], &[1, 2, 3], &[1, 2, 3], &[1]];
        assert_eq!(ended(&stop, 7), Some(EndedSessions { sessions: 2, has_successor: false }));
        assert_eq!(ended(&stop, 60), None, "the work went on without them");
        assert_eq!(ended(&[&[1, 2], &[1, 3], &[1, 4], &[1]], 7), None, "each had one request");
    }

    #[test]
    fn a_worker_is_remembered_behind_its_commits_until_its_session_ends() {
        let at = |second: i64| DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
        let of = |pids: &[i32]| Connected {
            pids: Some(pids.to_vec()),
            candidates: pids.to_vec(),
            ..Connected::default()
        };
        let mut watch = SessionWatch::default();
        let mut read = |connected: Connected, second| {
            let mut sessions = connected.counts;
            watch.add(&connected, at(second));
            watch.complete(Some(&mut sessions), Some(at(-100)));
            (sessions.last_active, sessions.all_left_at)
        };
        let counts = WorkerSessions { last_active: Some(at(0)), ..WorkerSessions::default() };
        read(Connected { counts, workers: vec![2, 3], active: Some(2), ..of(&[1, 2, 3]) }, 0);
        read(of(&[1, 2, 3]), 6);
        assert_eq!(read(of(&[1, 2]), 9), (Some(at(0)), None));
        assert_eq!(read(of(&[1]), 12), (None, Some(at(12))));
    }

    #[test]
    fn a_session_that_came_just_before_may_be_the_successor() {
        let deploy: [&[i32]; 4] = [&[1, 2], &[1, 2], &[1, 2, 3], &[1, 3]];
        assert_eq!(ended(&deploy, 7), Some(EndedSessions { sessions: 1, has_successor: true }));
    }
}
