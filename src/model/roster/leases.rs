//! The status of the process that took a lease. Another may run under its name by now.

use chrono::{DateTime, TimeDelta, Utc};

use super::list::Roster;
use super::status::{Death, WorkerEvidence, WorkerStatus};
use super::worker::RosterEntry;
use crate::model::constants::MISSED_BEATS;
use crate::model::{Holder, Lease, Ways};

/// A claim and the start of its process may be timed this differently.
const SAME_START: TimeDelta = TimeDelta::milliseconds(200);
/// A library may round the time of a lock down, or take it just before it connects.
const SAME_CONNECT: TimeDelta = TimeDelta::seconds(2);

/// The parts of a lease, or of a holder's sums, that can show a death.
#[derive(Clone, Copy)]
struct Held<'a> {
    holder: &'a str,
    since: Option<DateTime<Utc>>,
    expires: Option<DateTime<Utc>>,
}

impl Roster {
    /// The strongest evidence comes first: a death, then what speaks against the worker, then what speaks for it.
    pub(crate) fn of_lease(&self, lease: &Lease) -> WorkerStatus {
        let worker = self.find(&lease.holder);
        let heartbeat = worker.and_then(RosterEntry::last_heartbeat).max(last_renewal(&self.ways, lease));
        let last_sign = heartbeat.max(lease.known_start());
        if let Some(death) = self.death_of_lease(lease) {
            return WorkerStatus { evidence: WorkerEvidence::Dead(death), since: last_sign };
        }
        if lease.run.has_successor {
            return WorkerStatus { evidence: WorkerEvidence::HasSuccessor, since: lease.known_start() };
        }
        if self.predates_sessions(lease, heartbeat) {
            return WorkerStatus { evidence: WorkerEvidence::OthersRestarted, since: last_sign };
        }
        let own = worker.map(|worker| self.status_without_leases(worker)).unwrap_or_default();
        if own.is_missing() && own.since >= last_renewal(&self.ways, lease) {
            return own;
        }
        if let Some(at) = self.all_left_at.filter(|_| !self.ways.may_disconnect) {
            return WorkerStatus::new(WorkerEvidence::AllSessionsEnded, at);
        }
        let all_were_there = self.possible_holders(lease).filter_map(RosterEntry::last_heartbeat).min();
        if let Some(at) = self.session_end_after(last_sign.max(all_were_there), &lease.holder) {
            return WorkerStatus::new(WorkerEvidence::SomeSessionEnded, at);
        }
        match own.evidence {
            WorkerEvidence::Heartbeat | WorkerEvidence::BehindLock | WorkerEvidence::Unread => own,
            // The claim of this very lease says nothing about the time since.
            WorkerEvidence::Claim if own.since > lease.known_start() && Holder::is_name(&lease.holder) => {
                own
            }
            _ => self
                .by_renewals(lease)
                .unwrap_or(WorkerStatus { evidence: WorkerEvidence::Nothing, since: last_sign }),
        }
    }

    /// Whether a heartbeat stands behind the lease, and no limit for it has passed.
    pub(crate) fn is_kept_alive(&self, lease: &Lease) -> bool {
        lease.silent_s(self.taken_at).is_some()
            || self
                .find(&lease.holder)
                .is_some_and(|worker| worker.counts_as_alive() && worker.role().is_none())
            || self.ways.leases_follow_heartbeats() && lease.expires.is_some()
    }

    /// Why the process that took this lease counts as dead.
    pub(crate) fn death_of_lease(&self, lease: &Lease) -> Option<Death> {
        let held = Held { holder: &lease.holder, since: lease.since, expires: lease.expires };
        match self.death(held) {
            Some(death) if death.is_proven() => Some(death),
            _ if lease.run.has_lost_lock => Some(Death::Unlocked),
            by_silence => by_silence,
        }
    }

    /// Why a holder counts as dead, by its sums. They also cover the leases that weren't listed.
    pub(crate) fn death_of(&self, holder: &Holder) -> Option<Death> {
        self.death(Held { holder: &holder.name, since: holder.oldest_since, expires: holder.next_expiry })
    }

    /// A proof comes first.
    fn death(&self, held: Held<'_>) -> Option<Death> {
        let is_dead = self.is_dead(held.holder);
        if is_dead && self.rows_of(held.holder).all(|row| row.cause_of_death().is_proven()) {
            return Some(Death::SessionGone);
        }
        let first_start = self.rows_of(held.holder).filter_map(RosterEntry::process_start).min();
        if first_start.zip(held.since).is_some_and(|(start, since)| since + SAME_START < start) {
            return Some(Death::Restarted);
        }
        if is_dead {
            return self.rows_of(held.holder).map(RosterEntry::cause_of_death).max();
        }
        if self.has_outlived_all(held) {
            return Some(Death::AllSilent);
        }
        let has_expired = held.expires.is_some_and(|at| at <= self.taken_at && !self.does_lock_explain(at));
        if !has_expired || !self.ways.leases_follow_heartbeats() {
            return None;
        }
        // Without a worker's row, profiles end a lease at its start, and may have no name for its holder.
        let has_no_length =
            held.expires.zip(held.since).is_some_and(|(end, start)| end <= start + SAME_START);
        let lacks_row = has_no_length || held.holder.starts_with("no ");
        Some(if lacks_row { Death::Unregistered } else { Death::Silent })
    }

