//! Words the failures that the records weigh, and says whom to blame.

use std::cmp::Reverse;

use crate::diagnosis::harm::Weight;
use crate::diagnosis::records::record::WorkRecord;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::deaths::{spread_deaths, steady_deaths};
use crate::model::constants::{
    DEATHS_IN_A_ROW, FAILING_SHARE, FEW_FAILED, LAST_JOBS, PROBABLE_SHARE, STOPPED_AFTER_S,
};
use crate::model::{Attempts, Deaths, FailedJobs, JobShare, LastJobs, Outcomes, Quality, Surge, Trouble};
use crate::text::{age, ago, count};

#[derive(Clone, Debug)]
pub(in crate::diagnosis) struct Failures<'a> {
    /// `None` for the whole queue.
    pub job_type: Option<&'a str>,
    /// Set if they're those of several types in one named queue.
    pub named_queue: Option<&'a str>,
    pub weight: Weight,
    pub evidence: String,
    /// Seconds since the first of them, and whether there may be earlier ones.
    pub since_s: f64,
    pub or_earlier: bool,
    pub does_none_succeed: bool,
    /// Whether they're the deaths of a record, and not the last ends.
    pub is_by_record: bool,
}

impl<'a> Facts<'a> {
    /// The types to blame, worst first. If nothing succeeds, or no type fails by itself, that's only the queue.
    pub(in crate::diagnosis) fn failures(&self) -> Vec<Failures<'a>> {
        let records = self.records();
        let mut types: Vec<Failures<'a>> =
            records.types.iter().filter_map(|of| describe_failures(*self, of)).collect();
        types.sort_by_key(|of| {
            (
                Reverse(of.weight),
                Reverse(self.outcomes(of.job_type).map(|it| it.last_minute.failed.checked_ilog10())),
            )
        });
        let worst = types.first().map(|of| of.weight);
        if let Some(all) = self.failures_of(None) {
            let attempts = self.sample.activity.attempts.current();
            let has_types = attempts.is_some_and(|attempts| attempts.types.len() > 1);
            let is_of_all = all.does_none_succeed
                && all.named_queue.is_none()
                && has_types
                && attempts.and_then(Attempts::only_failing_type).is_none();
            if worst < Some(all.weight) || worst == Some(all.weight) && is_of_all {
                return vec![all];
            }
        }
        types.retain(|of| Some(of.weight) >= worst.min(Some(Weight::Failing)));
        types
    }

    /// `None` stands for the table, or for one of its named queues if that is worse.
    pub(in crate::diagnosis) fn failures_of(&self, job_type: Option<&str>) -> Option<Failures<'a>> {
        let records = self.records();
        let own = records.all().filter(|record| record.job_type.as_deref() == job_type);
        own.filter_map(|record| describe_failures(*self, record)).min_by_key(|of| Reverse(of.weight))
    }

    pub(in crate::diagnosis) fn failed_jobs(&self, job_type: Option<&str>) -> Option<&'a FailedJobs> {
        let last = self.sample.activity.last_jobs.current()?;
        job_type.map_or(Some(&last.all), |name| last.types.get(name))
    }

    pub(in crate::diagnosis) fn outcomes(&self, job_type: Option<&str>) -> Option<&'a Outcomes> {
        let attempts = self.sample.activity.attempts.current()?;
        job_type.map_or(Some(&attempts.all), |name| Some(&attempts.of_type(name)?.outcomes))
    }

    /// Whether other jobs of this type succeed, as far as the table can show.
    pub(in crate::diagnosis) fn succeeds(&self, job_type: &str) -> bool {
        let activity = &self.sample.activity;
        if activity.successes.by_type.contains_key(job_type) {
            return true;
        }
        // Its successes may be deleted, or older than the rows that were read.
        let is_cut = activity.attempts.current().is_some_and(|all| all.reach_s.is_some());
        let is_recorded = self.outcomes(None).is_some_and(|all| all.last_success_s.is_some());
        let lacks_jobs = activity.pace.as_ref().is_some_and(|pace| pace.lacks_jobs);
        is_cut && is_recorded || activity.successes.untyped.is_some() || lacks_jobs && !is_recorded
    }
}

pub(in crate::diagnosis) fn read_ago_s(facts: Facts<'_>) -> f64 {
    facts.sample.activity.last_jobs.at().map_or(0.0, |at| (facts.sample.taken_at - at).as_seconds_f64())
}

pub(in crate::diagnosis) fn most_failing_type<'a>(facts: Facts<'a>) -> Option<&'a str> {
    let types = facts.sample.activity.attempts.current()?.types.iter();
    let worst = types.max_by_key(|of| of.outcomes.last_minute.failed)?;
    (worst.outcomes.last_minute.failed > 0).then_some(&worst.job_type)
}

