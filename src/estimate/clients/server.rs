//! What's remembered about the sessions of one server. All queues of a database share it.

use std::collections::{BTreeSet, HashMap};

use chrono::{DateTime, Utc};

use super::backend::{Client, SessionsRead};
use super::listeners::{Listeners, MAX_CLIENTS};
use super::losses::{LossCounts, Losses};
use super::present::Present;
use super::reconnects::KEEP_FOR;
use crate::model::Trouble;

#[derive(Clone, Debug, Default)]
pub(crate) struct ServerSessions {
    pub(super) present: Present,
    /// How the read of this pass went. `None` if there was none.
    pub(super) outcome: Option<Result<(), Trouble>>,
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
    /// Its passes are too far apart to follow clients.
    pub is_in_fleet: bool,
    pub is_behind_pooler: bool,
}

impl ServerSessions {
    pub(crate) fn known_until(&self, signs: &[String]) -> Option<DateTime<Utc>> {
        self.present.known_until(signs)
    }

    /// From now on, these sessions of workers are followed, too.
    pub(crate) fn follow(&mut self, sql_backends: &HashMap<i32, DateTime<Utc>>) {
        for (pid, seen_at) in sql_backends {
            self.sql_backends.entry(*pid).or_insert(*seen_at);
        }
    }

    pub(crate) fn add_read(&mut self, read: Option<Result<SessionsRead, Trouble>>, now: DateTime<Utc>) {
        self.outcome = read.map(|read| read.map(|read| self.present.add(read, now)));
        self.listeners_trouble = match &self.outcome {
            Some(outcome) if !self.is_in_fleet => outcome.clone().err(),
            _ => Some(Trouble::NotApplicable("not followed in a fleet".to_owned())),
        };
        if self.listeners_trouble.is_some() {
            return;
        }
        self.find_poolers();
        self.listeners.update(self.present.visible(), now);
        self.note_use();
        for backend in self.present.visible() {
            self.sql_backends.entry(backend.pid).and_modify(|seen_at| *seen_at = now);
        }
        self.sql_backends.retain(|_, seen_at| now - *seen_at < KEEP_FOR);
    }

    /// A pooler gives a session the application name of each client that borrows it.
    fn find_poolers(&mut self) {
        for backend in self.present.visible() {
            let Some(known) = self.listeners.live().get(&backend.pid) else { continue };
            let (was, is) = (&known.client.application, &backend.client.application);
            let has_passed = known.started == backend.started && was != is && !is.is_empty();
            if has_passed && known.claiming.has_claimed() && self.poolers.len() < MAX_CLIENTS {
                self.poolers.insert(backend.client.address.clone());
            }
        }
    }

    fn note_use(&mut self) {
        let before = std::mem::take(&mut self.last_used);
        for session in self.listeners.live().values() {
            self.last_used.insert(
                session.client.clone(),
                before.get(&session.client).copied().unwrap_or(session.started),
            );
        }
        for backend in self.present.visible() {
            if let Some((last, at)) = self.last_used.get_mut(&backend.client).zip(backend.last_used) {
                *last = at.max(*last);
            }
        }
    }

    pub(crate) fn add_losses(&mut self, read: Result<LossCounts, Trouble>) {
        self.losses.add(read);
    }

    /// The server may have restarted, or be another.
    pub(crate) fn forget_server(&mut self) {
        self.present.read_all_again();
        self.losses = Losses::default();
    }
}
