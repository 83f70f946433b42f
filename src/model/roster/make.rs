//! Makes the roster of a sample.

use std::collections::HashMap;

use super::clients::ClientState;
use super::events::RosterEvent;
use super::leases::last_renewal;
use super::list::Roster;
use super::locks::{LockSpan, LockStreak};
use super::status::{Death, WorkerEvidence, WorkerState, WorkerStatus};
use super::worker::RosterEntry;
use super::{clients, events, members, sessions};
use crate::model::{Holder, Lease, Sample};

impl Roster {
    /// What a fresh start knows.
    pub(crate) fn of(sample: &Sample) -> Self {
        Self::default().next(sample)
    }

    /// The roster of a later sample. For an earlier one, it leaves out what happened afterwards.
    pub(crate) fn next(&self, sample: &Sample) -> Self {
        let holders = sample.shown_holders().current().map_or(&[][..], Vec::as_slice);
        let leases = sample.leases.current().map_or(&[][..], Vec::as_slice);
        let last_lock = LockSpan::last(self.last_lock, sample);
        let mut roster = Self {
            lock_streak: LockStreak::next(self.lock_streak, self.taken_at, sample),
            clients: clients::list(&self.clients, self.taken_at, sample),
            drains: sample.clients.drains.clone(),
            sees_drains: sample.clients.working_since.is_some()
                && sample.evidence.hidden.value().is_none_or(|hidden| hidden.sessions == 0),
            last_drained: self.last_drained.filter(|at| *at <= sample.taken_at),
            has_named_holder: self.has_named_holder || holders.iter().any(|it| Holder::is_name(&it.name)),
            has_unnamed_holder: self.has_unnamed_holder
                || holders.iter().any(|it| !Holder::is_name(&it.name)),
            ended_sessions: sessions::ended(&self.ended_sessions, sample),
            first_session: self.first_session.next(sample),
            has_listener: sample.activity.sessions.current().is_some_and(|sessions| sessions.listeners > 0),
            last_arrival: sample
                .clients
                .arrivals
                .iter()
                .map(|arrival| arrival.at)
                .chain(self.last_arrival)
                .max(),
            is_whole: members::is_whole(&sample.library_workers),
            ..Self::with_workers(members::list(&self.workers, sample, last_lock), last_lock, sample)
        };
        let renewals = leases.iter().filter_map(|lease| last_renewal(&sample.ways, lease));
        let last_heartbeat = roster.alive().filter_map(RosterEntry::last_heartbeat).chain(renewals).max();
        roster.all_left_at = sessions::all_left_at(sample, &roster.ended_sessions, last_heartbeat);
        // A drain's last results are written just before its sessions end.
        if !roster.drains.is_empty() || !self.drains.is_empty() {
            roster.last_drained = Some(sample.taken_at);
        }
        if roster.drains.is_empty() {
            let left_at = clients::deserted_at(&roster.clients, sample, roster.last_drained);
            roster.deserted_at = left_at.filter(|at| last_heartbeat <= Some(*at));
        }
        roster.all_left_at = roster.all_left_at.or(roster.deserted_at);
        roster.link_clients(sample);
        roster.judge(leases);
        roster.follow_takeovers(self, sample);

        let before = members::by_key(&self.workers);
        for worker in &roster.workers {
            let old = before.get(&(worker.name.as_str(), worker.role())).copied();
            roster.events.extend(events::of_worker(worker, old, self.is_whole, sample.taken_at));
        }
        roster.events.extend(events::of_sessions(sample, &self.ended_sessions, self.last_arrival));
        roster
    }

    /// The starts and ends that this sample has on record, whether or not an earlier roster knew them.
    pub(crate) fn events_on_record(&self, sample: &Sample) -> Vec<RosterEvent> {
        let mut all = Vec::new();
        for worker in &self.workers {
            all.extend(events::of_worker(worker, None, false, sample.taken_at));
        }
        all.extend(events::of_sessions(sample, &[], None));
        all
    }

    fn judge(&mut self, leases: &[Lease]) {
        let mut by_holder: HashMap<&str, Vec<&Lease>> = HashMap::new();
        for lease in leases {
            by_holder.entry(&lease.holder).or_default().push(lease);
        }
        let mut statuses = Vec::new();
        for worker in &self.workers {
            let held = by_holder.get(worker.name.as_str()).filter(|_| worker.role().is_none());
            statuses.push(self.status_of(worker, held.map_or(&[], Vec::as_slice)));
        }
        for (worker, status) in self.workers.iter_mut().zip(statuses) {
            worker.status = status;
        }
    }

    /// For a worker without a row or a lease. Its jobs may be too short to be seen, but its sessions aren't.
    fn status_by_client(&self, worker: &RosterEntry) -> Option<WorkerStatus> {
        let client = self.client_of(&worker.name);
        match client.map(|client| client.state) {
            Some(ClientState::Claims) => {
                Some(WorkerStatus::new(WorkerEvidence::Claim, client?.seen.last_claim?))
            }
            Some(ClientState::Left(at)) if client?.seen.keeps_session && worker.last_claim <= Some(at) => {
                Some(WorkerStatus::new(WorkerEvidence::SessionEnded, at))
            }
            _ => Some(WorkerStatus::new(WorkerEvidence::AllSessionsEnded, self.deserted_at?)),
        }
    }

    /// A worker is missing if each of its leases says so. One of them with a heartbeat makes it active.
    fn status_of(&self, worker: &RosterEntry, held: &[&Lease]) -> WorkerStatus {
        let own = self.status_without_leases(worker);
        if held.is_empty() && worker.is_known_by_leases() && !own.is_missing() {
            return self.status_by_client(worker).unwrap_or(own);
        }
        let mut missing: Option<WorkerStatus> = None;
        for lease in held {
            let status = self.of_lease(lease);
            if status.state() == WorkerState::Active {
                return if own.state() == WorkerState::Active { own } else { status };
            }
            let has_claimed_since = own.state() == WorkerState::Active && worker.last_claim > status.since;
            if !status.is_missing() || status.death() == Some(Death::Restarted) || has_claimed_since {
                return own;
            }
            missing = missing.filter(|other| other.since > status.since).or(Some(status));
        }
        missing.filter(|_| own.state() != WorkerState::Gone).unwrap_or(own)
    }
}
