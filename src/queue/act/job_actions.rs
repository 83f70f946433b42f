//! Manual actions on jobs: release, retry, give up and run now. An action applies only if the job hasn't changed since
//! it was shown. The audit record and the wake-up are part of the same transaction.

use std::collections::BTreeMap;

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::model::{JobAction, JobMatch, JobState, ShownJob};
use crate::postgres::{Error, Fields, Param, Session};
use crate::queue::plans::Part;
use crate::queue::profile::{ActionCase, ActionSql};
use crate::queue::{Queue, shown_id, used_params};
use crate::text::clean;
use crate::text::error::has_cause;

/// Recorded with each action, if the schema has a table for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Audit {
    /// Operating system user and host.
    pub operator: String,
    pub reason: String,
}

#[derive(Clone, Copy, Debug)]
pub struct Change<'a> {
    pub action: JobAction,
    /// Part of an operation on many jobs.
    pub many: bool,
    /// Releases leases that haven't expired, too.
    pub live: bool,
    /// Sends a wake-up, if the queue has a channel.
    pub wake: bool,
    pub audit: &'a Audit,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Changed {
    pub jobs: u64,
    /// Jobs that were still as shown and not locked. A library may have left some of them alone.
    pub found: u64,
    pub wakeups: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outcomes {
    /// Jobs that failed again, including jobs now scheduled for another attempt.
    pub failed: u64,
    /// Jobs that are ready or running.
    pub waiting: u64,
}

/// Jobs that an action treats differently, counted by the text that the profile has for them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Exceptions {
    /// Jobs that are left alone, by reason.
    pub skipped: BTreeMap<String, u64>,
    /// Jobs that are changed without becoming ready, by outcome.
    pub outcomes: BTreeMap<String, u64>,
}

impl Exceptions {
    /// Reads two arrays of rule indexes, starting at column `at`.
    fn read(row: &Row, at: usize, action: &ActionSql) -> Result<Self, Error> {
        let count = |column: usize, texts: Vec<&String>| {
            let mut counts = BTreeMap::new();
            for rule in row.field::<Vec<i32>>(column)? {
                if let Some(text) = usize::try_from(rule).ok().and_then(|rule| texts.get(rule)) {
                    *counts.entry(clean(text)).or_default() += 1;
                }
            }
            Ok::<_, Error>(counts)
        };
        Ok(Self {
            skipped: count(at, action.skip.iter().map(|rule| &rule.why).collect())?,
            outcomes: count(at + 1, action.outcomes.iter().map(|rule| &rule.says).collect())?,
        })
    }

    pub(crate) fn add(&mut self, other: Self) {
        for (sums, more) in [(&mut self.skipped, other.skipped), (&mut self.outcomes, other.outcomes)] {
            for (text, jobs) in more {
                *sums.entry(text).or_default() += jobs;
            }
        }
    }
}

/// Splits jobs into runs that one statement can change.
pub(crate) fn by_case(action: JobAction, jobs: &[ShownJob]) -> impl Iterator<Item = &[ShownJob]> {
    jobs.chunk_by(move |a, b| ActionCase::of(action, a.state) == ActionCase::of(action, b.state))
}

impl Queue {
    /// The parts of a library's actions that may write to other tables, as one text.
    pub(crate) fn action_statements(&self) -> String {
        let actions = JobAction::ALL
            .into_iter()
            .filter_map(|action| self.inner.library.action(action).with_list.as_deref());
        actions.collect::<Vec<_>>().join("\n")
    }

    pub fn action_refusal(&self, action: JobAction) -> Option<String> {
        self.case_refusal(ActionCase::of(action, None))
    }

    pub(crate) fn case_refusal(&self, case: ActionCase) -> Option<String> {
        if let Some(why) = self.why_read_only() {
            return Some(why);
        }
        let why = self.case(case).refusal()?;
        Some(format!("cannot {}: {why}", case.action().word()))
    }

    pub(crate) fn case(&self, case: ActionCase) -> &ActionSql {
        self.inner.library.case(case)
    }

    pub fn effect(&self, action: JobAction) -> String {
        self.inner.library.action(action).effect.clone().unwrap_or_default()
    }

    pub fn change_sql(&self, action: JobAction) -> &str {
        self.case_sql(ActionCase::of(action, None))
    }

