//! One worker of the roster, and what its own row and its claims say about it.

use chrono::{DateTime, TimeDelta, Utc};

use super::locks::LockSpan;
use super::status::{Death, WorkerEvidence, WorkerStatus};
use crate::model::constants::MISSED_BEATS;
use crate::model::{LibraryWorker, Ways, WorkerRow};

/// A claim shows for this long that its worker is there.
const RECENT_CLAIM: TimeDelta = TimeDelta::seconds(10);
/// Seconds between two reports of pgwake's own worker.
const REPORT_GAP_S: f64 = 5.0;

#[derive(Clone, Debug)]
pub(super) enum WorkerRecord {
    Report(Box<WorkerRow>),
    Heartbeat(Box<LibraryWorker>),
}

/// Whether the sample has a worker's row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Listing {
    Alive,
    Dead,
    /// The last read has failed.
    Unread,
    /// It had a row until this sample's time.
    Removed(DateTime<Utc>),
    /// It's known only by its leases.
    #[default]
    Never,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct RosterEntry {
    pub name: String,
    /// Its row, or the last one that it had.
    pub(super) record: Option<WorkerRecord>,
    pub status: WorkerStatus,
    /// The last claim that pgwake has seen.
    pub last_claim: Option<DateTime<Utc>>,
    pub(super) listing: Listing,
    /// The first and the last sample that had its row or a lease of it.
    pub(super) first_listed: DateTime<Utc>,
    pub(super) last_listed: DateTime<Utc>,
    /// Whether it was dead when its row was last read.
    pub(super) was_dead: bool,
    /// Whether a lock on the table would explain a missed heartbeat.
    pub(super) is_behind_lock: bool,
}

impl WorkerRecord {
    pub(super) fn name(&self) -> &str {
        match self {
            Self::Report(row) => &row.name,
            Self::Heartbeat(row) => &row.name,
        }
    }

    fn seen_at(&self) -> DateTime<Utc> {
        match self {
            Self::Report(row) => row.seen_at,
            Self::Heartbeat(row) => row.seen_at,
        }
    }

    pub(super) fn lived_at(&self, time: DateTime<Utc>) -> bool {
        match self {
            Self::Report(row) => row.is_alive(time),
            Self::Heartbeat(row) => row.is_alive(time),
        }
    }

    /// Whether it lived when the lock began, and its limit hasn't passed since the lock.
    pub(super) fn is_held_up_by(&self, lock: LockSpan, now: DateTime<Utc>) -> bool {
        self.seen_at() <= lock.until
            && self.lived_at(lock.from)
            && self.lived_at(self.seen_at() + (now - lock.until))
    }

    /// Seconds between two heartbeats, if they're regular and known.
    fn gap_s(&self, ways: &Ways) -> Option<f64> {
        match self {
            Self::Report(row) => (!row.uses_sql()).then_some(REPORT_GAP_S),
            Self::Heartbeat(row) => Some(row.dead_after_s / f64::from(ways.rescue.as_ref()?.beats?.max(1))),
        }
    }
}

impl RosterEntry {
    /// Whether its row is within its limit, or a lock explains why it isn't. It may be silent or gone all the same.
    pub(crate) fn counts_as_alive(&self) -> bool {
        self.listing == Listing::Alive
    }

    /// Whether its row is beyond its limit.
    pub(crate) fn is_dead(&self) -> bool {
        self.listing == Listing::Dead
    }

    /// For a worker that [`Self::is_dead`].
    pub(super) fn cause_of_death(&self) -> Death {
        let has_lost_session = self.report().is_some_and(|row| row.connected == Some(false));
        if has_lost_session {
            return Death::SessionGone;
        }
        // A profile lists a holder that has no row as a worker without queues.
        let is_stand_in =
            self.of_library().is_some_and(|row| row.queues.as_ref().is_some_and(Vec::is_empty));
        if is_stand_in { Death::Unregistered } else { Death::Silent }
    }

    /// Whether it has never had a row.
    pub(crate) fn is_known_by_leases(&self) -> bool {
        self.listing == Listing::Never
    }

    pub(crate) fn report(&self) -> Option<&WorkerRow> {
        match &self.record {
            Some(WorkerRecord::Report(row)) => Some(row),
            _ => None,
        }
    }

