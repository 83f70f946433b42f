//! A job has been running for far longer than its type usually does, or for longer than the user allows.

use super::{Clues, Culprit, Facts, Judged, Since, finding};
use crate::diagnosis::cause::answer::{Blame, Cause};
use crate::diagnosis::leases::next_step::{about_idle_holder, worker_of};
use crate::diagnosis::leases::rescue::Takeover;
use crate::diagnosis::leases::restart::restart_advice;
use crate::diagnosis::leases::rows as stuck_jobs;
use crate::diagnosis::leases::standing::{Basis, DatedBy, LeaseJudge, LongRun, Standing};
use crate::diagnosis::leases::uncompared::{suspected_runs, uncompared_runs};
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::state::workers::words::how_likely_gone;
use crate::diagnosis::words;
use crate::model::constants::STOPPED_AFTER_S;
use crate::model::{Lease, WorkerEvidence, WorkerStatus};
use crate::text::age;

finding! {
    name: "job-runs-long",
    title: "a job is stuck",
    step: "look for a dead or hung worker",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::LongRun,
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
    super::unless_type_holds_slots(facts, judge_leases(facts))
}

fn judge_leases(facts: Facts<'_>) -> Judged {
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
        if !s.activity.are_leases_cut
            && let Some(pending) = judge_uncompared(facts).or_else(|| judge_suspected(facts))
        {
            return pending;
        }
        if has_undated {
            return Judged::not_applicable("the table doesn't say when jobs started");
        }
        if s.activity.are_leases_cut {
            return Judged::skipped("not all running jobs were read");
        }
        if s.leases.is_bound() {
            return Judged::not_applicable("not all running jobs were found");
        }
        return Judged::good("none");
    };
    let is_beyond_limit = long.iter().any(|(_, run)| !matches!(run.limit.basis, Basis::OwnPast { .. }));
    let has_lasted = long.iter().any(|(_, run)| run.seconds >= STOPPED_AFTER_S);
    let is_ripe = is_beyond_limit || has_lasted || facts.waits().latest.is_late();
    let mut judged =
        Judged::bad(s.quality_of_leases().counted(long.len() as u64, "job")).pending_until(is_ripe);
    judged.case.ripe_in_s = Some((STOPPED_AFTER_S - run.seconds).ceil() as u64);
    if run.dated_by == DatedBy::OtherTimes {
        judged.title = Some("a job is probably stuck");
    }
    let stuck = Vec::from_iter(long.iter().map(|(lease, _)| *lease));
    let mut evidence = describe(facts, lease, run, &stuck);
    if let Some(takeover) = Takeover::of(facts, &stuck) {
        judged.case.ripe_in_s.take_if(|ripe_in_s| takeover.in_s < *ripe_in_s as f64);
        evidence.insert(usize::from(!takeover.is_soon()), takeover.describe());
    }
    evidence.push(words::describe_job(lease) + &and_others(facts, long.len() - 1));
    evidence.extend(restart_advice(facts, &stuck).filter(|_| is_ripe));
    let detail = evidence.join(" · ");
    judged = judged.blaming(Culprit::of_lease(lease)).because(detail);
    with_cause(facts, judged, &stuck)
}

fn and_others(facts: Facts<'_>, others: usize) -> String {
    if others == 0 {
        return String::new();
    }
    format!(" · and {}", facts.sample.quality_of_leases().counted(others as u64, "other job"))
}

/// Stuck jobs explain the late ones only in their own named queue.
fn with_cause(facts: Facts<'_>, judged: Judged, long: &[&Lease]) -> Judged {
    let causes = facts.causes();
    let is_stuck = |job_type: &str| long.iter().any(|lease| lease.job_type == job_type);
    let holds_slots =
        |cause: &&Cause| matches!(&cause.blame, Blame::InSlots(it) if is_stuck(&it.runs.job_type));
    let only_starts = causes.first().filter(|cause| cause.blame == Blame::OnlyStarts);
    if let Some(cause) = only_starts.or(causes.iter().find(holds_slots)) {
        return words::with_cause(cause, judged);
    }
    // While jobs wait, a mark reads as their cause. Stuck jobs of several types, or of a worker that may be gone, point to the workers.
    let roster = facts.roster();
    let is_of_type =
        |lease: &&Lease| lease.job_type == long[0].job_type && !roster.of_lease(lease).is_in_doubt();
    let is_blamed = facts.waits().longest_s <= facts.shortest_patience(None) && long.iter().all(is_of_type);
    judged.blaming(is_blamed.then(|| Culprit::Type(long[0].job_type.clone())))
}

