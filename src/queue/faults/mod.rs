//! Creates trouble on throwaway servers, for drills and the demo. Never use it on a database that matters.

pub(crate) mod lesson_sql;

use std::time::Duration;

use chrono::{DateTime, Utc};
use tokio_postgres::types::Type;

use crate::postgres::{DEADLINE, Error, Fields, Param, Session};
use crate::text::{quote_ident, quote_literal};

/// Creating a database copies a template, which is slow on a busy disk.
const CREATE_WITHIN: Duration = Duration::from_secs(60);

pub async fn create_database(session: &Session, name: &str) -> Result<(), Error> {
    // Two batches, because several statements in one batch are a transaction, and a database can't be created inside one.
    session.batch("set statement_timeout = '60s'", DEADLINE).await?;
    session.batch(&format!("create database {}", quote_ident(name)), CREATE_WITHIN).await
}

/// No session may stay in `template`.
pub(crate) async fn copy_database(session: &Session, template: &str, name: &str) -> Result<(), Error> {
    session.batch("set statement_timeout = '60s'", DEADLINE).await?;
    let copy = format!("create database {} template {}", quote_ident(name), quote_ident(template));
    session.batch(&copy, CREATE_WITHIN).await
}

pub(crate) async fn drop_database(session: &Session, name: &str) -> Result<(), Error> {
    session.batch("set statement_timeout = '60s'", DEADLINE).await?;
    session.batch(&format!("drop database {} with (force)", quote_ident(name)), CREATE_WITHIN).await
}

/// Adds jobs that have succeeded, `gap_s` apart. The last has just ended.
pub(crate) async fn add_earlier_runs(
    session: &Session,
    job_type: &str,
    runs: u64,
    gap_s: u64,
) -> Result<(), Error> {
    let sql = format!(
        "insert into pgwake.jobs (job_type, status, attempts, created_at, run_at, started_at, finished_at)
         select $1, 'done', 1, at, at, at, at + interval '0.3 s'
         from generate_series({runs} - 1, 0, -1) turn,
              lateral (select now() - interval '0.3 s' - turn * interval '{gap_s} s') times(at)"
    );
    session.query(&sql, &[(&job_type, Type::TEXT)]).await.map(drop)
}

/// A job that has ended. Its times are seconds after some moment.
pub(crate) struct PastJob {
    pub job_type: &'static str,
    pub due_s: f64,
    pub start_s: f64,
    pub end_s: f64,
    /// With one, it has failed for good.
    pub error: Option<&'static str>,
}

pub(crate) async fn add_past_jobs(
    session: &Session,
    since: DateTime<Utc>,
    jobs: &[PastJob],
) -> Result<(), Error> {
    const AT_ONCE: usize = 2_000;
    let sql = "insert into pgwake.jobs (job_type, status, last_error, attempts, created_at, run_at, started_at, finished_at)
               select job_type, case when error is null then 'done' else 'failed' end, error, 1,
                      $1 + due * second, $1 + due * second, $1 + started * second, $1 + ended * second
               from unnest($2, $3, $4, $5, $6) jobs(job_type, error, due, started, ended),
                    (select interval '1 s') units(second)";
    for part in jobs.chunks(AT_ONCE) {
        let types = Vec::from_iter(part.iter().map(|job| job.job_type));
        let errors = Vec::from_iter(part.iter().map(|job| job.error));
        let dues = Vec::from_iter(part.iter().map(|job| job.due_s));
        let starts = Vec::from_iter(part.iter().map(|job| job.start_s));
        let ends = Vec::from_iter(part.iter().map(|job| job.end_s));
        let values: [Param<'_>; 6] = [
            (&since, Type::TIMESTAMPTZ),
            (&types, Type::TEXT_ARRAY),
            (&errors, Type::TEXT_ARRAY),
            (&dues, Type::FLOAT8_ARRAY),
            (&starts, Type::FLOAT8_ARRAY),
            (&ends, Type::FLOAT8_ARRAY),
        ];
        session.query(sql, &values).await?;
    }
    session.batch("analyze pgwake.jobs", DEADLINE).await
}

pub async fn terminate_listeners(session: &Session) -> Result<usize, Error> {
    let pids = listeners(session).await?;
    for pid in &pids {
        terminate_session(session, *pid).await?;
    }
    Ok(pids.len())
}

