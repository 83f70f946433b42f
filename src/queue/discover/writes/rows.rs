//! Reads the newest rows of each state, and what pgwake's updates would make of them. No text leaves the server.

use std::collections::BTreeMap;

use crate::model::JobState;
use crate::postgres::{Error, Session, column};
use crate::queue::discover::recognize::sampled_rows;
use crate::queue::profile::{Clock, Column, Kind, LayoutSql, Role, Transition, Update};
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::{HOLDER, LEASE_S, TOKEN};
use crate::text::{quote_ident, quote_literal};

const ROWS_PER_STATE: u32 = 100;
/// An index gives this many rows of a state, of which the newest count.
const FROM_INDEX: u32 = 2_000;
/// Done jobs are looked for among this many of the newest rows.
const SEARCHED_FOR_DONE: u32 = 300_000;

#[derive(Clone, Debug, Default)]
pub(super) struct Row {
    /// The columns that have a value. That's seconds from now for a time, the number for a count, and a hash for a name.
    values: BTreeMap<String, f64>,
    /// A hash of each column that could be a flag, also if it's null, 0 or false.
    flags: BTreeMap<String, i32>,
    /// The CHECK constraints that reject the row.
    pub rejected_by: Vec<String>,
}

impl Row {
    pub(super) fn get(&self, column: &Column) -> Option<f64> {
        self.values.get(&column.name).copied()
    }
}

/// The number of rows in which the column has a value.
pub(super) fn filled(rows: &[Row], column: &Column) -> usize {
    rows.iter().filter(|row| row.get(column).is_some()).count()
}

/// False without rows.
pub(super) fn all_have(rows: &[Row], column: &Column) -> bool {
    !rows.is_empty() && filled(rows, column) == rows.len()
}

/// The hash of the value that all these rows have, in a column that could be a flag.
pub(super) fn common_value(rows: &[Row], column: &Column) -> Option<i32> {
    let first = rows.first()?.flags.get(&column.name)?;
    rows.iter().all(|row| row.flags.get(&column.name) == Some(first)).then_some(*first)
}

#[derive(Debug, Default)]
pub(super) struct Rows {
    theirs: BTreeMap<JobState, Vec<Row>>,
    ours: BTreeMap<Transition, Vec<Row>>,
    /// Why some rows weren't read.
    pub trouble: Option<Error>,
}

impl Rows {
    /// The application's rows. `Ready` includes those that aren't due yet.
    pub(super) fn theirs(&self, state: JobState) -> &[Row] {
        self.theirs.get(&state).map_or(&[], Vec::as_slice)
    }

    /// The rows as pgwake would leave them.
    pub(super) fn ours(&self, at: Transition) -> &[Row] {
        self.ours.get(&at).map_or(&[], Vec::as_slice)
    }

    /// Fails only if the session is lost. After any other error, the remaining states stay without rows.
    pub(super) async fn read(
        session: &Session,
        table: LayoutSql<'_>,
        wanted: &[Transition],
    ) -> Result<Self, Error> {
        let mut rows = Self::default();
        match rows.read_all(session, table, wanted).await {
            Err(e) if e.is_session_lost() => return Err(e),
            outcome => rows.trouble = outcome.err(),
        }
        Ok(rows)
    }

