//! The SET list of an update of an application's table.

use super::creation::records_creation;
use super::layout::Role;
use super::layout_sql::LayoutSql;
use super::shape::Column;
use super::writes::{Transition, Written};
use crate::model::JobState;
use crate::queue::statement::parameters::LEASE_S;
use crate::text::{clean, did_you_mean, quote_ident, quote_literal, replace_code};

struct Assignment<'a> {
    column: &'a Column,
    value: String,
}

/// The values that an action gives to columns.
pub(in crate::queue) struct Update<'a> {
    pub(super) table: LayoutSql<'a>,
    assignments: Vec<Assignment<'a>>,
    /// Columns that the profile says to leave alone.
    kept: Vec<&'a str>,
}

impl<'a> Update<'a> {
    pub(super) fn of(table: LayoutSql<'a>) -> Self {
        Self { table, assignments: Vec::new(), kept: Vec::new() }
    }

    /// Begins with what `[writes]` says, which so goes before all that follows from the roles.
    pub(super) fn at(table: LayoutSql<'a>, transition: Transition) -> Self {
        let mut update = Self::of(table);
        for (name, how) in table.layout.writes_of(transition) {
            let Some(column) = table.shape.column(name).filter(|column| table.is_writable(column)) else {
                continue;
            };
            match how {
                Written::Keep => update.kept.push(name),
                Written::Clear if table.layout.is(name, &[Role::Attempts]) => update.set(column, "0"),
                Written::Clear => update.set_if_known(column, column.no_mark()),
                Written::Now => update.set_if_known(column, table.mark_of(column)),
                Written::LeaseEnd => update.set_lease_end(column),
            }
        }
        update
    }

    pub(in crate::queue) fn columns(&self) -> impl Iterator<Item = &'a Column> {
        self.assignments.iter().map(|assignment| assignment.column)
    }

    /// Why one of its columns can't get its value.
    pub(super) fn why_unwritable(&self) -> Option<String> {
        if let Some(column) = self.columns().find(|column| column.is_generated) {
            let name = clean(&column.name);
            return Some(format!(
                "that would write {name}, which is a generated column; in the profile, name the columns that it's made from"
            ));
        }
        let mut with_values = self.assignments.iter().filter(|assignment| assignment.value != "null");
        with_values.find_map(|assignment| assignment.column.why_form_is_unknown())
    }

    fn set_if_known(&mut self, column: &'a Column, value: Option<impl Into<String>>) {
        if let Some(value) = value {
            self.set(column, value);
        }
    }

    /// The first value for a column counts. The time of creation is never written.
    pub(super) fn set(&mut self, column: &'a Column, value: impl Into<String>) {
        let is_set = self.assignments.iter().any(|known| known.column.name == column.name);
        if !is_set
            && !self.kept.contains(&column.name.as_str())
            && !records_creation(&column.name, self.table.layout.column(Role::CreatedAt))
        {
            self.assignments.push(Assignment { column, value: value.into() });
        }
    }

    /// Returns whether the state has a word.
    pub(super) fn write_word(&mut self, state: JobState) -> bool {
        let status = self.table.column(Role::Status);
        let (Some(status), Some(word)) = (status, self.table.layout.words(state).first()) else {
            return false;
        };
        self.set(status, quote_literal(word));
        true
    }

    pub(super) fn clear(&mut self, roles: &[Role]) {
        for role in roles {
            for column in self.table.columns(*role) {
                if *role == Role::LockedUntil {
                    self.end_lease(column);
                } else {
                    self.set_if_known(column, column.no_mark());
                }
            }
        }
        if roles.contains(&Role::LockedUntil) {
            for column in self.table.further_lease_ends() {
                self.end_lease(column);
            }
        }
    }

    /// A lease ends now if its end can't be null, or is also the due time.
    fn end_lease(&mut self, column: &'a Column) {
        if !self.table.is_due_time(column) {
            self.set_if_known(column, column.no_mark());
        }
        self.set_if_known(column, self.table.mark_of(column));
    }

    /// Returns whether there is such a column, and pgwake knows what to write into it.
    pub(super) fn mark(&mut self, role: Role) -> bool {
        let Some(column) = self.table.column(role) else { return false };
        let Some(value) = self.table.mark_of(column) else { return false };
        self.set(column, value);
        true
    }

    /// Does one update where the condition holds, and the other elsewhere.
    pub(super) fn either(condition: &str, then: &Self, otherwise: &Self) -> Self {
        let mut update = Self::of(then.table);
        for Assignment { column, .. } in then.assignments.iter().chain(&otherwise.assignments) {
            let one = then.value_of(column);
            let other = otherwise.value_of(column);
            if one == other {
                update.set(column, one);
            } else {
                update.set(column, format!("case when {condition} then {one} else {other} end"));
            }
        }
        update
    }

    pub(in crate::queue) fn value_of(&self, column: &Column) -> String {
        let assigned = self.assignments.iter().find(|known| known.column.name == column.name);
        assigned.map_or_else(|| column.sql(), |known| known.value.clone())
    }

    /// Takes the present from the statement, and not from the beginning of its transaction, except for `start`.
    pub(super) fn date_by_statement(&mut self, start: Option<&Column>) {
        for assignment in self.assignments.iter_mut().filter(|it| Some(it.column) != start) {
            assignment.value = replace_code(&assignment.value, "now()", "statement_timestamp()");
        }
    }

    /// The items of a SET list.
    pub(super) fn items(&self) -> Vec<String> {
        let item = |a: &Assignment<'_>| {
            format!("{} = {}", quote_ident(&a.column.name), a.column.to_stored(&a.value))
        };
        self.assignments.iter().map(item).collect()
    }

    pub(super) fn make_due(&mut self) {
        for column in self.table.due_columns() {
            if let Some(now) = self.table.time_to_write(column, "now()") {
                self.set(column, now);
            }
        }
    }

    /// Makes a job due, and keeps its place in line if it's due already.
    pub(super) fn make_due_in_place(&mut self) {
        for column in self.table.due_columns() {
            let (Some(now), Some(written)) =
                (self.table.now_in(column), self.table.time_to_write(column, "now()"))
            else {
                continue;
            };
            let due = column.sql();
            // Where new jobs get a due time by default, the application may never claim one that has none.
            let or_unset = if column.default.is_some() { " is not false" } else { "" };
            self.set(column, format!("case when ({due} > {now}){or_unset} then {written} else {due} end"));
        }
    }

    /// The subquery is evaluated once, instead of for each row.
    pub(super) fn set_lease_end(&mut self, column: &'a Column) {
        let end = self.table.time_ahead(column, &LEASE_S.to_string());
        self.set_if_known(column, end.map(|end| format!("(select {end})")));
    }

    /// Leaves a column alone, whatever its role would write.
    pub(super) fn keep(&mut self, column: &'a Column) {
        self.kept.push(&column.name);
    }
}

