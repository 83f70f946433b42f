//! Reads sessions and locks: long or blocked transactions, the NOTIFY commit lock, and locks on the queues' tables.
//!
//! `pg_blocking_pids` stops the lock manager for a moment, so it's called only for the longest waits.

use std::collections::HashMap;
use std::time::Duration;

use tokio_postgres::Row;
use tokio_postgres::types::{ToSql, Type};

use crate::model::{LockWait, NotifyLock, Session as Listed, SessionMark, TableLock, as_age, bounds};
use crate::postgres::{Error, Fields, Session, column, policies, raw_text};
use crate::queue::WATCH;
use crate::sampler::reads::server_figures::HIDDEN;
use crate::text::{clean, without_literals};

const MAX_SESSIONS: i64 = bounds::SESSIONS as i64;
/// Maximum number of waiting sessions whose blockers are looked up, longest waits first.
const MAX_WAITS: i64 = bounds::WAITS as i64;
const MAX_NOTIFY_WAITERS: i64 = 20;
/// Maximum number of locks that are listed for each table.
const MAX_TABLE_LOCKS: i64 = 20;
const MAX_QUERY_BYTES: u32 = 400;
const MAX_NAME_BYTES: u32 = 512;
/// A transaction that has been idle for less than this is probably just between two statements.
const IDLE: Duration = Duration::from_secs(5);

/// Matches the lock that serializes all commits with a NOTIFY. It's an object lock on database 0 (manual: "pg_locks").
const NOTIFY: &str =
    "l.locktype = 'object' and l.classid = 'pg_database'::regclass and l.objid = 0 and l.database = 0";

/// Locks of other sessions on the relations in $1 that conflict with a claim.
const AGAINST_CLAIMS: &str = "l.locktype = 'relation' \
     and l.mode in ('AccessExclusiveLock', 'ExclusiveLock', 'ShareRowExclusiveLock', 'ShareLock') \
     and l.relation = any (array(select to_regclass(r)::oid from unnest($1::text[]) r)) \
     and l.database = (select oid from pg_database where datname = current_database()) \
     and l.pid is distinct from pg_backend_pid()";

/// Reads a statement without its literals, which may be private.
fn statement(row: &Row, at: usize) -> Result<Option<String>, Error> {
    let shown = row.text(at)?.filter(|q| *q != HIDDEN);
    Ok(shown.map(|q| clean(&without_literals(&q))))
}

fn pids(row: &Row, at: usize) -> Result<Vec<i32>, Error> {
    let mut pids: Vec<i32> = row.field::<Option<Vec<i32>>>(at)?.unwrap_or_default();
    // 0 means a prepared transaction. A parallel query's leader is listed once per parallel worker.
    pids.retain(|pid| *pid != 0);
    pids.sort_unstable();
    pids.dedup();
    Ok(pids)
}

/// Cheap summary of `pg_locks`. It decides whether the expensive statements are needed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LockSummary {
    /// A session holds or waits for the NOTIFY commit lock.
    pub notify: bool,
    /// A session waits for a lock.
    pub waits: bool,
    /// A session holds or waits for a lock on a queue's table that conflicts with claims.
    pub tables: bool,
    /// For each relation, whether row security hides rows from this role.
    pub row_security: Vec<bool>,
    /// The open transactions that have taken an id, by the name of its sequence.
    pub inserters: HashMap<String, Vec<String>>,
}

