//! Finds what the waiting jobs of a selection have in common.
//!
//! 1. The jobs are counted: all of them if they're few or the table is small, and else those on pages from all over the table.
//! 2. Each gets the same chance, so that about 1,000 are read. A few other jobs are read, too.
//! 3. A value stays if many of the jobs have it, and it's less common among the others.

use std::collections::{BTreeMap, BTreeSet};

use chrono::{DateTime, SubsecRound, TimeDelta, Utc};
use tokio::join;
use tokio_postgres::Row;

use super::payload_fields::fields_in;
use crate::model::{Burst, CommonJobs, JobMatch, Likeness, SharedTrait};
use crate::postgres::{Error, Session, column, text_column};
use crate::queue::observe::capabilities::records::Fact;
use crate::queue::observe::columns::whole;
use crate::queue::observe::filters::filter_values::FilterValues;
use crate::queue::observe::sql::{Drawing, pages_of};
use crate::queue::statement::parameters::CHANCES;
use crate::queue::{Queue, server_now};
use crate::text::clean;
use crate::text::error::has_cause;

const JOBS: u64 = 1_000;
const OTHER_JOBS: u64 = 150;
/// Up to this many jobs are all looked at, if an index finds them. Otherwise this many pages are.
const FEW_JOBS: i64 = 50_000;
const PAGES: u64 = 2_000;
const MOST_COLUMNS: usize = 50;
const MOST_ROWS: usize = 8;
const LONGEST_VALUE: usize = 100;
const RARE: f64 = 0.1;
/// A value is as common elsewhere if it has this part of its share there, among at least so many jobs.
const AS_COMMON: f64 = 0.8;
const FEW_OTHERS: usize = 3;
/// Done jobs that were added shortly before the waiting ones may be the start of the same flood.
const BEFORE_FLOOD: TimeDelta = TimeDelta::minutes(10);

struct DrawnJob {
    is_chosen: bool,
    added: Option<DateTime<Utc>>,
    due: Option<DateTime<Utc>>,
    error: String,
    /// By their names.
    values: BTreeSet<(String, String)>,
}

impl Queue {
    pub(crate) async fn common(&self, session: &Session, only: &JobMatch) -> Result<CommonJobs, Error> {
        self.ensure_times_for(only)?;
        let table = [self.profile().table.clone()];
        let (conditions, columns, extent, now) = join!(
            Box::pin(self.conditions(session, only)),
            self.columns_to_choose_by(session),
            self.extent_of(session, &table),
            server_now(session)
        );
        let (conditions, columns, now) = (conditions?, columns?, now?);
        let known = &self.inner.description.columns;
        let is_denied = columns.iter().any(|it| !it.is_readable && known.of_payload.contains(&it.name));
        let is_own = |name: &String| !known.of_page.contains(name) && !known.of_payload.contains(name);
        let plain = columns.iter().filter(|it| it.is_plain && it.is_readable && is_own(&it.name));
        let mut drawing = Drawing {
            builder: self.builder(),
            additions: &conditions.additions,
            wanted: conditions.wanted_states(),
            columns: plain.map(|it| it.name.as_str()).take(MOST_COLUMNS).collect(),
            reads_payload: !is_denied && self.lack_of(Fact::Payload).is_none(),
            is_by_pages: false,
        };
        let with_limit = |limit: i64| FilterValues { limit, live: true, ..conditions.values.clone() };
        let extent = extent.unwrap_or_default();
        if extent.all_pages > PAGES {
            let many = with_limit(FEW_JOBS);
            drawing.is_by_pages = match drawing.has_many().row(session, &many.named()).await {
                Ok(row) => column(&row, "has_many")?,
                Err(e) if e.is_session_lost() => return Err(e),
                Err(_) => true,
            };
        }
        let step = (extent.all_pages as f64 / PAGES as f64).max(1.0);
        let pages = Vec::from_iter(
            (0..(extent.pages as f64 / step).ceil() as u64).map(|n| (n as f64 * step) as i64),
        );
        let (values, few) = (with_limit(2 * JOBS.cast_signed()), with_limit(OTHER_JOBS.cast_signed()));
        let mut named = values.named();
        named.extend(Drawing::WAITING.map(|state| pages_of(state).is(&pages)));
        let (mut jobs, mut chosen) = (0, 0);
        for row in drawing.counts().rows_patiently(session, &named).await? {
            jobs += whole(&row, "jobs")?;
            chosen += whole(&row, "chosen")?;
        }
        let mut found = CommonJobs { is_estimate: drawing.is_by_pages, ..CommonJobs::default() };
        if chosen == 0 {
            return Ok(found);
        }
        let chances = vec![JOBS as f64 / chosen as f64, OTHER_JOBS as f64 / (jobs - chosen).max(1) as f64];
        named.push(CHANCES.is(&chances));
        let waiting = drawing.waiting_jobs();
        let done = async { drawing.done_jobs()?.rows(session, &few.named()).await.ok() };
        let (waiting, done) = join!(waiting.rows_patiently(session, &named), done);
        let (mut inside, mut outside): (Vec<_>, Vec<_>) =
            read_jobs(&waiting?, &drawing.columns)?.into_iter().partition(|job| job.is_chosen);
        let mut scale = if drawing.is_by_pages { step } else { 1.0 };
        if let Some(cause) = &only.cause {
            let drawn = inside.len().max(1);
            outside.extend(inside.extract_if(.., |job| !has_cause(&job.error, cause)));
            scale *= inside.len() as f64 / drawn as f64;
            found.is_estimate |= chosen > JOBS;
        }
        let first = inside.iter().filter_map(|job| job.added.or(job.due)).min();
        for job in read_jobs(&done.unwrap_or_default(), &drawing.columns)? {
            if job.added.or(job.due).zip(first).is_some_and(|(added, first)| first - added > BEFORE_FLOOD) {
                outside.push(job);
            }
        }
        inside.truncate(JOBS as usize * 6 / 5);
        found.jobs = (chosen as f64 * scale).round() as u64;
        found.read = inside.len() as u64;
        found.shared = burst_of(&inside, now)
            .into_iter()
            .chain(shared_values(&inside, &outside))
            .take(MOST_ROWS)
            .collect();
        found.trouble = is_denied.then(|| "this role may not read payloads".to_owned());
        Ok(found)
    }
}

