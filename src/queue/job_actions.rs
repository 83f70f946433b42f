//! Manual actions on jobs: release, retry, give up and run now. An action applies only if the job hasn't changed since
//! it was shown. The audit record and the wake-up are part of the same transaction.

use tokio_postgres::types::Type;

use super::{Queue, shown_id, used_params};
use crate::model::{JobAction, JobMatch, ShownJob};
use crate::postgres::{Error, Fields, Param, Session};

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

impl Queue {
    pub fn action_refusal(&self, action: JobAction) -> Option<String> {
        if let Some(why) = self.why_read_only() {
            return Some(why);
        }
        let why = self.inner.library.action(action).refusal()?;
        Some(format!("cannot {}: {why}", action.word()))
    }

    pub fn effect(&self, action: JobAction) -> String {
        self.inner.library.action(action).effect.clone().unwrap_or_default()
    }

    pub fn change_sql(&self, action: JobAction) -> &str {
        &self.inner.sql.change[action as usize]
    }

    /// Counts the outcomes of retried jobs. Jobs that are done or deleted aren't counted.
    pub async fn outcomes(&self, session: &Session, jobs: &[ShownJob]) -> Result<Outcomes, Error> {
        let ids: Vec<&str> = jobs.iter().map(|job| job.id.as_str()).collect();
        let sql = format!(
            "select count(*) filter (where j.state = 'failed' or j.state = 'scheduled' and j.due > now()),\n       \
                    count(*) filter (where j.state in ('ready', 'running') or j.state = 'scheduled' and j.due <= now())\n\
             from unnest($1::text[]) wanted(id)\ncross join lateral (\n{}\n) j(state)",
            self.inner.sql.job.replace("$1", "wanted.id")
        );
        let row = session.query_one(&sql, &[(&ids, Type::TEXT_ARRAY)]).await?;
        let number = |at| Ok::<_, Error>(u64::try_from(row.field::<i64>(at)?).unwrap_or(0));
        Ok(Outcomes { failed: number(0)?, waiting: number(1)? })
    }

    pub async fn find_to_change(&self, session: &Session, id: &str) -> Result<Option<ShownJob>, Error> {
        let rows = session.query(&self.inner.sql.find_to_change, &[(&id, Type::TEXT)]).await?;
        rows.first().map(read_shown_job).transpose()
    }

    /// Finds matching jobs among the first `limit` candidates for an action. The flag says whether there may be more.
    pub async fn matching(
        &self,
        session: &Session,
        action: JobAction,
        only: &JobMatch,
        limit: i64,
    ) -> Result<(Vec<ShownJob>, bool), Error> {
        let sql = &self.inner.sql.matching[action as usize];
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
        for row in session.query(sql, used_params(sql, &params)).await? {
            if row.field(3)? {
                jobs.push(read_shown_job(&row)?);
            }
            more |= row.field::<bool>(4)?;
        }
        Ok((jobs, more))
    }

    /// Changes the jobs that are still as they were shown. Skips locked rows, so it never waits for a worker.
    pub async fn change(
        &self,
        session: &Session,
        change: Change<'_>,
        jobs: &[ShownJob],
    ) -> Result<Changed, Error> {
        let sql = &self.inner.sql.change[change.action as usize];
        let places: Vec<&str> = jobs.iter().map(|j| j.place.as_str()).collect();
        let versions: Vec<&str> = jobs.iter().map(|j| j.version.as_str()).collect();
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
        Ok(Changed { jobs: number(0)?, found: number(1)?, wakeups: number(2)? })
    }
}

fn read_shown_job(row: &tokio_postgres::Row) -> Result<ShownJob, Error> {
    let id = row.text(0)?.as_deref().map(shown_id).unwrap_or_default();
    Ok(ShownJob { id, place: row.field(1)?, version: row.field(2)? })
}
