//! What the record of each type adds to the last minutes: jobs that keep dying.

use chrono::{DateTime, Utc};

use crate::diagnosis::state::facts::Facts;
use crate::model::constants::{
    DEATHS_IN_A_ROW, FAILURES_ARE_OLD_S, LAST_JOBS, LOSS_SHARE, STOPPED_AFTER_S,
};
use crate::model::{Deaths, Quality, TypeRecord};

/// The deaths of an earlier incident count for the level, but not for the date.
fn of_this_incident(deaths: Deaths, dying_since: Option<DateTime<Utc>>) -> Deaths {
    match dying_since {
        Some(since) if since > deaths.since => Deaths { since, or_earlier: false, ..deaths },
        _ => deaths,
    }
}

impl<'a> Facts<'a> {
    pub(in crate::diagnosis) fn type_records(&self) -> &'a [TypeRecord] {
        self.sample.activity.past.current().map_or(&[], |past| &past.types)
    }

    pub(in crate::diagnosis) fn record_of(&self, job_type: &str) -> Option<&'a TypeRecord> {
        self.sample.activity.past.current()?.of_type(job_type)
    }

    /// The deaths since a type's last success, unless the type may no longer be in use, or the next job may still succeed.
    pub(in crate::diagnosis) fn deaths_in_a_row(&self, record: &TypeRecord) -> Option<Deaths> {
        let deaths = record.deaths_in_a_row?;
        let is_in_use = self.ago_s(record.last_death.or(record.died_after)?)
            <= record.gap_s.map_or(0.0, |gap_s| gap_s * 2.0).max(FAILURES_ARE_OLD_S);
        (is_in_use && self.ago_s(deaths.since) > STOPPED_AFTER_S).then_some(deaths)
    }

    pub(in crate::diagnosis) fn ago_s(&self, at: DateTime<Utc>) -> f64 {
        (self.sample.taken_at - at).as_seconds_f64()
    }
}

/// The deaths of the last hour, if they came over minutes and haven't stopped. One bad batch is no steady loss.
pub(in crate::diagnosis) fn steady_deaths(facts: Facts<'_>, record: &TypeRecord) -> Option<Deaths> {
    let deaths = record.recent_deaths?;
    if !is_steady(facts, deaths, record.last_death.or(record.died_after)?, Some(&record.job_type)) {
        return None;
    }
    Some(of_this_incident(deaths, record.dying_since))
}

fn is_steady(facts: Facts<'_>, deaths: Deaths, last_death: DateTime<Utc>, job_type: Option<&str>) -> bool {
    let is_spread =
        deaths.is_heavy || (last_death - deaths.since).as_seconds_f64() >= STOPPED_AFTER_S * 2.0;
    let successes_since = facts.outcomes(job_type).map_or(0, |of| of.successes_in_a_row);
    // At the lowest share that warns, so many successes in a row are hardly chance.
    is_spread && successes_since < LAST_JOBS * 2
}

pub(in crate::diagnosis) fn death_share(facts: Facts<'_>, record: &TypeRecord) -> Option<f64> {
    steady_deaths(facts, record).filter(|deaths| deaths.jobs >= LAST_JOBS).map(Deaths::share)
}

/// The last hour's deaths of the types that don't warn by themselves, beside the successes of all.
pub(in crate::diagnosis) fn spread_deaths(facts: Facts<'_>) -> Option<Deaths> {
    let past = facts.sample.activity.past.current().filter(|past| !past.is_cut)?;
    let mut all = Deaths { since: facts.sample.taken_at, or_earlier: true, ..Deaths::default() };
    let mut last_death = DateTime::UNIX_EPOCH;
    let mut starts = Vec::new();
    for record in &past.types {
        all.successes += record.last_hour.successes.unwrap_or(0);
        let is_own_loss = death_share(facts, record).is_some_and(|share| share >= LOSS_SHARE);
        let do_all_die = facts.deaths_in_a_row(record).is_some_and(|it| it.jobs >= DEATHS_IN_A_ROW);
        if let Some(deaths) = record.recent_deaths.filter(|_| !is_own_loss && !do_all_die) {
            all.jobs += deaths.jobs;
            all.since = all.since.min(deaths.since);
            starts.push(of_this_incident(deaths, record.dying_since).since);
            last_death = last_death.max(record.last_death.or(record.died_after)?);
        }
    }
    (all.jobs >= LAST_JOBS && is_steady(facts, all, last_death, None))
        .then(|| of_this_incident(all, starts.into_iter().min()))
}

/// The runs of a recurring task that have failed since its last success, where the table keeps only that number.
pub(in crate::diagnosis) fn failed_runs_in_a_row(facts: Facts<'_>, job_type: &str) -> Option<u64> {
    let attempts = facts.sample.activity.attempts.current()?;
    let runs = facts.failed_jobs(Some(job_type))?.in_a_row;
    (attempts.only_last_runs && runs.since_s > STOPPED_AFTER_S).then_some(runs.failed)
}

/// `3 failed for good in the last hour`.
pub(in crate::diagnosis) fn about_deaths(facts: Facts<'_>) -> Option<String> {
    let records = facts.type_records();
    let jobs: u64 = records.iter().filter_map(|of| of.last_hour.deaths).sum();
    let is_bound = records.iter().any(|of| of.last_hour.deaths.is_none())
        || facts.sample.activity.past.current().is_some_and(|past| past.is_cut || past.is_reading);
    let has_undated = records.iter().any(|of| of.undated_deaths > 0);
    let lacks_types = facts.sample.activity.past.current().is_some_and(|past| past.lacks_types);
    match jobs {
        0 if lacks_types => Some("can't see the failed jobs of all types".to_owned()),
        0 => has_undated.then(|| "can't see when jobs failed for good".to_owned()),
        _ => Some(format!("{} failed for good in the last hour", Quality::of_list(is_bound).count(jobs))),
    }
}
