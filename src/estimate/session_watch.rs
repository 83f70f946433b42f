//! Did the workers' sessions end when the work did?
//!
//! Many libraries end each poll with a COMMIT, so one look can't tell their sessions from others.
//!
//! 1. A session that may be a worker's is followed from read to read.
//! 2. If it lasted for 4 s, and ended within 12 s of the last job, it was probably a worker's.
//! 3. A session that began at about that time may be its successor, as in a deploy.
//! 4. The workers have all left once the last session that was seen to be a worker's has ended, whenever the last job did.
//! 5. A worker's statement is remembered while its session lasts, because the next COMMIT hides it.
//! 6. Once a session that polled has left, others count only if they poll, too. An idle one may be a person's, who once read the table.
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
const SLOWEST_POLL: TimeDelta = TimeDelta::minutes(2);

struct Followed {
    first_seen: DateTime<Utc>,
    /// Whether the read before didn't have it.
    was_seen_to_begin: bool,
    /// Whether any read showed a worker's statement.
    is_worker: bool,
    /// Whether the last read did.
    shows_statement: bool,
    last_active: Option<DateTime<Utc>>,
    /// The time between its last two statements that were seen.
    gap: Option<TimeDelta>,
}

impl Followed {
    /// Whether it repeats a worker's statement, and the next one isn't overdue.
    fn polls(&self, now: DateTime<Utc>) -> bool {
        self.gap
            .zip(self.last_active)
            .is_some_and(|(gap, at)| gap <= SLOWEST_POLL && now - at <= gap * 2 + TOGETHER)
    }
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
    /// The same for one that polled until then.
    poller_missed: Option<DateTime<Utc>>,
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
                if session.polls(before) {
                    self.poller_missed = Some(at);
                }
            }
        }
        for pid in &connected.candidates {
            let was_seen_to_begin = before.is_some() && !self.pids.contains(pid);
            let new = Followed {
                first_seen: at,
                was_seen_to_begin,
                is_worker: false,
                shows_statement: false,
                last_active: None,
                gap: None,
            };
            let session = self.followed.entry(*pid).or_insert(new);
            session.shows_statement = connected.workers.contains(pid);
            session.is_worker |= session.shows_statement;
            if connected.active == Some(*pid) && session.last_active != connected.counts.last_active {
                session.gap =
                    connected.counts.last_active.zip(session.last_active).map(|(now, before)| now - before);
                session.last_active = connected.counts.last_active;
            }
        }
        self.last_claim = self.last_claim.max(connected.counts.last_claim);
        self.pids.clone_from(pids);
    }

    /// Adds what earlier reads have shown. `first_lease` is the start of the oldest lease that's held.
    pub(super) fn complete(
        &mut self,
        sessions: Option<&mut WorkerSessions>,
        last_job: Option<DateTime<Utc>>,
        first_lease: Option<DateTime<Utc>>,
    ) {
        let ended = self.ended_with(last_job);
        let Some(sessions) = sessions else { return };
        if self.are_only_idle_sessions_left(sessions, last_job, first_lease) {
            let ended = ended.map(|ended| EndedSessions { has_successor: false, ..ended });
            let all_left_at = self.worker_missed;
            *sessions =
                WorkerSessions { unclear: sessions.unclear, ended, all_left_at, ..Default::default() };
            return;
        }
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

    fn are_only_idle_sessions_left(
        &self,
        sessions: &WorkerSessions,
        last_job: Option<DateTime<Utc>>,
        first_lease: Option<DateTime<Utc>>,
    ) -> bool {
        let (Some(left_at), Some(now), Some(last_active)) =
            (self.poller_missed, self.last_read, sessions.last_active)
        else {
            return false;
        };
        // A worker sends no statement while its job runs.
        let may_run_job =
            last_active < left_at && first_lease.is_some_and(|start| start <= last_active + LASTS);
        let is_idle = |session: &Followed| session.shows_statement && !session.polls(now);
        sessions.listeners == 0
            && sessions.waiting_pid.is_none()
            && !may_run_job
            && last_job.is_none_or(|at| at <= left_at + LASTS)
            && self.followed.values().filter(|session| session.is_worker).all(is_idle)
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
            watch.complete(Some(&mut sessions), Some(at(-100)), None);
            (sessions.last_active, sessions.all_left_at)
        };
        let counts = WorkerSessions { last_active: Some(at(0)), ..WorkerSessions::default() };
        read(Connected { counts, workers: vec![2, 3], active: Some(2), ..of(&[1, 2, 3]) }, 0);
        read(of(&[1, 2, 3]), 6);
        assert_eq!(read(of(&[1, 2]), 9), (Some(at(0)), None));
        assert_eq!(read(of(&[1]), 12), (None, Some(at(12))));
    }

    /// A relay (2) polls until 30 s. Session 3 runs a worker's statement at these seconds. Are all workers gone at 60 s?
    fn have_all_left(statements: &[i64], first_lease_s: Option<i64>) -> bool {
        let at = |second: i64| DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
        let mut watch = SessionWatch::default();
        let mut sessions = WorkerSessions::default();
        for second in (0..=60).step_by(3) {
            let other = statements.iter().rfind(|at| **at <= second);
            let mut pids = Vec::from_iter(other.map(|_| 3));
            pids.extend((second <= 30).then_some(2));
            let (active, last_s) =
                if second <= 30 { (Some(2), Some(&second)) } else { (other.map(|_| 3), other) };
            sessions = WorkerSessions {
                workers: pids.len() as u64,
                last_active: last_s.map(|it| at(*it)),
                ..Default::default()
            };
            let connected = Connected {
                counts: sessions,
                pids: Some(pids.clone()),
                candidates: pids.clone(),
                workers: pids,
                active,
            };
            watch.add(&connected, at(second));
            watch.complete(Some(&mut sessions), Some(at(second.min(30))), first_lease_s.map(at));
        }
        sessions.workers == 0 && sessions.all_left_at.is_some()
    }

    #[test]
    fn an_idle_session_that_once_read_the_table_does_not_hide_that_the_workers_left() {
        assert!(have_all_left(&[0], None));
        assert!(have_all_left(&[45], None), "somebody has a look after the relay left");
        assert!(!have_all_left(&[0, 40, 50, 60], None), "it polls");
        assert!(!have_all_left(&[10], Some(10)), "its job still runs");
    }

    #[test]
    fn a_session_that_came_just_before_may_be_the_successor() {
        let deploy: [&[i32]; 4] = [&[1, 2], &[1, 2], &[1, 2, 3], &[1, 3]];
        assert_eq!(ended(&deploy, 7), Some(EndedSessions { sessions: 1, has_successor: true }));
    }
}