/// Backend pids of all listen sessions of pgwake in this database.
pub async fn listeners(session: &Session) -> Result<Vec<i32>, Error> {
    let sql = "select pid from pg_stat_activity
               where datname = current_database() and right(application_name, 7) = '/listen'
                 and pid <> pg_backend_pid()
               order by pid limit 100";
    session.query(sql, &[]).await?.iter().map(|row| row.field(0)).collect()
}

pub async fn terminate_session(session: &Session, pid: i32) -> Result<bool, Error> {
    session.query_one("select pg_terminate_backend($1)", &[(&pid, Type::INT4)]).await?.field(0)
}

/// Acts like a badly written listener: listens, then leaves a transaction open. Until that ends, the server keeps all
/// notifications sent since (manual: NOTIFY).
pub async fn listen_in_transaction(session: &Session, channel: &str) -> Result<(), Error> {
    session.batch("set idle_in_transaction_session_timeout = 0", DEADLINE).await?;
    // LISTEN takes effect at commit, so it needs its own transaction.
    // Since PostgreSQL 19, a listener holds back only notifications on its own channels.
    session.batch(&format!("listen {}; listen drill_ballast", quote_ident(channel)), DEADLINE).await?;
    session.batch("begin", DEADLINE).await
}

/// Disables the session's timeouts, and makes its commits wait for a synchronous standby.
const FOR_LONG: &str = "set statement_timeout = 0; set lock_timeout = 0; \
                        set idle_in_transaction_session_timeout = 0; set synchronous_commit = on";
/// Longer than any demo.
const ALL_NIGHT: Duration = Duration::from_secs(24 * 3600);

/// Makes synchronous commits wait for a standby that doesn't exist. `wait = false` undoes this. Sessions with
/// `synchronous_commit = local` never wait.
pub async fn block_synchronous_commits(session: &Session, wait: bool) -> Result<(), Error> {
    let names = if wait { "= 'nobody'" } else { "to default" };
    // Two batches, because a multi-statement batch is a transaction, and ALTER SYSTEM can't run inside one.
    session.batch(&format!("alter system set synchronous_standby_names {names}"), DEADLINE).await?;
    session.batch("select pg_reload_conf()", DEADLINE).await
}

/// Adds a job and wakes workers. While the commit waits for a standby, it holds the NOTIFY commit lock.
pub const COMMIT_JOB: &str = "select pgwake.enqueue('mail')";
/// Reads the table of jobs and leaves the transaction open.
pub const READ_JOBS: &str = "begin; set local lock_timeout = '5s'; select from pgwake.jobs limit 1";
/// Alters the table of jobs as soon as nobody reads it, and rolls back.
pub const ALTER_JOBS: &str = "begin; alter table pgwake.jobs add column passing int; rollback";

pub async fn run_for_long(session: &Session, sql: &str) -> Result<(), Error> {
    session.batch(FOR_LONG, DEADLINE).await?;
    session.batch(sql, ALL_NIGHT).await
}

/// Locks all ready jobs in a transaction that stays open. Returns their number.
pub async fn lock_ready(session: &Session) -> Result<usize, Error> {
    session.batch(FOR_LONG, DEADLINE).await?;
    let ready = "select from pgwake.jobs where status = 'ready'";
    let jobs = session.query(ready, &[]).await?.len();
    // Only `batch` can leave a transaction open: for a powerful role, each `query` runs in its own transaction.
    let name = "set application_name = 'nightly-report'";
    session.batch(&format!("{name}; begin; {ready} for update"), DEADLINE).await?;
    Ok(jobs)
}

/// Starts a session that listens but never reads its socket. Returns a handle that keeps it open, and its backend pid.
pub async fn start_deaf_listener(
    conninfo: &str,
    name: &str,
) -> Result<(impl Send + 'static + use<>, i32), Error> {
    let full = format!("{conninfo} application_name={name}");
    let (client, mut connection) =
        tokio_postgres::connect(&full, tokio_postgres::NoTls).await.map_err(Error::from)?;
    let listen = async {
        client.batch_execute("listen drill_ballast").await?;
        client.query_one("select pg_backend_pid()", &[]).await?.try_get::<_, i32>(0)
    };
    let pid = tokio::select! {
        pid = listen => pid.map_err(Error::from)?,
        _ = &mut connection => return Err(Error::Deadline(DEADLINE)),
    };
    Ok(((client, connection), pid))
}

