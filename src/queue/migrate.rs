//! Creates and upgrades the schema `pgwake`.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use tokio::time::sleep;
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::detect::OWN;
use crate::model::locker_name;
use crate::postgres::{Backoff, DEADLINE, Error, Fields, OLDEST_SERVER, Param, Session, Used, sqlstate};
use crate::text::clean;

struct Migration {
    version: i32,
    name: &'static str,
    sql: &'static str,
}

macro_rules! migrations {
    ($($version:literal $name:literal,)*) => {
        /// In the order in which they run.
        const MIGRATIONS: &[Migration] = &[$(Migration {
            version: $version,
            name: $name,
            sql: include_str!(concat!("../../migrations/V", $version, "__", $name, ".sql")),
        }),*];
    };
}

migrations! {
    1 "ledgers",
    2 "producers",
    3 "people",
    4 "debounced",
    5 "deferred",
    6 "hands",
    7 "built_in_functions",
    8 "keys_and_expiries",
    9 "plain_sql",
    10 "start_times",
    11 "pauses",
    12 "places",
    13 "due_wakeups",
    14 "claims",
}

const SCHEMA: &str = "create schema if not exists pgwake";

const CREATE_HISTORY: &str = "create table if not exists pgwake.schema_history (
    version int4 primary key, name varchar(255), applied_on varchar(255), checksum varchar(255))";

/// Advisory lock that lets only one migration run at a time. An arbitrary constant.
const LOCK: i64 = 0x7067_7761_6b65;

/// Migrations up to this version run together in one transaction. Later ones run one statement at a time, so that no
/// table is locked for long. Their statements are separated by blank lines and are idempotent.
const LAST_GROUPED: i32 = 6;

/// While DDL waits for its lock, every session that needs the table queues up behind it. This timeout is slightly
/// longer than deadlock_timeout, after which the server cancels an autovacuum that is in the way.
const LOCK_TIMEOUT: &str = "'1200ms'";
/// Attempts to get a lock, over about ten minutes.
const TRIES: u32 = 80;
/// Identifies statements that build or drop an index without blocking writes.
const CONCURRENTLY: &str = " concurrently ";
/// Limit for a single statement. Building an index may take hours.
const LONGEST: Duration = Duration::from_secs(24 * 3600);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Migrated {
    pub applied: Vec<String>,
    pub version: i64,
}

impl Migration {
    /// Databases keep the checksum of each file that they applied, so a file must never change.
    fn checksum(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        (self.name, self.version, self.sql).hash(&mut hasher);
        hasher.finish()
    }

    /// The statement that records the migration as applied.
    fn record(&self) -> String {
        let Self { version, name, .. } = self;
        let checksum = self.checksum();
        format!("insert into pgwake.schema_history values ({version}, '{name}', now()::text, '{checksum}')")
    }
}

/// All migrations as (file name, SQL), in order.
pub fn migrations() -> Vec<(String, String)> {
    MIGRATIONS.iter().map(|m| (format!("V{}__{}.sql", m.version, m.name), to_ascii(m.sql))).collect()
}

/// All migrations as a script for psql. It also records them, so that `pgwake migrate` can continue later.
pub fn migration_script() -> String {
    let each = MIGRATIONS.iter().zip(migrations());
    let all: String =
        each.map(|(m, (file, sql))| format!("-- {file}\n\n{sql}\n\n{};\n\n", m.record())).collect();
    format!(
        "set search_path = pg_catalog, pg_temp;\n{SCHEMA};\n{CREATE_HISTORY};\n\n{all}reset search_path;\n"
    )
}

/// Replaces non-ASCII characters. They occur only in SQL comments, but the server converts comments to the database's
/// encoding too, and that can fail.
fn to_ascii(sql: &str) -> String {
    sql.replace('…', "...").chars().map(|c| if c.is_ascii() { c } else { '?' }).collect()
}

pub fn newest_version() -> i64 {
    MIGRATIONS.last().map_or(0, |m| m.version.into())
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
    let params: [Param<'_>; 2] = [(&name, Type::TEXT), (&like_outbox, Type::BOOL)];
    session.query("select pgwake.create_queue($1, $2)", &params).await.map(drop)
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
    let at = schema_version(session).await?;
    if at > newest_version() {
        return Err(Error::Value(format!(
            "the schema has version {at}, and this pgwake only knows versions up to {}; upgrade pgwake",
            newest_version()
        )));
    }
    let missing = || MIGRATIONS.iter().filter(|m| i64::from(m.version) > at);
    let (grouped, single): (Vec<_>, Vec<_>) = missing().partition(|m| m.version <= LAST_GROUPED);
    if !grouped.is_empty() {
        // The server runs a message with several statements as one transaction.
        let each = grouped.iter().map(|m| format!("{};\n{};\n", to_ascii(m.sql), m.record()));
        let all = each.collect::<String>().replace(SCHEMA, "");
        run_unless_locked(session, &all).await?;
    }
    for migration in single {
        for statement in to_ascii(migration.sql).split("\n\n") {
            run_unless_locked(session, statement).await?;
            if [CONCURRENTLY, "create or replace trigger"].iter().any(|words| statement.contains(words)) {
                run_for_own_queues(session, statement).await?;
            }
        }
        if i64::from(migration.version) == newest_version() {
            // User-defined queues get the new functions, too.
            session.batch("select pgwake.renew_queues()", LONGEST).await?;
        }
        session.batch(&migration.record(), DEADLINE).await?;
    }
    let applied = missing().map(|m| format!("V{} {}", m.version, m.name)).collect();
    Ok(Migrated { applied, version: schema_version(session).await? })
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

#[cfg(test)]
mod tests {
    use super::*;

    /// One checksum per migration file. Users' databases store these, so add new ones but never change existing ones.
    const CHECKSUMS: &[u64] = &[
        6_221_691_699_526_641_334,
        10_619_843_236_180_839_127,
        6_136_024_640_920_581_365,
        11_422_118_618_955_375_214,
        7_246_705_158_543_366_490,
        2_280_204_462_933_859_378,
        6_333_206_009_139_231_477,
        4_668_720_189_400_991_271,
        4_425_274_242_597_057_611,
        12_623_921_595_992_283_470,
        6_138_749_700_441_341_926,
        8_043_492_054_111_311_485,
        1_908_246_268_856_038_473,
        3_802_999_046_374_847_111,
    ];

    #[test]
    fn every_file_is_applied_and_keeps_the_checksum_that_databases_have() {
        let mut files: Vec<String> = std::fs::read_dir("migrations")
            .unwrap()
            .map(|file| file.unwrap().file_name().into_string().unwrap())
            .collect();
        files.sort_by_key(|file| file[1..].split('_').next().and_then(|n| n.parse::<i32>().ok()));
        assert_eq!(migrations().into_iter().map(|(file, _)| file).collect::<Vec<_>>(), files);
        let checksums: Vec<u64> = MIGRATIONS.iter().map(Migration::checksum).collect();
        assert_eq!(checksums, CHECKSUMS);
    }

    #[test]
    fn only_comments_have_other_characters_than_ascii() {
        for migration in MIGRATIONS {
            let odd = |line: &&str| !line.is_ascii() && !line.trim_start().starts_with("--");
            assert_eq!(migration.sql.lines().find(odd), None, "{}", migration.name);
        }
    }
}
