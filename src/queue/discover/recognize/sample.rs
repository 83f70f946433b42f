//! A bounded sample of a table's rows. The server groups them, so that no payload or other content is sent.

use std::collections::{BTreeMap, BTreeSet};

use tokio_postgres::Row;

use super::memory::Memory;
use super::names::{may_hold_times_in, may_take_rows_out, records_change};
use super::state_table::read_names;
use crate::model::Trouble;
use crate::postgres::{Error, Fields, Session};
use crate::queue::profile::{Column, Kind, Layout, Role, Shape};

/// A table with up to this many rows is sampled whole, because a few waiting jobs may lie anywhere in it.
const WHOLE: u32 = 300_000;
/// Rows from the start of a larger table, and as many of its newest ones.
const PART: u32 = 10_000;
const MAX_GROUPS: u32 = 1_000;
const MAX_ATTEMPTS: i64 = 100;
const MAX_TIMES: usize = 16;

/// The server's time, and the zone of this session.
#[derive(Clone, Debug, Default)]
pub(in crate::queue) struct ServerTime {
    /// Seconds since 1970.
    pub now: f64,
    pub zone: String,
    /// Seconds east of UTC.
    pub offset: f64,
}

impl ServerTime {
    pub(in crate::queue) async fn read(session: &Session) -> Result<Self, Error> {
        let sql =
            "select date_part('epoch', now()), current_setting('TimeZone'), date_part('timezone', now())";
        let row = session.query_catalog_one(sql, &[]).await?;
        Ok(Self { now: row.field(0)?, zone: row.field(1)?, offset: row.field(2)? })
    }
}

/// Rows that have the same state word, marks and number of attempts.
#[derive(Clone, Debug, Default)]
pub(super) struct Group {
    pub rows: i64,
    pub word: Option<String>,
    /// The columns that are true, or have a value.
    pub marks: BTreeSet<String>,
    pub are_attempts_used_up: bool,
    /// Whether their due time is after their last change.
    pub is_due_again: bool,
    /// Whether they were changed after their creation. `None` if the table's times can't say.
    pub is_updated: Option<bool>,
    /// Up to [`MAX_ATTEMPTS`].
    pub attempts: i64,
    /// The largest value of each time column. A time without a zone is read as UTC.
    pub latest: BTreeMap<String, f64>,
    pub earliest: BTreeMap<String, f64>,
    /// The fewest seconds between the creation of a row and each of its other times without a zone.
    pub least_lag: BTreeMap<String, f64>,
}

impl Group {
    pub(super) fn has(&self, layout: &Layout, role: Role) -> bool {
        layout.column(role).is_some_and(|name| self.marks.contains(name))
    }

    pub(super) fn has_any(&self, layout: &Layout, roles: &[Role]) -> bool {
        roles.iter().any(|role| self.has(layout, *role))
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Sample {
    pub time: ServerTime,
    pub groups: Vec<Group>,
    /// False if the table was locked, or too slow to read.
    pub is_read: bool,
    /// The words for the values of the state column, where another table lists them.
    pub names: BTreeMap<String, String>,
    pub memory: Memory,
}

impl Sample {
    /// Fails if the table may not be read.
    pub(super) async fn read(session: &Session, shape: &Shape, layout: &Layout) -> Result<Self, Error> {
        let time = ServerTime::read(session).await?;
        let wanted = Wanted::new(shape, layout);
        let names = match layout.column(Role::Status).and_then(|name| shape.column(name)) {
            Some(status) => read_names(session, status).await?,
            None => BTreeMap::new(),
        };
        match session.query(&wanted.statement(shape, layout), &[]).await {
            Ok(rows) => {
                let groups = rows.iter().map(|row| wanted.group(row)).collect::<Result<_, _>>()?;
                Ok(Self { time, groups, is_read: true, names, memory: Memory::default() })
            }
            Err(e)
                if !e.is_session_lost() && matches!(e.trouble(), Trouble::Locked | Trouble::TimedOut) =>
            {
                Ok(Self { time, names, ..Self::default() })
            }
            Err(e) => Err(e),
        }
    }

    /// What the application calls this value of the state column.
    pub(super) fn name_of<'a>(&'a self, value: &'a str) -> &'a str {
        self.names.get(value).map_or(value, String::as_str)
    }

    pub(super) fn names_of(&self, values: &[String]) -> Vec<String> {
        values.iter().map(|value| self.name_of(value).to_owned()).collect()
    }

    pub(super) fn latest(&self, column: &str) -> Option<f64> {
        latest_of(self.groups.iter(), column)
    }

    /// The words of the state column, each with its number of rows.
    pub(super) fn words(&self) -> BTreeMap<&str, i64> {
        let mut words = BTreeMap::new();
        for group in &self.groups {
            group.word.iter().for_each(|word| *words.entry(word.as_str()).or_default() += group.rows);
        }
        words
    }
}

pub(super) fn latest_of<'a>(groups: impl Iterator<Item = &'a Group>, column: &str) -> Option<f64> {
    groups.filter_map(|group| group.latest.get(column).copied()).reduce(f64::max)
}

/// The columns that the sample looks at.
struct Wanted<'a> {
    marks: Vec<&'a Column>,
    times: Vec<&'a Column>,
}

