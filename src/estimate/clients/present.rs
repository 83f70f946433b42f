//! The sessions that the server has, and those that have just ended.
//!
//! A read brings only the sessions that were in use, so the others stay as they were. A worker's statement is remembered while its
//! session lasts, because the next COMMIT hides it.

use std::collections::{BTreeMap, HashMap, HashSet};

use chrono::{DateTime, TimeDelta, Utc};

use super::backend::{Backend, SessionsRead};
use super::claiming::add_new;
use super::listeners::MAX_SESSIONS;

/// A session may start while a pass reads the list.
const OVERLAP: TimeDelta = TimeDelta::seconds(1);
/// A session lasts if it was seen for this long. That of a web request or of a single poll doesn't.
const LASTS: TimeDelta = TimeDelta::seconds(4);
/// Two things that are at most this far apart happened together.
pub(super) const TOGETHER: TimeDelta = TimeDelta::seconds(12);
const MOST_CHANNELS: usize = 100;

#[derive(Clone, Debug, Default)]
pub(super) struct KnownSession {
    pub backend: Backend,
    /// Those of its last statement.
    pub channels: Vec<String>,
    pub first_seen: DateTime<Utc>,
    /// Whether the read before didn't have it.
    pub was_seen_to_begin: bool,
    pub was_unclear: bool,
    /// Those of all its statements that were seen.
    pub all_channels: Vec<String>,
    /// By the sign of each queue that it has used as a worker may.
    pub uses: BTreeMap<String, LastUse>,
    /// For a session of pgwake's worker: the tables that it last named.
    pub served_tables: Option<Vec<String>>,
}

/// Statements that waited for a lock don't count.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LastUse {
    pub statement: Option<DateTime<Utc>>,
    pub claim: Option<DateTime<Utc>>,
}

impl KnownSession {
    fn add(&mut self, backend: Backend) {
        self.channels = backend.channels();
        if self.all_channels.len() < MOST_CHANNELS {
            add_new(&mut self.all_channels, &self.channels);
        }
        self.was_unclear |= backend.is_unclear;
        if backend
            .served_tables
            .as_ref()
            .is_some_and(|tables| !tables.is_empty() || self.served_tables.is_none())
        {
            self.served_tables.clone_from(&backend.served_tables);
        }
        let began = backend.statement_began.filter(|_| self.channels.is_empty() && !backend.waits_for_lock);
        for sign in &backend.uses {
            let last = self.uses.entry(sign.clone()).or_default();
            last.statement = last.statement.max(began);
            last.claim = last.claim.max(began.filter(|_| backend.looks_like_claim));
        }
        self.backend = backend;
    }
}

/// A lasting session, and the two reads between which it ended.
#[derive(Clone, Debug)]
pub(super) struct SessionEnd {
    pub session: KnownSession,
    pub last_seen: DateTime<Utc>,
    pub missed_at: DateTime<Utc>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Present {
    /// The oldest first.
    pub sessions: Vec<KnownSession>,
    /// Those of the last seconds.
    pub ends: Vec<SessionEnd>,
    /// The signs that each session's last statement was compared with.
    pub signs: Vec<String>,
    read_at: Option<DateTime<Utc>>,
    /// The time of the pass that had the last read.
    seen_at: Option<DateTime<Utc>>,
}

impl Present {
    /// Sessions that were idle since then have nothing new to say about these signs.
    pub(super) fn known_until(&self, signs: &[String]) -> Option<DateTime<Utc>> {
        let are_known = signs.iter().all(|sign| self.signs.contains(sign));
        self.read_at.filter(|_| are_known).map(|at| at - OVERLAP)
    }

    pub(super) fn read_all_again(&mut self) {
        self.read_at = None;
    }

    pub(super) fn add(&mut self, read: SessionsRead, now: DateTime<Utc>) {
        let before = self.seen_at.replace(now);
        let mut changed: HashMap<i32, Backend> = read.changed.into_iter().map(|it| (it.pid, it)).collect();
        let pids: HashSet<i32> = read.pids.into_iter().collect();
        for mut session in std::mem::take(&mut self.sessions) {
            let Backend { pid, started, .. } = session.backend;
            let lives = changed.get(&pid).map_or(pids.contains(&pid), |new| new.started == started);
            if lives {
                if let Some(backend) = changed.remove(&pid) {
                    session.add(backend);
                }
                self.sessions.push(session);
            } else if let Some(last_seen) = before
                && now - last_seen <= TOGETHER
                && last_seen - session.first_seen >= LASTS
            {
                self.ends.push(SessionEnd { session, last_seen, missed_at: now });
            }
        }
        for backend in changed.into_values() {
            let mut session = KnownSession {
                first_seen: now,
                was_seen_to_begin: before.is_some(),
                ..KnownSession::default()
            };
            session.add(backend);
            self.sessions.push(session);
        }
        self.sessions.sort_by_key(|session| (session.backend.started, session.backend.pid));
        self.ends.retain(|end| now - end.missed_at <= TOGETHER);
        self.ends.drain(..self.ends.len().saturating_sub(MAX_SESSIONS));
        self.signs = read.signs;
        self.read_at = Some(read.at);
    }

    pub(super) fn visible(&self) -> impl Iterator<Item = &Backend> {
        self.sessions.iter().map(|session| &session.backend).filter(|backend| !backend.is_hidden)
    }
}