/// Reads only the catalog and `pg_locks`, so it never waits for a lock itself.
pub(super) async fn summarize_locks(
    session: &Session,
    relations: &[String],
    sequences: &[&str],
) -> Result<LockSummary, Error> {
    let sql = format!(
        "select coalesce(bool_or({NOTIFY}), false), coalesce(bool_or(not l.granted), false),
                coalesce(bool_or({AGAINST_CLAIMS}), false),
                array(select exists (select from pg_class c where c.oid = to_regclass(r) and {hides_rows})
                      from unnest($1::text[]) with ordinality as r(r, n) order by n),
                coalesce(array_agg(s.name) filter (where s.name is not null), '{{}}'),
                coalesce(array_agg(l.virtualtransaction) filter (where s.name is not null), '{{}}')
         from pg_locks l
         left join (select distinct name, to_regclass(name)::oid from unnest($2::text[]) name) s(name, oid)
           on s.oid = l.relation and l.mode = 'RowExclusiveLock' and l.pid is distinct from pg_backend_pid()
          and l.database = (select oid from pg_database where datname = current_database())",
        hides_rows = policies::hides_rows(),
    );
    let row =
        session.query_one(&sql, &[(&relations, Type::TEXT_ARRAY), (&sequences, Type::TEXT_ARRAY)]).await?;
    let mut inserters: HashMap<String, Vec<String>> = HashMap::new();
    for (sequence, transaction) in
        row.field::<Vec<String>>(4)?.into_iter().zip(row.field::<Vec<String>>(5)?)
    {
        inserters.entry(sequence).or_default().push(transaction);
    }
    Ok(LockSummary {
        notify: row.field(0)?,
        waits: row.field(1)?,
        tables: row.field(2)?,
        row_security: row.field(3)?,
        inserters,
    })
}

/// Reads which session holds the NOTIFY commit lock, and which sessions wait for it.
pub(super) async fn read_notify_lock(session: &Session) -> Result<NotifyLock, Error> {
    let sql = format!(
        "with l as materialized (
           select l.pid, l.granted, (to_jsonb(l) ->> 'waitstart')::timestamptz as since
           from pg_locks l where {NOTIFY}
         )
         select h.pid, (select count(*) from l where not granted),
                (select extract(epoch from clock_timestamp() - min(since))::float8 from l where not granted),
                (select array_agg(w.pid) from (select pid from l where not granted
                                               order by since nulls last, pid limit $1) w),
                a.application_name, case when a.wait_event is not null then a.wait_event_type || '/' || a.wait_event end,
                extract(epoch from clock_timestamp() - a.query_start)::float8, coalesce(a.query = $2, false)
         from (select 1) one
         left join (select pid from l where granted limit 1) h on true
         left join pg_stat_activity a on a.pid = h.pid"
    );
    let row = session.query_one(&sql, &[(&MAX_NOTIFY_WAITERS, Type::INT8), (&HIDDEN, Type::TEXT)]).await?;
    Ok(NotifyLock {
        holder: row.field(0)?,
        waiters: u64::try_from(row.field::<i64>(1)?).unwrap_or(0),
        longest: row.field(2)?,
        waiting: row.field::<Option<Vec<i32>>>(3)?.unwrap_or_default(),
        application: row.clean_text(4)?.unwrap_or_default(),
        wait: row.clean_text(5)?,
        committing_s: row.field(6)?,
        hidden: row.field(7)?,
    })
}

/// CTEs for waiting sessions and their blockers, and for sessions that hold or wait for the NOTIFY commit lock.
fn wait_tables() -> String {
    format!(
        ", l as materialized (
           select l.*, {NOTIFY} as notify, (to_jsonb(l) ->> 'waitstart')::timestamptz as since
           from pg_locks l where not l.granted or ({NOTIFY})
         ), w as materialized (
           select l.*, pg_blocking_pids(l.pid) as by
           from (select * from l where not granted and pid is not null order by since nulls last limit $3) l
         ), b as materialized (
           select distinct unnest(by) as pid from w
         ), n as materialized (
           select pid, bool_or(granted) as has from l where notify group by pid
         )"
    )
}