impl<'a> Wanted<'a> {
    fn new(shape: &'a Shape, layout: &Layout) -> Self {
        let has_role = |column: &Column, wanted: &dyn Fn(Role) -> bool| {
            layout.roles().any(|(role, name)| name == column.name && wanted(role))
        };
        let is_time = |c: &&Column| {
            may_hold_times_in(layout, c)
                || (c.kind.is_number() || c.kind == Kind::Date) && has_role(c, &|role: Role| role.is_time())
        };
        let mut times: Vec<&Column> = shape.columns.iter().filter(is_time).collect();
        times.sort_by_key(|column| !has_role(column, &|_| true));
        times.truncate(MAX_TIMES);
        let marks_rows = |role: Role| {
            role.is_marker() || matches!(role, Role::LockedBy | Role::LeaseToken | Role::LastError)
        };
        let is_mark = |c: &&Column| {
            has_role(c, &marks_rows) || may_take_rows_out(c) || times.contains(c) && c.no_mark().is_some()
        };
        Self { marks: shape.columns.iter().filter(is_mark).collect(), times }
    }

    fn statement(&self, shape: &Shape, layout: &Layout) -> String {
        let column = |role| shape.column(layout.column(role)?);
        let number = |role| column(role).filter(|c| c.kind == Kind::Integer).map(Column::sql);
        let word = column(Role::Status)
            .map_or("null::text".to_owned(), |c| format!("left({}::text, 64)", c.sql()));
        let used_up = number(Role::Attempts).zip(number(Role::MaxAttempts));
        let used_up =
            used_up.map_or("false".to_owned(), |(made, most)| format!("{made} >= nullif({most}, 0)"));
        let flags = [used_up, due_again(shape, layout)]
            .into_iter()
            .chain(self.marks.iter().map(|column| column.marks(true)));
        let flags: Vec<String> = flags.map(|flag| format!("({flag}) is true")).collect();
        let created = column(Role::CreatedAt).filter(|created| created.kind == Kind::Timestamp);
        let extreme = |function: &str| {
            let of = |column: &&Column| match column.kind {
                Kind::Integer | Kind::Number => format!("{function}({})::float8", column.sql()),
                _ => format!("date_part('epoch', {function}({}))", column.sql()),
            };
            self.times.iter().map(of).collect::<Vec<_>>().join(", ")
        };
        let lags = self.times.iter().map(|column| match created {
            Some(created) if column.kind == Kind::Timestamp && created != *column => {
                format!("min(date_part('epoch', {}) - date_part('epoch', {}))", column.sql(), created.sql())
            }
            _ => "null".to_owned(),
        });
        format!(
            "select count(*), {word}, array[{flags}], least({attempts}, {MAX_ATTEMPTS})::int8,\n       \
             array[{latest}]::float8[], array[{lags}]::float8[], array[{earliest}]::float8[], {is_updated}\n\
             from ({rows}) t\ngroup by 2, 3, 4, 8\norder by 1 desc limit {MAX_GROUPS}",
            flags = flags.join(", "),
            attempts = number(Role::Attempts).map_or("0".to_owned(), |made| format!("coalesce({made}, 0)")),
            latest = extreme("max"),
            earliest = extreme("min"),
            is_updated = is_updated(shape, layout),
            lags = lags.collect::<Vec<_>>().join(", "),
            rows = sampled_rows(shape),
        )
    }

    fn group(&self, row: &Row) -> Result<Group, Error> {
        let flags: Vec<bool> = row.field(2)?;
        let by_time = |at| {
            let values = self.times.iter().zip(row.field::<Vec<Option<f64>>>(at)?);
            let values = values.filter_map(|(column, value)| Some((column.name.clone(), value?)));
            Ok::<_, Error>(values.filter(|(_, value)| !value.is_nan()).collect())
        };
        let marks = self.marks.iter().zip(flags.iter().skip(2)).filter(|(_, is_set)| **is_set);
        Ok(Group {
            rows: row.field(0)?,
            word: row.text(1)?,
            marks: marks.map(|(column, _)| column.name.clone()).collect(),
            are_attempts_used_up: flags.first() == Some(&true),
            is_due_again: flags.get(1) == Some(&true),
            attempts: row.field::<Option<i64>>(3)?.unwrap_or(0),
            latest: by_time(4)?,
            least_lag: by_time(5)?,
            earliest: by_time(6)?,
            is_updated: row.field(7)?,
        })
    }
}

/// The condition that a row was changed after its creation. In whole seconds, a quick job would look unchanged.
pub(super) fn is_updated(shape: &Shape, layout: &Layout) -> String {
    let fine_time = |role| {
        shape.column(layout.column(role)?).filter(|c| c.kind.is_time() && !(0..3).contains(&c.precision))
    };
    match (fine_time(Role::CreatedAt), fine_time(Role::UpdatedAt)) {
        // An application may read its clock once for each column.
        (Some(created), Some(updated)) if created.kind == updated.kind => {
            format!("date_part('epoch', {}) - date_part('epoch', {}) > 0.002", updated.sql(), created.sql())
        }
        _ => "null::bool".to_owned(),
    }
}

/// The condition that a row became due after its last change. Only times of one kind can be compared.
fn due_again(shape: &Shape, layout: &Layout) -> String {
    let mut conditions = vec!["false".to_owned()];
    for due in layout.all(Role::RunAt).iter().filter_map(|name| shape.column(name)) {
        let changes = shape.columns.iter().filter(|c| *c != due && c.kind == due.kind && records_change(c));
        let changes: Vec<String> = changes.map(Column::sql).collect();
        if !changes.is_empty() {
            conditions.push(format!("{} > greatest({})", due.sql(), changes.join(", ")));
        }
    }
    conditions.join(" or ")
}

/// A select of the whole table, or of both ends of a large one.
pub(in crate::queue) fn sampled_rows(shape: &Shape) -> String {
    let relation = shape.relation();
    if shape.rows <= f64::from(WHOLE) {
        return format!("select * from {relation} limit {WHOLE}");
    }
    let first = format!("(select * from {relation} limit {PART})");
    match shape.key.first().and_then(|name| shape.column(name)) {
        Some(key) => format!(
            "{first} union all (select * from {relation} t order by {} desc limit {PART})",
            key.sql()
        ),
        None => first,
    }
}
