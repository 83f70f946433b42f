//! Adds jobs and wakes workers, in one transaction.

use chrono::{DateTime, Utc};
use tokio_postgres::types::Type;

use crate::postgres::{Error, Session, column};
use crate::queue::Queue;
use crate::queue::statement::parameters::{IDEMPOTENCY_KEYS, KEYS, PAYLOADS, RUN_ATS, TYPES};
use crate::queue::statement::{Statement, required};

#[derive(Clone, Debug, Default, PartialEq)]
pub struct NewJob {
    pub job_type: String,
    pub payload: String,
    pub key: Option<String>,
    /// Lets receivers recognize a job that they already handled; `None`: a random one, if the table has a column for it.
    pub idempotency_key: Option<String>,
    pub run_at: Option<DateTime<Utc>>,
}

impl Queue {
    /// Adds all jobs or none, and sends one wake-up. Returns their ids in order.
    pub async fn enqueue(&self, session: &Session, jobs: &[NewJob]) -> Result<Vec<String>, Error> {
        self.ensure_delays_fit(jobs)?;
        add(session, required(&self.inner.sql.enqueue)?, jobs).await
    }

    /// Adds all jobs or none without a wake-up, like a producer that forgot to notify. Only a fallback scan finds them.
    pub async fn enqueue_quiet(&self, session: &Session, jobs: &[NewJob]) -> Result<Vec<String>, Error> {
        self.ensure_delays_fit(jobs)?;
        add(session, required(&self.inner.sql.enqueue_quiet)?, jobs).await
    }

    fn ensure_delays_fit(&self, jobs: &[NewJob]) -> Result<(), Error> {
        match self.why_run_at_is_fixed().filter(|_| jobs.iter().any(|job| job.run_at.is_some())) {
            Some(why) => Err(Error::NotApplicable(format!("can't delay a job: {why}"))),
            None => Ok(()),
        }
    }

    /// Sends one wake-up. `false` if that isn't possible: see [`Queue::wake_refusal`].
    pub async fn wake(&self, session: &Session) -> Result<bool, Error> {
        let (Some(channel), Some(payload)) = (self.channel(), &self.inner.description.wake_payload) else {
            return Ok(false);
        };
        let sql = format!("select pg_notify($1, ({payload})::text)");
        session.query(&sql, &[(&channel, Type::TEXT)]).await?;
        Ok(true)
    }
}

async fn add(session: &Session, enqueue: &Statement, jobs: &[NewJob]) -> Result<Vec<String>, Error> {
    let types: Vec<&str> = jobs.iter().map(|j| j.job_type.as_str()).collect();
    let payloads: Vec<&str> = jobs.iter().map(|j| j.payload.as_str()).collect();
    let keys: Vec<Option<&str>> = jobs.iter().map(|j| j.key.as_deref()).collect();
    let idempotency_keys: Vec<Option<&str>> = jobs.iter().map(|j| j.idempotency_key.as_deref()).collect();
    let run_ats: Vec<Option<DateTime<Utc>>> = jobs.iter().map(|j| j.run_at).collect();
    let values = [
        TYPES.is(&types),
        PAYLOADS.is(&payloads),
        KEYS.is(&keys),
        RUN_ATS.is(&run_ats),
        IDEMPOTENCY_KEYS.is(&idempotency_keys),
    ];
    enqueue.rows(session, &values).await?.iter().map(|row| column(row, "id")).collect()
}