/// The most common error. A rare type has none among the newest attempts.
pub(in crate::diagnosis) fn usual_error(facts: Facts<'_>, job_type: Option<&str>) -> Option<String> {
    if let Some(error) = facts.outcomes(job_type).and_then(|of| of.error.clone()) {
        return Some(error);
    }
    let causes = facts.sample.groups.causes.value()?.causes.iter();
    let own = causes.filter(|cause| {
        !cause.cause.is_empty() && !cause.given_up && job_type.is_none_or(|name| cause.job_type == name)
    });
    Some(own.max_by_key(|cause| cause.newest())?.cause.clone())
}

fn describe_failures<'a>(facts: Facts<'a>, work: &WorkRecord) -> Option<Failures<'a>> {
    let weight = work.weight_of_failures()?;
    let of_last_minutes = WorkRecord {
        deaths_in_a_row: None,
        death_share_of_hour: None,
        deaths_without_success: 0,
        jobs_failing_again: 0,
        ..work.clone()
    };
    if of_last_minutes.weight_of_failures().is_none_or(|own| own < weight)
        && let Some(deaths) =
            describe_deaths(facts, work, weight).or_else(|| describe_failing_again(facts, work, weight))
    {
        return Some(deaths);
    }
    let work = &of_last_minutes;
    let last = facts.sample.activity.last_jobs.current()?;
    if let Some(name) = &work.named_queue {
        let (name, of) = last.named_queues.get_key_value(name)?;
        let mut found = describe_share(None, weight, of, last);
        found.evidence = format!("in the queue {name}, {}", found.evidence);
        found.since_s += read_ago_s(facts);
        return Some(Failures { named_queue: Some(name), ..found });
    }
    let (job_type, of) = match &work.job_type {
        Some(name) => last.types.get_key_value(name).map(|(name, of)| (Some(name.as_str()), of))?,
        None => (None, &last.all),
    };
    let by_share = WorkRecord { probable_failed_share: None, ..work.clone() }.weight_of_failures();
    let mut found = match of.surge {
        Some(surge) if by_share < Some(weight) => describe_surge(job_type, weight, surge, last),
        _ => describe_share(job_type, weight, of, last),
    };
    found.since_s += read_ago_s(facts);
    Some(found)
}

fn describe_deaths<'a>(facts: Facts<'a>, work: &WorkRecord, weight: Weight) -> Option<Failures<'a>> {
    let Some(name) = &work.job_type else {
        return Some(describe_loss(facts, None, spread_deaths(facts)?, weight));
    };
    if work.deaths_without_success >= LAST_JOBS {
        return describe_deaths_without_success(facts, name, weight);
    }
    let record = facts.record_of(name)?;
    let job_type = Some(record.job_type.as_str());
    let Some(deaths) = facts.deaths_in_a_row(record).filter(|deaths| deaths.jobs >= DEATHS_IN_A_ROW) else {
        return Some(describe_loss(facts, job_type, steady_deaths(facts, record)?, weight));
    };
    let mut evidence = format!("the last {} {}jobs failed for good", count(deaths.jobs), kind(job_type));
    if let Some(at) = record.last_success {
        evidence += &format!(", last success {}", ago(facts.ago_s(at)));
    }
    Some(Failures { evidence, does_none_succeed: true, ..describe_loss(facts, job_type, deaths, weight) })
}

fn describe_deaths_without_success<'a>(
    facts: Facts<'a>,
    job_type: &str,
    weight: Weight,
) -> Option<Failures<'a>> {
    let (name, of) = facts.sample.activity.last_jobs.current()?.types.get_key_value(job_type)?;
    let JobShare { failed, since_s, .. } = of.without_any_success?;
    Some(Failures {
        job_type: Some(name),
        named_queue: None,
        weight,
        evidence: format!(
            "{} {}jobs failed for good, and none is known to have succeeded",
            count(failed),
            kind(Some(name))
        ),
        since_s: since_s + read_ago_s(facts),
        or_earlier: true,
        does_none_succeed: false,
        is_by_record: true,
    })
}

fn describe_failing_again<'a>(facts: Facts<'a>, work: &WorkRecord, weight: Weight) -> Option<Failures<'a>> {
    let (name, of) =
        facts.sample.activity.last_jobs.current()?.types.get_key_value(work.job_type.as_ref()?)?;
    let again = of.failing_again?;
    let jobs = format!("{} {}jobs", count(again.jobs), kind(Some(name)));
    Some(Failures {
        job_type: Some(name),
        named_queue: None,
        weight,
        evidence: format!("{jobs} keep failing, and none is known to have succeeded since"),
        since_s: again.since_s + read_ago_s(facts),
        or_earlier: true,
        does_none_succeed: false,
        is_by_record: true,
    })
}

