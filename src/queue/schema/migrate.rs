//! Creates and upgrades the schema `pgwake`.

mod files;
mod open_functions;
mod recognize;

use std::time::Duration;

use tokio::time::sleep;
use tokio_postgres::Row;
use tokio_postgres::types::Type;

#[cfg(feature = "internals")]
pub use files::migrations;
use files::{CREATE_HISTORY, LAST_GROUPED, MIGRATIONS, Migration, SCHEMA, to_ascii};
pub use files::{migration_script, newest_version};
pub(crate) use open_functions::OpenFunctions;
pub(crate) use recognize::Recognized;

use crate::model::{ErrorDetails, locker_name};
use crate::postgres::{Backoff, DEADLINE, Error, Fields, OLDEST_SERVER, Session, Used, sqlstate};
use crate::queue::own_schema::OWN;
use crate::text::{clean, quote_literal};

/// Advisory lock that lets only one migration run at a time. An arbitrary constant.
const LOCK: i64 = 0x7067_7761_6b65;

/// While DDL waits for its lock, every session that needs the table queues up behind it. This timeout is slightly
/// longer than deadlock_timeout, after which the server cancels an autovacuum that is in the way.
const LOCK_TIMEOUT: &str = "'1200ms'";
/// Attempts to get a lock, over about ten minutes.
const TRIES: u32 = 80;
/// Identifies statements that build or drop an index without blocking writes.
const CONCURRENTLY: &str = " concurrently ";
/// Limit for a single statement. Building an index may take hours.
const LONGEST: Duration = Duration::from_secs(24 * 3600);
/// SQLSTATEs for a table, function, column or other object that exists already.
const DUPLICATES: [&str; 4] = ["42P07", "42723", "42701", "42710"];
/// The last step of an upgrade: user-defined queues get the new functions, too.
const RENEW_QUEUES: &str = "select pgwake.renew_queues()";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Migrated {
    pub applied: Vec<String>,
    pub version: i64,
    /// The version that the schema already had, if its history didn't say so.
    pub recognized: Option<i64>,
}

/// Reads the schema's version; 0 before the first migration.
pub async fn schema_version(session: &Session) -> Result<i64, Error> {
    let rows = session.query("select max(version)::bigint from pgwake.schema_history", &[]).await?;
    Ok(rows.first().and_then(|r| r.get::<_, Option<i64>>(0)).unwrap_or(0))
}

/// Upgrades the schema to the newest version. After an error, the next call continues where this one stopped.
pub async fn migrate(session: &Session) -> Result<Migrated, Error> {
    // Behind a pooler, neither the advisory lock nor the session settings would persist.
    if session.is_behind_pooler() {
        return Err(Error::NotApplicable(
            "this connection goes through a pooler; connect to the server itself".to_owned(),
        ));
    }
    let version = "select current_setting('server_version_num')::int / 10000";
    if session.query_one(version, &[]).await?.field::<i32>(0)?.unsigned_abs() < OLDEST_SERVER {
        return Err(Error::NotApplicable(format!(
            "the server is too old; pgwake needs PostgreSQL {OLDEST_SERVER} or newer"
        )));
    }
    // The server releases this lock if the process dies. Don't wait for it inside a statement: the process that has the
    // lock may be building an index, which waits for all earlier statements, so each would wait for the other.
    let lock = [(&LOCK as _, Type::INT8)];
    while !session.query_one("select pg_try_advisory_lock($1)", &lock).await?.field::<bool>(0)? {
        sleep(Duration::from_millis(100)).await;
    }
    session.set(&[("statement_timeout", "0"), ("lock_timeout", LOCK_TIMEOUT)]).await?;
    let outcome = run(session).await;
    let _ = session.set(&[("statement_timeout", "'15s'"), ("lock_timeout", "'5s'")]).await;
    let _ = session.query("select pg_advisory_unlock($1)", &lock).await;
    outcome
}

/// Names the sessions that block the migration running on backend `pid`. A blocker holds a lock, has an old snapshot,
/// or is running another migration.
pub async fn migration_blockers(session: &Session, pid: i32) -> Result<Vec<String>, Error> {
    let sql = "select pid, application_name from pg_stat_activity
               where pid not in ($1, pg_backend_pid()) and (pid = any ((select pg_blocking_pids($1))::int[]) or pid in (
                   select pid from pg_locks where locktype = 'advisory' and granted and objsubid = 1
                     and classid::bigint << 32 | objid::bigint = $2
                     and database = (select oid from pg_database where datname = current_database())))
               order by xact_start limit 10";
    let rows = session.query(sql, &[(&pid, Type::INT4), (&LOCK, Type::INT8)]).await?;
    let name = |row: &Row| Ok(locker_name(Some(row.field(0)?), None, &clean(row.field(1)?)));
    rows.iter().map(name).collect()
}

/// Creates a user-defined queue modelled on `jobs` or `outbox`. An existing queue is left unchanged.
pub async fn create_queue(session: &Session, name: &str, like_outbox: bool) -> Result<(), Error> {
    let keep_open = OpenFunctions::read(session).await?.keep_open();
    let name = quote_literal(name);
    session.batch(&format!("select pgwake.create_queue({name}, {like_outbox}){keep_open}"), DEADLINE).await
}

