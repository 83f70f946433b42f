//! Finds jobs in the default partition of a table that's partitioned by range. They keep the next partition from being made.
//!
//! With a list of values, such as pg-boss's queues, the default partition is a normal place for jobs.

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::owner::Owner;
use crate::model::Check;
use crate::postgres::{Error, Fields, Session};
use crate::queue::Queue;
use crate::text::{clean, counted, qualified, quote_literal};

const CHECK: &str = "partitions";
/// Rows to count. More than these shouldn't be moved in one transaction, either.
const MOST_ROWS: i64 = 100_000;

/// The default partitions below the table $1. The key is null unless plain SQL can move the rows: it must be one column
/// of integers or times, a DELETE must have no side effects, and pg_partman mustn't be in charge of the bounds.
const DEFAULTS: &str = "\
select format('%I.%I', pn.nspname, pc.relname), dn.nspname::text, pc.relname::text, dc.relname::text,
       has_schema_privilege(dn.oid, 'usage') and has_table_privilege(dc.oid, 'select'),
       greatest(pg_stat_get_live_tuples(dc.oid), 0),
       case when p.partnatts = 1 and dc.relkind = 'r'
             and a.atttypid = any ('{int2,int4,int8,date,timestamp,timestamptz}'::regtype[])
             and not exists (select from pg_trigger g where g.tgrelid = dc.oid and g.tgtype & 8 > 0)
             and not exists (select from pg_constraint f where f.confrelid in (pc.oid, dc.oid))
             and not exists (select from pg_attribute g where g.attrelid = dc.oid and g.attgenerated <> '')
             and not exists (select from pg_extension e where e.extname = 'pg_partman')
            then quote_ident(a.attname) end,
       format_type(a.atttypid, null)
from pg_partition_tree(to_regclass($1)) tree
join pg_partitioned_table p on p.partrelid = tree.relid and p.partstrat = 'r'
join pg_class pc on pc.oid = p.partrelid join pg_namespace pn on pn.oid = pc.relnamespace
join pg_class dc on dc.oid = p.partdefid join pg_namespace dn on dn.oid = dc.relnamespace
left join pg_attribute a on a.attrelid = pc.oid and a.attnum = p.partattrs[0]
order by 1 limit 20";

struct DefaultPartition {
    parent: String,
    schema: String,
    /// The parent's name, without schema and quotes.
    parent_name: String,
    relation: String,
    may_read: bool,
    /// The number of rows according to the statistics.
    estimate: i64,
    /// The key's column and type, if plain SQL can move the rows.
    key: Option<(String, String)>,
}

pub(super) async fn default_partitions(session: &Session, queue: &Queue) -> Result<Vec<Check>, Error> {
    let rows = session.query(DEFAULTS, &[(&queue.profile().relation(), Type::TEXT)]).await?;
    let mut out = Vec::new();
    for row in &rows {
        out.push(DefaultPartition::read(row)?.check(session, Owner::of(queue)).await?);
    }
    Ok(out)
}

impl DefaultPartition {
    fn read(row: &Row) -> Result<Self, Error> {
        Ok(Self {
            parent: row.field(0)?,
            schema: row.field(1)?,
            parent_name: row.field(2)?,
            relation: qualified(row.field(1)?, row.field(3)?),
            may_read: row.field(4)?,
            estimate: row.field(5)?,
            key: row.field::<Option<String>>(6)?.zip(row.field(7)?),
        })
    }

