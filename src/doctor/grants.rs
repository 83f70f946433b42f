//! Checks of the role: which grants it lacks to watch a queue or to change jobs, and whether it has too many.

use tokio_postgres::types::Type;

use crate::model::Check;
use crate::postgres::{Error, Fields, Param, Session, column};
use crate::queue::Queue;
use crate::queue::profile::Profile;
use crate::text::{clean, quote_ident};

/// Tables of the schema `pgwake` that are read along with a queue.
const READ_TABLES: &[&str] = &["workers", "releases", "actions", "scratch"];
/// Tables that record the changes people make to jobs.
const AUDIT_TABLES: &[&str] = &["releases", "actions"];

/// Selects the role, and whether this database has pgwake's own queues.
const ROLE: &str = "select session_user::text, exists (select from pg_namespace where nspname = 'pgwake')";

/// Warns about a role with more rights than pgwake needs.
pub(super) async fn role(session: &Session) -> Result<Check, Error> {
    let row = session.query_one(ROLE, &[]).await?;
    let name = quote_ident(&clean(row.field(0)?));
    if !session.is_powerful() {
        return Ok(Check::pass("role", name));
    }
    let risk = format!(
        "{name} has far more rights than pgwake needs: tables, views and policies of other roles could run code with them"
    );
    let has_schema: bool = row.field(1)?;
    let advice = if has_schema {
        "run pgwake migrate --print-roles | psql, then connect as a member of pgwake_watcher, or of pgwake_operator to change jobs"
    } else {
        "create a role with pg_read_all_stats, and run pgwake doctor as that role to see the grants that it needs"
    };
    Ok(Check::warn("role", risk).advice(advice))
}

/// $1 schema, $2 table, $3 its id column, $4 columns that actions change, $5 tables to read, $6 tables to write.
const PRIVILEGES: &str = "\
select current_user::text,
       has_schema_privilege(n.oid, 'usage'),
       has_table_privilege(c.oid, 'select'),
       (select quote_ident(sn.nspname) || '.' || quote_ident(s.relname)
        from pg_depend d join pg_class s on s.oid = d.objid and s.relkind = 'S' join pg_namespace sn on sn.oid = s.relnamespace
        join pg_attribute a on a.attrelid = c.oid and a.attnum = d.refobjsubid and a.attname = $3
        where d.classid = 'pg_class'::regclass and d.refobjid = c.oid and d.deptype in ('a', 'i')
          -- asked of a sequence only: the planner may look at others before it looks at their kind
          and case when s.relkind = 'S' then not has_sequence_privilege(s.oid, 'select')
                                         and not has_sequence_privilege(s.oid, 'usage') end limit 1),
       array(select a.attname::text from pg_attribute a where a.attrelid = c.oid and a.attnum > 0 and a.attname = any ($4)
             and not has_column_privilege(c.oid, a.attnum, 'update') order by array_position($4, a.attname::text)),
       array(select quote_ident(b.relname) from pg_class b join pg_namespace bn on bn.oid = b.relnamespace
             where bn.nspname = 'pgwake' and b.relname = any ($5) and not has_table_privilege(b.oid, 'select') order by 1),
       array(select quote_ident(b.relname) from pg_class b join pg_namespace bn on bn.oid = b.relnamespace
             where bn.nspname = 'pgwake' and b.relname = any ($6) and not has_table_privilege(b.oid, 'insert') order by 1),
       coalesce((select has_schema_privilege(oid, 'usage') from pg_namespace where nspname = 'pgwake'), true)
from pg_class c join pg_namespace n on n.oid = c.relnamespace
where n.nspname = $1 and c.relname = $2 and c.relkind in ('r', 'p', 'v', 'f')";

/// Lists the grants the role lacks to watch this queue. If it can watch, lists the grants it lacks to change jobs.
pub(super) async fn queue_grants(session: &Session, p: &Profile) -> Result<Check, Error> {
    check_grants(session, p, MoreGrants::default()).await
}

