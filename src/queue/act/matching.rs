//! Finds the jobs that match the filter of an action.

use std::borrow::Cow;
use std::collections::HashSet;

use chrono::{DateTime, Utc};
use tokio_postgres::types::Type;

use super::by_id::read_shown_job;
use super::sql::ANY_PAYLOAD;
use crate::model::{JobAction, JobMatch, JobQuery, JobState, ShownJob};
use crate::postgres::{Error, Fields, Param, Session};
use crate::queue::observe::payload_pattern;
use crate::queue::plans::Part;
use crate::queue::profile::ActionCase;
use crate::queue::{Queue, used_params};
use crate::text::error::has_cause;

#[derive(Clone, Debug)]
pub(crate) struct Matched {
    pub job: ShownJob,
    pub job_type: String,
    pub added: Option<DateTime<Utc>>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Matches {
    pub jobs: Vec<Matched>,
    /// Whether not all candidates were searched.
    pub more: bool,
}

/// Jobs that match, but that an action on many jobs leaves alone.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Spared {
    Cancelled,
    /// Failed jobs that a person gave up.
    GivenUp,
    Running,
}

impl Queue {
    /// Finds matching jobs among the first `limit` candidates for an action. The flag says whether there may be more.
    pub async fn matching(
        &self,
        session: &Session,
        action: JobAction,
        only: &JobMatch,
        limit: i64,
    ) -> Result<(Vec<ShownJob>, bool), Error> {
        let found = self.matching_jobs(session, action, only, limit).await?;
        Ok((found.jobs.into_iter().map(|matched| matched.job).collect(), found.more))
    }

    /// Like [`Queue::matching`], with what a preview says about the jobs.
    pub(crate) async fn matching_jobs(
        &self,
        session: &Session,
        action: JobAction,
        only: &JobMatch,
        limit: i64,
    ) -> Result<Matches, Error> {
        let sql = &self.inner.sql;
        let mut statements = vec![sql.matching[ActionCase::of(action, None) as usize].as_str()];
        match action {
            // Blocked jobs go first. Giving up a ready job may let one of them start.
            JobAction::GiveUp => statements.insert(0, &sql.matching[ActionCase::GiveUpBlocked as usize]),
            JobAction::Retry if only.cancelled && !only.careful => {
                statements.push(&sql.match_given_up);
                if self.case(ActionCase::RetryCancelled).is_offered() {
                    statements.push(&sql.matching[ActionCase::RetryCancelled as usize]);
                }
            }
            _ => {}
        }
        let mut found = self.find_matches(session, &statements, only, limit).await?;
        let most = usize::try_from(limit).unwrap_or(usize::MAX);
        found.more |= found.jobs.len() > most;
        found.jobs.truncate(most);
        Ok(found)
    }

    /// Finds the matching jobs among the first `limit` of this kind.
    pub(crate) async fn spared(
        &self,
        session: &Session,
        kind: Spared,
        only: &JobMatch,
        limit: i64,
    ) -> Result<Matches, Error> {
        let sql = &self.inner.sql;
        let sql = match kind {
            Spared::Cancelled => {
                self.ensure_shown(Part::Cancelled)?;
                &sql.matching[ActionCase::RetryCancelled as usize]
            }
            Spared::GivenUp => &sql.match_given_up,
            Spared::Running => &sql.matching[ActionCase::GiveUpRunning as usize],
        };
        self.find_matches(session, &[sql], only, limit).await
    }

    /// Whether the table says when a job was added.
    pub(crate) fn knows_time_added(&self) -> bool {
        self.inner.library.job.created_at.is_some()
    }

    /// Whether the table says when a job ended.
    pub(crate) fn knows_time_ended(&self) -> bool {
        self.builder().dates_failures()
    }

    /// Each statement looks at `limit` candidates.
    async fn find_matches(
        &self,
        session: &Session,
        statements: &[&str],
        only: &JobMatch,
        limit: i64,
    ) -> Result<Matches, Error> {
        let query = only.search.as_deref().map(JobQuery::search).unwrap_or_default();
        let in_payload = query.field().map(|(field, value)| payload_pattern(field, value));
        let text = query.text.as_ref().filter(|_| in_payload.is_none());
        let [since, before] = [only.added_since, only.added_before].map(|it| Some(it?.at(Utc::now())));
        let [ended_since, ended_before] =
            [only.ended_since, only.ended_before].map(|it| Some(it?.at(Utc::now())));
        let state = only.state.map(JobState::word);
        let params: [Param<'_>; 16] = [
            (&limit, Type::INT8),
            (&only.job_type, Type::TEXT),
            (&only.workers, Type::TEXT_ARRAY),
            (&only.error, Type::TEXT),
            (&only.older_than_s, Type::FLOAT8),
            (&only.cause, Type::TEXT),
            (&only.live, Type::BOOL),
            (&since, Type::TIMESTAMPTZ),
            (&before, Type::TIMESTAMPTZ),
            (&text, Type::TEXT),
            (&in_payload, Type::TEXT),
            (&ended_since, Type::TIMESTAMPTZ),
            (&ended_before, Type::TIMESTAMPTZ),
            (&state, Type::TEXT),
            (&only.has_failed, Type::BOOL),
            (&only.is_unclaimable, Type::BOOL),
        ];
        let ids: Option<HashSet<&String>> = only.ids.as_ref().map(|ids| ids.iter().collect());
        let mut found = Matches::default();
        for sql in statements.iter().filter(|sql| !sql.is_empty()) {
            let sql = if in_payload.is_some() { self.with_payloads(sql)? } else { Cow::from(*sql) };
            for row in session.query_patiently(&sql, used_params(&sql, &params)).await? {
                found.more |= row.field::<bool>(4)?;
                let error = row.text(6)?.unwrap_or_default();
                let job = read_shown_job(&row, JobState::from_word(row.field(5)?))?;
                if row.field(3)?
                    && only.cause.as_ref().is_none_or(|cause| has_cause(&error, cause))
                    && ids.as_ref().is_none_or(|ids| ids.contains(&job.id))
                    && query.state.is_none_or(|state| job.state == Some(state))
                {
                    let job_type = row.clean_text(7)?.unwrap_or_default();
                    found.jobs.push(Matched { job, job_type, added: row.field(8)? });
                }
            }
        }
        Ok(found)
    }

    fn with_payloads(&self, sql: &str) -> Result<Cow<'static, str>, Error> {
        let Some(payload) = &self.inner.library.job.payload else {
            return Err(Error::NotApplicable("this table has no payload".to_owned()));
        };
        Ok(sql.replace(ANY_PAYLOAD, &format!("({payload})::text ~ $11::text")).into())
    }
}