/// It's pending until the general limit makes a job stuck.
fn judge_uncompared(facts: Facts<'_>) -> Option<Judged> {
    let leases = uncompared_runs(facts);
    let lease = *leases.first()?;
    let status = facts.roster().of_lease(lease);
    let mut evidence =
        Vec::from_iter(Takeover::of(facts, &leases).filter(|it| it.is_soon()).map(Takeover::describe));
    if let Some(why) = facts.about_doubt(&lease.holder, status) {
        evidence.extend([about_worker_in_doubt(facts, lease, status, &leases), why]);
    } else if status.evidence != WorkerEvidence::Heartbeat {
        evidence.extend(about_idle_holder(facts, lease, &leases));
    }
    let bound = if lease.is_start_known() { "" } else { "at least " };
    let time = age(lease.known_run_s(facts.sample.taken_at)?);
    evidence.extend([format!("held for {bound}{time}, usual time unknown"), words::describe_job(lease)]);
    let jobs = facts.sample.quality_of_leases().counted(leases.len() as u64, "job");
    let judged = Judged { title: Some("a job runs long"), ..Judged::bad(jobs) }.pending_until(false);
    Some(judged.blaming(Culprit::of_lease(lease)).because(evidence.join(" · ")))
}

/// It's pending until the job ends, or has been watched for long enough.
fn judge_suspected(facts: Facts<'_>) -> Option<Judged> {
    let runs = suspected_runs(facts);
    let run = runs.first()?;
    let jobs = facts.sample.quality_of_leases().counted(runs.len() as u64, "job");
    let judged = Judged { title: Some("a job may be stuck"), ..Judged::bad(jobs) };
    let job = words::describe_job(run.lease);
    let detail = format!("it {} · {job}{}", run.describe(), and_others(facts, runs.len() - 1));
    Some(judged.pending_until(false).blaming(Culprit::of_lease(run.lease)).because(detail))
}

/// A session that may have been another worker's says less than its own missing claims.
fn about_worker_in_doubt(facts: Facts<'_>, lease: &Lease, status: WorkerStatus, all: &[&Lease]) -> String {
    let idle = about_idle_holder(facts, lease, all)
        .filter(|_| status.evidence == WorkerEvidence::SomeSessionEnded);
    idle.unwrap_or_else(|| format!("{} {}", worker_of(all), how_likely_gone(status)))
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let [Culprit::Lease(id), ..] = clues.culprits else { return None };
    let lease = clues.facts.leases().iter().find(|lease| lease.id == *id)?;
    Some(Since { at: lease.known_start()?, or_earlier: lease.since.is_none() && !lease.run.is_start_seen })
}

/// Why this job counts as stuck, with the cause first: `its worker is probably gone`, `held for 4m00s, usually up to 0.2s`.
/// `all` are the jobs that the sentence is about.
pub(in crate::diagnosis) fn describe(
    facts: Facts<'_>,
    lease: &Lease,
    run: &LongRun,
    all: &[&Lease],
) -> Vec<String> {
    let worker = worker_of(all);
    let (time, limit) = (age(run.seconds), age(run.limit.seconds));
    let mut held = match run.dated_by {
        DatedBy::Start => format!("held for {time}"),
        DatedBy::Watching => format!("held for at least {time}"),
        DatedBy::OtherTimes => format!("probably held for {time}"),
    };
    if run.lacks_heartbeat {
        held += " without a heartbeat";
    }
    let compared = match run.limit.basis {
        Basis::Heartbeat => return vec![format!("no heartbeat for {time}, limit {limit}")],
        Basis::ReplacedHolder => {
            let why = facts.about_doubt(&lease.holder, facts.roster().of_lease(lease));
            return [format!("{worker} is probably gone"), held].into_iter().chain(why).collect();
        }
        Basis::Configured => format!("limit {limit}"),
        Basis::Timeout => format!("its own timeout is {limit}"),
        Basis::OwnPast { usual_s } => format!("usually up to {}", age(usual_s.max(0.1))),
        Basis::OtherJobs => format!("limit {limit} without a usual time, and other jobs have ended"),
        Basis::NoPast => format!("limit {limit} without a usual time"),
    };
    let mut evidence = vec![format!("{held}, {compared}")];
    if !run.lacks_heartbeat {
        let status = facts.roster().of_lease(lease);
        match facts.about_doubt(&lease.holder, status) {
            Some(why) => {
                evidence.insert(0, about_worker_in_doubt(facts, lease, status, all));
                evidence.push(why);
            }
            None if run.is_worker_alive => evidence.push(format!("{worker} counts as alive")),
            None => match about_idle_holder(facts, lease, all) {
                Some(idle) => evidence.insert(0, idle),
                None => evidence.push(format!("nothing shows whether {worker} lives")),
            },
        }
    }
    if run.dated_by == DatedBy::OtherTimes {
        evidence.push("no start is recorded; its other times are a hint".to_owned());
    }
    evidence
}