async fn run(session: &Session) -> Result<Migrated, Error> {
    session.ensure_trusted(Used::Schema("pgwake")).await?;
    // CREATE SCHEMA IF NOT EXISTS needs the CREATE privilege even if the schema exists, so check first.
    let exists = session.query_one("select to_regnamespace('pgwake') is not null", &[]).await?;
    if !exists.field::<bool>(0)? {
        session.batch(SCHEMA, DEADLINE).await?;
    }
    session.batch(CREATE_HISTORY, DEADLINE).await?;
    // This also catches a schema that another role created since the first trust check.
    session.ensure_trusted(Used::Written("pgwake.schema_history")).await?;
    let recorded = schema_version(session).await?;
    if recorded > newest_version() {
        return Err(Error::Value(format!(
            "the schema has version {recorded}, and this pgwake only knows versions up to {}; upgrade pgwake",
            newest_version()
        )));
    }
    if recorded == newest_version() {
        return Ok(Migrated { version: recorded, ..Migrated::default() });
    }
    let found = Recognized::read(session).await?;
    let at = recorded.max(found.version);
    // A migration that was interrupted before its own revoke must still close its functions.
    let keep_open = match found.has_closed_functions() {
        true => OpenFunctions::read(session).await?.keep_open(),
        false => String::new(),
    };
    let after = |version: i64| MIGRATIONS.iter().filter(move |m| i64::from(m.version) > version);
    let unrecorded: Vec<_> = after(recorded).filter(|m| i64::from(m.version) <= at).collect();
    let (grouped, single): (Vec<_>, Vec<_>) = after(at).partition(|m| m.version <= LAST_GROUPED);
    run_grouped(session, &unrecorded, &grouped).await.map_err(|e| explain_duplicate(e, &found))?;
    for migration in single {
        run_one_by_one(session, migration, &keep_open).await?;
    }
    Ok(Migrated {
        applied: after(at).map(|m| format!("V{} {}", m.version, m.name)).collect(),
        version: schema_version(session).await?,
        recognized: (at > recorded).then_some(at),
    })
}

/// Records the migrations that the history lacks, and applies the `grouped` ones, all in one transaction.
async fn run_grouped(
    session: &Session,
    unrecorded: &[&Migration],
    grouped: &[&Migration],
) -> Result<(), Error> {
    let records = unrecorded.iter().map(|m| format!("{};\n", m.record()));
    let each = grouped.iter().map(|m| format!("{};\n{};\n", to_ascii(m.sql), m.record()));
    // The server runs a message with several statements as one transaction.
    let all = records.chain(each).collect::<String>().replace(SCHEMA, "");
    if all.is_empty() { Ok(()) } else { run_unless_locked(session, &all).await }
}

/// Adds advice to the error of a migration that found one of its objects already there.
fn explain_duplicate(error: Error, found: &Recognized) -> Error {
    let details = error.details();
    if !error.sqlstate().is_some_and(|code| DUPLICATES.contains(&code)) {
        return error;
    }
    let message =
        format!("{}, and schema pgwake {}; {}", details.message, found.mismatch(), Recognized::ADVICE);
    Error::Statement(ErrorDetails { message, ..details })
}

/// Applies and records a migration. `keep_open` follows each statement that takes rights away from everybody.
async fn run_one_by_one(session: &Session, migration: &Migration, keep_open: &str) -> Result<(), Error> {
    for statement in to_ascii(migration.sql).split("\n\n") {
        let revokes = statement.starts_with(RENEW_QUEUES) || statement.starts_with("revoke ");
        run_unless_locked(session, &format!("{statement}{}", if revokes { keep_open } else { "" })).await?;
        if [CONCURRENTLY, "create or replace trigger"].iter().any(|words| statement.contains(words)) {
            run_for_own_queues(session, statement).await?;
        }
    }
    if i64::from(migration.version) == newest_version() {
        session.batch(&format!("{RENEW_QUEUES}{keep_open}"), LONGEST).await?;
    }
    session.batch(&migration.record(), DEADLINE).await
}

/// Repeats a statement on `jobs` or `outbox` for each user-defined queue modelled on that table.
async fn run_for_own_queues(session: &Session, statement: &str) -> Result<(), Error> {
    for row in session.query(OWN, &[]).await? {
        let (name, is_outbox): (String, bool) = (row.field(0)?, row.field(1)?);
        let like = if is_outbox { "outbox" } else { "jobs" };
        if statement.contains(&format!("pgwake.{like}")) {
            run_unless_locked(session, &statement.replace(like, &name)).await?;
        }
    }
    Ok(())
}

/// Runs a statement. If a table is locked, tries again later, so that others can use it in between.
async fn run_unless_locked(session: &Session, statement: &str) -> Result<(), Error> {
    let mut pauses = Backoff::default();
    loop {
        match run_alone(session, statement).await {
            Err(e)
                if (e.sqlstate() == Some(sqlstate::LOCK_NOT_AVAILABLE) || e.is_retryable())
                    && pauses.attempts() < TRIES =>
            {
                sleep(pauses.next_pause()).await;
            }
            outcome => return outcome,
        }
    }
}

async fn run_alone(session: &Session, statement: &str) -> Result<(), Error> {
    // CONCURRENTLY isn't allowed in a transaction block, and blocks nobody while it waits.
    if statement.contains(CONCURRENTLY) {
        session.set(&[("lock_timeout", "0")]).await?;
        return session.batch(statement, LONGEST).await;
    }
    session.batch(&format!("set local lock_timeout = {LOCK_TIMEOUT}; {statement}"), LONGEST).await
}
