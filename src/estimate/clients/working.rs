//! Lists the clients that work on one queue, with their last claims. The roster judges them.
//!
//! A client gets on the list with a claim or a LISTEN. It stays while any of its sessions may claim, because a pool passes the
//! claims from one session to the next, and a COMMIT hides them.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use chrono::{DateTime, Utc};

use super::claiming::Sign;
use super::listeners::{MAX_CLIENTS, are_of};
use super::reconnects::KEEP_FOR;
use super::server::ServerSessions;
use crate::model::{Holder, Sample, WorkingClient, worker_of_session};
use crate::postgres::word_for_table;
use crate::queue::Queue;

#[derive(Debug, Default)]
pub(super) struct WorkingClients {
    /// When each client was last on the list.
    known: HashMap<String, DateTime<Utc>>,
    whole_since: Option<DateTime<Utc>>,
}

impl WorkingClients {
    /// An earlier watcher's clients stay on the list, although a COMMIT hides their claims from the first read.
    pub(super) fn resume(&mut self, sample: &Sample) {
        self.known =
            sample.clients.working.iter().map(|client| (client.worker.clone(), sample.taken_at)).collect();
    }

    pub(super) fn update(&mut self, queue: &Queue, server: &ServerSessions, sample: &mut Sample) {
        let (now, sign) = (sample.taken_at, Sign::of(queue).text);
        self.known.retain(|_, at| now - *at < KEEP_FOR);
        let mut sessions = Vec::new();
        let mut listening = BTreeSet::new();
        for (pid, session) in server.listeners.live() {
            if !session.client.is_here
                || session.is_reset
                || server.poolers.contains(&session.client.address)
            {
                continue;
            }
            let (name, claiming) = (session.client.name(), &session.claiming);
            let listens = are_of(&session.channels, queue);
            if listens {
                listening.insert(name.clone());
            }
            if listens || claiming.is_sure_of(&sign) {
                self.known.insert(name.clone(), now);
            } else if !claiming.signs.contains(&sign) && !claiming.possible_signs.contains(&sign) {
                continue;
            }
            sessions.push((*pid, name, session));
        }
        sessions.sort_unstable_by_key(|(pid, ..)| *pid);

        let mut clients: BTreeMap<String, WorkingClient> = BTreeMap::new();
        for (pid, name, session) in sessions {
            let Some(listed_at) = self.known.get_mut(&name) else { continue };
            *listed_at = now;
            let client = clients.entry(name.clone()).or_insert_with(|| WorkingClient {
                worker: name,
                application: session.client.application.clone(),
                short_name: session.client.short_name().to_owned(),
                address: session.client.address.clone(),
                since: session.started,
                ..WorkingClient::default()
            });
            let claims = session.claiming.claims_of(&sign);
            client.pids.push(pid);
            client.since = client.since.min(session.started);
            client.last_claim = client.last_claim.max(claims.map(|claims| claims.last));
            client.last_statement =
                client.last_statement.max(server.last_used.get(&session.client).copied());
            client.keeps_session |= claims.is_some_and(|claims| claims.are_several())
                || listening.contains(&client.worker) && session.claiming.may_poll(&sign);
        }
        let is_whole = server.listeners_trouble.is_none() && clients.len() <= MAX_CLIENTS;
        self.whole_since = self.whole_since.or(Some(now)).filter(|_| is_whole);
        sample.clients.working_since = self.whole_since;
        sample.clients.working = clients.into_values().take(MAX_CLIENTS).collect();
        sample.clients.poolers = server.poolers.iter().cloned().collect();
    }
}

/// The names of pgwake's drains that have a session for this queue.
pub(super) fn drains_of(queue: &Queue, server: &ServerSessions) -> Vec<String> {
    let word = word_for_table(&queue.profile().schema, &queue.profile().table);
    let mut drains = BTreeSet::new();
    for session in &server.present.sessions {
        if session.served_tables.as_ref().is_some_and(|tables| tables.contains(&word))
            && let Some(name) = worker_of_session(&session.backend.client.application)
            && Holder::operator_of_drain(name).is_some()
        {
            drains.insert(name.to_owned());
        }
    }
    Vec::from_iter(drains)
}
