//! Checks of the sequences behind a queue's ids: ids that run out, and a sequence that's behind its table.

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::or_pass;
use super::owner::Owner;
use crate::model::Check;
use crate::postgres::{Error, Fields, Session};
use crate::queue::Queue;
use crate::text::{clean, counted, quote_literal};

const CHECK: &str = "ids";
/// Warn when less than this share of the ids is left.
const FEW_LEFT: f64 = 0.25;
/// Fail when less than this share of the ids is left.
const NEARLY_NONE_LEFT: f64 = 0.01;

const COUNTERS: &str = include_str!("ids.sql");

/// An integer column that gets its values from a sequence.
struct Counter {
    table: String,
    column: String,
    sequence: String,
    /// Whether the column is in the queue's own table, and not in one that refers to it.
    is_own: bool,
    min: i64,
    max: i64,
    increment: i64,
    cycles: bool,
    may_select: bool,
    may_use: bool,
    /// Whether this role can find the column's largest value without reading a large table.
    is_searchable: bool,
    /// The column itself, and the foreign keys that refer to it.
    stores: Vec<Store>,
}

/// A column that has to hold a sequence's values.
#[derive(serde::Deserialize)]
struct Store {
    table: String,
    column: String,
    max: i64,
    /// Whether a partition key, view, trigger or policy uses the column, so that its type can't simply be changed.
    is_pinned: bool,
}

/// How far a sequence and its column have got.
struct Position {
    /// The last value that the sequence handed out. `None` if this role can't tell.
    last: Option<i64>,
    /// The smallest value in the column that's above `last`.
    next_taken: Option<i64>,
    largest: Option<i64>,
}

pub(super) async fn ids(session: &Session, queue: &Queue) -> Result<Vec<Check>, Error> {
    let rows = session.query(COUNTERS, &[(&queue.profile().relation(), Type::TEXT)]).await?;
    let mut out = Vec::new();
    for row in &rows {
        let counter = Counter::read(row)?;
        let position = counter.position(session).await?;
        out.extend(counter.running_out(&position, Owner::of(queue)));
        out.extend(counter.behind(&position));
        if counter.is_own && !counter.may_use {
            let text = format!("not fully checked: this role may not read {}", clean(&counter.sequence));
            out.push(Check::unknown(CHECK, text));
        }
    }
    Ok(or_pass(out, CHECK, if rows.is_empty() { "don't come from a sequence" } else { "enough are left" }))
}

impl Counter {
    fn read(row: &Row) -> Result<Self, Error> {
        Ok(Self {
            table: row.field(0)?,
            column: row.field(1)?,
            sequence: row.field(2)?,
            is_own: row.field(3)?,
            min: row.field(4)?,
            max: row.field(5)?,
            increment: row.field(6)?,
            cycles: row.field(7)?,
            may_select: row.field(8)?,
            may_use: row.field(9)?,
            is_searchable: row.field(10)?,
            stores: serde_json::from_str(row.field(11)?).map_err(|e| Error::Value(e.to_string()))?,
        })
    }

    /// Reads both in one statement. Its snapshot is older than the sequence's value, so a new job can't seem ahead.
    async fn position(&self, session: &Session) -> Result<Position, Error> {
        let Self { table, column, sequence, .. } = self;
        let last = if self.may_select {
            format!(
                "select last_value - (not is_called and last_value > {})::int from {sequence}",
                -i64::MAX
            )
        } else if self.may_use {
            format!("select pg_sequence_last_value({})", quote_literal(sequence))
        } else {
            "select null::int8".to_owned()
        };
        let find = |condition: &str, order: &str| match self.is_searchable {
            true => format!(
                "(select t.{column}::int8 from {table} t where t.{column} {condition} \
                 order by t.{column} {order} limit 1)"
            ),
            false => "null::int8".to_owned(),
        };
        let (next_taken, largest) = (find("> s.last", "asc"), find("is not null", "desc"));
        let sql =
            format!("with s(last) as materialized ({last}) select s.last, {next_taken}, {largest} from s");
        let row = session.query_one(&sql, &[]).await?;
        Ok(Position { last: row.field(0)?, next_taken: row.field(1)?, largest: row.field(2)? })
    }

