//! A job is started again and again, and never ends.

use super::{Culprit, Facts, Judged, Verdict, finding};
use crate::diagnosis::leases::rows::abandoned_jobs;
use crate::diagnosis::leases::{lost_runs, second_run};
use crate::diagnosis::rule::remedy::{Remedy, can_give_up_running};
use crate::diagnosis::rule::summary::Summary;
use crate::model::constants::FEW_FAILED;
use crate::model::{JobMatch, Lease, Repeater};
use crate::text::{count, counted};

finding! {
    name: "job-repeats",
    title: "a job keeps coming back",
    step: "read the workers' log",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::ConfirmedFact,
    began: Began::WhenFirstSeen,
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Amended(rows),
    leads_to: LeadsTo::Jobs,
    remedies: &[Remedy::GiveUp],
}

/// A job that kills its workers hardly ever waits. It can be given up once its holder has gone.
fn rows(facts: Facts<'_>, mut row: Summary) -> Vec<Summary> {
    row.is_hopeless = true;
    let ids = row.set.as_ref().and_then(|set| set.ids.clone()).unwrap_or_default();
    if !ids.iter().all(|id| facts.leases().iter().any(|lease| lease.id == *id)) {
        return vec![row];
    }
    let abandoned = abandoned_jobs(facts).map(|stuck| stuck.ids).unwrap_or_default();
    let without_holder = ids.iter().find(|id| abandoned.contains(id));
    row.running_job = without_holder.or(ids.first()).cloned();
    if without_holder.is_none() || !can_give_up_running(facts) {
        return vec![row.without(Remedy::GiveUp)];
    }
    vec![row]
}

fn judge(facts: Facts<'_>) -> Judged {
    let judged = judge_attempts(facts);
    if judged.verdict == Verdict::Bad {
        return judged;
    }
    if let Some(seen) =
        judge_second_runs(facts, second_run::is_worrying).or_else(|| judge_watched_runs(facts))
    {
        return seen;
    }
    judge_second_runs(facts, second_run::is_open).map_or(judged, |open| open.pending_until(false))
}

/// For a worker that counts no attempts.
fn judge_watched_runs(facts: Facts<'_>) -> Option<Judged> {
    let job = facts.retaken_job()?;
    let kind = if job.job_type.is_empty() { String::new() } else { format!(" ({})", job.job_type) };
    let judged = Judged::bad(counted(1, "job"))
        .pending_until(facts.waits().latest.is_late())
        .blaming([Culprit::Type(job.job_type.clone())])
        .about(JobMatch::with_ids(vec![job.id.clone()]));
    let seen = match job.has_lease {
        true => format!("was claimed {} times, and probably kills its worker", count(job.times)),
        false => "is locked again and again, and never gets done".to_owned(),
    };
    Some(judged.because(format!("job {}{kind} {seen} · {}", job.id, facts.waiting())))
}

fn judge_second_runs(facts: Facts<'_>, counts: fn(Facts<'_>, &Lease) -> bool) -> Option<Judged> {
    let mut leases = facts.leases().iter().filter(|lease| counts(facts, lease));
    let first = leases.next()?;
    let mut judged = Judged::bad(counted(leases.count() as u64 + 1, "job"));
    judged.title = Some("a job may run twice");
    let culprits = [Culprit::Lease(first.id.clone()), Culprit::Type(first.job_type.clone())];
    Some(judged.blaming(culprits).because(format!("job {} {}", first.id, second_run::seen(facts, first)?)))
}

fn judge_attempts(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.activity.repeats;
    let Some(repeats) = reading.current() else {
        return Judged::without(reading, "attempts aren't counted");
    };
    let is_paused = |job: &Repeater| facts.pauses().iter().any(|pause| pause.covers(&job.job_type));
    // While the first jobs all fail and none succeeds, a broker may be down. Giving them up would lose them.
    let do_all_fail = facts.failed_first().is_some_and(|first| first.jobs >= FEW_FAILED);
    let only_fails = |job: &Repeater| do_all_fail && job.error.is_some() && job.lost_runs == 0;
    let is_excused = |job: &Repeater| {
        is_paused(job) || only_fails(job) || job.backs_off && facts.succeeds(&job.job_type)
    };
    let named: Vec<&Repeater> = repeats.worst.iter().filter(|job| !is_excused(job)).collect();
    let Some(first) = named.first() else {
        let are_all_listed = repeats.jobs <= repeats.worst.len() as u64;
        return Judged::good(if are_all_listed {
            "none"
        } else {
            "none among those with the most attempts"
        });
    };
    let others: Vec<&str> = named[1..].iter().map(|job| job.id.as_str()).collect();
    // The jobs that back off come last.
    let unnamed = if repeats.worst.last().is_some_and(is_excused) {
        0
    } else {
        repeats.jobs.saturating_sub(repeats.worst.len() as u64)
    };
    let others = match (others.join(", "), unnamed) {
        (named, _) if named.is_empty() => String::new(),
        (named, 0) => format!(" · likewise {named}"),
        (named, unnamed) => format!(" · likewise {named} and {} more", count(unnamed)),
    };
    let kind = if first.job_type.is_empty() { String::new() } else { format!(" ({})", first.job_type) };
    let error = first.error.as_ref().map_or_else(String::new, |error| format!(": {error}"));
    let culprit = Culprit::Type(first.job_type.clone());
    Judged::bad(counted(named.len() as u64 + unnamed, "job"))
        .blaming([culprit])
        .about(JobMatch::with_ids(named.iter().map(|job| job.id.clone()).collect()))
        .because(format!("job {}{kind} {}{error}{others}", first.id, describe(facts, first)))
}

/// `was started 29 times, and comes back again and again`.
pub(in crate::diagnosis) fn describe(facts: Facts<'_>, job: &Repeater) -> String {
    if job.lost_runs >= Repeater::LOST_RUNS.unsigned_abs() {
        return lost_runs::describe(facts, job);
    }
    format!("was started {} times, and comes back again and again", count(job.attempts))
}

#[cfg(test)]
mod tests {
    use chrono::{DateTime, TimeDelta};

    use crate::config::Thresholds;
    use crate::diagnosis::findings::calm_with;
    use crate::diagnosis::{Level, Watch};
    use crate::model::Lease;

    #[test]
    fn a_takeover_is_pending_until_the_second_run_lasts() {
        for (run_s, level) in [(0, Level::Ok), (5, Level::Warn)] {
            let mut lease = Lease { id: "7".to_owned(), ..Lease::default() };
            lease.run.first_seen = Some(DateTime::UNIX_EPOCH - TimeDelta::seconds(run_s));
            lease.run.is_start_seen = true;
            lease.run.taken_over_after_s = Some(120.0);
            let sample = calm_with("outbox", lease);
            let verdict = Watch::new(Thresholds::default(), 30.0).diagnose(&sample);
            assert_eq!((verdict.name, verdict.level), ("job-repeats", level), "{verdict:?}");
        }
    }
}
