//! Groups failed jobs by the cause of their errors.

use std::collections::{BTreeMap, BTreeSet};

use chrono::{DateTime, Utc};
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::model::{Cause, Causes, JobState};
use crate::postgres::{Error, Fields, Session, column};
use crate::queue::Queue;
use crate::text::error::{GAP, PYTHON_FRAME, cause_of, in_full};

const MAX_CAUSES: usize = 500;
/// So many causes get their example in full. The others keep the parts of it that decide the cause.
const MAX_EXAMPLES: usize = 100;

/// A job that has failed or waits for a retry.
pub(in crate::queue) struct Failure {
    id: String,
    job_type: String,
    /// An excerpt, if the error is long.
    error: String,
    ended: Option<DateTime<Utc>>,
    waits: bool,
    is_given_up: bool,
}

impl Failure {
    pub(in crate::queue) fn read(row: &Row) -> Result<Self, Error> {
        Ok(Self {
            id: row.text(0)?.unwrap_or_default(),
            job_type: row.clean_text(1)?.unwrap_or_default(),
            error: row.text(2)?.unwrap_or_default(),
            ended: row.field(3)?,
            waits: row.field(4)?,
            is_given_up: column(row, "is_given_up")?,
        })
    }

    fn may_be_excerpt(&self) -> bool {
        self.error.contains(GAP) || self.error.contains(PYTHON_FRAME)
    }
}

impl Queue {
    /// Groups the newest `limit` failed jobs, and the first that wait for a retry, by their error.
    pub async fn causes(&self, session: &Session, limit: i64) -> Result<Causes, Error> {
        let sql = &self.inner.sql.causes;
        self.ensure_listed(JobState::Failed)?;
        if sql.is_empty() {
            return Ok(Causes::default());
        }
        let rows = self.query(session, sql, &[(&(limit + 1), Type::INT8)]).await?;
        let failures = rows.iter().map(Failure::read).collect::<Result<Vec<_>, Error>>()?;
        let grouped = self.group_by_cause(session, &failures).await?;
        let seen = failures.iter().filter(|job| !job.waits).count() as u64;
        let limit = limit.unsigned_abs();
        let more = seen > limit || self.may_miss(JobState::Failed);
        Ok(Causes { seen: seen.min(limit), more, ..grouped })
    }

    /// The largest group comes first.
    pub(super) async fn group_by_cause(
        &self,
        session: &Session,
        failures: &[Failure],
    ) -> Result<Causes, Error> {
        let mut groups = group(failures);
        let is_cut = groups.len() > MAX_CAUSES;
        groups.truncate(MAX_CAUSES);
        self.complete_examples(session, &mut groups).await?;
        let causes = groups.into_iter().map(|group| group.cause).collect();
        Ok(Causes { causes, seen: failures.len() as u64, is_cut, ..Causes::default() })
    }

    /// Replaces excerpts with whole errors. An excerpt stays if its job has changed or can't be read.
    async fn complete_examples(&self, session: &Session, groups: &mut [Group<'_>]) -> Result<(), Error> {
        let cut = groups.iter_mut().filter(|group| group.example.may_be_excerpt());
        let mut cut: Vec<_> = cut.take(MAX_EXAMPLES).collect();
        if cut.is_empty() {
            return Ok(());
        }
        let ids: Vec<&str> = cut.iter().map(|group| group.example.id.as_str()).collect();
        let sql = format!(
            "select j.error, j.full_error from unnest($1::text[]) with ordinality wanted(id, n)\n\
             left join lateral (\n{}\n) j on true order by wanted.n",
            self.inner.sql.job.replace("$1", "wanted.id")
        );
        let rows = match session.query(&sql, &[(&ids, Type::TEXT_ARRAY)]).await {
            Err(e) if e.is_session_lost() => return Err(e),
            rows => rows.unwrap_or_default(),
        };
        for (group, row) in cut.iter_mut().zip(&rows) {
            if row.text(0)?.as_ref() == Some(&group.example.error) {
                group.cause.example = row.text(1)?.as_deref().map(in_full);
            }
        }
        Ok(())
    }
}

struct Group<'a> {
    cause: Cause,
    example: &'a Failure,
}

/// The largest group comes first.
fn group(failures: &[Failure]) -> Vec<Group<'_>> {
    let mut by_cause: BTreeMap<String, Vec<&Failure>> = BTreeMap::new();
    for failure in failures {
        by_cause.entry(cause_of(&failure.error)).or_default().push(failure);
    }
    let mut groups: Vec<_> =
        by_cause.into_iter().filter_map(|(cause, jobs)| sum_up(cause, &jobs)).collect();
    groups.sort_by_key(|group| std::cmp::Reverse((group.cause.jobs, group.cause.retrying)));
    groups
}

fn sum_up<'a>(cause: String, jobs: &[&'a Failure]) -> Option<Group<'a>> {
    let (waiting, failed): (Vec<&Failure>, Vec<&Failure>) = jobs.iter().partition(|job| job.waits);
    let described = if failed.is_empty() { &waiting } else { &failed };
    let types: BTreeSet<&String> = described.iter().map(|job| &job.job_type).collect();
    let example = *described.iter().rev().max_by_key(|job| job.ended)?;
    let cause = Cause {
        example: (!cause.is_empty()).then(|| in_full(&example.error)),
        example_id: Some(crate::queue::shown_id(&example.id)),
        cause,
        jobs: failed.len() as u64,
        retrying: waiting.len() as u64,
        last_retry: waiting.iter().filter_map(|job| job.ended).max(),
        types: types.len() as u64,
        job_type: (*types.first()?).clone(),
        first: described.iter().filter_map(|job| job.ended).min(),
        last: example.ended,
        is_estimate: false,
        given_up: Some(jobs.iter().all(|job| job.is_given_up)),
    };
    Some(Group { cause, example })
}