    async fn read_all(
        &mut self,
        session: &Session,
        table: LayoutSql<'_>,
        wanted: &[Transition],
    ) -> Result<(), Error> {
        let states = [JobState::Running, JobState::Ready, JobState::Done, JobState::Failed];
        let selects = states.map(|state| newest(table, state));
        self.theirs.extend(states.into_iter().zip(measure(session, table, &selects).await?));
        // A cast to a domain would run the domain's checks.
        let mut shape = table.shape.clone();
        for column in &mut shape.columns {
            column.type_name.clone_from(&column.traits.plain_type);
        }
        let table = LayoutSql { shape: &shape, ..table };
        let kept = kept_in(table, self.theirs(JobState::Done));
        let claimed = after(table, &table.claiming(), &newest(table, JobState::Ready));
        let (mut transitions, mut selects) = (Vec::new(), Vec::new());
        for at in wanted {
            let sql = match at {
                Transition::Claim => claimed.clone(),
                Transition::Done => after(table, &table.finishing(&kept), &claimed),
                Transition::Failed => after(table, &table.giving_up(&kept, "'error'::text"), &claimed),
                // Later, it will release the jobs of its own worker.
                Transition::Release if self.theirs(JobState::Running).is_empty() => {
                    after(table, &table.releasing(), &claimed)
                }
                Transition::Release => after(table, &table.releasing(), &newest(table, JobState::Running)),
                Transition::Retry => match table.retrying() {
                    Ok(retry) => after(table, &retry.update, &newest(table, JobState::Failed)),
                    Err(_) => continue,
                },
                Transition::GiveUp => match table.stopping() {
                    Some(stop) => after(table, &stop.update, &newest(table, JobState::Ready)),
                    None => continue,
                },
            };
            transitions.push(*at);
            selects.push(sql);
        }
        if !selects.is_empty() {
            self.ours.extend(transitions.into_iter().zip(measure(session, table, &selects).await?));
        }
        Ok(())
    }
}

/// The columns of a lease that the application leaves in done jobs. Empty if those can't be read.
pub(in crate::queue) async fn read_kept(
    session: &Session,
    table: LayoutSql<'_>,
) -> Result<Vec<Role>, Error> {
    match measure(session, table, &[newest(table, JobState::Done)]).await {
        Err(e) if e.is_session_lost() => Err(e),
        done => Ok(kept_in(table, &done.unwrap_or_default().concat())),
    }
}

fn kept_in(table: LayoutSql<'_>, done: &[Row]) -> Vec<Role> {
    let mut kept = vec![Role::LockedBy, Role::LockedAt];
    kept.retain(|role| table.column(*role).is_some_and(|column| filled(done, column) > 0));
    kept
}

/// Older rows may be from before the table had all its columns.
fn newest(table: LayoutSql<'_>, state: JobState) -> String {
    let is_in = table.is_in(state);
    let relation = table.shape.relation();
    let source = match (state, serial_key(table)) {
        // Most rows are done, so this ends early.
        (JobState::Done, Some(key)) => format!(
            "select * from (select * from {relation} t order by {} desc limit {SEARCHED_FOR_DONE}) t where {is_in} limit {FROM_INDEX}",
            key.sql()
        ),
        (JobState::Done, None) => sampled_rows(table.shape),
        _ if has_index(table, state) => {
            format!("select * from {relation} t where {is_in} limit {FROM_INDEX}")
        }
        _ => "select * from pgwake_not_done".to_owned(),
    };
    let age = [Role::CreatedAt, Role::RunAt, Role::Id].into_iter().find_map(|role| table.column(role));
    let order = age.map_or_else(String::new, |age| format!(" order by {} desc nulls last", age.sql()));
    format!("select * from ({source}) t where {is_in}{order} limit {ROWS_PER_STATE}")
}

fn serial_key(table: LayoutSql<'_>) -> Option<&Column> {
    let [key] = table.shape.key.as_slice() else { return None };
    table.shape.column(key).filter(|key| key.traits.is_serial)
}

fn has_index(table: LayoutSql<'_>, state: JobState) -> bool {
    let is_listed =
        |word: &String| table.shape.predicates.iter().any(|sql| sql.contains(&quote_literal(word)));
    table.column(Role::Status).is_some_and(|status| status.traits.leads_index)
        || table.layout.has_all_words(state) && table.layout.words(state).iter().all(is_listed)
}

/// Selects what an update would make of some rows.
fn after(table: LayoutSql<'_>, update: &Update<'_>, rows: &str) -> String {
    let mut items = Vec::new();
    for column in &table.shape.columns {
        if update.columns().any(|written| written.name == column.name) {
            items.push(format!(
                "({})::{} as {}",
                column.to_stored(&update.value_of(column)),
                column.type_name,
                quote_ident(&column.name)
            ));
        } else {
            items.push(column.stored_sql());
        }
    }
    format!("select {} from ({rows}) t, (select false as expired) d", items.join(", "))
}

