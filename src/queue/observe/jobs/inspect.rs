//! Reads one job in full, and the table's size. A payload is read only on request, and only its beginning is returned.

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::model::{
    Counting, JobFacts, JobRow, JobState, LockedRows, PastRelease, Payload, PlaceInLine, Reading,
    TableFacts,
};
use crate::postgres::{Error, Fields, Param, Session, clean_column, column, sqlstate, text_column};
use crate::queue::observe::circumstances::evidence::read_lockers;
use crate::queue::statement::parameters::{DUE_BEFORE, JOB_TYPE, LIMIT, WANTED_ID};
use crate::queue::statement::required;
use crate::queue::{Queue, shown_id};
use crate::text::error::{as_stored, headline, in_full, summary};
use crate::text::{clean, clean_block};

/// Longest part of a payload that is read, in characters.
pub(in crate::queue) const PAYLOAD: u32 = 4096;
/// A job's release history is looked up in this many of the newest rows of `pgwake.releases`.
const RELEASES: i64 = 10_000;

/// Cap for counting the jobs ahead of a given job.
const AHEAD: i64 = 10_000;

/// The size of a partitioned table is the sum of its partitions. It has no statistics of its own.
const TABLE: &str = "\
select c.relkind in ('r', 'p', 'm'),
       (case when c.relkind = 'p' then (select sum(pg_table_size(relid)) from pg_partition_tree(c.oid))
             else pg_table_size(c.oid) end)::int8,
       (case when c.relkind = 'p' then (select sum(pg_indexes_size(relid)) from pg_partition_tree(c.oid))
             else pg_indexes_size(c.oid) end)::int8,
       case when c.relkind <> 'p' then s.n_live_tup end, case when c.relkind <> 'p' then s.n_dead_tup end,
       greatest(s.last_vacuum, s.last_autovacuum), s.last_autovacuum, s.autovacuum_count,
       exists (select 1 from pg_stat_progress_vacuum v where v.relid = c.oid)
from pg_class c left join pg_stat_all_tables s on s.relid = c.oid
where c.oid = $1::text::regclass";

const PAST: &str = "\
select r.released_at, r.operator, r.holder, r.was_expired
from (select * from pgwake.releases order by id desc limit $3) r
where r.ledger = $1 and r.job_id = $2
limit 10";

impl Queue {
    /// Reads one job in full, with the beginning of its payload if requested.
    pub async fn job(&self, session: &Session, id: &str, payload: bool) -> Result<Option<JobFacts>, Error> {
        let sql = &self.inner.sql;
        let sql = if payload { &sql.job_with_payload } else { &sql.job };
        let rows = required(sql)?.rows(session, &[WANTED_ID.is(&id)]).await?;
        rows.first().map(|row| self.read_job(row)).transpose()
    }

    pub(in crate::queue) fn read_job(&self, r: &Row) -> Result<JobFacts, Error> {
        let error = text_column(r, "full_error")?;
        Ok(JobFacts {
            row: job_row(r, self.counting())?,
            status: clean_column(r, "status")?.unwrap_or_default(),
            key: clean_column(r, "key")?,
            created: column(r, "created")?,
            run_at: column(r, "run_at")?,
            started: column(r, "started")?,
            finished: column(r, "finished")?,
            expires: column(r, "until")?,
            error: error.as_deref().map(in_full),
            stored_error: error.as_deref().and_then(as_stored),
            headline: text_column(r, "error")?.as_deref().map(headline),
            worker: clean_column(r, "worker")?.filter(|name| !name.is_empty()),
            log: Reading::default(),
            place: None,
            held_back: None,
            unseen: Vec::new(),
            waits_for: clean_column(r, "waits_for")?,
            payload: Payload {
                stored: column::<Option<i64>>(r, "stored_bytes")?.map(i64::unsigned_abs),
                length: column::<Option<i64>>(r, "text_bytes")?.map(i64::unsigned_abs),
                text: text_column(r, "beginning")?.as_deref().map(clean_block),
            },
        })
    }