fn wait_columns() -> String {
    format!(
        "n.has, w.pid is not null, s.backend_start, {}, extract(epoch from clock_timestamp() - w.since)::float8, w.by,
         case when 0 = any (w.by) then
           (select {} from pg_locks g
            join pg_locks t on t.locktype = 'transactionid' and t.pid is null
                           and t.virtualtransaction = g.virtualtransaction
            join pg_prepared_xacts p on p.transaction = t.transactionid
            where g.pid is null and g.granted
              and (g.transactionid = w.transactionid or (g.relation = w.relation and g.database = w.database))
            limit 1) end",
        raw_text(&format!("({WAITS_FOR})"), MAX_NAME_BYTES),
        raw_text("p.gid", MAX_NAME_BYTES),
    )
}

const WAITS_FOR: &str = "\
    case when w.notify then 'NOTIFY commit lock'
         when w.locktype in ('transactionid', 'tuple') then 'a row'
         when w.locktype = 'relation' then 'table ' || coalesce(
            (select n.nspname || '.' || c.relname from pg_class c join pg_namespace n on n.oid = c.relnamespace
             where c.oid = w.relation and w.database = (select oid from here)), w.relation::text)
            || ' (' || w.mode || ')'
         else w.locktype || ' (' || w.mode || ')' end";

/// Manual: "Server Signaling Functions". It's null for a process without a role, such as autovacuum.
const OUT_OF_REACH: &str = "\
    (select current_setting('is_superuser') = 'off'
            and (r.rolsuper or not (pg_has_role(r.oid, 'usage') or pg_has_role('pg_signal_backend', 'usage')))
     from pg_roles r where r.oid = s.usesysid)";

/// Which sessions are listed.
#[derive(Clone, Copy)]
pub(super) struct Wanted<'a> {
    /// The age from which a transaction is long.
    pub long: Duration,
    /// Sessions that have locked due jobs.
    pub lockers: &'a [i32],
    pub with_advisory_locks: bool,
    /// Whether a queue's jobs don't start, which makes suspects of the idle holders of advisory locks.
    pub is_work_still: bool,
}

/// Lists sessions that have a long or idle transaction, have locked jobs, are probably listeners, or
/// don't read the server's responses. `with_waits` adds sessions that wait for a lock, and their blockers. Sessions in
/// other databases are listed only if they affect this database: through the notification queue, the commit lock, or by
/// blocking a session here. pgwake's own listeners are found by their application_name, because their last statement is
/// a heartbeat and not LISTEN.
pub(super) async fn list_sessions(
    session: &Session,
    wanted: Wanted<'_>,
    with_waits: bool,
) -> Result<Vec<Listed>, Error> {
    let Wanted { long, lockers, .. } = wanted;
    let (long, idle) = (long.as_secs_f64(), IDLE.as_secs_f64());
    let params: [(&(dyn ToSql + Sync), Type); 6] = [
        (&long, Type::FLOAT8),
        (&MAX_SESSIONS, Type::INT8),
        (&MAX_WAITS, Type::INT8),
        (&idle, Type::FLOAT8),
        (&HIDDEN, Type::TEXT),
        (&lockers, Type::INT4_ARRAY),
    ];
    session.query(&sessions_sql(with_waits, wanted), &params).await?.iter().map(parse_session).collect()
}

/// The lock with which a dashboard asks workers for their steps is shared, and blocks nobody.
fn holds_advisory_locks() -> String {
    format!(
        "a.pid in (select pid from pg_locks where locktype = 'advisory' and granted and database = (select oid from here) \
         and (classid::int8 << 32 | objid::int8) <> {WATCH})"
    )
}

