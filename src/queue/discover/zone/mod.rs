//! The zone of times that are stored without one. `docs/reference/time-zones.md` describes it for users.
//!
//! `probe` reads a table's latest times, `evidence` says what they show, and `watch` chooses a zone when the queue is
//! opened. The functions here look again.
//!
//! If the rows contradict the zone, lists and actions get no times. A watch still reads them, because a job that's late in the
//! westernmost zone in question is late in all of them.

mod assumed;
mod evidence;
pub(super) mod offsets;
mod probe;
mod watch;

use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use tokio::time::sleep;

use crate::model::JobFacts;
use crate::postgres::{Error, Session};
use crate::queue::Queue;
pub(in crate::queue) use assumed::AssumedZone;
use evidence::Evidence;
pub(in crate::queue) use watch::{Choice, WatchedColumn, ZoneDoubt, ZoneWatch, zone_setting};

/// How long a command waits for new rows, if the newest one may have been written just now in another zone.
pub(crate) const SECOND_LOOK: Duration = Duration::from_secs(4);
/// Where finished jobs are deleted, a row may be there only for a moment.
const BETWEEN_LOOKS: Duration = Duration::from_millis(200);
/// A look counts as at most this long. If the server stood still meanwhile, no row could arrive.
const LONGEST_STEP: Duration = Duration::from_secs(1);

/// Why a lease that reads as expired may be live.
#[derive(Debug, Default)]
pub(crate) struct LeaseDoubt {
    /// Leases may end this many seconds later than they read. Infinite if the zone isn't known at all.
    pub seconds: f64,
    /// The reason, and what to set. With no seconds, it's only a hint.
    pub why: Option<String>,
    /// Set if leases may last for any time beyond their ends, which are only assumed. It says what to set.
    pub assumed_end: Option<String>,
}

impl LeaseDoubt {
    /// The warning if this job's lease may be live. A release then needs `--live`.
    pub(crate) fn live_warning(&self, job: &JobFacts, now: DateTime<Utc>) -> Option<String> {
        let assumed_end = self.assumed_end.as_ref().filter(|_| job.expires.is_some_and(|at| at <= now));
        let lease = match job.expires {
            Some(at) if at > now => "hasn't expired",
            Some(_) if assumed_end.is_some() => "may not have expired",
            Some(at) if (now - at).as_seconds_f64() < self.seconds => "may not have expired",
            Some(_) => return None,
            None => "has no known end",
        };
        let worker = job.row.holder.as_deref().unwrap_or("a worker");
        let advice = assumed_end.map_or_else(String::new, |advice| format!(" {advice}"));
        Some(format!(
            "This lease {lease}: {worker} may be running the job right now, and then it runs twice.{advice}"
        ))
    }
}

impl Queue {
    /// Says so if the profile names a zone for only some of the columns that need one.
    pub(crate) fn zone_warning(&self) -> Option<String> {
        self.inner.completed.assumed_zone.warning.clone()
    }

    /// Why its times may be hours later than they should be, and what to set.
    pub(crate) fn zone_doubt(&self) -> Option<String> {
        Some(self.inner.completed.zone.as_ref()?.doubt.as_ref()?.why.clone())
    }

    /// Whether the rows now call for another zone, so that the queue must be opened again. If more rows could
    /// show that, it waits for them until `until`.
    pub(crate) async fn has_other_zone(&self, session: &Session, until: Instant) -> Result<bool, Error> {
        let Some(watch) = &self.inner.completed.zone else { return Ok(false) };
        match look_until(session, watch, until).await {
            Ok(evidence) => {
                self.inner.completed.assumed_zone.confirm(&evidence);
                Ok(watch.choose(&evidence) != watch.choice || watch.find_doubt(&evidence) != watch.doubt)
            }
            Err(e) if e.is_session_lost() => Err(e),
            Err(_) => Ok(false),
        }
    }

    pub(crate) async fn lease_doubt(&self, session: &Session) -> Result<LeaseDoubt, Error> {
        let doubt =
            LeaseDoubt { assumed_end: self.inner.library.assumed_lease_end(), ..LeaseDoubt::default() };
        let Some(watch) = &self.inner.completed.zone else { return Ok(doubt) };
        let evidence = look_until(session, watch, Instant::now() + SECOND_LOOK).await?;
        let used = match (watch.choose(&evidence), watch.choice.clone()) {
            (Choice::Unknown(why), _) | (_, Choice::Unknown(why)) => {
                return Ok(LeaseDoubt { seconds: f64::INFINITY, why: Some(why), ..doubt });
            }
            (_, Choice::Zone(at)) => evidence.offsets[at],
        };
        let possible = evidence.possible().into_iter().map(|at| evidence.offsets[at]);
        let mut western = possible.filter(|offset| *offset < used).min();
        let hint = evidence.hint_west_of(used);
        // A library has its usual zone, but nothing else speaks for that of a hand-written table.
        if self.profile().is_hand_written() && !watch.is_stated() {
            western = western.into_iter().chain(hint).min();
        }
        let why = western.or(hint).map(|offset| {
            format!("the rows don't settle their time zone; {}", watch.advice(&evidence, offset))
        });
        Ok(LeaseDoubt { seconds: western.map_or(0.0, |offset| f64::from(used - offset)), why, ..doubt })
    }
}

async fn look_until(session: &Session, watch: &ZoneWatch, until: Instant) -> Result<Evidence, Error> {
    let mut left = until.saturating_duration_since(Instant::now());
    loop {
        let began = Instant::now();
        let evidence = watch.look(session).await?;
        let Choice::Zone(at) = watch.choice else { return Ok(evidence) };
        let is_settled = !evidence.is_worth_waiting(evidence.offsets[at]) || evidence.has_stayed_quiet();
        if is_settled || left < BETWEEN_LOOKS {
            return Ok(evidence);
        }
        sleep(BETWEEN_LOOKS).await;
        left = left.saturating_sub(began.elapsed().min(LONGEST_STEP));
    }
}