    /// Where a job doesn't name its worker: whether a worker has died, and every live one started after the job did.
    fn has_outlived_all(&self, held: Held<'_>) -> bool {
        let Some(since) = held.since.filter(|_| self.has_dead_of_library) else { return false };
        let mut has_candidate = false;
        for worker in
            self.on_record().filter(|worker| worker.of_library().is_some() && worker.role().is_none())
        {
            let could_hold = worker.process_start().is_none_or(|start| start <= since + SAME_START)
                && worker.record.as_ref().is_some_and(|record| record.lived_at(since));
            if worker.name == held.holder || could_hold && worker.counts_as_alive() {
                return false;
            }
            has_candidate |= could_hold;
        }
        has_candidate
    }

    /// Whether workers keep a session, and all of theirs began after the last sign of this lease's holder.
    fn predates_sessions(&self, lease: &Lease, heartbeat: Option<DateTime<Utc>>) -> bool {
        let Some((first_session, start)) = self.first_session.start().zip(lease.known_start()) else {
            return false;
        };
        let keep_sessions = !self.ways.may_disconnect || self.has_listener;
        let tolerance = if lease.since.is_some() { SAME_CONNECT } else { SAME_START };
        if !keep_sessions || first_session - start <= tolerance {
            return false;
        }
        if self.possible_holders(lease).any(|worker| self.has_outlasted(worker, first_session)) {
            return false;
        }
        match heartbeat {
            Some(last) => first_session - last > SAME_CONNECT,
            None => !self.ways.are_leases_renewed(),
        }
    }

    /// If a lease names no holder: the workers with a heartbeat that aren't known to be younger than it.
    fn possible_holders(&self, lease: &Lease) -> impl Iterator<Item = &RosterEntry> {
        let taken_at = lease.known_start().filter(|_| !Holder::is_name(&lease.holder));
        self.workers.iter().filter(move |worker| {
            let Some((taken_at, record)) = taken_at.zip(worker.record.as_ref()) else { return false };
            let is_older = worker.process_start().is_none_or(|start| start <= taken_at + SAME_START);
            worker.role().is_none() && is_older && record.lived_at(taken_at)
        })
    }

    /// Whether a worker was there after its pool had replaced its connections. Its next heartbeat may not be due yet.
    fn has_outlasted(&self, worker: &RosterEntry, first_session: DateTime<Utc>) -> bool {
        let heartbeat = worker.last_heartbeat();
        let has_successor = self.on_record().any(|other| other.process_start() > heartbeat);
        let is_due = worker
            .heartbeat_gap_s(&self.ways)
            .is_none_or(|gap_s| worker.silent_s(self.taken_at) > gap_s * MISSED_BEATS);
        heartbeat >= Some(first_session) || worker.counts_as_alive() && !is_due && !has_successor
    }

    /// The last end of a session that may have been the holder's. Its later claims speak against any other than its own.
    fn session_end_after(&self, last_sign: Option<DateTime<Utc>>, holder: &str) -> Option<DateTime<Utc>> {
        let last_claim =
            self.find(holder).and_then(|worker| worker.last_claim).filter(|_| Holder::is_name(holder));
        for ended in self.ends_of_workers().rev() {
            let departure = &ended.departure;
            if last_sign > Some(departure.at) {
                break;
            }
            let may_be_its_own = departure.application == holder
                || self.find(&departure.application).is_none() && last_claim < Some(departure.at);
            if may_be_its_own {
                return Some(departure.at);
            }
        }
        None
    }

    /// `None` if this run has had no heartbeat, or if it isn't fresh and the profile doesn't say when the next one is due.
    fn by_renewals(&self, lease: &Lease) -> Option<WorkerStatus> {
        let at = last_renewal(&self.ways, lease)?;
        if lease.run.heartbeat_at.is_some() && lease.silent_s(self.taken_at).is_none() {
            return None;
        }
        let silent_s = (self.taken_at - at).as_seconds_f64();
        let due = |gap_s: f64| at + TimeDelta::seconds((gap_s * MISSED_BEATS) as i64);
        let evidence = match self.ways.heartbeat_gap_s() {
            Some(gap_s) if silent_s > gap_s * MISSED_BEATS && self.does_lock_explain(due(gap_s)) => {
                WorkerEvidence::BehindLock
            }
            Some(gap_s) if silent_s > gap_s * MISSED_BEATS => WorkerEvidence::MissedHeartbeats,
            None if silent_s > Lease::ALIVE_FOR_S => return None,
            _ => WorkerEvidence::Heartbeat,
        };
        Some(WorkerStatus::new(evidence, at))
    }
}

/// The last heartbeat that the lease's own row shows.
pub(super) fn last_renewal(ways: &Ways, lease: &Lease) -> Option<DateTime<Utc>> {
    let by_expiry = || {
        let length_s = ways.rescue.as_ref().filter(|rescue| rescue.heartbeat)?.after?;
        lease.expires?.checked_sub_signed(TimeDelta::try_seconds(i64::try_from(length_s).ok()?)?)
    };
    lease.run.heartbeat_at.or_else(by_expiry)
}