#[cfg(test)]
mod tests {
    use chrono::{DateTime, TimeDelta};

    use super::*;
    use crate::config::Thresholds;
    use crate::diagnosis::findings::calm_with;
    use crate::diagnosis::leases::counts::stuck_leases;
    use crate::diagnosis::{Level, Watch};
    use crate::model::{Attempts, Reading, Sample, TypeOutcomes};

    /// A job that was due six minutes ago. Its row has no start.
    fn late_look(attempts: i64, watched_s: i64, others_waited_s: Option<f64>) -> Sample {
        let now = DateTime::UNIX_EPOCH;
        let mut lease = Lease { id: "7".to_owned(), attempts: Some(attempts), ..Lease::default() };
        lease.run.not_before = Some(now - TimeDelta::minutes(6));
        lease.run.first_seen = Some(now - TimeDelta::seconds(watched_s));
        let mut sample = calm_with("work_queue", lease);
        if others_waited_s.is_some() {
            let of_type = TypeOutcomes {
                runs: 50,
                longest_run_s: Some(0.1),
                longest_wait_s: others_waited_s,
                ..TypeOutcomes::default()
            };
            sample.activity.attempts =
                Reading::exact(Attempts { types: vec![of_type], ..Attempts::default() }, now);
        }
        sample
    }

    fn stuck_jobs(sample: &Sample) -> usize {
        stuck_leases(Facts::new(sample, &Thresholds::default(), 30.0)).by_job.len()
    }

    #[test]
    fn a_first_run_that_later_jobs_have_left_behind_is_stuck() {
        let sample = late_look(1, 3, Some(0.1));
        let verdict = Watch::new(Thresholds::default(), 30.0).diagnose(&sample);
        assert_eq!((verdict.name, verdict.level), ("job-runs-long", Level::Warn), "{verdict:?}");
        assert_eq!(stuck_jobs(&sample), 1);
    }

    #[test]
    fn a_run_that_may_have_begun_just_now_is_pending_and_not_counted_as_stuck() {
        for sample in [late_look(1, 0, Some(0.1)), late_look(2, 3, Some(0.1)), late_look(1, 3, None)] {
            let verdict = Watch::new(Thresholds::default(), 30.0).diagnose(&sample);
            assert_eq!((verdict.name, verdict.level), ("job-runs-long", Level::Ok), "{verdict:?}");
            assert!(verdict.is_pending, "{verdict:?}");
            assert!(verdict.detail.contains("may have run for 6m"), "{verdict:?}");
            assert_eq!(stuck_jobs(&sample), 0);
        }
    }

    #[test]
    fn the_last_job_of_a_backlog_is_not_suspected() {
        let verdict = Watch::new(Thresholds::default(), 30.0).diagnose(&late_look(1, 3, Some(360.0)));
        assert_eq!((verdict.level, verdict.is_pending), (Level::Ok, false), "{verdict:?}");
    }

    #[test]
    fn each_suspected_job_is_counted() {
        let mut sample = late_look(1, 3, None);
        let first = sample.leases.current().unwrap()[0].clone();
        let leases = ["7", "8", "9"].map(|id| Lease { id: id.to_owned(), ..first.clone() });
        sample.counts.running = Reading::exact(3, sample.taken_at);
        sample.leases = Reading::exact(leases.to_vec(), sample.taken_at);
        let verdict = Watch::new(Thresholds::default(), 30.0).diagnose(&sample);
        assert!(verdict.detail.contains("and 2 other jobs"), "{verdict:?}");
    }
}
