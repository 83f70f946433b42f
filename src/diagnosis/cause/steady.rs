//! Keeps a cause from coming and going. This is the only memory of a cause.
//!
//! Slow jobs end now and then and let others through, and an overload grows in fits and starts. So a cause stays although its row
//! no longer fits, until an earlier row does, or the numbers refute it.
//!
//! Example: reports hang in all slots, and are fixed. Once the backlog has shrunk by ten jobs, the reports are no longer blamed.

use chrono::{DateTime, Utc};

use super::answer::{Blame, Cause, OtherProblem};
use super::line::Line;
use super::problems;
use crate::diagnosis::records::evidence::Runs;
use crate::model::Quality;
use crate::model::constants::FLOOD_JOBS;
use crate::model::constants::{LINGERS_S, SMALLEST_BACKLOG, STOPPED_AFTER_S};

/// `found` is what the records show now.
pub(super) fn keep(mut found: Cause, earlier: &Cause, line: Line<'_>, now: DateTime<Utc>) -> Cause {
    let pile = &line.record.pile;
    let has_shrunk = match pile.quality {
        Quality::Exact => pile.jobs + SMALLEST_BACKLOG <= earlier.seen.most_jobs,
        _ => pile.is_worked_off,
    };
    let is_refuted = has_shrunk && pile.rates.is_none_or(|rates| rates.done >= rates.arrived);
    let has_levelled_off = pile.jobs <= earlier.seen.most_jobs
        && (now - earlier.seen.most_jobs_at).as_seconds_f64() > STOPPED_AFTER_S;
    let keeps_growing = earlier.grows
        && pile.jobs >= SMALLEST_BACKLOG
        && !(is_refuted || has_levelled_off || line.has_stopped() || line.stands_alone());
    let is_same_overload = keeps_growing
        && earlier.blame == Blame::Nobody
        && matches!(found.blame, Blame::Flood { .. })
        && pile.jobs < earlier.record.pile.jobs + FLOOD_JOBS;
    let ago_s = (now - earlier.seen.at).as_seconds_f64();
    let is_displaced = found.seen.row <= earlier.seen.row;
    let keeps_blame =
        is_same_overload || !is_displaced && is_culprit_there(earlier, line, ago_s, is_refuted);
    if keeps_blame {
        found.blame = earlier.blame.clone();
        found.seen.at = earlier.seen.at;
        found.seen.row = earlier.seen.row;
        if let Blame::InSlots(slots) = &mut found.blame {
            slots.ago_s = ago_s;
        }
    }
    if (keeps_blame || keeps_growing) && !found.grows && pile.jobs <= earlier.seen.most_jobs {
        found.seen.most_jobs = earlier.seen.most_jobs;
        found.seen.most_jobs_at = earlier.seen.most_jobs_at;
    }
    found.grows |= keeps_growing;
    found
}

/// Facts end at once.
fn is_culprit_there(earlier: &Cause, line: Line<'_>, ago_s: f64, is_refuted: bool) -> bool {
    let is_recent = ago_s < LINGERS_S;
    let runs = line.runs().find(|runs| Some(runs.job_type.as_str()) == earlier.blamed_type());
    let stays_late = line.is_late() && !is_refuted;
    match earlier.blame {
        Blame::InSlots(_) => {
            // Slow jobs end together now and then. One that began during the wait, and overruns, shows that they still are slow.
            let goes_on =
                |runs: &Runs| runs.overrun > 0 && line.late().any(|wait| runs.longest_s < wait.seconds);
            let is_in_way = |runs: &Runs| runs.live > 0 && (!is_refuted || goes_on(runs));
            is_recent && !is_refuted || line.is_late() && runs.is_some_and(is_in_way)
        }
        Blame::Problem(OtherProblem::LongRuns) => {
            line.is_late() && line.runs().any(|runs| runs.overrun > 0)
        }
        Blame::Problem(OtherProblem::AbandonedLeases) => {
            line.is_late() && line.runs().any(|runs| runs.abandoned > 0)
        }
        Blame::Queue { .. } | Blame::Slower(_) => is_recent && stays_late,
        // In a quiet queue, minutes may pass until the next job of another type succeeds.
        Blame::PassedOver { .. } => {
            let waits_alone = line.late().all(|wait| wait.job_type.as_deref() == earlier.blamed_type());
            let has_started =
                runs.is_some_and(|runs| runs.leases > 0 || runs.started_s.is_some_and(|it| it < ago_s));
            stays_late && !has_started && (is_recent || waits_alone && !line.has_stopped())
        }
        Blame::Problem(OtherProblem::Failures) => {
            stays_late && (is_recent || problems::do_failures_go_on(line))
        }
        Blame::Problem(OtherProblem::Leftovers) => is_recent && stays_late && line.record.has_leftovers,
        _ => false,
    }
}
