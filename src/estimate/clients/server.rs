//! What's remembered about the sessions of one server. All queues of a database share it.

use std::collections::HashMap;

use chrono::{DateTime, Utc};

use super::listeners::{Backend, Listeners};
use super::losses::{LossCounts, Losses};
use super::reconnects::KEEP_FOR;
use crate::model::Trouble;

#[derive(Clone, Debug, Default)]
pub(crate) struct ServerSessions {
    pub(super) listeners: Listeners,
    /// Why the listeners can't be followed, if the last read failed.
    pub(super) listeners_trouble: Option<Trouble>,
    pub(super) losses: Losses,
    /// When each session of a worker that uses the SQL functions was last seen.
    pub(super) sql_backends: HashMap<i32, DateTime<Utc>>,
    pub is_behind_pooler: bool,
}

impl ServerSessions {
    pub(crate) fn followed_pids(&self) -> Vec<i32> {
        self.listeners.pids().chain(self.sql_backends.keys().copied()).collect()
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
        self.listeners.update(&backends, now);
        for backend in backends {
            self.sql_backends.entry(backend.pid).and_modify(|seen_at| *seen_at = now);
        }
        self.sql_backends.retain(|_, seen_at| now - *seen_at < KEEP_FOR);
    }

    pub(crate) fn add_losses(&mut self, read: Result<LossCounts, Trouble>) {
        self.losses.add(read);
    }

    /// The server may have restarted, or be another.
    pub(crate) fn forget_losses(&mut self) {
        self.losses = Losses::default();
    }
}