/// Pages of the notification queue that can't be reused yet.
pub async fn notification_pages(session: &Session) -> Result<i64, Error> {
    session.query_one(lesson_sql::NOTIFICATION_PAGES, &[]).await?.field(0)
}

/// Listens on a channel. [`Session::count_wakeups`] returns what arrived.
pub async fn listen(session: &Session, channel: &str) -> Result<(), Error> {
    session.batch(&format!("listen {}", quote_ident(channel)), DEADLINE).await
}

/// Adds a job in a transaction that stays open, as if it had been open since the job became due.
pub async fn begin_with_job(session: &Session, payload: &str, overdue: Duration) -> Result<(), Error> {
    let (payload, seconds) = (quote_literal(payload), overdue.as_secs());
    let sql = format!("begin; select pgwake.enqueue('mail', {payload}, now() - interval '{seconds} s')");
    session.batch(&sql, DEADLINE).await
}

/// Ends the leases that crashed workers have left. No worker may be running.
pub(crate) async fn release_all_jobs(session: &Session) -> Result<(), Error> {
    let sql =
        "update pgwake.jobs set status = 'ready', locked_by = null, locked_until = null, lease_token = null
               where status = 'running'";
    session.query(sql, &[]).await.map(drop)
}

/// Postpones all unfinished jobs by a day. `back` undoes this, and no job comes back as late.
pub async fn postpone_jobs(session: &Session, back: bool) -> Result<(), Error> {
    let (sign, is_there) = if back { ("-", ">") } else { ("+", "<") };
    let sql = format!(
        "update pgwake.jobs set run_at = greatest(run_at {sign} interval '1 day', now()),
                                locked_until = locked_until {sign} interval '1 day'
         where status in ('ready', 'running') and coalesce(locked_until, run_at) {is_there} now() + interval '12 hours'"
    );
    session.query(&sql, &[]).await.map(drop)
}

/// Fills the server's notification queue: sends `n` notifications of almost the maximum length in one transaction. Each
/// takes most of a page.
pub async fn fill_queue(session: &Session, n: i64) -> Result<(), Error> {
    session.query(&lesson_sql::send_ballast(n), &[]).await.map(drop)
}

/// Adds jobs to `pgwake.jobs` one at a time, in one transaction, each with its own wake-up. Payloads are JSON text.
pub async fn enqueue_one_by_one(
    session: &Session,
    job_type: &str,
    payloads: &[String],
) -> Result<(), Error> {
    let sql = "select count(pgwake.enqueue($1, p::jsonb)) from unnest($2::text[]) p";
    let args: [Param<'_>; 2] = [(&job_type, Type::TEXT), (&payloads, Type::TEXT_ARRAY)];
    session.query(sql, &args).await.map(drop)
}

pub async fn count_leased_by(session: &Session, holder: &str) -> Result<i64, Error> {
    let sql = "select (select count(*) from pgwake.jobs where locked_by = $1)
                    + (select count(*) from pgwake.outbox where locked_by = $1)";
    session.query_one(sql, &[(&holder, Type::TEXT)]).await?.field(0)
}

pub(crate) async fn extend_leases(session: &Session, holder: &str, by: Duration) -> Result<(), Error> {
    let sql = "update pgwake.jobs set locked_until = locked_until + make_interval(secs => $2) where locked_by = $1";
    session.query(sql, &[(&holder, Type::TEXT), (&by.as_secs_f64(), Type::FLOAT8)]).await.map(drop)
}

/// What a worker has leased.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Leased {
    pub jobs: u64,
    pub messages: u64,
}

