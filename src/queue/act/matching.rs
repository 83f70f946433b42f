//! Finds the jobs that match the filter of an action.

use chrono::{DateTime, Utc};

use super::by_id::read_shown_job;
use crate::model::{JobAction, JobMatch, JobState, ShownJob};
use crate::postgres::{Error, Fields, Session};
use crate::queue::plans::Part;
use crate::queue::profile::ActionCase;
use crate::queue::{Queue, used_params};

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

    /// Each statement looks at `limit` candidates.
    async fn find_matches(
        &self,
        session: &Session,
        statements: &[&str],
        only: &JobMatch,
        limit: i64,
    ) -> Result<Matches, Error> {
        let conditions = self.conditions(session, only).await?;
        let params = conditions.params(&limit, &only.live);
        let mut found = Matches::default();
        for sql in statements.iter().filter(|sql| !sql.is_empty()) {
            let sql = conditions.add_to(sql);
            for row in session.query_patiently(&sql, used_params(&sql, &params)).await? {
                found.more |= row.field::<bool>(4)?;
                let error = row.text(6)?.unwrap_or_default();
                let job = read_shown_job(&row, JobState::from_word(row.field(5)?))?;
                if row.field(3)? && conditions.accept(&job.id, job.state, &error) {
                    let job_type = row.clean_text(7)?.unwrap_or_default();
                    found.jobs.push(Matched { job, job_type, added: row.field(8)? });
                }
            }
        }
        Ok(found)
    }
}
