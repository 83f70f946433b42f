//! Holds a job by the lock on its row, in a transaction that stays open while the job runs.

use std::time::{Duration, Instant};

use super::claim_values::ClaimValues;
use crate::postgres::{Error, Session, column};
use crate::queue::statement::{Statement, required};
use crate::queue::{Claim, ClaimRequest, Queue};
use crate::text::clean;

const WAITERS: &str = include_str!("sql/lock_waiters.sql");

pub(crate) enum Locked {
    /// It has one job. The session's next result ends the transaction.
    Job(Claim),
    /// Another session has the job with this id, which is next.
    Behind(String),
    Nothing,
}

/// A session that waits for the transaction of a job.
#[derive(Clone, Debug)]
pub(crate) struct Waiter {
    pub pid: i32,
    pub application: String,
    /// Otherwise it needs the whole table, as a migration does, or it waits behind such a session.
    pub wants_row: bool,
    /// It changes the row without locking it first, as a relay would. Or this role can't see what it does.
    pub may_update: bool,
}

impl Queue {
    /// Whether a worker holds each job by a row lock.
    pub(crate) fn locks_rows(&self) -> bool {
        self.work_sql().is_some_and(|work| work.locks_rows)
    }

    /// Whether a worker runs one job at a time, and passes over none.
    pub(crate) fn keeps_order(&self) -> bool {
        self.inner.types.keeps_order
    }

    /// How long all jobs wait behind one whose back-off only this worker knows.
    pub(crate) fn wait_for_first_job(&self) -> Option<Duration> {
        if self.keeps_order() { self.inner.postponed.longest_wait(Instant::now()) } else { None }
    }

    /// Begins a transaction, and locks one due job. Without a job, the caller rolls back.
    pub(crate) async fn lock_job(
        &self,
        session: &Session,
        request: &ClaimRequest,
    ) -> Result<Locked, Error> {
        let now = Instant::now();
        if self.wait_for_first_job().or(self.inner.postponed.rest(now)).is_some() {
            return Ok(Locked::Nothing);
        }
        self.inner.postponed.forget_due(now);
        let held_back = self.held_back_ids();
        let skipped = request.which.skipped_ids(&held_back);
        let (types, is_typed) = request.which.types();
        let sql = &self.inner.sql;
        let lock = if is_typed { &sql.claim_types } else { &sql.claim };
        let values = request.values(&skipped, &types);
        self.list_upcoming(session, values, is_typed).await?;
        let upcoming = &self.inner.upcoming;
        for misses in 0.. {
            let ids = upcoming.first(1, misses);
            if ids.is_empty() {
                break;
            }
            let list = Vec::from_iter(ids.iter().map(String::as_str));
            let values = ClaimValues { wanted_ids: &list, ..values };
            let locked = self.begin_job(session, self.claim_listed_sql(is_typed), values).await?;
            match &locked {
                Locked::Job(claim) => upcoming.skip_to(&claim.jobs[0].id),
                Locked::Behind(id) => upcoming.skip_to(id),
                Locked::Nothing => {
                    session.abandon_transaction();
                    upcoming.pass(&ids);
                    continue;
                }
            }
            return Ok(locked);
        }
        let locked = self.begin_job(session, lock, values).await?;
        match &locked {
            Locked::Job(claim) => upcoming.note_claim(true, claim.took),
            _ => upcoming.note_claim(false, Duration::ZERO),
        }
        Ok(locked)
    }

    async fn begin_job(
        &self,
        session: &Session,
        lock: &Option<Statement>,
        values: ClaimValues<'_>,
    ) -> Result<Locked, Error> {
        let lock = required(lock)?;
        let end = required(&self.inner.sql.done_at_once)?;
        let args = lock.bind(&values.named())?;
        let lines = session.begin_prepared(lock.text(), &args, end.text(), &end.type_names()).await?;
        let mut claim = self.read_claim(&lines);
        if let Some(job) = claim.jobs.first_mut() {
            job.lease = values.lease;
            return Ok(Locked::Job(claim));
        }
        Ok(lines
            .first()
            .and_then(|line| line.text_in("wanted_id"))
            .map_or(Locked::Nothing, |id| Locked::Behind(id.to_owned())))
    }
}

/// The sessions that wait for this one. Asking also keeps its transaction from counting as idle.
pub(crate) async fn read_waiters(session: &Session, patience: Duration) -> Result<Vec<Waiter>, Error> {
    let mut all = Vec::new();
    for row in session.read_activity_in_transaction(WAITERS, patience).await? {
        all.push(Waiter {
            pid: column(&row, "pid")?,
            application: clean(column(&row, "application")?),
            wants_row: column(&row, "wants_row")?,
            may_update: column(&row, "may_update")?,
        });
    }
    Ok(all)
}