async fn check_grants(session: &Session, p: &Profile, more: MoreGrants) -> Result<Check, Error> {
    let changed = p.changed_columns();
    let rows = session
        .query(
            PRIVILEGES,
            &[
                (&p.schema, Type::TEXT),
                (&p.table, Type::TEXT),
                (&p.columns.id, Type::TEXT),
                (&changed, Type::TEXT_ARRAY),
                (&READ_TABLES, Type::TEXT_ARRAY),
                (&AUDIT_TABLES, Type::TEXT_ARRAY),
            ],
        )
        .await?;
    let Some(row) = rows.first() else {
        return Ok(Check::unknown("grants", "the table no longer exists"));
    };
    let role = quote_ident(row.field(0)?);
    let (relation, schema) = (p.relation(), quote_ident(&p.schema));
    let columns: Vec<String> = row.field::<Vec<String>>(4)?.iter().map(|c| quote_ident(c)).collect();
    let (unreadable, unwritable): (Vec<String>, Vec<String>) = (row.field(5)?, row.field(6)?);
    let to_watch = [
        (!row.field::<bool>(1)?).then(|| format!("usage on schema {schema}")),
        (!row.field::<bool>(7)? && p.schema != "pgwake").then(|| "usage on schema pgwake".to_owned()),
        (!row.field::<bool>(2)?).then(|| format!("select on {relation}")),
        row.field::<Option<&str>>(3)?.map(|sequence| format!("select on sequence {sequence}")),
        (!unreadable.is_empty()).then(|| format!("select on {}", in_pgwake(&unreadable))),
    ];
    let mut to_act = vec![
        (!columns.is_empty()).then(|| format!("update ({}) on {relation}", columns.join(", "))),
        (!unwritable.is_empty()).then(|| format!("insert on {}", in_pgwake(&unwritable))),
    ];
    to_act.extend(more.to_act.into_iter().map(Some));
    let statements = |missing: &[Option<String>]| -> Vec<String> {
        missing.iter().flatten().map(|grant| format!("grant {grant} to {role};")).collect()
    };
    let (watch, act) = (statements(&to_watch), statements(&to_act));
    let helpful = statements(&[more.helpful]);
    let to_read = statements(&Vec::from_iter(more.to_read.into_iter().map(Some)));
    let role = clean(&role);
    Ok(if !watch.is_empty() {
        Check::fail("grants", format!("{role} can't read everything it needs to watch this queue"))
            .advice("ask the owner of the table to run")
            .sql_all(watch)
    } else if !to_read.is_empty() {
        Check::warn(
            "grants",
            format!("{role} can watch, but can't see what the library's other tables say"),
        )
        .advice("ask the owner of the tables to run")
        .sql_all([to_read, helpful].concat())
    } else if !helpful.is_empty() {
        Check::warn(
            "grants",
            format!("{role} can watch, but without the ids' sequence, rates come up to 10 s late"),
        )
        .advice("ask the owner of the table to run")
        .sql_all(helpful)
    } else if !act.is_empty() {
        Check::pass("grants", format!("{role} can watch"))
            .advice("to change jobs as well, ask the owner of the table to run")
            .sql_all(act)
    } else {
        Check::pass("grants", format!("{role} can watch and change jobs"))
    })
}

/// $1 a library's table, $2 the sequence of its ids, $3 the statements of its actions, $4 the SQL that reads it.
const LIBRARY_PRIVILEGES: &str = r#"
    select not coalesce(has_sequence_privilege($2::text, 'select, usage'), true) as lacks_sequence,
           array(select distinct format('%s on %I.%I', v.privilege, n.nspname, c.relname)
                 from pg_class c join pg_namespace n on n.oid = c.relnamespace,
                      (values ('update', 'update'), ('delete', 'delete from'), ('insert', 'insert into')) v(privilege, words)
                 where c.relnamespace = (select relnamespace from pg_class where oid = to_regclass($1)) and c.relkind in ('r', 'p', 'v')
                   and (c.oid = to_regclass($1) and v.privilege = 'update'
                        or strpos(translate($3, E'\n("', '  '), format('%s %s.%s ', v.words, n.nspname, c.relname)) > 0)
                   and not case when v.privilege = 'delete' then has_table_privilege(c.oid, 'delete')
                                else has_any_column_privilege(c.oid, v.privilege) end
                 order by 1 limit 50) as to_act,
           array(select format('select on %I.%I', n.nspname, c.relname)
                 from pg_class c join pg_namespace n on n.oid = c.relnamespace
                 where c.relnamespace = (select relnamespace from pg_class where oid = to_regclass($1)) and c.relkind in ('r', 'p', 'v')
                   and strpos(translate($4, E'\n()'',"', '     '), format('%s.%s ', n.nspname, c.relname)) > 0
                   and not has_any_column_privilege(c.oid, 'select')
                 order by 1 limit 50) as to_read"#;

/// Like [`queue_grants`], and also knows a library's sequence, its other tables, and those that its actions change.
pub(super) async fn of_open_queue(session: &Session, queue: &Queue) -> Result<Check, Error> {
    let profile = queue.profile();
    let mut more = MoreGrants::default();
    if let Some(library) = &profile.library {
        let sequence = queue.id_sequence();
        let params: [Param<'_>; 4] = [
            (&profile.relation(), Type::TEXT),
            (&sequence, Type::TEXT),
            (&queue.action_statements(), Type::TEXT),
            (&library.reading_sql(), Type::TEXT),
        ];
        let row = session.query_one(LIBRARY_PRIVILEGES, &params).await?;
        if column(&row, "lacks_sequence")? {
            more.helpful = sequence.map(|name| format!("select on sequence {name}"));
        }
        more.to_read = column(&row, "to_read")?;
        more.to_act = column(&row, "to_act")?;
    }
    check_grants(session, profile, more).await
}

#[derive(Default)]
struct MoreGrants {
    helpful: Option<String>,
    to_read: Vec<String>,
    to_act: Vec<String>,
}

fn in_pgwake(tables: &[String]) -> String {
    tables.iter().map(|t| format!("pgwake.{t}")).collect::<Vec<_>>().join(", ")
}
