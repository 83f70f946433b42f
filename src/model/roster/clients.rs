//! The clients on the roster: programs whose sessions were seen to claim or to listen.
//!
//! Example: two relays claim each second, and one of them stops. After a minute it's hung, unless it has sent any statement,
//! may be in a job, or the other one has had no work either. If its last session ends, it has left.
//!
//! In a session that was seen to claim, each transaction counts as a claim. A client and a holder share a row if they have
//! the same name, or if no other client or holder claims.

use chrono::{DateTime, TimeDelta, Utc};

use super::members::{LEAVER_KEPT_FOR, MOST_REMEMBERED, is_incident_open};
use crate::model::constants::{AFTER_THE_STOP_S, PICK_UP_S};
use crate::model::{Departure, Sample, WorkingClient};

const RECENT_CLAIM: TimeDelta = TimeDelta::seconds(10);
/// A client has claimed regularly once this many pauses were seen.
const REGULAR_FROM: u32 = 5;
/// A hung client has been silent for this many of its longest pauses, and for longer than a fallback scan may wait.
const HUNG_AFTER_PAUSES: i32 = 10;
const HUNG_AFTER: TimeDelta = TimeDelta::seconds(60);
/// Nothing is concluded from samples that are further apart than this, or than three intervals.
const LONGEST_GAP: TimeDelta = TimeDelta::seconds(30);
/// A client that's back within this time has only reconnected.
const RECONNECTS_WITHIN: TimeDelta = TimeDelta::seconds(3);
/// A client that stays for longer wasn't started by a timer.
const LONGEST_VISIT: TimeDelta = TimeDelta::minutes(15);
const UNSEEN_KEPT_FOR: TimeDelta = TimeDelta::minutes(15);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ClientState {
    /// Its next claim isn't overdue.
    Claims,
    /// It has a session, and may be idle, in a job or a standby.
    #[default]
    Connected,
    /// It has sent no statement since then.
    Hung(DateTime<Utc>),
    Left(DateTime<Utc>),
    /// It last had a session then. It connects only now and then, or pgwake didn't see it go.
    Unseen(DateTime<Utc>),
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct RosterClient {
    /// The newest that's known about it.
    pub seen: WorkingClient,
    pub state: ClientState,
    /// The worker of the roster that it's known to be.
    pub holder: Option<String>,
    pub(super) first_listed: DateTime<Utc>,
    last_listed: DateTime<Utc>,
    /// The pauses between its claims. The longest one fades.
    pauses: u32,
    longest_pause: TimeDelta,
    /// When it last came, and for how long the queue had had no client then.
    came_at: DateTime<Utc>,
    vacancy: TimeDelta,
    has_come_back: bool,
}

impl RosterClient {
    /// Its application and address.
    pub(crate) fn name(&self) -> &str {
        &self.seen.worker
    }

    /// Its application, or else its role.
    pub(crate) fn short_name(&self) -> &str {
        &self.seen.short_name
    }

    /// When it was last there, if it has no session.
    pub(crate) fn absent_since(&self) -> Option<DateTime<Utc>> {
        match self.state {
            ClientState::Left(at) | ClientState::Unseen(at) => Some(at),
            _ => None,
        }
    }

    /// The longest time between two of its claims, once it has shown a rhythm.
    pub(crate) fn claims_every(&self) -> Option<TimeDelta> {
        (self.pauses >= REGULAR_FROM).then_some(self.longest_pause)
    }

    pub(crate) fn is_hung(&self) -> bool {
        matches!(self.state, ClientState::Hung(_))
    }

    /// If not, a later statement may hide a claim.
    pub(crate) fn is_last_claim_known(&self) -> bool {
        let both = self.seen.last_statement.zip(self.seen.last_claim);
        both.is_some_and(|(statement, claim)| (statement - claim).as_seconds_f64() <= PICK_UP_S)
    }

    /// Whether it was a worker that stays. One on a timer is away for longer than it's there.
    fn has_stayed_until(&self, left_at: DateTime<Utc>) -> bool {
        self.seen.keeps_session && left_at - self.came_at > self.vacancy.min(LONGEST_VISIT)
    }

    fn add(&mut self, seen: &WorkingClient, vacancy: TimeDelta, now: DateTime<Utc>) {
        let before = std::mem::replace(&mut self.seen, seen.clone());
        if self.absent_since().is_some_and(|at| !before.keeps_session || now - at > RECONNECTS_WITHIN) {
            (self.came_at, self.vacancy, self.has_come_back) =
                (seen.since.max(self.last_listed), vacancy, true);
            (self.pauses, self.longest_pause) = (0, TimeDelta::zero());
        } else {
            self.seen.keeps_session |= before.keeps_session;
            if let Some((is, was)) = seen.last_claim.zip(before.last_claim).filter(|(is, was)| is > was) {
                self.pauses = self.pauses.saturating_add(1);
                self.longest_pause = (is - was).max(self.longest_pause * 99 / 100);
            }
        }
        self.seen.last_claim = seen.last_claim.max(before.last_claim.filter(|at| *at <= now));
        self.last_listed = now;
        let is_due = |at| now - at > RECENT_CLAIM.max(self.longest_pause.min(HUNG_AFTER) * 2);
        self.state = if self.seen.last_claim.is_none_or(is_due) {
            ClientState::Connected
        } else {
            ClientState::Claims
        };
    }

    /// `is_watched` says that no sample is missing since the last one that had it.
    fn miss(&mut self, sample: &Sample, is_watched: bool) {
        let ends = departures(sample).filter(|left| left.worker == self.seen.worker);
        let departure = ends.map(|left| left.at).max().filter(|at| *at >= self.last_listed);
        let is_list_whole = sample.clients.working_since.is_some_and(|since| since <= self.last_listed);
        let only_visits = self.has_come_back && !self.seen.keeps_session;
        self.state = match (self.state, departure) {
            (ClientState::Left(at), _) if at <= sample.taken_at => self.state,
            (ClientState::Unseen(_), Some(at)) => ClientState::Left(at),
            (ClientState::Unseen(_), None) => self.state,
            _ if is_watched && is_list_whole && !only_visits => ClientState::Left(sample.taken_at),
            _ => departure
                .map_or(ClientState::Unseen(self.last_listed.min(sample.taken_at)), ClientState::Left),
        };
        self.seen.pids.clear();
    }

    fn is_remembered(&self, sample: &Sample) -> bool {
        let away = sample.taken_at - self.last_listed;
        match self.state {
            _ if sample.clients.poolers.contains(&self.seen.address) => false,
            ClientState::Left(_) => {
                away < LEAVER_KEPT_FOR || self.seen.keeps_session && is_incident_open(sample)
            }
            _ => away < UNSEEN_KEPT_FOR,
        }
    }
}

fn departures(sample: &Sample) -> impl Iterator<Item = &Departure> {
    sample.clients.departures.iter().filter(|left| !left.uncertain && !left.is_still_connected)
}

/// By name. `before` are the clients of the roster that was made at `before_at`.
pub(super) fn list(
    before: &[RosterClient],
    before_at: DateTime<Utc>,
    sample: &Sample,
) -> Vec<RosterClient> {
    let now = sample.taken_at;
    // A step back in time doesn't know what came later.
    let mut all = Vec::from_iter(before.iter().filter(|old| old.first_listed <= now).cloned());
    let absences: Option<Vec<_>> = all.iter().map(RosterClient::absent_since).collect();
    let vacant_since = absences.and_then(|all| all.into_iter().max().or(sample.clients.working_since));
    let vacancy_before =
        |seen: &WorkingClient| vacant_since.map_or(TimeDelta::zero(), |at| seen.since - at);
    let interval = TimeDelta::milliseconds(sample.cost.effective_ms.min(3_600_000) as i64);
    let is_watched = now >= before_at && now - before_at <= LONGEST_GAP.max(interval * 3);
    for client in &mut all {
        client.holder = None;
        if sample.clients.working.iter().all(|seen| seen.worker != client.seen.worker) {
            client.miss(sample, is_watched);
        }
    }
    all.retain(|client| client.absent_since().is_none() || client.is_remembered(sample));
    for seen in &sample.clients.working {
        let vacancy = vacancy_before(seen);
        let place = all.iter().position(|client| client.name() == seen.worker).unwrap_or(all.len());
        if place == all.len() {
            all.push(RosterClient {
                first_listed: now,
                came_at: seen.since,
                vacancy,
                ..RosterClient::default()
            });
        }
        all[place].add(seen, vacancy, now);
    }
    // A fresh start has only the sample's own record of those that left.
    let mut unlisted = Vec::from_iter(departures(sample).filter(|_| sample.clients.poolers.is_empty()));
    while let Some(left) = unlisted.pop() {
        if all.iter().all(|client| client.name() != left.worker) {
            let seen = WorkingClient {
                worker: left.worker.clone(),
                application: left.application.clone(),
                ..WorkingClient::default()
            };
            let state = ClientState::Left(left.at);
            all.push(RosterClient {
                seen,
                state,
                first_listed: left.at,
                last_listed: left.at,
                ..RosterClient::default()
            });
        }
    }
    all.sort_by_key(|client| std::cmp::Reverse(client.last_listed));
    all.truncate(MOST_REMEMBERED);
    all.sort_by(|a, b| a.name().cmp(b.name()));
    mark_hung(&mut all, sample);
    all
}

fn mark_hung(all: &mut [RosterClient], sample: &Sample) {
    let now = sample.taken_at;
    let last_job = sample.activity.pace.as_ref().and_then(|pace| pace.last_progress);
    // The others needn't be on the list, because a COMMIT may hide all their claims.
    let Some(others_worked_at) = last_job.filter(|_| sample.clients.working_since.is_some()) else {
        return;
    };
    for client in
        all.iter_mut().filter(|it| it.state == ClientState::Connected && it.pauses >= REGULAR_FROM)
    {
        let Some(last) = client.seen.last_statement.filter(|_| client.seen.keeps_session) else { continue };
        let limit = HUNG_AFTER.max(client.longest_pause * HUNG_AFTER_PAUSES);
        if now - last > limit && others_worked_at - last > limit / 2 && !may_be_in_job(last, sample) {
            client.state = ClientState::Hung(last);
        }
    }
}

/// Whether a lease that's still valid may be of a client whose last statement was then.
fn may_be_in_job(last_statement: DateTime<Utc>, sample: &Sample) -> bool {
    let Some(leases) = sample.shown_leases().current().filter(|_| sample.has_all_leases()) else {
        return true;
    };
    let mut valid = leases.iter().filter(|lease| !lease.is_expired(sample.taken_at));
    valid.any(|lease| !lease.is_start_known() || lease.known_start() <= Some(last_statement + RECENT_CLAIM))
}

/// When the last of the clients that kept their sessions left, if all have. `excused_until` is the end of a drain's work.
pub(super) fn deserted_at(
    all: &[RosterClient],
    sample: &Sample,
    excused_until: Option<DateTime<Utc>>,
) -> Option<DateTime<Utc>> {
    sample.clients.working_since?;
    let mut left_at = None;
    for client in all {
        client.absent_since()?;
        if let ClientState::Left(at) = client.state
            && client.has_stayed_until(at)
        {
            left_at = left_at.max(Some(at));
        }
    }
    let left_at = left_at.filter(|at| (sample.taken_at - *at).as_seconds_f64() >= AFTER_THE_STOP_S)?;
    let last_job = sample.activity.pace.as_ref().and_then(|pace| pace.last_progress);
    let last_visit =
        all.iter().filter(|it| it.has_come_back).filter_map(|client| client.seen.last_claim).max();
    let quiet_from = excused_until.map_or(left_at, |until| until.max(left_at));
    let has_later_sign =
        last_job.max(last_visit).is_some_and(|at| (at - quiet_from).as_seconds_f64() > PICK_UP_S);
    (!has_later_sign).then_some(left_at)
}
