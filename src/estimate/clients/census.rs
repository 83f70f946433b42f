//! Counts the sessions that may be those of one queue's workers, and notes which of them have ended. The roster judges that.
//!
//! Many libraries end each poll with a COMMIT, so one look can't tell their sessions from others. But a lasting session that ends
//! together with the last job was probably a worker's, and one that begins at about that time may be its successor.
//!
//! Example: sessions 1, 2 and 3 are there after 0, 3 and 6 s, and only session 1 after 9 s. If the last job ended after 7 s, two
//! sessions have ended with it. If jobs went on for a minute, none has.

use chrono::{DateTime, Utc};

use super::listeners::are_of;
use super::present::{KnownSession, Present, TOGETHER};
use crate::model::{EndedSessions, WorkerSessions};
use crate::postgres::word_for_table;
use crate::queue::Queue;

/// What a session has to do with one queue.
#[derive(Clone, Copy, Default)]
pub(super) struct Tie {
    /// By its last statement.
    works: bool,
    listens: bool,
    names_queue: bool,
    /// By any of its statements that were seen.
    is_worker: bool,
    may_be_worker: bool,
    last_active: Option<DateTime<Utc>>,
    last_claim: Option<DateTime<Utc>>,
}

impl Tie {
    pub(super) fn of(session: &KnownSession, queue: &Queue, sign: &String) -> Self {
        let backend = &session.backend;
        if !backend.client.is_here {
            return Self::default();
        }
        if let Some(tables) = &session.served_tables {
            let word = word_for_table(&queue.profile().schema, &queue.profile().table);
            let works = tables.is_empty() || tables.contains(&word);
            let last_active = backend.statement_began.filter(|_| works && !backend.waits_for_lock);
            let last_claim = last_active.filter(|_| backend.looks_like_claim);
            return Self {
                works,
                is_worker: works,
                may_be_worker: works,
                last_active,
                last_claim,
                ..Self::default()
            };
        }
        let last = session.uses.get(sign);
        let is_worker = last.is_some() || are_of(&session.all_channels, queue);
        Self {
            works: backend.uses.contains(sign),
            listens: are_of(&session.channels, queue),
            names_queue: backend.named.contains(sign),
            is_worker,
            may_be_worker: is_worker || session.was_unclear,
            last_active: last.and_then(|last| last.statement),
            last_claim: last.and_then(|last| last.claim),
        }
    }
}

/// The two reads between which a session ended.
#[derive(Debug)]
struct End {
    last_seen: DateTime<Utc>,
    missed_at: DateTime<Utc>,
}

#[derive(Debug, Default)]
pub(super) struct Census {
    /// Those that came with the last job.
    ends: Vec<End>,
    /// When a worker's lasting session was last missed.
    worker_missed: Option<DateTime<Utc>>,
    checked_until: DateTime<Utc>,
}

impl Census {
    pub(super) fn count(
        &mut self,
        present: &Present,
        tie_of: impl Fn(&KnownSession) -> Tie,
        last_job: Option<DateTime<Utc>>,
    ) -> WorkerSessions {
        let checked_until = self.checked_until;
        for end in present.ends.iter().filter(|end| end.missed_at > checked_until) {
            self.checked_until = end.missed_at;
            let tie = tie_of(&end.session);
            if tie.may_be_worker {
                self.ends.push(End { last_seen: end.last_seen, missed_at: end.missed_at });
            }
            if tie.is_worker {
                self.worker_missed = Some(end.missed_at);
            }
        }
        self.ends.retain(|end| last_job.is_some_and(|at| (end.last_seen - at).abs() <= TOGETHER));

        let all = Vec::from_iter(present.sessions.iter().map(|session| (session, tie_of(session))));
        let mut counts = count_present(&all);
        counts.ended = self.ends.first().map(|first| EndedSessions {
            sessions: self.ends.len() as u64,
            has_successor: all.iter().any(|(session, tie)| {
                tie.may_be_worker
                    && session.was_seen_to_begin
                    && session.first_seen >= first.last_seen - TOGETHER
            }),
        });
        let has_successor = counts.ended.is_some_and(|ended| ended.has_successor);
        if !has_successor && all.iter().all(|(_, tie)| !tie.is_worker) {
            counts.all_left_at = self.worker_missed.max(self.ends.last().map(|end| end.missed_at));
        }
        counts
    }
}

