//! Recognizes the version of the schema `pgwake` by what each migration leaves in the catalog.
//!
//! Any role may read the catalog, and no table is locked. A migration counts only if its last step is there too, also
//! on user-defined queues. So one that was half applied runs again.

use super::files::{LAST_GROUPED, MIGRATIONS};
use crate::postgres::{Error, Fields, Session, fill};
use crate::queue::own_schema::OWN;

/// The migration that adds the functions for workers, and revokes them from everybody.
const CLOSES_FUNCTIONS: i32 = 9;

/// Something that a migration leaves behind.
#[derive(Clone, Copy)]
enum Sign {
    Table(&'static str),
    Sequence(&'static str),
    /// A valid index. An interrupted build leaves an invalid one.
    Index(&'static str),
    /// Table and column.
    Column(&'static str, &'static str),
    Function(&'static str),
    Trigger(&'static str),
    /// A description, and a condition on the lists of `signs.sql`.
    Other(&'static str, &'static str),
}

use Sign::{Column, Function, Index, Other, Sequence, Table, Trigger};

/// Whether no function sends a wake-up without a due time.
macro_rules! wakeups_have_times {
    () => {
        "not exists (select from functions where name ~ '^(enqueue|publish|wake)(_|$)'
                       and source ~ 'pg_notify[(]''[a-z0-9_]+'', ''ready''[)]')"
    };
}

/// The signs of each migration, in the order of the migrations.
const SIGNS: [&[Sign]; MIGRATIONS.len()] = [
    // V1
    &[
        Table("jobs"),
        Column("jobs", "job_type"),
        Column("jobs", "lease_token"),
        Index("jobs_leased"),
        Index("jobs_failed"),
        Table("outbox"),
        Column("outbox", "topic"),
        Column("outbox", "lease_token"),
        Index("outbox_leased"),
        Index("outbox_failed"),
        Other(
            "the storage settings of pgwake.outbox",
            "exists (select from relations where name = 'outbox' and options is not null)",
        ),
    ],
    // V2
    &[Function("enqueue"), Function("enqueue_many"), Function("publish"), Function("publish_many")],
    // V3
    &[Table("workers"), Table("releases"), Trigger("releases_append_only"), Table("scratch")],
    // V4
    &[
        Sequence("jobs_woken"),
        Sequence("outbox_woken"),
        Trigger("jobs_debounced"),
        Trigger("outbox_debounced"),
        Function("enqueue_debounced"),
        Function("enqueue_many_debounced"),
        Function("publish_debounced"),
        Function("publish_many_debounced"),
    ],
    // V5
    &[Column("workers", "jobs_deferred")],
    // V6
    &[Table("actions"), Trigger("actions_append_only")],
    // V7
    &[
        Other(
            "functions that name built-in functions with their schema",
            "not exists (select from functions
                         where name ~ '^(enqueue|publish)_many' and source ~ ' cardinality[(]')",
        ),
        Other(
            "validated lease constraints that call only built-in functions",
            "not exists (
               select from pg_constraint c
               where c.connamespace = (select oid from home)
                 and c.conname in ('jobs_lease_whole', 'outbox_lease_whole')
                 and (not c.convalidated or exists (
                   select from pg_depend d where d.classid = 'pg_constraint'::regclass and d.objid = c.oid
                     and d.refclassid = 'pg_proc'::regclass)))",
        ),
    ],
    // V8
    &[
        Column("jobs", "idempotency_key"),
        Column("outbox", "idempotency_key"),
        Column("outbox", "expiries"),
        Column("workers", "moments_at"),
        Other(
            "the functions that take an idempotency key",
            "exists (select from functions where name = 'publish_many_debounced' and arguments = 4)",
        ),
        Index("jobs_ready_by_type"),
        Index("outbox_pending_by_topic"),
    ],
    // V9
    &[
        Function("complete_job"),
        Function("complete_message"),
        Trigger("pgwake_plain_sql"),
        Function("claim"),
        Function("claim_messages"),
        Function("create_queue"),
        Function("renew_queues"),
        // Only comments follow the revoke, and a dump may have no comments at all.
        Other(
            "the comments on the functions for workers",
            "exists (select from relations where name = 'jobs' and obj_description(oid, 'pg_class') is null)
             or exists (select from functions
                        where name = 'defer_message' and obj_description(oid, 'pg_proc') is not null)",
        ),
    ],
    // V10
    &[Other(
        "a trigger that sets started_at on each queue",
        "not exists (
           select name from queues
           except
           select t.relation from triggers t
           join pg_depend d on d.classid = 'pg_trigger'::regclass and d.objid = t.oid
           join columns c on c.attrelid = d.refobjid and c.attnum = d.refobjsubid
           where t.name = 'pgwake_plain_sql' and c.name = 'started_at')",
    )],
    // V11
    &[Table("pauses"), Function("unpaused")],
    // V12
    &[
        Other(
            "the claim index of each queue",
            "not exists (select name || '_place' from queues
                         except select name from relations where is_valid)",
        ),
        Other(
            "claim functions that obey pauses",
            "(select count(*) = 2 from functions
              where name in ('claim', 'claim_messages') and source ~ 'pgwake.unpaused')",
        ),
        // Old indexes prove nothing once the next migration has run: the upgrade may have kept them on purpose.
        Other(
            "the removal of old indexes",
            concat!(
                wakeups_have_times!(),
                " or not exists (select name || suffix from queues, unnest(array['_ready', '_due']) suffix
                                 intersect select name from relations where kind = 'i')"
            ),
        ),
    ],
    // V13
    &[Other("wake-ups that say when their jobs are due", wakeups_have_times!())],
    // V14
    &[
        Other(
            "claim functions that ignore the locks of foreign keys",
            "not exists (select from functions where source ~ 'for update skip locked' and name in (
               select prefix || suffix from unnest(array['claim', 'claim_messages']) prefix,
                                            (select '_' || name from own union select '') s(suffix)))",
        ),
        Other(
            "the check of queue names",
            "exists (select from functions where name = 'create_queue' and source ~ 'pg_get_keywords')",
        ),
    ],
    // V15
    &[Other(
        "claim functions that skip dead lease entries",
        "not exists (select from functions where source !~ 'lease_mark' and name in (
           select prefix || suffix from unnest(array['claim', 'claim_messages']) prefix,
                                        (select '_' || name from own union select '') s(suffix)))",
    )],
    // V16
    &[
        Column("workers", "last_reconnects"),
        Trigger("workers_earlier_claims"),
        Other(
            "claim functions that count missed jobs",
            "not exists (select from functions where source !~ 'is_missed' and name in (
               select prefix || suffix from unnest(array['claim', 'claim_messages']) prefix,
                                            (select '_' || name from own union select '') s(suffix)))",
        ),
    ],
    // V17. These are the bytes of `postpone`: the constraint's text would wait for a lock on its table.
    &[Other(
        "an audit table that records postponed jobs",
        "exists (select from pg_constraint k join relations r on r.oid = k.conrelid
                 where r.name = 'actions' and k.conbin::text like '%112 111 115 116 112 111 110 101%')",
    )],
];

