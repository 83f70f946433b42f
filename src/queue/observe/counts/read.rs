//! Reads what an index gives at any size of table: the first due job, the next one, and leases.

use std::time::Duration;

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::model::{Counting, JobState, Lease, RunClues, as_age};
use crate::postgres::{Error, Session, clean_column, column, text_column};
use crate::queue::plans::Part;
use crate::queue::profile::AttemptsCount;
use crate::queue::statement::parameters::{LEASE_MARK, LIMIT, MARK};
use crate::queue::statement::{Statement, required};
use crate::queue::{Queue, shown_id};

impl Queue {
    /// Whether jobs of this queue can be in that state, even if they can't be counted.
    pub(crate) fn has_state(&self, state: JobState) -> bool {
        let library = &self.inner.library;
        !library.sources(state).is_empty() || library.unknown.contains_key(&state)
    }

    /// Whether the table has jobs in this state, and an index or its pages lead to them.
    pub(crate) fn can_count(&self, state: JobState) -> bool {
        !self.inner.library.sources(state).is_empty() && !self.inner.missing.lacks_state(state)
    }

    /// Whether jobs that a person gave up stay among the failed ones.
    pub(crate) fn has_given_up_jobs(&self) -> bool {
        self.inner.library.job.given_up.is_some() && self.can_count(JobState::Failed)
    }

    /// Whether the table has no due times, or none in a known time zone.
    pub(crate) fn lacks_due_times(&self) -> bool {
        self.inner.library.unknown_times.due.is_some()
    }

    /// Seconds since the oldest ready job became due; `None` if no job is ready. Also returns the execution time.
    pub async fn oldest_ready(&self, session: &Session) -> Result<(Option<f64>, Duration), Error> {
        self.ensure_shown(Part::Oldest)?;
        let sql = required(&self.inner.sql.oldest_ready)?;
        let row = sql.row(session, &[MARK.is(&self.read_from.ready.0)]).await?;
        Ok((
            as_age(column(&row, "seconds")?),
            Duration::try_from_secs_f64(column(&row, "took")?).unwrap_or_default(),
        ))
    }

    /// Seconds until the next scheduled job is due; `None` if no job is scheduled.
    pub async fn next_scheduled(&self, session: &Session) -> Result<Option<f64>, Error> {
        self.ensure_shown(Part::Next)?;
        column(&required(&self.inner.sql.next_scheduled)?.row(session, &[]).await?, "seconds")
    }

    /// Reads at most `limit` leases, the earliest expiry first.
    pub async fn leases(&self, session: &Session, limit: i64) -> Result<Vec<Lease>, Error> {
        let values = [LIMIT.is(&limit), LEASE_MARK.is(&self.read_from.leases.0)];
        let rows = self.query(session, self.leases_sql()?, &values).await?;
        rows.iter().map(|row| lease(row, self.counting())).collect()
    }

    pub(in crate::queue::observe) fn counting(&self) -> Counting {
        match self.profile().attempts_count() {
            AttemptsCount::Failures => Counting::Failures,
            AttemptsCount::Claims => self.inner.library.job.attempts_count,
        }
    }

    fn leases_sql(&self) -> Result<&Statement, Error> {
        if !self.has_places(JobState::Running) {
            self.ensure_shown(Part::Leases)?;
            if self.is_placed(JobState::Running) {
                self.ensure_shown(Part::Running)?;
            }
        }
        let sql = self.inner.sql.leases.as_ref();
        sql.ok_or_else(|| Error::NotApplicable("this table has no leases".to_owned()))
    }

    /// A number that grows with each new job: the last value of the id's sequence. For another library's table without
    /// a sequence to count by, it's the insert count from the server's statistics. `None`: no job was ever added.
    pub async fn arrived(&self, session: &Session) -> Result<Option<i64>, Error> {
        // Without the right, PostgreSQL 18 answers null, as it does for a sequence that was never used.
        const LAST_ID: &str = "select is_known, case when is_known then pg_sequence_last_value($1::text::regclass) end as arrived
                               from has_sequence_privilege($1::text, 'select, usage') is_known";
        let (row, why) = match &self.inner.sequence {
            Some(sequence) if !self.arrivals_lag() => (
                session.query_catalog_one(LAST_ID, &[(&sequence.name, Type::TEXT)]).await?,
                "no privilege to read the id sequence",
            ),
            _ if self.is_watched_through_sql() => {
                let table = self.profile().relation();
                let row = session
                    .query_catalog_one(include_str!("../sql/inserts.sql"), &[(&table, Type::TEXT)])
                    .await?;
                (row, "the server counts no inserts here")
            }
            _ => return Err(Error::NotApplicable("the id has no sequence".to_owned())),
        };
        if !column::<bool>(&row, "is_known")? {
            return Err(Error::NotApplicable(why.to_owned()));
        }
        column(&row, "arrived")
    }

    /// Whether [`Queue::arrived`] goes by the server's statistics, which sessions report late and in lumps.
    pub(crate) fn arrivals_lag(&self) -> bool {
        self.inner
            .sequence
            .as_ref()
            .is_none_or(|sequence| !sequence.counts_jobs && self.is_watched_through_sql())
    }

    /// The sequence behind the ids, quoted.
    pub(crate) fn id_sequence(&self) -> Option<&str> {
        self.inner.sequence.as_ref().map(|sequence| sequence.name.as_str())
    }

    /// Fails with the reason why a figure can't be shown.
    pub(in crate::queue) fn ensure_shown(&self, figure: Part) -> Result<(), Error> {
        self.inner.missing.trouble(figure).map_or(Ok(()), |why| Err(Error::unasked(&why)))
    }
}

pub(in crate::queue) fn lease(row: &Row, counting: Counting) -> Result<Lease, Error> {
    let text = |name: &str| Ok::<_, Error>(clean_column(row, name)?.unwrap_or_default());
    Ok(Lease {
        id: text_column(row, "id")?.as_deref().map(shown_id).unwrap_or_default(),
        token: text_column(row, "token")?.unwrap_or_default(),
        holder: text("holder")?,
        job_type: text("kind")?,
        expires: column(row, "until")?,
        attempts: column(row, "attempts")?,
        max_attempts: column(row, "most")?,
        named_queue: clean_column(row, "queue")?,
        since: column(row, "started")?,
        expiries: column(row, "expiries")?,
        counting,
        run: RunClues {
            not_before: column(row, "hint")?,
            timeout_s: column::<Option<f64>>(row, "timeout")?
                .filter(|seconds| seconds.is_finite() && *seconds > 0.0),
            has_lost_lock: column::<Option<bool>>(row, "unlocked")? == Some(true),
            has_successor: column::<Option<bool>>(row, "has_successor")? == Some(true),
            heartbeat_at: column(row, "beat")?,
            due: column(row, "due")?,
            ..RunClues::default()
        },
    })
}
