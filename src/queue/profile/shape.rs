//! What the catalog says about a table: columns, types, defaults, constraints, indexes and triggers.

use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio_postgres::Row;
use tokio_postgres::types::{Json, Type};

use super::stored_form::Stored;
use super::vocabulary::is_flag_name;
use crate::postgres::{Error, Fields, Param, Session, fill};
use crate::text::{qualified, quote_ident};

pub(in crate::queue) const COLUMNS: &str = include_str!("shape_columns.sql");
const DETAILS: &str = include_str!("shape_details.sql");

/// $1 the table's name in SQL syntax. A name without a schema means `public`, or else the only table of that name.
const BY_NAME: &str = "\
from pg_class c join pg_namespace n on n.oid = c.relnamespace
where c.relkind in ('r', 'p', 'f', 'v') and c.oid = (
  -- to_regclass would fail for a role that may not use the schema.
  select coalesce((
    select o.oid from pg_class o join pg_namespace s on s.oid = o.relnamespace
    where o.relname = p.parts[p.count]::name and s.nspname = coalesce(p.parts[p.count - 1], 'public')::name
      and (p.count < 3 or p.parts[:p.count - 2] = array[current_database()::text])), (
    select min(o.oid) from pg_class o
    where p.count = 1 and o.relname in (p.parts[1], $1) and o.relkind in ('r', 'p', 'f', 'v') having count(*) = 1))
  from (select parse_ident($1), cardinality(parse_ident($1))) p(parts, count))";

