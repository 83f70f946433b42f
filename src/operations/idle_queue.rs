//! Warns that a release gets no job done while no worker takes any.

use super::one_job::Scene;
use crate::config::Thresholds;
use crate::model::ShownJob;
use crate::postgres::{Error, Session};
use crate::queue::{ActivityPlan, Outcome, Queue, Span};
use crate::text::age;

/// Enough of the newest ends to find one of the last minute.
const ENDS: i64 = 100;
/// A few stuck leases come before those of the workers that are busy.
const LEASES: i64 = 1_000;

/// `None` if the figures can't be read, or only without an index.
pub(super) async fn plan(session: &Session, queue: &Queue) -> Option<ActivityPlan> {
    // Side by side, because each round trip may be slow.
    let (is_cheap, plan) =
        tokio::try_join!(queue.is_oldest_cheap(session), queue.plan_activity(session)).ok()?;
    is_cheap.then_some(plan)
}

/// `None` if jobs don't wait, jobs get done, or a release may free what the others wait for. It's only a hint, so a figure
/// that can't be read gives none.
pub(super) async fn warning(
    scene: Scene<'_>,
    plan: Option<&ActivityPlan>,
    released: &[ShownJob],
) -> Result<Option<String>, Error> {
    let Some(plan) = plan else { return Ok(None) };
    match Box::pin(stalled_s(scene, plan, released)).await {
        Ok(seconds) => Ok(seconds.map(|seconds| {
            format!("A release starts no worker, and a ready job has waited {} already.", age(seconds))
        })),
        Err(e) if e.is_session_lost() => Err(e),
        Err(_) => Ok(None),
    }
}

async fn stalled_s(
    Scene { session, queue, now, .. }: Scene<'_>,
    plan: &ActivityPlan,
    released: &[ShownJob],
) -> Result<Option<f64>, Error> {
    let ((oldest_s, _), held_back, ends, leases) = tokio::try_join!(
        queue.oldest_ready(session),
        queue.held_back(session, plan),
        queue.ends(session, plan, Span::all_of(ENDS), &[]),
        queue.leases(session, LEASES)
    )?;
    let late_s = Thresholds::default().oldest_ready_s;
    let Some(mut waited_s) = oldest_s.filter(|seconds| *seconds > late_s) else { return Ok(None) };
    if let Some(held) = held_back {
        waited_s = held.oldest_free_s.unwrap_or(0.0);
    }
    if let Some(ends) = ends {
        let logged = ends.types.iter().flat_map(|of| &of.logged);
        let mut successes = logged.filter(|end| end.outcome == Outcome::Succeeded).filter_map(|end| end.at);
        if successes.any(|at| ends.now - at <= late_s) {
            return Ok(None);
        }
    }
    // Where finished jobs are deleted, only a new lease shows a worker that takes jobs.
    for lease in leases {
        let may_be_new = lease.since.is_none_or(|since| (now - since).as_seconds_f64() <= late_s);
        if may_be_new && !lease.is_expired(now) && released.iter().all(|job| job.id != lease.id) {
            return Ok(None);
        }
    }
    Ok((waited_s > late_s).then_some(waited_s))
}
