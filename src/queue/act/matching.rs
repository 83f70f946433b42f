//! Finds the jobs that match the filter of an action.

use chrono::{DateTime, Utc};

use super::by_id::read_shown_job;
use crate::model::{JobAction, JobMatch, JobState, ShownJob};
use crate::postgres::{Error, Session, clean_column, column, text_column};
use crate::queue::Queue;
use crate::queue::observe::FilterValues;
use crate::queue::plans::Part;
use crate::queue::profile::ActionCase;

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

/// The jobs that one statement looks at.
#[derive(Clone, Copy)]
enum Candidates {
    Of(ActionCase),
    GivenUp,
}

impl Queue {
    /// The jobs of [`Queue::matching_jobs`]. The flag says whether there may be more.
    #[cfg(feature = "internals")]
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

    /// Finds matching jobs among the first `limit` candidates for an action, with what a preview says about them.
    pub(crate) async fn matching_jobs(
        &self,
        session: &Session,
        action: JobAction,
        only: &JobMatch,
        limit: i64,
    ) -> Result<Matches, Error> {
        let mut candidates = vec![Candidates::Of(ActionCase::of(action, None))];
        match action {
            // Blocked jobs go first. Giving up a ready job may let one of them start.
            JobAction::GiveUp => candidates.insert(0, Candidates::Of(ActionCase::GiveUpBlocked)),
            JobAction::RunNow => candidates = vec![Candidates::Of(ActionCase::of(action, only.state))],
            JobAction::Retry if only.cancelled && !only.careful => {
                candidates.push(Candidates::GivenUp);
                if self.case(ActionCase::RetryCancelled).is_offered() {
                    candidates.push(Candidates::Of(ActionCase::RetryCancelled));
                }
            }
            _ => {}
        }
        if action == JobAction::Retry {
            candidates.push(Candidates::Of(ActionCase::RetryAtLimit));
        }
        let mut found = self.find_matches(session, &candidates, only, limit).await?;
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
        let candidates = match kind {
            Spared::Cancelled => {
                self.ensure_shown(Part::Cancelled)?;
                Candidates::Of(ActionCase::RetryCancelled)
            }
            Spared::GivenUp => Candidates::GivenUp,
            Spared::Running => Candidates::Of(ActionCase::GiveUpRunning),
        };
        self.find_matches(session, &[candidates], only, limit).await
    }

    /// Each statement looks at `limit` candidates.
    async fn find_matches(
        &self,
        session: &Session,
        candidates: &[Candidates],
        only: &JobMatch,
        limit: i64,
    ) -> Result<Matches, Error> {
        let conditions = self.conditions(session, only).await?;
        let values = FilterValues { limit, ..conditions.values.clone() };
        let values = values.named();
        let (builder, missing) = (self.builder(), &self.inner.missing);
        let mut found = Matches::default();
        for candidates in candidates {
            let sql = match candidates {
                Candidates::Of(case) => builder.matching(*case, missing, &conditions.additions),
                Candidates::GivenUp => builder.match_given_up(missing, &conditions.additions),
            };
            let Some(sql) = sql else { continue };
            for row in sql.rows_patiently(session, &values).await? {
                found.more |= column::<bool>(&row, "is_last")?;
                let error = text_column(&row, "error")?.unwrap_or_default();
                let job = read_shown_job(&row, JobState::from_word(column(&row, "state")?))?;
                if column(&row, "fits")? && conditions.accept(&job.id, job.state, &error) {
                    let job_type = clean_column(&row, "kind")?.unwrap_or_default();
                    found.jobs.push(Matched { job, job_type, added: column(&row, "added")? });
                }
            }
        }
        Ok(found)
    }
}