/// The tables whose names and columns sound most like a queue. $1 and $2 are patterns for those, $3 is the limit.
const LIKELY: &str = "\
from (select oid, max(points) as points from (
  select c.oid, count(*) + case when c.relname ~* $1 then 3 else 0 end as points
  from pg_attribute a join pg_class c on c.oid = a.attrelid
  where a.attname = any (array(
          select attname from (select distinct attname from pg_attribute where attrelid >= 16384 offset 0) names
          where attname ~* $2))
    and a.attnum > 0 and not a.attisdropped and c.oid >= 16384
    and c.relkind in ('r', 'p') and not c.relispartition and c.relpersistence <> 't'
    and c.relnamespace is distinct from to_regnamespace('pgwake')::oid
  group by c.oid, c.relname
  union all
  select c.oid, 3 from pg_class c
  where c.oid >= 16384 and c.relkind in ('r', 'p') and not c.relispartition and c.relpersistence <> 't'
    and c.relnamespace is distinct from to_regnamespace('pgwake')::oid and c.relname ~* '(queues?|outbox(es)?|jobs?|tasks?)$'
) found group by oid order by 2 desc, oid limit $3) likely
join pg_class c on c.oid = likely.oid join pg_namespace n on n.oid = c.relnamespace
order by likely.points desc, n.nspname, c.relname";

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub(crate) struct Shape {
    pub schema: String,
    pub table: String,
    /// An estimate.
    pub rows: f64,
    pub may_read: bool,
    /// Whether the server's statistics count a deleted row.
    pub has_deletes: bool,
    /// By the same statistics.
    pub updates: i64,
    /// The primary key, or else the smallest unique one.
    pub key: Vec<String>,
    /// Whether Prisma or Rails manages the schema. Both write times in UTC.
    pub is_from_utc_framework: bool,
    pub columns: Vec<Column>,
    /// The conditions of partial indexes.
    pub predicates: Vec<String>,
    pub indexes: Vec<Index>,
    /// Whether other tables inherit from it. Its unique indexes don't cover their rows.
    pub has_children: bool,
    pub cascades: Vec<Cascade>,
    pub code: Vec<Code>,
    /// The CHECK constraints that call no function, so that it's safe to evaluate them.
    pub rules: Vec<Check>,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
pub(crate) struct Check {
    pub name: String,
    pub condition: String,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
pub(crate) struct Index {
    /// An expression has an empty name.
    pub columns: Vec<String>,
    pub is_unique: bool,
    pub predicate: Option<String>,
}

/// A foreign key by which a delete also deletes rows of `table`.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub(crate) struct Cascade {
    pub name: String,
    pub table: String,
}

/// A function or rule that may run when a row is added.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub(crate) struct Code {
    pub text: String,
    /// The definition of its trigger.
    pub call: String,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub(crate) struct Column {
    pub name: String,
    /// Without a length, so that it can be used in a cast.
    pub type_name: String,
    /// The catalog's name of the type, such as `varchar`. For a domain, that of its base type.
    pub base_type: String,
    pub kind: Kind,
    /// The type's modifier, such as the digits after the seconds of a time. -1 if the table doesn't say.
    pub precision: i32,
    pub not_null: bool,
    pub is_generated: bool,
    pub default: Option<String>,
    pub comment: Option<String>,
    /// All values that an enum or a CHECK allows. Empty if any value may occur.
    pub labels: Vec<String>,
    checks: Vec<String>,
    /// The most common values by the statistics, for columns that are named like a state.
    pub common: Vec<String>,
    /// For columns that are named like a state, if this role may read the other table.
    pub refers_to: Option<ForeignKey>,
    pub traits: Traits,
    #[serde(skip)]
    pub stored: Stored,
}

/// What matters only for writing a column.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
pub(crate) struct Traits {
    /// A type for casts that isn't a domain, whose checks may call functions.
    pub plain_type: String,
    pub is_foreign_key: bool,
    /// Whether a sequence numbers it.
    pub is_serial: bool,
    pub leads_index: bool,
    pub is_indexed_descending: bool,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
pub(crate) struct ForeignKey {
    /// Quoted for SQL.
    pub relation: String,
    pub key: String,
    /// The first columns that hold text.
    pub texts: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Kind {
    Text,
    Enum,
    Integer,
    Number,
    Bool,
    Date,
    /// A time without a zone.
    Timestamp,
    Timestamptz,
    Uuid,
    /// JSON or bytes.
    Data,
    #[default]
    Other,
}

impl Kind {
    pub(crate) fn is_time(self) -> bool {
        matches!(self, Self::Timestamp | Self::Timestamptz)
    }

    pub(crate) fn is_number(self) -> bool {
        matches!(self, Self::Integer | Self::Number)
    }
}

impl Shape {
    /// Reads a table whose name is written as in SQL. `None`: there's no such table.
    pub(crate) async fn find(session: &Session, name: &str) -> Result<Option<Self>, Error> {
        let Some(mut shape) = Self::read_outline(session, name).await? else { return Ok(None) };
        shape.add_details(session).await?;
        Ok(Some(shape))
    }

    /// Reads a table whose schema is known, in one round trip.
    pub(crate) async fn of_table(
        session: &Session,
        schema: &str,
        table: &str,
    ) -> Result<Option<Self>, Error> {
        let relation = qualified(schema, table);
        let (outline, details) = tokio::try_join!(
            Self::read_outline(session, &relation),
            Self::read_details(session, &relation)
        )?;
        let Some(mut shape) = outline else { return Ok(None) };
        shape.set_details(details);
        Ok(Some(shape))
    }

    async fn read_outline(session: &Session, name: &str) -> Result<Option<Self>, Error> {
        let rows = session.query_catalog(&select_outlines(BY_NAME), &[(&name, Type::TEXT)]).await?;
        rows.first().map(read_json).transpose()
    }

    /// Lists tables without their details, by two regular expressions for the names of tables and columns.
    pub(in crate::queue) async fn list_likely(
        session: &Session,
        tables: &str,
        columns: &str,
        limit: i64,
    ) -> Result<Vec<Self>, Error> {
        let params: [Param<'_>; 3] = [(&tables, Type::TEXT), (&columns, Type::TEXT), (&limit, Type::INT8)];
        let rows = session.query_catalog(&select_outlines(LIKELY), &params).await?;
        rows.iter().map(read_json).collect()
    }

    /// Adds defaults, constraints, indexes and triggers. They stay unknown if the table is locked.
    pub(in crate::queue) async fn add_details(&mut self, session: &Session) -> Result<(), Error> {
        self.set_details(Self::read_details(session, &self.relation()).await?);
        Ok(())
    }

    async fn read_details(session: &Session, relation: &str) -> Result<Option<Self>, Error> {
        let rows = match session.query_catalog(DETAILS, &[(&relation, Type::TEXT)]).await {
            Err(e) if e.is_session_lost() => return Err(e),
            rows => rows.unwrap_or_default(),
        };
        rows.first().map(read_json).transpose()
    }

    fn set_details(&mut self, details: Option<Self>) {
        let Some(details) = details else { return };
        for more in details.columns {
            let Some(column) = self.columns.iter_mut().find(|c| c.name == more.name) else { continue };
            if column.labels.is_empty() {
                column.labels = more.checks.iter().find_map(|sql| allowed_values(sql)).unwrap_or_default();
            }
            (column.default, column.comment, column.common) = (more.default, more.comment, more.common);
            column.refers_to = more.refers_to;
            column.traits = more.traits;
        }
        (self.predicates, self.code) = (details.predicates, details.code);
        self.rules = details.rules;
        self.indexes = details.indexes;
        self.has_children = details.has_children;
        self.cascades = details.cascades;
    }

    pub(crate) fn relation(&self) -> String {
        qualified(&self.schema, &self.table)
    }

    pub(crate) fn column(&self, name: &str) -> Option<&Column> {
        self.columns.iter().find(|column| column.name == name)
    }
}

impl Column {
    /// The column of the row `t`, in SQL.
    pub(crate) fn stored_sql(&self) -> String {
        format!("t.{}", quote_ident(&self.name))
    }

    pub(crate) fn takes_any_word(&self) -> bool {
        self.kind == Kind::Text && self.labels.is_empty()
    }

    /// The `n` of `varchar(n)` or `char(n)`. The catalog adds 4 to it.
    pub(crate) fn max_length(&self) -> Option<i32> {
        (self.kind == Kind::Text && self.precision > 4).then(|| self.precision - 4)
    }

    /// The default, if it's a constant.
    pub(crate) fn default_value(&self) -> Option<String> {
        let sql = self.default.as_deref()?.trim_start_matches('(');
        if sql.starts_with('\'') {
            return literals(sql).into_iter().next();
        }
        let value = sql.split([')', ':']).next()?;
        (value.parse::<i64>().is_ok() || value.parse::<bool>().is_ok()).then(|| value.to_owned())
    }

    /// Whether it's a number that's named like a boolean, such as `processed`.
    pub(crate) fn is_number_flag(&self) -> bool {
        self.kind.is_number() && is_flag_name(&self.name)
    }

    /// Whether it says yes or no in words, such as 'Y' and 'N'.
    pub(crate) fn is_word_flag(&self) -> bool {
        let is_no = |word: String| ["n", "no", "f", "false"].contains(&word.to_lowercase().as_str());
        let is_short = self.max_length() == Some(1) || self.labels.len() == 2;
        let has_default = self.default_value().is_some_and(|word| !word.is_empty());
        matches!(self.kind, Kind::Text | Kind::Enum)
            && (self.default_value().is_some_and(is_no)
                || is_flag_name(&self.name) && (is_short || has_default))
    }

    /// The condition that this column marks a row: it's true, or has a value. A number that can't be null uses 0 for none.
    pub(crate) fn marks(&self, is_set: bool) -> String {
        let sql = self.stored_sql();
        if self.is_time_as_text() {
            return match (is_set, self.not_null) {
                (true, _) => format!("{sql} <> ''"),
                (false, true) => format!("{sql} = ''"),
                (false, false) => format!("({sql} is null or {sql} = '')"),
            };
        }
        if self.is_number_flag() || self.kind.is_number() && !self.not_null && self.starts_at_zero() {
            return match (is_set, self.not_null) {
                (true, _) => format!("{sql} <> 0"),
                (false, true) => format!("{sql} = 0"),
                (false, false) => format!("({sql} is null or {sql} = 0)"),
            };
        }
        match (self.kind, self.not_null, is_set) {
            (Kind::Bool, _, true) => sql,
            (Kind::Bool, true, false) => format!("not {sql}"),
            (Kind::Bool, false, false) => format!("{sql} is not true"),
            (Kind::Integer | Kind::Number, true, _) => {
                format!("{sql} {} 0", if is_set { ">" } else { "<=" })
            }
            (Kind::Text, true, _) => format!("{sql} {} ''", if is_set { "<>" } else { "=" }),
            (_, _, true) => format!("{sql} is not null"),
            (_, _, false) => format!("{sql} is null"),
        }
    }

    pub(crate) fn starts_at_zero(&self) -> bool {
        self.default_value().as_deref() == Some("0")
    }

    /// The value that takes the mark away. `None` if the column has no such value.
    pub(crate) fn no_mark(&self) -> Option<&'static str> {
        match (self.kind, self.not_null) {
            (Kind::Bool, _) => Some("false"),
            _ if self.is_time_as_text() && self.default_value().is_some_and(|text| text.is_empty()) => {
                Some("null")
            }
            (Kind::Integer | Kind::Number, _) if self.starts_at_zero() => Some("0"),
            (_, false) => Some("null"),
            (Kind::Integer | Kind::Number, true) => Some("0"),
            (Kind::Text, true) => Some("''"),
            _ => None,
        }
    }
}

fn select_outlines(from: &str) -> String {
    fill!("shape.sql", columns = COLUMNS, from)
}

fn read_json<T: DeserializeOwned>(row: &Row) -> Result<T, Error> {
    row.field::<Json<T>>(0).map(|Json(value)| value)
}

/// The values of a CHECK that lists them, such as `status in ('new', 'done')`.
fn allowed_values(check: &str) -> Option<Vec<String>> {
    let is_list = check.contains("= ANY") || check.contains(" = '");
    if !is_list || check.contains("<>") || check.contains("NOT ") {
        return None;
    }
    let words = literals(check);
    if !words.is_empty() {
        return Some(words);
    }
    let numbers = check.split_once("ARRAY[")?.1.split_once(']')?.0.split(',');
    numbers.map(|number| number.trim().parse::<i64>().ok().map(|n| n.to_string())).collect()
}

/// The string constants in a piece of SQL.
pub(in crate::queue) fn literals(sql: &str) -> Vec<String> {
    let mut found: Vec<String> = Vec::new();
    let mut pieces = sql.split('\'').skip(1);
    let mut is_continued = false;
    while let (Some(inside), Some(outside)) = (pieces.next(), pieces.next()) {
        match found.last_mut().filter(|_| is_continued) {
            Some(last) => *last += &format!("'{inside}"),
            None => found.push(inside.to_owned()),
        }
        // Two quotes in a row stand for one.
        is_continued = outside.is_empty();
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_gives_its_values_only_if_it_lists_them() {
        let values = |check| allowed_values(check).map(|all| all.join("|"));
        let words = "CHECK ((status = ANY (ARRAY['new'::text, 'it''s done'::text])))";
        assert_eq!(values(words).as_deref(), Some("new|it's done"));
        assert_eq!(values("CHECK ((state = ANY (ARRAY[0, 1, 2])))").as_deref(), Some("0|1|2"));
        assert_eq!(values("CHECK ((status <> ''::text))"), None);
        assert_eq!(values("CHECK ((state >= 0))"), None);
    }
}