    pub(crate) fn case_sql(&self, case: ActionCase) -> &str {
        &self.inner.sql.change[case as usize]
    }

    /// Counts the outcomes of retried jobs. Jobs that are done or deleted aren't counted.
    pub async fn outcomes(&self, session: &Session, jobs: &[ShownJob]) -> Result<Outcomes, Error> {
        let ids: Vec<&str> = jobs.iter().map(|job| job.id.as_str()).collect();
        let sql = format!(
            "select count(*) filter (where j.state in ('failed', 'cancelled') or j.state = 'scheduled' and j.due > now()),\n       \
                    count(*) filter (where j.state in ('ready', 'running', 'blocked') or j.state = 'scheduled' and j.due <= now())\n\
             from unnest($1::text[]) wanted(id)\ncross join lateral (\n{}\n) j(state)",
            self.inner.sql.job.replace("$1", "wanted.id")
        );
        let row = session.query_one(&sql, &[(&ids, Type::TEXT_ARRAY)]).await?;
        let number = |at| Ok::<_, Error>(u64::try_from(row.field::<i64>(at)?).unwrap_or(0));
        Ok(Outcomes { failed: number(0)?, waiting: number(1)? })
    }

    pub async fn find_to_change(&self, session: &Session, id: &str) -> Result<Option<ShownJob>, Error> {
        let rows = session.query(&self.inner.sql.find_to_change, &[(&id, Type::TEXT)]).await?;
        let Some(row) = rows.first() else { return Ok(None) };
        let state = self.job(session, id, false).await?.and_then(|job| job.row.state);
        read_shown_job(row, state).map(Some)
    }

    /// Finds matching jobs among the first `limit` candidates for an action. The flag says whether there may be more.
    pub async fn matching(
        &self,
        session: &Session,
        action: JobAction,
        only: &JobMatch,
        limit: i64,
    ) -> Result<(Vec<ShownJob>, bool), Error> {
        let sql = &self.inner.sql;
        let mut statements = vec![sql.matching[ActionCase::of(action, None) as usize].as_str()];
        match action {
            JobAction::GiveUp => statements.push(&sql.matching[ActionCase::GiveUpBlocked as usize]),
            JobAction::Retry if only.cancelled && !only.careful => {
                statements.push(&sql.match_given_up);
                if self.case(ActionCase::RetryCancelled).is_offered() {
                    statements.push(&sql.matching[ActionCase::RetryCancelled as usize]);
                }
            }
            _ => {}
        }
        find_matching(session, &statements, only, limit).await
    }

    /// Counts the matching jobs among the first `limit` that are cancelled. The flag says whether there may be more.
    pub(crate) async fn count_cancelled(
        &self,
        session: &Session,
        only: &JobMatch,
        limit: i64,
    ) -> Result<(u64, bool), Error> {
        self.ensure_shown(Part::Cancelled)?;
        let sql = &self.inner.sql.matching[ActionCase::RetryCancelled as usize];
        let (jobs, more) = find_matching(session, &[sql], only, limit).await?;
        Ok((jobs.len() as u64, more))
    }

    /// Counts the matching jobs among the first `limit` failed ones that a person gave up. The flag says whether there may
    /// be more.
    pub(crate) async fn count_given_up(
        &self,
        session: &Session,
        only: &JobMatch,
        limit: i64,
    ) -> Result<(u64, bool), Error> {
        let (jobs, more) = find_matching(session, &[&self.inner.sql.match_given_up], only, limit).await?;
        Ok((jobs.len() as u64, more))
    }