/// The leases of a crashed worker. `None` while its session is left, which may still commit a claim or a result.
pub(crate) async fn leases_left_by(session: &Session, holder: &str) -> Result<Option<Leased>, Error> {
    let args: [Param<'_>; 1] = [(&holder, Type::TEXT)];
    let connected =
        "select exists (select from pg_stat_activity where application_name like '%/work ' || $1)";
    if session.query_one(connected, &args).await?.field(0)? {
        return Ok(None);
    }
    let sql = "select (select count(*) from pgwake.jobs where locked_by = $1),
                      (select count(*) from pgwake.outbox where locked_by = $1)";
    let row = session.query_one(sql, &args).await?;
    let number = |i| row.field::<i64>(i).map(i64::unsigned_abs);
    Ok(Some(Leased { jobs: number(0)?, messages: number(1)? }))
}

/// How many of these sessions still exist.
pub(crate) async fn count_sessions(session: &Session, pids: &[i32]) -> Result<i64, Error> {
    let sql = "select count(*) from pg_stat_activity where pid = any ($1)";
    session.query_one(sql, &[(&pids, Type::INT4_ARRAY)]).await?.field(0)
}

/// Advisory lock for the gate. An arbitrary constant.
const GATE: i64 = 0x7067_6761_7465;

/// Blocks every claim that found no job just before it returns, until this session calls `open_gate` or ends.
pub async fn shut_gate(session: &Session) -> Result<(), Error> {
    let sql = format!(
        "create function drill.gate() returns trigger language plpgsql set lock_timeout = 0 as $$
         begin
             -- Without a row this statement is a claim that came back empty.
             if not exists (select from taken) then
                 perform pg_advisory_xact_lock_shared({GATE});
             end if;
             return null;
         end
         $$;
         create trigger gate after update on pgwake.jobs referencing new table as taken
             for each statement execute function drill.gate();
         select pg_advisory_lock({GATE})"
    );
    session.batch(&sql, DEADLINE).await
}

pub async fn count_waiting_at_gate(session: &Session) -> Result<i64, Error> {
    let sql = "select count(*) from pg_locks
               where locktype = 'advisory' and not granted
                 and database = (select oid from pg_database where datname = current_database())";
    session.query_one(sql, &[]).await?.field(0)
}

/// Opens the gate. Only the session that shut it can do this.
pub async fn open_gate(session: &Session) -> Result<(), Error> {
    session.batch(&format!("select pg_advisory_unlock({GATE})"), DEADLINE).await
}

/// Seconds since pgwake's worker sessions in this database last ran a statement; `None` if there are none.
pub async fn seconds_idle(session: &Session) -> Result<Option<f64>, Error> {
    let sql = "select case when bool_and(state = 'idle') then
                   extract(epoch from clock_timestamp() - max(state_change))::float8 else 0 end
               from pg_stat_activity
               where datname = current_database() and application_name ~ '/work( |$)'
               having count(*) > 0";
    session.query(sql, &[]).await?.first().map_or(Ok(None), |row| row.field(0))
}

/// Makes all leases on `pgwake.jobs` expire now. Returns their number.
pub async fn expire_leases(session: &Session) -> Result<usize, Error> {
    let sql = "update pgwake.jobs set locked_until = now() where status = 'running' returning id";
    Ok(session.query(sql, &[]).await?.len())
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EffectCount {
    pub attempted: u64,
    /// Each key is applied only once, as by a receiver that checks the idempotency key.
    pub applied: u64,
}

pub async fn create_effects(session: &Session) -> Result<(), Error> {
    let sql = "create schema drill;
               create table drill.attempts (id bigint generated always as identity primary key, key text not null);
               create table drill.effects (key text primary key)";
    session.batch(sql, DEADLINE).await
}

/// Records an attempt. Its effect is applied if the handler succeeded and it's the first with this key.
pub async fn note_attempt(session: &Session, key: &str, succeeded: bool) -> Result<(), Error> {
    let sql = "with sent as (insert into drill.attempts (key) values ($1) returning key)
               insert into drill.effects select key from sent where $2 on conflict do nothing";
    session.query(sql, &[(&key, Type::TEXT), (&succeeded, Type::BOOL)]).await.map(drop)
}

pub async fn count_effects(session: &Session) -> Result<EffectCount, Error> {
    let sql = "select (select count(*) from drill.attempts), (select count(*) from drill.effects)";
    let row = session.query_one(sql, &[]).await?;
    let number = |i| row.field::<i64>(i).map(|n| u64::try_from(n).unwrap_or(0));
    Ok(EffectCount { attempted: number(0)?, applied: number(1)? })
}