/// The oldest session comes first.
fn count_present(all: &[(&KnownSession, Tie)]) -> WorkerSessions {
    let mut counts = WorkerSessions::default();
    let mut working = Vec::new();
    for (KnownSession { backend, .. }, tie) in all {
        counts.workers += u64::from(tie.works || tie.listens);
        counts.listeners += u64::from(tie.listens);
        counts.unclear += u64::from(backend.is_unclear);
        counts.last_active = counts.last_active.max(tie.last_active);
        counts.last_claim = counts.last_claim.max(tie.last_claim);
        if tie.listens {
            counts.last_listener_started = Some(backend.started);
        }
        if tie.works {
            working.push(backend);
        }
    }
    let waiting = working.iter().filter(|backend| backend.waits_for_row);
    counts.waiting_pid = waiting.min_by_key(|backend| backend.statement_began).map(|backend| backend.pid);
    // Without a session for LISTEN, a busy worker may show only the statements of its job.
    let first = all.iter().find(|(KnownSession { backend, .. }, tie)| {
        let is_of_worker = || {
            let client = &backend.client;
            working
                .iter()
                .any(|it| it.client.user == client.user && it.client.application == client.application)
        };
        let may_hold = backend.is_unclear || backend.client.is_here && !tie.names_queue && is_of_worker();
        tie.works || tie.listens || counts.listeners == 0 && may_hold
    });
    // A hidden session sorts first, and may be older than all others.
    counts.first_started = first
        .filter(|(session, _)| counts.workers > 0 && !session.backend.is_hidden)
        .map(|(session, _)| session.backend.started);
    counts
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::super::backend::{Backend, SessionsRead};
    use super::*;

    const SIGN: &str = "jobs";

    fn at(second: i64) -> DateTime<Utc> {
        DateTime::UNIX_EPOCH + TimeDelta::seconds(second)
    }

    /// The reads are 3 s apart, and list the pids. Those in `workers` show a claim in the first read. All others are COMMITs.
    fn after(reads: &[&[i32]], workers: &[i32], last_job_s: i64) -> WorkerSessions {
        let (mut present, mut census) = (Present::default(), Census::default());
        let mut counts = WorkerSessions::default();
        for (read, pids) in (0..).zip(reads) {
            let now = at(read * 3);
            let backend = |pid: &i32| {
                let claims = read == 0 && workers.contains(pid);
                let uses = Vec::from_iter(claims.then(|| SIGN.to_owned()));
                Backend {
                    pid: *pid,
                    uses,
                    is_unclear: !claims,
                    statement_began: Some(now),
                    ..Backend::default()
                }
            };
            let changed = pids.iter().map(backend).collect();
            present.add(SessionsRead { at: now, pids: pids.to_vec(), changed, signs: Vec::new() }, now);
            let tie_of = |session: &KnownSession| Tie {
                is_worker: session.uses.contains_key(SIGN),
                may_be_worker: true,
                last_active: session.uses.get(SIGN).and_then(|last| last.statement),
                ..Tie::default()
            };
            counts = census.count(&present, tie_of, Some(at(last_job_s)));
        }
        counts
    }

    #[test]
    fn the_example() {
        let stop: [&[i32]; 4] = [&[1, 2, 3], &[1, 2, 3], &[1, 2, 3], &[1]];
        assert_eq!(after(&stop, &[], 7).ended, Some(EndedSessions { sessions: 2, has_successor: false }));
        assert_eq!(after(&stop, &[], 60).ended, None, "the work went on without them");
        assert_eq!(after(&[&[1, 2], &[1, 3], &[1, 4], &[1]], &[], 7).ended, None, "each had one request");
    }

    #[test]
    fn a_worker_is_remembered_behind_its_commits_until_its_session_ends() {
        let reads: [&[i32]; 5] = [&[1, 2, 3], &[1, 2, 3], &[1, 2, 3], &[1, 2], &[1]];
        let one_left = after(&reads[..4], &[2, 3], -100);
        assert_eq!((one_left.last_active, one_left.all_left_at), (Some(at(0)), None));
        let both_left = after(&reads, &[2, 3], -100);
        assert_eq!((both_left.last_active, both_left.all_left_at), (None, Some(at(12))));
    }

    #[test]
    fn a_session_that_came_just_before_may_be_the_successor() {
        let deploy: [&[i32]; 4] = [&[1, 2], &[1, 2], &[1, 2, 3], &[1, 3]];
        assert_eq!(after(&deploy, &[], 7).ended, Some(EndedSessions { sessions: 1, has_successor: true }));
    }
}