fn sessions_sql(with_waits: bool, wanted: Wanted<'_>) -> String {
    let holds_locks = if wanted.with_advisory_locks { holds_advisory_locks() } else { "false".to_owned() };
    let mut is_suspect = "false".to_owned();
    if wanted.is_work_still && !wanted.with_advisory_locks {
        is_suspect = format!("state like 'idle%' and {}", holds_advisory_locks());
    }
    let tables = if with_waits { wait_tables() } else { String::new() };
    let (blocks, columns, joins, more) = if with_waits {
        (
            "or exists (select from b where b.pid = a.pid)",
            wait_columns(),
            "left join w on w.pid = s.pid left join n on n.pid = s.pid",
            "or n.pid is not null or (w.pid is not null and s.is_here)",
        )
    } else {
        (
            "",
            "null::bool, false, s.backend_start, null::text, null::float8, null::int4[], null::text"
                .to_owned(),
            "",
            "",
        )
    };
    // While an idle listener is sent notifications, its xact_start is the time of its last statement.
    format!(
        "with here as materialized (
           select oid from pg_database where datname = current_database()
         ){tables}, s as (
           select a.*, coalesce(encode({begins}, 'escape') ilike 'listen' or application_name like '%/listen%', false) as listens,
                  coalesce(wait_event = 'ClientWrite' and (xact_start is not null or backend_xmin is not null), false) as deaf,
                  coalesce(state like 'idle in transaction%' and state_change < now() - make_interval(secs => $4), false) as idle,
                  coalesce(state <> 'idle' and xact_start < now() - make_interval(secs => $1), false) as long,
                  datid = (select oid from here) as is_here, a.pid = any ($6) {blocks} as blocks,
                  coalesce({holds_locks}, false) as holds_locks, coalesce({is_suspect}, false) as is_suspect
           from pg_stat_activity a where a.pid <> pg_backend_pid()
         )
         select s.pid, {user}, coalesce(nullif(s.application_name, ''), nullif(s.backend_type, 'client backend'), ''), s.state,
                case when s.wait_event is not null then s.wait_event_type || '/' || s.wait_event end,
                case when s.state is distinct from 'idle' then extract(epoch from now() - s.xact_start)::float8 end,
                {query},
                case when not s.is_here then {database} end, coalesce(s.query = $5, false),
                s.long, s.listens, s.deaf, s.idle, s.blocks, {columns}, s.holds_locks, s.is_suspect,
                coalesce({OUT_OF_REACH}, false) as is_out_of_reach
         from s {joins}
         where (s.is_here and s.backend_type = 'client backend' and (s.long or s.listens or s.deaf or s.idle))
            or (s.listens and s.long) or s.deaf or s.blocks or s.holds_locks or s.is_suspect {more}
         order by s.xact_start nulls last, s.pid
         limit $2",
        // as bytes, because lower() fails for a statement in another encoding
        begins = raw_text("query", 6),
        user = raw_text("s.usename::text", MAX_NAME_BYTES),
        query = raw_text("s.query", MAX_QUERY_BYTES),
        database = raw_text("s.datname::text", MAX_NAME_BYTES),
    )
}

fn parse_session(row: &Row) -> Result<Listed, Error> {
    let notify: Option<bool> = row.field(14)?;
    let waits: bool = row.field(15)?;
    let marks = [
        (row.field(9)?, SessionMark::LongTransaction),
        (row.field(10)?, SessionMark::ProbableListener),
        (row.field(11)?, SessionMark::NotReading),
        (row.field(12)?, SessionMark::IdleInTransaction),
        (notify == Some(true), SessionMark::NotifyHolder),
        (notify == Some(false), SessionMark::NotifyWaiter),
        (row.field(13)?, SessionMark::Blocking),
        (waits, SessionMark::Blocked),
        (column(row, "holds_locks")?, SessionMark::HoldsLocks),
        (column(row, "is_suspect")?, SessionMark::IdleWithLock),
    ];
    let lock = LockWait {
        what: row.clean_text(17)?.unwrap_or_default(),
        seconds: row.field(18)?,
        by: pids(row, 19)?,
        prepared: row.clean_text(20)?,
    };
    Ok(Listed {
        pid: row.field(0)?,
        user: row.clean_text(1)?.unwrap_or_default(),
        application: row.clean_text(2)?.unwrap_or_default(),
        state: row.clean_text(3)?,
        wait: row.clean_text(4)?,
        transaction_age: as_age(row.field(5)?),
        query: statement(row, 6)?,
        started: row.field(16)?,
        database: row.clean_text(7)?,
        hidden: row.field(8)?,
        marks: marks.into_iter().filter(|(is, _)| *is).map(|(_, mark)| mark).collect(),
        lock: waits.then_some(lock),
        is_out_of_reach: column(row, "is_out_of_reach")?,
    })
}