fn describe_loss<'a>(
    facts: Facts<'a>,
    job_type: Option<&'a str>,
    deaths: Deaths,
    weight: Weight,
) -> Failures<'a> {
    let all = count(deaths.jobs + deaths.successes);
    Failures {
        job_type,
        named_queue: None,
        weight,
        evidence: format!(
            "{} of the last {all} {}jobs failed for good",
            count(deaths.jobs),
            kind(job_type)
        ),
        since_s: facts.ago_s(deaths.since),
        or_earlier: deaths.or_earlier,
        does_none_succeed: false,
        is_by_record: true,
    }
}

fn surges(facts: Facts<'_>) -> impl Iterator<Item = Surge> {
    let last = facts.sample.activity.last_jobs.current().into_iter();
    last.flat_map(|last| last.types.values().chain([&last.all])).filter_map(|of| of.surge)
}

/// Whether many jobs have failed, and only a longer look can show how many succeed.
pub(in crate::diagnosis) fn awaits_successes(facts: Facts<'_>) -> bool {
    let mut types =
        facts.sample.activity.last_jobs.current().into_iter().flat_map(|last| last.types.values());
    surges(facts).any(|surge| surge.is_too_early)
        || types.any(|of| of.failing_again.is_some_and(|again| again.is_too_early))
}

/// Whether failures count only because too few successes were seen. At a job a second, 5 s may show none by chance.
pub(in crate::diagnosis) fn may_show_successes(facts: Facts<'_>) -> bool {
    facts.sample.activity.seen_ends.is_some()
        && surges(facts).any(|surge| surge.failed_share >= Some(PROBABLE_SHARE) && !surge.stands_out)
}

/// On an application's table, pgwake's worker reports only its own part.
pub(in crate::diagnosis) fn are_ends_reported(facts: Facts<'_>) -> bool {
    !facts.sample.ways.is_foreign
        && !facts.sample.reports_no_workers()
        && facts.sample.flow.failed.is_current()
}

/// Why it means nothing if no failures were found.
pub(in crate::diagnosis) fn why_failures_are_unseen(facts: Facts<'_>) -> Option<Trouble> {
    let activity = &facts.sample.activity;
    if awaits_successes(facts) {
        return Some(Trouble::Skipped("a short look can't tell".to_owned()));
    }
    if !activity.last_jobs.is_unread() {
        return activity.last_jobs.trouble().cloned();
    }
    let is_missed = (facts.sample.ways.is_foreign || facts.sample.reports_no_workers())
        && activity.why_attempts_missed().is_some();
    if (facts.sample.flow.failed.is_current() || activity.seen_ends.is_some()) && !is_missed {
        return None;
    }
    if activity.attempts.is_unread() {
        return Some(Trouble::NotApplicable("the table doesn't say how attempts ended".to_owned()));
    }
    activity.attempts.trouble().cloned()
}

fn describe_share<'a>(
    job_type: Option<&'a str>,
    weight: Weight,
    of: &FailedJobs,
    last: &LastJobs,
) -> Failures<'a> {
    let row = of.in_a_row;
    let is_most_of_them = row.reaches(FAILING_SHARE, of.recent.jobs);
    let is_every = weight == Weight::Suspicious
        || is_most_of_them
        || row.failed >= FEW_FAILED && row.since_s > STOPPED_AFTER_S;
    let kind = kind(job_type);
    let JobShare { jobs, failed, since_s } = if is_every { row } else { of.recent };
    // Without a success before them, the failures in a row may go back further than was read.
    let quality = Quality::of_list(!of.has_success && last.reach_s.is_some());
    let evidence = match is_every {
        true => format!("every {kind}job fails, {} in the last {}", quality.count(failed), age(since_s)),
        false => format!("most {kind}jobs fail, {} of the last {}", count(failed), count(jobs)),
    };
    let or_earlier = !is_every || !of.has_success;
    Failures {
        job_type,
        named_queue: None,
        weight,
        evidence,
        since_s,
        or_earlier,
        does_none_succeed: is_every,
        is_by_record: false,
    }
}

fn describe_surge<'a>(
    job_type: Option<&'a str>,
    weight: Weight,
    surge: Surge,
    last: &LastJobs,
) -> Failures<'a> {
    let jobs = format!("{} {}jobs", last.quality_within(surge.since_s).count(surge.jobs), kind(job_type));
    let evidence = match surge.is_unusual {
        true => format!("{jobs} failed in the last {}, far more than before", age(surge.since_s)),
        false => format!("{jobs} failed lately, and most aren't seen to succeed"),
    };
    Failures {
        job_type,
        named_queue: None,
        weight,
        evidence,
        since_s: surge.relapse_s.unwrap_or(surge.since_s),
        or_earlier: !surge.is_unusual && surge.relapse_s.is_none(),
        does_none_succeed: surge.failed_share >= Some(1.0),
        is_by_record: false,
    }
}

fn kind(job_type: Option<&str>) -> String {
    job_type.filter(|name| !name.is_empty()).map_or_else(String::new, |name| format!("{name} "))
}