    async fn check(&self, session: &Session, owner: Owner<'_>) -> Result<Check, Error> {
        let name = clean(&self.relation);
        let (mark, rows) = if self.may_read {
            let sql = format!("select count(*) from (select from {} limit {MOST_ROWS}) r", self.relation);
            let rows: i64 = session.query_one(&sql, &[]).await?.field(0)?;
            (if rows < MOST_ROWS { "" } else { "≥" }, rows)
        } else {
            ("~", self.estimate)
        };
        if rows == 0 {
            let source = if self.may_read { "" } else { ", according to the statistics" };
            return Ok(Check::pass(CHECK, format!("the default partition {name} is empty{source}")));
        }
        let text = format!(
            "{mark}{} in the default partition {name}: a partition for their range can't be made",
            counted(rows.unsigned_abs(), "row")
        );
        if let Owner::Library(library) = owner {
            return Ok(Check::warn(CHECK, text).advice(format!(
                "check that the maintenance that makes partitions for {library} runs, and let it move the rows \
                 (with pg_partman: partition_data_proc)"
            )));
        }
        let sql = if mark.is_empty() { self.move_rows(session).await? } else { Vec::new() };
        let advice = match sql.is_empty() {
            true => {
                "find out why no partition was made in time, and move the rows into a new one \
                     (with pg_partman: partition_data_proc)"
            }
            false => {
                "find out why no partition was made in time. This locks the table, and moves the rows into \
                      a new one"
            }
        };
        Ok(Check::warn(CHECK, text).advice(advice).sql_all(sql))
    }

    /// Statements that move the rows into a new partition after the last one. None if a row doesn't belong there.
    async fn move_rows(&self, session: &Session) -> Result<Vec<String>, Error> {
        let Some((key, key_type)) = &self.key else { return Ok(Vec::new()) };
        let rows = session.query(&self.next_range(key, key_type), &[(&self.parent, Type::TEXT)]).await?;
        let Some(range) = rows.first() else { return Ok(Vec::new()) };
        let (from, to): (&str, &str) = (range.field(0)?, range.field(1)?);
        let suffix: String = from.chars().filter(char::is_ascii_digit).take(19).collect();
        // PostgreSQL would cut the end off a name of more than 63 bytes.
        let stem: String =
            self.parent_name.char_indices().take_while(|(at, _)| *at < 34).map(|(_, c)| c).collect();
        let new = qualified(&self.schema, &format!("{stem}_from_{suffix}"));
        let (from, to, Self { parent, relation, .. }) = (quote_literal(from), quote_literal(to), self);
        Ok(vec![
            "begin;".to_owned(),
            format!("lock table {parent};"),
            format!("create table {new} (like {relation} including defaults including constraints);"),
            format!(
                "with moved as (delete from {relation} where {key} >= {from} and {key} < {to} returning *) \
                 insert into {new} select * from moved;"
            ),
            format!("alter table {parent} attach partition {new} for values from ({from}) to ({to});"),
            "commit;".to_owned(),
        ])
    }

    /// $1 the parent. Selects a range that starts where the last partition ends. Its width is a multiple of that
    /// partition's, so that later ones fit, with one to spare.
    fn next_range(&self, key: &str, key_type: &str) -> String {
        let (wide, width, fits) = match key_type {
            "smallint" => ("numeric", "high - low", "g + width <= 32767"),
            "integer" => ("numeric", "high - low", "g + width <= 2147483647"),
            "bigint" => ("numeric", "high - low", "g + width <= 9223372036854775807"),
            "date" => ("timestamp", "age(high, low)", "true"),
            time => (time, "age(high, low)", "true"),
        };
        format!(
            r"with bounds as materialized (
                select regexp_match(translate(pg_get_expr(c.relpartbound, c.oid), '''', ''),
                                    'FROM \((.*)\) TO \((.*)\)$') as b
                from pg_inherits i join pg_class c on c.oid = i.inhrelid where i.inhparent = to_regclass($1)
              ), finite as materialized (
                select b[1]::{wide} as low, b[2]::{wide} as high from bounds
                where b[1] !~ 'VALUE|infinity' and not exists (select from bounds where b[2] ~ 'VALUE|infinity')
              ), newest as (select high, {width} as width from finite order by high desc limit 1),
              held as (select min(k) as least_key, max(k) as greatest_key
                       from (select t.{key}::{wide} as k from {relation} t limit {MOST_ROWS}) r)
              select high::{key_type}::text, (g + width)::{key_type}::text
              from newest, held,
                   lateral (select generate_series(high, greatest_key + width, width) as g limit 10000) steps
              where least_key >= high and g > greatest_key and {fits} order by g limit 1",
            relation = self.relation,
        )
    }
}