/// Reads the rows of each select. They share one pass over the table.
async fn measure(
    session: &Session,
    table: LayoutSql<'_>,
    selects: &[String],
) -> Result<Vec<Vec<Row>>, Error> {
    let shape = table.shape;
    let values: Vec<String> = shape.columns.iter().map(|column| value(table, column)).collect();
    let flags: Vec<String> = shape.columns.iter().map(|column| flag(table, column)).collect();
    let rejects: Vec<String> =
        shape.rules.iter().map(|rule| format!("({}) is false", rule.condition)).collect();
    let (values, flags, rejects) = (values.join(", "), flags.join(", "), rejects.join(", "));
    let mut parts = Vec::new();
    for (at, rows) in selects.iter().enumerate() {
        parts.push(format!(
            "select {at} as part, array[{values}]::float8[] as measures, array[{flags}]::int4[] as flags, \
             array[{rejects}]::bool[] as rejects\nfrom ({rows}) t"
        ));
    }
    let not_done = [JobState::Ready, JobState::Running, JobState::Failed].map(|state| table.is_in(state));
    let sql = format!(
        "with pgwake_not_done as (select * from ({}) t where {})\n{}",
        sampled_rows(shape),
        not_done.join(" or "),
        parts.join("\nunion all\n")
    );
    let of_claim = [
        HOLDER.is(&"host:1:name"),
        LEASE_S.is(&120.0_f64),
        TOKEN.is(&"00000000-0000-4000-8000-000000000000"),
    ];
    let mut all = vec![Vec::new(); selects.len()];
    for found in Statement::new(&sql).rows(session, &of_claim).await? {
        let mut row = Row::default();
        for (column, value) in shape.columns.iter().zip(column::<Vec<Option<f64>>>(&found, "measures")?) {
            row.values.extend(value.map(|value| (column.name.clone(), value)));
        }
        for (column, hash) in shape.columns.iter().zip(column::<Vec<Option<i32>>>(&found, "flags")?) {
            row.flags.extend(hash.map(|hash| (column.name.clone(), hash)));
        }
        for (rule, rejects) in shape.rules.iter().zip(column::<Vec<bool>>(&found, "rejects")?) {
            if rejects {
                row.rejected_by.push(rule.name.clone());
            }
        }
        all[column::<i32>(&found, "part")? as usize].push(row);
    }
    Ok(all)
}

fn value(table: LayoutSql<'_>, column: &Column) -> String {
    let sql = column.sql();
    let value = match (table.now_in(column), table.clock(column), column.kind) {
        (Some(now), Clock::Epoch(units), _) => format!("({sql}::float8 - {now}) / {units}"),
        (Some(now), ..) => {
            format!("date_part('epoch', {sql}::timestamptz) - date_part('epoch', {now}::timestamptz)")
        }
        (.., Kind::Integer) => format!("{sql}::float8"),
        (.., Kind::Uuid) => format!("uuid_hash({sql})"),
        _ if ["text", "varchar"].contains(&column.base_type.as_str()) => {
            format!("hashtext(substr({sql}, 1, 100))")
        }
        _ => "0".to_owned(),
    };
    format!("case when {} then {value} end", column.marks(true))
}

fn flag(table: LayoutSql<'_>, column: &Column) -> String {
    let is_plain =
        matches!(column.kind, Kind::Bool | Kind::Integer | Kind::Number | Kind::Text | Kind::Enum)
            || ["bit", "char"].contains(&column.base_type.as_str());
    if !is_plain || table.layout.uses(&column.name) {
        return "null".to_owned();
    }
    // Unlike a cast, concat runs no function of the type's owner.
    match column.base_type.as_str() {
        "text" | "varchar" => format!("hashtext(concat(substr({}, 1, 100)))", column.stored_sql()),
        _ => format!("hashtext(concat({}))", column.stored_sql()),
    }
}