fn read_jobs(rows: &[Row], columns: &[&str]) -> Result<Vec<DrawnJob>, Error> {
    let mut jobs = Vec::new();
    for row in rows {
        let mut values = BTreeSet::new();
        for field in fields_in(&text_column(row, "payload")?.unwrap_or_default()) {
            values.extend(field.value.map(|value| (field.name.to_owned(), value.to_owned())));
        }
        for (at, name) in columns.iter().enumerate() {
            values.extend(text_column(row, &format!("column_{at}"))?.map(|value| (clean(name), value)));
        }
        jobs.push(DrawnJob {
            is_chosen: column(row, "is_chosen")?,
            added: column(row, "added")?,
            due: column(row, "due")?,
            error: text_column(row, "error")?.unwrap_or_default(),
            values,
        });
    }
    Ok(jobs)
}

fn burst_of(jobs: &[DrawnJob], now: DateTime<Utc>) -> Option<SharedTrait> {
    let mut times = Vec::from_iter(jobs.iter().filter_map(|job| job.added));
    times.sort_unstable();
    let burst = Burst::among(&times).filter(|it| it.jobs > 1 && it.stands_out(jobs.len() as u64, now))?;
    let (since, before) =
        (burst.since.trunc_subsecs(0), burst.before.trunc_subsecs(0) + TimeDelta::seconds(1));
    Some(SharedTrait {
        likeness: Likeness::Added { since, before },
        share: burst.jobs as f64 / jobs.len() as f64,
    })
}

/// The most common first.
fn shared_values(inside: &[DrawnJob], outside: &[DrawnJob]) -> Vec<SharedTrait> {
    let mut counts: BTreeMap<&(String, String), usize> = BTreeMap::new();
    for pair in inside.iter().flat_map(|job| &job.values) {
        *counts.entry(pair).or_default() += 1;
    }
    let mut shared = Vec::new();
    for (pair, jobs) in counts {
        let (name, value) = pair;
        let share = jobs as f64 / inside.len() as f64;
        if jobs < 2
            || share < RARE
            || value.is_empty()
            || value.len() > LONGEST_VALUE
            || clean(value) != *value
        {
            continue;
        }
        // A job without such a field says nothing about its usual values.
        let with_name =
            outside.iter().filter(|job| job.values.iter().any(|(other, _)| other == name)).count();
        let with_value = outside.iter().filter(|job| job.values.contains(pair)).count();
        let is_usual = with_name >= FEW_OTHERS && with_value as f64 >= with_name as f64 * share * AS_COMMON;
        let likeness = Likeness::Value { name: name.clone(), value: value.clone() };
        if !is_usual && likeness.as_search().is_some() {
            shared.push(SharedTrait { likeness, share });
        }
    }
    shared.sort_by(|a, b| b.share.total_cmp(&a.share));
    shared
}