    fn running_out(&self, position: &Position, owner: Owner<'_>) -> Option<Check> {
        let narrowest = self.stores.iter().min_by_key(|store| store.max)?;
        // A sequence that counts down is mirrored.
        let sign = i128::from(self.increment.signum());
        let (first, end) = if sign > 0 { (self.min, self.max) } else { (self.max, self.min) };
        let (first, end) = (i128::from(first) * sign, i128::from(end) * sign);
        let is_column_first = i128::from(narrowest.max) <= end;
        if self.cycles && i128::from(narrowest.max) >= end {
            return None;
        }
        let limit = end.min(narrowest.max.into());
        let reached = i128::from(position.last.or(position.largest.filter(|_| sign > 0))?) * sign;
        let stop = position.next_taken.filter(|_| self.was_restarted_below_zero(position));
        let room = (stop.map_or(limit, |taken| i128::from(taken) - 1) - reached).max(0);
        let share = room as f64 / (limit - first.max(0)).max(1) as f64;
        if share >= FEW_LEFT {
            return None;
        }
        let left = u64::try_from(room / i128::from(self.increment).abs()).unwrap_or(u64::MAX);
        let cause = match stop {
            Some(taken) => format!("it then reaches {taken}, which is taken"),
            None if is_column_first => {
                format!("{}.{} holds at most {limit}", narrowest.table, narrowest.column)
            }
            None => format!("it ends at {}", limit * sign),
        };
        let (sequence, left) = (&self.sequence, counted(left, "id"));
        let text =
            clean(&format!("the sequence {sequence} has {left} left, and {cause}: then inserts fail"));
        let check =
            if share < NEARLY_NONE_LEFT { Check::fail(CHECK, text) } else { Check::warn(CHECK, text) };
        if let Owner::Library(library) = owner {
            return Some(check.advice(format!(
                "look for a migration of {library} that allows more ids; a change by hand can break its code"
            )));
        }
        Some(self.with_more_room(check, stop.and(position.largest)))
    }

    /// Adds the way to get more ids. `past` is an id that the sequence has to skip, too.
    fn with_more_room(&self, check: Check, past: Option<i64>) -> Check {
        let narrow: Vec<&Store> = self.stores.iter().filter(|store| store.max < i64::MAX).collect();
        if let Some(Store { table, column, .. }) = narrow.iter().find(|store| store.is_pinned) {
            return check.advice(format!(
                "make {table}.{column} and the sequence bigint; a partition key, view, trigger or policy uses \
                 the column, and has to be made again"
            ));
        }
        let widen = |Store { table, column, .. }: &&Store| {
            format!("alter table {table} alter column {column} type bigint;")
        };
        let mut sql: Vec<String> = narrow.iter().map(widen).collect();
        let (end, bound) = if self.increment > 0 { (self.max, "maxvalue") } else { (self.min, "minvalue") };
        if end.unsigned_abs() < i64::MAX.unsigned_abs() {
            sql.push(format!("alter sequence {} as bigint no {bound};", self.sequence));
        }
        sql.extend(past.map(|_| self.skip_taken_ids()));
        let advice = match (sql.is_empty(), narrow.is_empty()) {
            (true, _) => "restart the sequence at ids that aren't in use",
            (false, true) => "raise the sequence's limit",
            (false, false) => {
                "make the ids bigint, which locks and rewrites the table; delete old jobs first"
            }
        };
        check.advice(advice).sql_all(sql)
    }

    /// Whether somebody gained time by going on with the negative ids.
    fn was_restarted_below_zero(&self, position: &Position) -> bool {
        self.increment > 0 && position.last.is_some_and(|last| last < 0) && position.next_taken >= Some(0)
    }

    fn behind(&self, position: &Position) -> Option<Check> {
        if self.increment < 0 || self.cycles || self.was_restarted_below_zero(position) {
            return None;
        }
        let (last, taken, largest) = (position.last?, position.next_taken?, position.largest?);
        let text = format!(
            "the sequence {} is at {last}, behind {}, which has ids up to {largest}: from {taken} on, new rows \
             get ids that are taken",
            clean(&self.sequence),
            clean(&self.table),
        );
        let advice =
            "move it past the largest id; a restore or logical replication leaves a sequence behind";
        Some(Check::fail(CHECK, text).advice(advice).sql(self.skip_taken_ids()))
    }

    /// A statement that moves the sequence past the largest id, and never back.
    fn skip_taken_ids(&self) -> String {
        let (sequence, Self { table, column, .. }) = (quote_literal(&self.sequence), self);
        format!(
            "select setval({sequence}, greatest((select max({column}) from {table}), nextval({sequence})));"
        )
    }
}
