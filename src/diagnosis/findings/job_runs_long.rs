//! A job has been running for far longer than its type usually does, or for longer than the user allows.

use super::{Clues, Culprit, Facts, Judged, Since, finding};
use crate::diagnosis::leases::lost_session::YOUNGER_SESSIONS;
use crate::diagnosis::leases::rows as stuck_jobs;
use crate::diagnosis::leases::standing::{Basis, DatedBy, LeaseJudge, LongRun, Standing};
use crate::diagnosis::rule::remedy::Remedy;
use crate::model::Lease;
use crate::model::constants::STOPPED_AFTER_S;
use crate::text::age;

finding! {
    name: "job-runs-long",
    title: "a job takes far too long",
    fires_when: "a job runs far longer than its type usually does, or beyond its limit. Without either, \
        after 15 minutes or an hour",
    gauge: Gauge::None,
    policy: Policy::Warning,
    lasts: Lasts::ConfirmedFact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| {
        [super::no_worker::FINDING, super::table_locked::FINDING, super::nothing_finishes::FINDING].contains(cause)
    }),
    rows: Rows::By(stuck_jobs::long),
    leads_to: LeadsTo::Leases,
    remedies: &[Remedy::Release],
}

fn judge(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    let Some(leases) = s.leases.current() else { return Judged::unread(&s.leases) };
    let mut judge = LeaseJudge::new(facts);
    let mut long = Vec::new();
    let mut has_undated = false;
    for lease in leases.iter().filter(|lease| !facts.is_forgotten(lease)) {
        match judge.standing(lease) {
            Standing::Long(run) => long.push((lease, run)),
            Standing::Undated => has_undated = true,
            _ => {}
        }
    }
    let Some((lease, run)) = long.iter().max_by(|a, b| a.1.seconds.total_cmp(&b.1.seconds)) else {
        if has_undated {
            return Judged::not_applicable("the table doesn't say when jobs started");
        }
        if s.leases.is_bound() || s.activity.are_leases_cut {
            return Judged::not_applicable("not all running jobs were found");
        }
        return Judged::good("none");
    };
    let others = match long.len() - 1 {
        0 => String::new(),
        others => format!(" · and {}", s.quality_of_leases().counted(others as u64, "other job")),
    };
    let is_beyond_limit = long.iter().any(|(_, run)| !matches!(run.limit.basis, Basis::OwnPast { .. }));
    let is_ripe = is_beyond_limit || run.seconds >= STOPPED_AFTER_S || facts.is_any_late();
    let mut judged =
        Judged::bad(s.quality_of_leases().counted(long.len() as u64, "job")).pending_until(is_ripe);
    if run.dated_by == DatedBy::OtherTimes {
        judged.title = Some("a job probably takes far too long");
    } else if matches!(run.limit.basis, Basis::ReplacedHolder) {
        judged.title = Some("a job's worker has probably gone");
    }
    let detail = format!("job {} {}{others}", lease.id, describe(facts, lease, run));
    let stuck = Vec::from_iter(long.iter().map(|(lease, _)| *lease));
    super::as_cause_if(
        facts.is_held_up_by(&stuck),
        judged.blaming(Culprit::of_lease(lease)).because(detail),
    )
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let [Culprit::Lease(id), ..] = clues.culprits else { return None };
    let lease = clues.facts.leases().iter().find(|lease| lease.id == *id)?;
    Some(Since { at: lease.known_start()?, or_earlier: lease.since.is_none() && !lease.run.is_start_seen })
}

/// `has been locked for 4m00s by w1, and mail usually takes up to 0.2s; its worker may be alive`.
pub(in crate::diagnosis) fn describe(facts: Facts<'_>, lease: &Lease, run: &LongRun) -> String {
    let time = age(run.seconds);
    let by = if lease.holder.is_empty() { String::new() } else { format!(" by {}", lease.holder) };
    let held = match run.dated_by {
        DatedBy::Start => format!("has been locked for {time}{by}"),
        DatedBy::Watching => format!("has been locked for at least {time}{by}"),
        DatedBy::OtherTimes => {
            format!(
                "may have been locked for {time}{by} (no start is recorded; its other times are a hint)"
            )
        }
    };
    let kind = if lease.job_type.is_empty() { "a job" } else { &lease.job_type };
    let limit = age(run.limit.seconds);
    let compared = match run.limit.basis {
        Basis::Heartbeat => {
            return format!("has sent no heartbeat for {time} (limit {limit}), and is still locked{by}");
        }
        Basis::ReplacedHolder => {
            let why = format!("{YOUNGER_SESSIONS}, and only others have started jobs since");
            return format!("{held}, longer than {kind} takes; its worker has probably gone: {why}");
        }
        Basis::Configured => format!("the limit for {kind} is {limit}"),
        Basis::Timeout => format!("its own timeout is {limit}"),
        Basis::OwnPast { usual_s } => format!("{kind} usually takes up to {}", age(usual_s.max(0.1))),
        Basis::OtherJobs => {
            format!("other jobs have ended; without a usual time for {kind}, the limit is {limit}")
        }
        Basis::NoPast => format!("without a usual time for {kind}, the limit is {limit}"),
    };
    let doubt = facts.doubt_about_holders(std::slice::from_ref(lease));
    let doubt = doubt.map_or_else(String::new, |(_, why)| format!(", but {why}, so it may have gone"));
    if run.lacks_heartbeat {
        return format!("{held} without a heartbeat, and {compared}");
    }
    let worker = if run.is_worker_alive { "counts as alive" } else { "may be alive" };
    format!("{held}, and {compared}; its worker {worker}{doubt}")
}