    /// Finds out which of these jobs the action would treat differently. Changes nothing.
    pub(crate) async fn foresee(
        &self,
        session: &Session,
        action: JobAction,
        jobs: &[ShownJob],
    ) -> Result<Exceptions, Error> {
        let mut all = Exceptions::default();
        for jobs in by_case(action, jobs) {
            let case = case_of(action, jobs);
            let sql = &self.inner.sql.foresee[case as usize];
            if sql.is_empty() {
                continue;
            }
            let (places, versions) = places_and_versions(jobs);
            let params: [Param<'_>; 2] = [(&places, Type::TEXT_ARRAY), (&versions, Type::TEXT_ARRAY)];
            all.add(Exceptions::read(&session.query_one(sql, &params).await?, 0, self.case(case))?);
        }
        Ok(all)
    }

    /// Changes the jobs that are still as they were shown. Skips locked rows, so it never waits for a worker.
    pub async fn change(
        &self,
        session: &Session,
        change: Change<'_>,
        jobs: &[ShownJob],
    ) -> Result<Changed, Error> {
        let mut all = Changed::default();
        for jobs in by_case(change.action, jobs) {
            let (changed, _) = self.change_batch(session, change, jobs).await?;
            all.jobs += changed.jobs;
            all.found += changed.found;
            all.wakeups += changed.wakeups;
        }
        Ok(all)
    }

    /// Changes one run of [`by_case`] in one transaction.
    pub(crate) async fn change_batch(
        &self,
        session: &Session,
        change: Change<'_>,
        jobs: &[ShownJob],
    ) -> Result<(Changed, Exceptions), Error> {
        let case = case_of(change.action, jobs);
        let sql = self.case_sql(case);
        if sql.is_empty() {
            return Ok(Default::default());
        }
        let (places, versions) = places_and_versions(jobs);
        let how = match (change.many, change.action) {
            (true, JobAction::Release) if !change.live => "all expired",
            (true, action) if action != JobAction::Release => "many",
            _ => "one",
        };
        let name = self.name();
        let params: [Param<'_>; 8] = [
            (&places, Type::TEXT_ARRAY),
            (&versions, Type::TEXT_ARRAY),
            (&change.live, Type::BOOL),
            (&change.wake, Type::BOOL),
            (&how, Type::TEXT),
            (&change.audit.operator, Type::TEXT),
            (&change.audit.reason, Type::TEXT),
            (&name, Type::TEXT),
        ];
        let row = session.query_one(sql, used_params(sql, &params)).await?;
        let number = |at| Ok::<_, Error>(u64::try_from(row.field::<i64>(at)?).unwrap_or(0));
        let changed = Changed { jobs: number(0)?, found: number(1)?, wakeups: number(2)? };
        let mut exceptions = Exceptions::read(&row, 3, self.case(case))?;
        if changed.jobs == 0 {
            exceptions.outcomes.clear();
        }
        Ok((changed, exceptions))
    }
}

fn case_of(action: JobAction, jobs: &[ShownJob]) -> ActionCase {
    ActionCase::of(action, jobs.first().and_then(|job| job.state))
}

fn places_and_versions(jobs: &[ShownJob]) -> (Vec<&str>, Vec<&str>) {
    jobs.iter().map(|job| (job.place.as_str(), job.version.as_str())).unzip()
}

/// Runs statements that find jobs for an action. Each looks at `limit` candidates. The flag says whether there may be more.
async fn find_matching(
    session: &Session,
    statements: &[&str],
    only: &JobMatch,
    limit: i64,
) -> Result<(Vec<ShownJob>, bool), Error> {
    let params: [Param<'_>; 7] = [
        (&limit, Type::INT8),
        (&only.job_type, Type::TEXT),
        (&only.workers, Type::TEXT_ARRAY),
        (&only.error, Type::TEXT),
        (&only.older_than_s, Type::FLOAT8),
        (&only.cause, Type::TEXT),
        (&only.live, Type::BOOL),
    ];
    let (mut jobs, mut more) = (Vec::new(), false);
    for sql in statements.iter().filter(|sql| !sql.is_empty()) {
        for row in session.query_patiently(sql, used_params(sql, &params)).await? {
            let error = row.text(6)?.unwrap_or_default();
            if row.field(3)? && only.cause.as_ref().is_none_or(|cause| has_cause(&error, cause)) {
                jobs.push(read_shown_job(&row, JobState::from_word(row.field(5)?))?);
            }
            more |= row.field::<bool>(4)?;
        }
    }
    if let Some(ids) = &only.ids {
        let ids: std::collections::HashSet<&String> = ids.iter().collect();
        jobs.retain(|job| ids.contains(&job.id));
    }
    Ok((jobs, more))
}

fn read_shown_job(row: &Row, state: Option<JobState>) -> Result<ShownJob, Error> {
    let id = row.text(0)?.as_deref().map(shown_id).unwrap_or_default();
    Ok(ShownJob { id, place: row.field(1)?, version: row.field(2)?, state })
}