    /// Returns `wanted` if it's the id of a job. Otherwise treats it as a job type and returns the first such job's id.
    pub async fn find_id(&self, session: &Session, wanted: &str) -> Result<Option<String>, Error> {
        let mut may_be_id = self.inner.description.id.could_be(wanted);
        if may_be_id {
            match self.job(session, wanted, false).await {
                Ok(Some(_)) => return Ok(Some(wanted.to_owned())),
                Ok(None) => {}
                Err(e) if e.is_about_a_row() => may_be_id = false,
                Err(e) => return Err(e),
            }
        }
        let Some(first_of_type) = &self.inner.sql.first_of_type else { return Ok(None) };
        match first_of_type.rows(session, &[JOB_TYPE.is(&wanted)]).await {
            Ok(rows) => rows.first().map(|row| column(row, "pgwake_id")).transpose(),
            // No job has this id, and a large table can't be searched for a type that probably doesn't exist.
            Err(e) if may_be_id && e.sqlstate() == Some(sqlstate::QUERY_CANCELED) => Ok(None),
            Err(e) => Err(e),
        }
    }

    /// The session that has locked a job's row.
    pub(crate) async fn lockers_of(&self, session: &Session, id: &str) -> Result<LockedRows, Error> {
        let sql = required(&self.inner.sql.job_lockers)?;
        read_lockers(&sql.rows(session, &[LIMIT.is(&1_i64), WANTED_ID.is(&id)]).await?)
    }

    /// Finds out why a ready job is waiting: a lock on its row, or jobs ahead of it.
    pub async fn place_in_line(&self, session: &Session, job: &JobRow) -> Result<PlaceInLine, Error> {
        let sql = required(&self.inner.sql.ahead)?;
        let locked = self.lockers_of(session, &job.id).await?;
        let row = sql.row(session, &[LIMIT.is(&(AHEAD + 1)), DUE_BEFORE.is(&job.due)]).await?;
        let ahead: i64 = column(&row, "jobs")?;
        Ok(PlaceInLine { locked, ahead: u64::try_from(ahead.min(AHEAD)).unwrap_or(0), more: ahead > AHEAD })
    }

    /// Reads when and by whom one job was released by hand, newest first.
    pub async fn releases_of(&self, session: &Session, id: &str) -> Result<Vec<PastRelease>, Error> {
        let params: [Param<'_>; 3] =
            [(&self.name(), Type::TEXT), (&id, Type::TEXT), (&RELEASES, Type::INT8)];
        session.doubt(PAST);
        let rows = session.query(PAST, &params).await?;
        rows.iter()
            .map(|r| {
                Ok(PastRelease {
                    at: r.field(0)?,
                    operator: clean(r.field(1)?),
                    holder: clean(r.field(2)?),
                    was_expired: r.field(3)?,
                })
            })
            .collect()
    }

    /// Reads the size, dead rows and vacuums of the table; `None` if it's a view or a foreign table.
    pub async fn table_facts(&self, session: &Session) -> Result<Option<TableFacts>, Error> {
        let relation = self.profile().relation();
        let rows = session.query(TABLE, &[(&relation, Type::TEXT)]).await?;
        let Some(r) = rows.first() else { return Ok(None) };
        if !r.field::<bool>(0)? {
            return Ok(None);
        }
        Ok(Some(TableFacts {
            table_bytes: number(r, 1)?.unwrap_or(0),
            index_bytes: number(r, 2)?.unwrap_or(0),
            live: number(r, 3)?,
            dead: number(r, 4)?,
            vacuumed: r.field(5)?,
            autovacuumed: r.field(6)?,
            autovacuums: number(r, 7)?,
            vacuuming: r.field(8)?,
        }))
    }
}

/// Reads the columns that are the same for a list and for one job.
pub(super) fn job_row(r: &Row, counting: Counting) -> Result<JobRow, Error> {
    Ok(JobRow {
        id: text_column(r, "id")?.as_deref().map(shown_id).unwrap_or_default(),
        job_type: clean_column(r, "kind")?.unwrap_or_default(),
        state: column::<Option<&str>>(r, "state")?.and_then(JobState::from_word),
        due: column(r, "due")?,
        attempts: column(r, "attempts")?,
        max_attempts: column(r, "most")?,
        expiries: column(r, "expiries")?,
        holder: clean_column(r, "holder")?,
        error: text_column(r, "error")?.as_deref().map(summary),
        counting,
        ended: None,
        ran_s: None,
    })
}

/// A count; `None` if it's null or negative.
fn number(r: &Row, at: usize) -> Result<Option<u64>, Error> {
    Ok(r.field::<Option<i64>>(at)?.and_then(|n| u64::try_from(n).ok()))
}
