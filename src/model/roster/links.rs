//! Which holder and which client are one worker, and which workers are pgwake's drains.

use super::clients::RosterClient;
use super::list::Roster;
use super::status::WorkerState;
use crate::model::{Holder, Sample};

impl Roster {
    /// The evidence is a client with the holder's name, or that only one client and one holder have claimed.
    pub(super) fn link_clients(&mut self, sample: &Sample) {
        for place in 0..self.clients.len() {
            let name = &self.clients[place].seen.application;
            let is_unique =
                self.clients.iter().filter(|other| other.seen.application == *name).count() == 1;
            let worker = self.find(name).filter(|_| is_unique && Holder::is_name(name));
            self.clients[place].holder = worker.map(|worker| worker.name.clone());
        }
        let are_all_seen = sample.clients.poolers.is_empty()
            && sample.evidence.hidden.value().is_none_or(|hidden| hidden.sessions == 0);
        let mut claimers = self.clients.iter_mut().filter(|client| client.seen.last_claim.is_some());
        let (Some(only), None, true) = (claimers.next(), claimers.next(), are_all_seen) else { return };
        let mut holders = self.workers.iter().filter(|worker| {
            worker.last_claim >= Some(only.seen.since) && Holder::operator_of_drain(&worker.name).is_none()
        });
        if let (Some(holder), None) = (holders.next(), holders.next())
            && Holder::is_name(&holder.name)
            && only.seen.keeps_session
        {
            only.holder.get_or_insert_with(|| holder.name.clone());
        }
    }

    pub(crate) fn client_of(&self, worker: &str) -> Option<&RosterClient> {
        self.clients.iter().find(|client| client.holder.as_deref() == Some(worker))
    }

    /// The operators of the drains that work on the queue, if no other worker shows a sign of life.
    pub(crate) fn only_drains(&self) -> Vec<&str> {
        let mut drains = Vec::from_iter(self.drains.iter().map(String::as_str));
        let mut has_other = self.clients.iter().any(|client| client.absent_since().is_none());
        for worker in self.workers.iter().filter(|worker| worker.role().is_none()) {
            let is_active = worker.status.state() == WorkerState::Active;
            match Holder::operator_of_drain(&worker.name) {
                Some(_) => drains.extend((is_active && !self.sees_drains).then_some(worker.name.as_str())),
                None => has_other |= is_active && Holder::is_name(&worker.name),
            }
        }
        let mut operators =
            Vec::from_iter(drains.into_iter().filter(|_| !has_other).filter_map(Holder::operator_of_drain));
        operators.sort_unstable();
        operators.dedup();
        operators
    }
}
