//! What's remembered about the sessions of one server. All queues of a database share it.

use std::collections::{BTreeSet, HashMap};

use chrono::{DateTime, Utc};

use super::listeners::{Backend, Client, Listeners, MAX_CLIENTS};
use super::losses::{LossCounts, Losses};
use super::reconnects::KEEP_FOR;
use crate::model::{Trouble, worker_of_session};

/// A session of pgwake's drain.
#[derive(Clone, Debug)]
pub(super) struct DrainSession {
    pub name: String,
    pub tables: Vec<String>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct ServerSessions {
    pub(super) listeners: Listeners,
    /// Why the listeners can't be followed, if the last read failed.
    pub(super) listeners_trouble: Option<Trouble>,
    pub(super) losses: Losses,
    /// When each session of a worker that uses the SQL functions was last seen.
    pub(super) sql_backends: HashMap<i32, DateTime<Utc>>,
    /// When each client with a followed session last used any of its sessions.
    pub(super) last_used: HashMap<Client, DateTime<Utc>>,
    /// The addresses at which a session that claimed has passed to another client.
    pub(super) poolers: BTreeSet<String>,
    pub(super) drains: HashMap<i32, DrainSession>,
    pub is_behind_pooler: bool,
}

impl ServerSessions {
    pub(crate) fn followed_pids(&self) -> Vec<i32> {
        self.listeners.pids().chain(self.sql_backends.keys().chain(self.drains.keys()).copied()).collect()
    }

    pub(crate) fn followed_applications(&self) -> Vec<&str> {
        let clients =
            self.listeners.live().values().map(|session| &session.client).filter(|client| client.is_here);
        Vec::from_iter(BTreeSet::from_iter(clients.map(|client| client.application.as_str())))
    }

    pub(crate) fn known_until(&self) -> Option<DateTime<Utc>> {
        self.listeners.known_until()
    }

    /// From now on, these sessions of workers are followed, too.
    pub(crate) fn follow(&mut self, sql_backends: &HashMap<i32, DateTime<Utc>>) {
        for (pid, seen_at) in sql_backends {
            self.sql_backends.entry(*pid).or_insert(*seen_at);
        }
    }

    pub(crate) fn add_backends(&mut self, backends: Result<Vec<Backend>, Trouble>, now: DateTime<Utc>) {
        self.listeners_trouble = backends.as_ref().err().cloned();
        let Ok(backends) = backends else { return };
        self.find_poolers(&backends);
        self.listeners.update(&backends, now);
        self.note_use(&backends);
        self.follow_drains(&backends);
        for backend in backends {
            self.sql_backends.entry(backend.pid).and_modify(|seen_at| *seen_at = now);
        }
        self.sql_backends.retain(|_, seen_at| now - *seen_at < KEEP_FOR);
    }

    /// A pooler gives a session the application name of each client that borrows it.
    fn find_poolers(&mut self, backends: &[Backend]) {
        for backend in backends {
            let Some(known) = self.listeners.live().get(&backend.pid) else { continue };
            let (was, is) = (&known.client.application, &backend.client.application);
            let has_passed = known.started == backend.started && was != is && !is.is_empty();
            if has_passed && known.claiming.has_claimed() && self.poolers.len() < MAX_CLIENTS {
                self.poolers.insert(backend.client.address.clone());
            }
        }
    }

    fn note_use(&mut self, backends: &[Backend]) {
        let before = std::mem::take(&mut self.last_used);
        for session in self.listeners.live().values() {
            self.last_used.insert(
                session.client.clone(),
                before.get(&session.client).copied().unwrap_or(session.started),
            );
        }
        for backend in backends {
            if let Some((last, at)) = self.last_used.get_mut(&backend.client).zip(backend.last_used) {
                *last = at.max(*last);
            }
        }
    }

    fn follow_drains(&mut self, backends: &[Backend]) {
        let mut before = std::mem::take(&mut self.drains);
        for backend in backends {
            let Some((named, name)) =
                backend.drained_tables.as_ref().zip(worker_of_session(&backend.client.application))
            else {
                continue;
            };
            let known = before.remove(&backend.pid).filter(|_| named.is_empty());
            let tables = known.map_or_else(|| named.clone(), |known| known.tables);
            self.drains.insert(backend.pid, DrainSession { name: name.to_owned(), tables });
        }
    }

    pub(crate) fn add_losses(&mut self, read: Result<LossCounts, Trouble>) {
        self.losses.add(read);
    }

    /// The server may have restarted, or be another.
    pub(crate) fn forget_losses(&mut self) {
        self.losses = Losses::default();
    }
}