impl<'a> LayoutSql<'a> {
    /// The time in some seconds, as this column would store it.
    pub(super) fn time_ahead(self, column: &Column, seconds: &str) -> Option<String> {
        self.time_to_write(column, &format!("(now() + make_interval(secs => {seconds}))"))
    }

    /// The columns into which `[writes.claim]` puts the end of the lease.
    pub(super) fn further_lease_ends(self) -> impl Iterator<Item = &'a Column> {
        let ends = self.layout.writes_of(Transition::Claim).filter(|(_, how)| **how == Written::LeaseEnd);
        ends.filter_map(move |(name, _)| self.shape.column(name))
    }

    /// Whether `[writes]` may name this column. The others make a job what it is.
    pub(in crate::queue) fn is_writable(self, column: &Column) -> bool {
        !self.layout.is(&column.name, &[Role::Id, Role::Status])
            && !self.shape.key.contains(&column.name)
            && !records_creation(&column.name, self.layout.column(Role::CreatedAt))
    }

    /// What `[writes]` and `order` get wrong about the table.
    pub(in crate::queue) fn write_mistakes(self) -> Vec<String> {
        let lacks = |name: &str| {
            let nearest = did_you_mean(name, self.shape.columns.iter().map(|column| column.name.as_str()));
            format!("the table has no column {name}{nearest}")
        };
        let mut mistakes = Vec::new();
        for key in self.layout.sort_keys() {
            if self.shape.column(key.column).is_none() {
                mistakes.push(clean(&format!("order: {}", lacks(key.column))));
            }
        }
        for at in Transition::ALL {
            for (name, how) in self.layout.writes_of(at) {
                let why = match (self.shape.column(name), how) {
                    (None, _) => lacks(name),
                    (Some(column), _) if !self.is_writable(column) => {
                        format!("{name} is the key, the state or the time of creation; remove it")
                    }
                    (Some(column), Written::Clear) if column.no_mark().is_none() => {
                        format!("{name} can't be empty; remove it")
                    }
                    (Some(column), Written::Now) if self.mark_of(column).is_none() => no_clock(name),
                    (Some(column), Written::LeaseEnd) if self.now_in(column).is_none() => no_clock(name),
                    _ => continue,
                };
                mistakes.push(clean(&format!("writes.{}: {why}", at.key())));
            }
        }
        mistakes
    }
}

fn no_clock(column: &str) -> String {
    format!("{column} isn't known to hold times; give its zone or unit under [times]")
}