    pub(crate) fn of_library(&self) -> Option<&LibraryWorker> {
        match &self.record {
            Some(WorkerRecord::Heartbeat(row)) => Some(row),
            _ => None,
        }
    }

    /// What it does instead of running jobs, such as `dispatcher`.
    pub(crate) fn role(&self) -> Option<&str> {
        self.of_library()?.role.as_deref()
    }

    pub(crate) fn last_heartbeat(&self) -> Option<DateTime<Utc>> {
        self.record.as_ref().map(WorkerRecord::seen_at)
    }

    pub(super) fn heartbeat_gap_s(&self, ways: &Ways) -> Option<f64> {
        self.record.as_ref()?.gap_s(ways)
    }

    /// Seconds since its last heartbeat. Infinite if it sends none.
    pub(crate) fn silent_s(&self, now: DateTime<Utc>) -> f64 {
        self.last_heartbeat().map_or(f64::INFINITY, |at| (now - at).as_seconds_f64())
    }

    pub(super) fn row_began(&self) -> Option<DateTime<Utc>> {
        match self.record.as_ref()? {
            WorkerRecord::Report(row) => Some(row.started_at),
            WorkerRecord::Heartbeat(row) => row.started_at,
        }
    }

    /// The start of its process. The row of a worker that uses the SQL functions begins with a call, and outlasts the process.
    pub(crate) fn process_start(&self) -> Option<DateTime<Utc>> {
        self.row_began().filter(|_| self.report().is_none_or(|row| !row.uses_sql()))
    }

    /// `None` if it doesn't say what it serves.
    pub(crate) fn serves(&self, job_type: &str) -> Option<bool> {
        match self.record.as_ref()? {
            WorkerRecord::Report(row) => Some(row.may_claim(job_type)),
            WorkerRecord::Heartbeat(row) => row.queues.is_some().then(|| row.serves(job_type)),
        }
    }

    /// Whether its reports would have shown a later claim. Leases miss the jobs between two samples.
    pub(crate) fn is_last_claim_known(&self) -> bool {
        self.report().is_some() && self.last_claim.is_some_and(|at| self.first_listed <= at)
    }

    /// Whether pgwake has watched it since its last claim.
    pub(crate) fn was_listed_before_last_claim(&self) -> bool {
        self.last_claim.is_some_and(|at| self.first_listed <= at + RECENT_CLAIM)
    }

    pub(super) fn last_sign(&self) -> Option<DateTime<Utc>> {
        self.last_heartbeat().max(self.last_claim)
    }

    /// Its status by its own row and claims alone.
    pub(super) fn own_status(&self, ways: &Ways, now: DateTime<Utc>) -> WorkerStatus {
        let by_claim = self.last_claim.filter(|at| now - *at <= RECENT_CLAIM);
        let by_claim = by_claim.map(|at| WorkerStatus::new(WorkerEvidence::Claim, at));
        let Some(record) = &self.record else {
            return by_claim
                .unwrap_or(WorkerStatus { evidence: WorkerEvidence::Nothing, since: self.last_claim });
        };
        let by_row = |evidence| WorkerStatus::new(evidence, record.seen_at());
        let has_missed_beats = |at: DateTime<Utc>| {
            record.gap_s(ways).is_some_and(|gap_s| self.silent_s(at) > gap_s * MISSED_BEATS)
        };
        match self.listing {
            Listing::Unread => by_row(WorkerEvidence::Unread),
            // Somebody else has removed the row of a worker that had stopped.
            Listing::Removed(at) if self.was_dead || has_missed_beats(at) => {
                by_row(WorkerEvidence::SignedOff)
            }
            Listing::Removed(at) => WorkerStatus::new(WorkerEvidence::SignedOff, at),
            Listing::Dead => by_row(WorkerEvidence::Dead(self.cause_of_death())),
            _ if self.is_behind_lock && (has_missed_beats(now) || !record.lived_at(now)) => {
                by_row(WorkerEvidence::BehindLock)
            }
            _ if has_missed_beats(now) => by_claim.unwrap_or(by_row(WorkerEvidence::MissedHeartbeats)),
            _ => by_row(WorkerEvidence::Heartbeat),
        }
    }
}
