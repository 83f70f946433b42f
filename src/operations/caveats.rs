//! The warnings in the preview of an action on jobs: what pgwake can't promise, and which jobs the action treats differently.

use super::ids::exact_ids;
use crate::model::{JobAction, JobMatch, JobState, Preview, ShownJob, Which};
use crate::postgres::{Error, Session, Used};
use crate::queue::profile::{ActionCase, Compared};
use crate::queue::{Exceptions, Fate, Queue, Spared};
use crate::text::{clean, counted};

/// Number of jobs that a preview checks against the rules of the profile, unless all of them are left alone.
/// The action itself checks every job.
const FORESEEN: usize = 1_000;
/// Cap for counting the jobs that an action leaves alone.
const MOST_COUNTED: i64 = 10_000;

/// A warning for each owner whose code a change may run.
pub(super) async fn untrusted_code(session: &Session, queue: &Queue) -> Result<Vec<String>, Error> {
    let mut warnings = Vec::new();
    for owner in session.untrusted_owners(Used::Written(&queue.profile().relation())).await? {
        warnings
            .push(format!("Triggers or other code owned by {} may run with your rights.", clean(&owner)));
    }
    Ok(warnings)
}

/// A warning if the result of a worker that has lost its lease may still count.
pub(super) fn late_result(queue: &Queue) -> Option<String> {
    let profile = queue.profile();
    let own = profile.late_result().map(clean);
    own.or_else(|| {
        (!profile.fencing().ignores_late_results()).then(|| profile.fencing().verdict().to_owned())
    })
}

/// Says that released leases may only have seemed expired. Those that the user has confirmed as live need no note.
pub(super) fn lease_assumption(preview: &Preview) -> Option<&String> {
    let release = preview.release.as_ref().filter(|_| !preview.takes_live_jobs)?;
    release.assumption.as_ref().filter(|_| release.leases.iter().any(|lease| !lease.is_worker_dead))
}

/// A warning unless every statement for these jobs was run beside the library's own operation.
pub(super) fn comparison(queue: &Queue, action: JobAction, jobs: &[ShownJob]) -> Option<String> {
    let library = queue.library_name()?;
    let has = |compared| {
        jobs.iter().any(|job| queue.case(ActionCase::of(action, job.state)).compared == compared)
    };
    if has(None) {
        return Some(format!("This action wasn't compared with what {library} itself does."));
    }
    has(Some(Compared::Reading))
        .then(|| format!("This was only compared with the source of {library}, not run against it."))
}

/// Says which of the previewed jobs the action leaves alone, and which it doesn't make ready.
pub(super) async fn add_exceptions(
    session: &Session,
    queue: &Queue,
    preview: &mut Preview,
    action: JobAction,
    which: &Which,
) -> Result<(), Error> {
    if !queue.has_rules(action) {
        return Ok(());
    }
    let mut found = Exceptions::default();
    let mut checked = 0;
    // A postponement names each unique job.
    let at_once = if action == JobAction::Postpone { usize::MAX } else { FORESEEN };
    for jobs in preview.jobs.chunks(at_once) {
        let fates = queue.foresee(session, action, jobs).await?;
        for foreseen in &fates {
            found.count(&foreseen.fate);
        }
        checked += jobs.len();
        let skipped = fates.iter().filter(|foreseen| matches!(foreseen.fate, Fate::Skipped(_)));
        if skipped.count() < jobs.len() {
            break;
        }
    }
    let at_least = if checked < preview.jobs.len() { "at least " } else { "" };
    let is_one = matches!(which, Which::Job(_));
    let jobs =
        |n: u64| if is_one { "this job".to_owned() } else { format!("{at_least}{}", counted(n, "job")) };
    let mut reasons = Vec::new();
    let mut skipped = 0;
    for (why, n) in found.skipped {
        skipped += n;
        reasons.push(why.clone());
        if is_one {
            preview.refusal = Some(format!("left alone: {why}"));
        } else {
            preview.warnings.push(format!("This leaves {} alone: {why}.", jobs(n)));
        }
    }
    if skipped == preview.jobs.len() as u64 {
        let why = reasons.join("; ");
        preview.why_no_change = Some(format!("{}: nothing to {}: {why}", preview.target, action.word()));
    }
    for (says, n) in found.outcomes {
        preview.warnings.push(format!("Outcome for {}: {says}.", jobs(n)));
    }
    Ok(())
}

/// Describes the matching jobs that an action leaves out: because they run, or because somebody stopped them on purpose.
pub(super) async fn left_out(
    session: &Session,
    queue: &Queue,
    action: JobAction,
    only: &JobMatch,
) -> Result<Option<String>, Error> {
    const HOW: &str = "to include them, retry them by id, or add --cancelled to pgwake job retry";
    let find = async |kind: Spared| {
        let found = queue.spared(session, kind, only, MOST_COUNTED).await?;
        Ok((found.jobs.len() as u64, found.more))
    };
    if action == JobAction::GiveUp {
        let running = describe(find(Spared::Running).await, "running job")?;
        return Ok(running.map(|jobs| format!("{jobs} left alone")));
    }
    if action != JobAction::Retry {
        return Ok(None);
    }
    let is_included = only.cancelled && !only.careful;
    let refusal = queue.case(ActionCase::RetryCancelled).refusal().map(|why| clean(&why));
    let mut parts = Vec::new();
    if !is_included || refusal.is_some() {
        let found = find(Spared::Cancelled).await;
        let advice = refusal.as_deref().unwrap_or(HOW);
        parts.extend(describe(found, "cancelled job")?.map(|jobs| format!("{jobs} left alone: {advice}")));
    }
    if !is_included {
        let found = find(Spared::GivenUp).await;
        parts.extend(describe(found, "given-up job")?.map(|jobs| format!("{jobs} left alone: {HOW}")));
    }
    Ok((!parts.is_empty()).then(|| parts.join("; ")))
}

/// A warning if a retry by ids takes jobs that somebody stopped on purpose.
pub(super) async fn revived(
    session: &Session,
    queue: &Queue,
    preview: &Preview,
) -> Result<Option<String>, Error> {
    let (mut cancelled, mut failed) = (0, Vec::new());
    for (job, id) in preview.jobs.iter().zip(exact_ids(preview)) {
        if job.state == Some(JobState::Cancelled) {
            cancelled += 1;
        } else {
            failed.push(id);
        }
    }
    let stopped = match queue.given_up_ids(session, &failed).await {
        Ok(given_up) => cancelled + given_up.len() as u64,
        Err(e) if e.is_session_lost() => return Err(e),
        Err(e) => {
            return Ok(Some(format!(
                "This may revive jobs that were given up. The check failed: {}.",
                e.details()
            )));
        }
    };
    if stopped == 0 {
        return Ok(None);
    }
    Ok(Some(format!("This revives {} that somebody has given up or cancelled.", counted(stopped, "job"))))
}

/// Such as `2 cancelled jobs`. `None` if there are none. A count that fails doesn't keep the other jobs from being changed.
fn describe(found: Result<(u64, bool), Error>, noun: &str) -> Result<Option<String>, Error> {
    Ok(match found {
        Err(e) if e.is_session_lost() => return Err(e),
        Err(_) | Ok((0, true)) => Some(format!("{noun}s (not counted)")),
        Ok((0, false)) => None,
        Ok((n, more)) => Some(format!("{}{}", if more { "≥" } else { "" }, counted(n, noun))),
    })
}

/// Makes a warning of a part of a result.
pub(super) fn sentence(text: &str) -> String {
    if text.starts_with("pgwake") { format!("{text}.") } else { crate::text::sentence(text) }
}