pub(crate) struct LockedTable {
    /// Without its schema.
    pub table: String,
    pub lock: TableLock,
}

/// The tables of this database with a lock that keeps writers waiting, each with the first such lock.
pub(crate) async fn locked_tables(session: &Session) -> Result<Vec<LockedTable>, Error> {
    let sql = "select c.oid::regclass::text as relation, c.relname::text as name from pg_class c
               where c.relkind in ('r', 'p') and c.relpersistence <> 't' and has_schema_privilege(c.relnamespace, 'usage')
                 and c.oid in (select relation from pg_locks where mode ~ '^(Share|ShareRowExclusive|Exclusive|AccessExclusive)Lock$')
               order by c.oid limit 50";
    let rows = session.query_catalog(sql, &[]).await?;
    let mut relations = Vec::new();
    for row in &rows {
        relations.push(column::<String>(row, "relation")?);
    }
    let mut tables = Vec::new();
    for (row, locks) in rows.iter().zip(list_table_locks(session, &relations).await?) {
        if let Some(lock) = locks.into_iter().next() {
            tables.push(LockedTable { table: column(row, "name")?, lock });
        }
    }
    Ok(tables)
}

/// Lists locks that conflict with claims. The result has one entry for each relation, in the same order.
pub(super) async fn list_table_locks(
    session: &Session,
    relations: &[String],
) -> Result<Vec<Vec<TableLock>>, Error> {
    let sql = format!(
        "with l as materialized (
           select * from (
             select l.*, w.since,
                    row_number() over (partition by l.relation order by w.since nulls first) as place
             from pg_locks l, lateral (select (to_jsonb(l) ->> 'waitstart')::timestamptz) w(since)
             where {AGAINST_CLAIMS}
           ) l where place <= $2
         )
         select r.n, l.pid,
                (select {gid} from pg_locks t join pg_prepared_xacts p on p.transaction = t.transactionid
                 where l.pid is null and t.pid is null and t.locktype = 'transactionid'
                   and t.virtualtransaction = l.virtualtransaction limit 1),
                coalesce(nullif(a.application_name, ''), a.backend_type, ''), l.granted, l.mode,
                extract(epoch from clock_timestamp() - case when l.granted then a.xact_start else l.since end)::float8,
                case when not l.granted then pg_blocking_pids(l.pid) end, {query}
         from unnest($1::text[]) with ordinality as r(name, n)
         join l on l.relation = to_regclass(r.name) left join pg_stat_activity a on a.pid = l.pid
         order by r.n, l.granted desc, l.since nulls last",
        gid = raw_text("p.gid", MAX_NAME_BYTES),
        query = raw_text("a.query", MAX_QUERY_BYTES),
    );
    let rows =
        session.query(&sql, &[(&relations, Type::TEXT_ARRAY), (&MAX_TABLE_LOCKS, Type::INT8)]).await?;
    let mut out = vec![Vec::new(); relations.len()];
    for row in &rows {
        let n = usize::try_from(row.field::<i64>(0)?).unwrap_or(0);
        let Some(table) = n.checked_sub(1).and_then(|i| out.get_mut(i)) else { continue };
        table.push(TableLock {
            pid: row.field(1)?,
            prepared: row.clean_text(2)?,
            application: row.clean_text(3)?.unwrap_or_default(),
            granted: row.field(4)?,
            mode: row.clean_text(5)?.unwrap_or_default(),
            seconds: row.field(6)?,
            by: pids(row, 7)?,
            query: statement(row, 8)?,
        });
    }
    Ok(out)
}