impl Sign {
    fn condition(self) -> String {
        let rows = match self {
            Table(name) => format!("relations where name = '{name}' and kind in ('r', 'p')"),
            Sequence(name) => format!("relations where name = '{name}' and kind = 'S'"),
            Index(name) => format!("relations where name = '{name}' and is_valid"),
            Column(table, name) => format!("columns where relation = '{table}' and name = '{name}'"),
            Function(name) => format!("functions where name = '{name}'"),
            Trigger(name) => format!("triggers where name = '{name}'"),
            Other(_, condition) => return condition.to_owned(),
        };
        format!("exists (select from {rows})")
    }

    fn description(self) -> String {
        match self {
            Table(name) => format!("the table pgwake.{name}"),
            Sequence(name) => format!("the sequence pgwake.{name}"),
            Index(name) => format!("the index pgwake.{name}"),
            Column(table, name) => format!("the column {name} of pgwake.{table}"),
            Function(name) => format!("the function pgwake.{name}"),
            Trigger(name) => format!("the trigger {name}"),
            Other(description, _) => description.to_owned(),
        }
    }
}

/// The result of looking for one sign.
struct Finding {
    version: i32,
    sign: Sign,
    is_there: bool,
}

/// What the catalog says about the schema's version.
pub(crate) struct Recognized {
    /// The last version up to which all migrations are complete; 0 if none is.
    pub version: i64,
    findings: Vec<Finding>,
}

impl Recognized {
    /// What to do with a schema that matches no version.
    pub(crate) const ADVICE: &str = "create what's missing as pgwake migrate --print does, or start with empty \
        queues: run \"alter schema pgwake rename to pgwake_old\" before you migrate";

    pub(crate) async fn read(session: &Session) -> Result<Self, Error> {
        let signs = || {
            let each = MIGRATIONS.iter().zip(SIGNS);
            each.flat_map(|(migration, signs)| signs.iter().map(move |sign| (migration.version, *sign)))
        };
        let conditions: Vec<String> = signs().map(|(_, sign)| sign.condition()).collect();
        let sql = fill!("signs.sql", own = OWN, conditions = conditions.join(",\n"));
        let answers: Vec<bool> = session.query_one(&sql, &[]).await?.field(0)?;
        let finding = |((version, sign), is_there)| Finding { version, sign, is_there };
        let findings: Vec<Finding> = signs().zip(answers).map(finding).collect();
        let incomplete = findings.iter().find(|f| !f.is_there).map(|f| f.version - 1);
        let version = incomplete.map_or_else(super::files::newest_version, i64::from);
        Ok(Self { version, findings })
    }

    /// Whether an upgrade would stop at an object that exists already. Only the grouped migrations can't run twice.
    pub(crate) fn is_mixed(&self) -> bool {
        let would_run = |f: &&Finding| i64::from(f.version) > self.version && f.version <= LAST_GROUPED;
        self.findings.iter().filter(would_run).any(|f| f.is_there)
    }

    /// Why the schema matches no version. The text follows the schema's name.
    pub(crate) fn mismatch(&self) -> String {
        let missing = self.findings.iter().find(|f| !f.is_there);
        let detail = missing.map(|f| format!(": it lacks {} (V{})", f.sign.description(), f.version));
        format!("matches no version{}", detail.unwrap_or_default())
    }

    /// Whether the migration that revokes the functions for workers from everybody has run to its end.
    pub(super) fn has_closed_functions(&self) -> bool {
        self.findings.iter().filter(|f| f.version == CLOSES_FUNCTIONS).all(|f| f.is_there)
    }
}
