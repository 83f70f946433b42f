//! Statements that save what a give-up changes, and put it back.
//!
//! A job is still as a give-up left it if that give-up's transaction wrote its row. Any later change, even another
//! give-up with the same values, comes from another transaction.

use super::saved::{SavedColumn, UndoPlan};
use crate::model::{JobAction, JobState};
use crate::queue::profile::{ActionCase, ActionSql, RowSource, UndoSql};
use crate::queue::sql::LibraryBuilder;
use crate::text::{quote_ident, quote_literal};

/// $1 the table, $2 names of its columns.
pub(super) const COLUMNS: &str = "\
select a.attname::text as name, format_type(a.atttypid, -1) as type_name, y.typcategory = 'D' as is_time
from pg_attribute a join pg_type y on y.oid = a.atttypid
where a.attrelid = to_regclass($1) and a.attname = any ($2) and not a.attisdropped
order by a.attnum limit 100";

/// Whether the transaction $1 was rolled back. The server refuses to look up one that it hasn't begun.
pub(super) const WAS_ROLLED_BACK: &str = "\
select case when $1::text::xid8 < pg_snapshot_xmax(pg_current_snapshot()) then pg_xact_status($1::text::xid8) end
       is not distinct from 'aborted'";

/// The jobs in $1, a JSON array of [`super::SavedJob`].
const SAVED: &str = "jsonb_array_elements($1::jsonb) with ordinality pgwake_saved(pgwake_job, pgwake_n)";

impl LibraryBuilder<'_> {
    /// The profile's own way back, unless its give-up only updates the job's row.
    fn moving_undo(&self) -> Option<&UndoSql> {
        self.l.undo.as_ref().filter(|_| self.l.give_up.set.is_none())
    }

    /// A text of a SQL_ASCII database may not be valid UTF-8, so it's saved in hexadecimal.
    fn to_saved(self, text: &str) -> String {
        match self.types.is_sql_ascii {
            true => format!("encode(convert_to({text}, 'SQL_ASCII'), 'hex')"),
            false => text.to_owned(),
        }
    }

    fn as_written(self, saved: &str) -> String {
        match self.types.is_sql_ascii {
            true => format!("convert_from(decode({saved}, 'hex'), 'SQL_ASCII')"),
            false => format!("({saved})"),
        }
    }

    /// The give-up of [`LibraryBuilder::change`], which also returns a [`super::SavedBatch`].
    pub(super) fn give_up_saving(&self, case: ActionCase, plan: &UndoPlan) -> String {
        let was = match self.moving_undo() {
            Some(undo) => undo.save.clone(),
            None => {
                let pairs: Vec<String> =
                    plan.columns.iter().map(|column| self.saved_pair(column)).collect();
                format!("json_build_object({})", pairs.join(", "))
            }
        };
        let id = self.l.case(case).id_after.as_deref().unwrap_or("t.pgwake_id");
        let batch = format!(
            ",\n       json_build_object('transaction', pg_current_xact_id()::text::int8, 'were_running', {were_running}, \
             'jobs', array(\n         \
             select json_build_object('id', {id}, 'is_due', t.pgwake_due > now() is not true, 'was', {was})\n         \
             from target t)) as saved",
            were_running = case == ActionCase::GiveUpRunning,
            id = self.to_saved(&format!("({id})::text")),
        );
        self.change(case, &batch)
    }

    fn saved_pair(&self, column: &SavedColumn) -> String {
        let name = quote_ident(&column.name);
        // As text, a time would depend on the session's DateStyle.
        let text = if column.is_time {
            format!("to_json(t.{name}) #>> '{{}}'")
        } else {
            format!("t.{name}::text")
        };
        format!("{}, {}", quote_literal(&column.name), self.to_saved(&text))
    }

    /// FROM and WHERE for the row of a saved job, if the transaction $2 has written it.
    fn given_up_row(&self) -> String {
        let table = RowSource::default();
        let undo = self.moving_undo();
        let source = undo.and(self.l.sources(JobState::Failed).first()).unwrap_or(&table);
        format!(
            "{from}\n    where {by_id} and {written}.xmin = $2::text::xid8::xid",
            from = self.from(source),
            by_id = self.by_id_in(source, &self.as_written("pgwake_saved.pgwake_job ->> 'id'")),
            written = undo.and_then(|undo| undo.locks.as_deref()).unwrap_or("t"),
        )
    }

    /// $1 saved jobs, $2 their transaction. Returns the numbers of those that are still as it left them, from 1.
    pub(super) fn restorable(&self) -> String {
        format!(
            "select pgwake_n from {SAVED}, lateral (\n    select from {} limit 1) pgwake_row",
            self.given_up_row()
        )
    }

    /// $1 and $2 as for [`LibraryBuilder::restorable`]. $4 to $8 and the three counts are those of
    /// [`LibraryBuilder::change`], and the numbers of the restored jobs follow. The audit has this as a retry.
    pub(super) fn restore(&self, plan: &UndoPlan) -> String {
        let mut action = ActionSql::default();
        let mut locked = "t".to_owned();
        if let Some(undo) = self.moving_undo() {
            action.with_list = Some(undo.with_list.clone());
            locked.extend(undo.locks.iter().map(|other| format!(", {other}")));
        } else {
            let items: Vec<String> = plan.columns.iter().map(|column| self.restoring(column)).collect();
            action.set = Some(items.join(",\n    "));
        }
        // An outcome keeps the wake-up from naming a job that isn't due.
        format!(
            "with target as materialized (\n  \
               select pgwake_row.*, pgwake_n, pgwake_job -> 'was' as pgwake_was,\n         \
                      case when pgwake_job -> 'is_due' = 'false' then 0 end as pgwake_outcome\n  \
               from {SAVED}, lateral (\n    select {columns}\n    from {row}\n    for update of {locked} skip locked) pgwake_row\n\
             ), {apply}{note}, {woke}\n\
             select (select count(*) from freed), (select count(*) from target), (select count(*) from woke),\n       \
                    array(select pgwake_n from target) as numbers\nwhere {path}",
            columns = self.target_columns(),
            row = self.given_up_row(),
            apply = self.apply(&action),
            note = self.note(ActionCase::Retry, &action),
            woke = self.wake_ups(JobAction::Retry),
            path = self.library_path(),
        )
    }

    /// A column that wasn't saved stays, as after a change of the profile.
    fn restoring(&self, column: &SavedColumn) -> String {
        let name = quote_ident(&column.name);
        let key = quote_literal(&column.name);
        let value = self.as_written(&format!("g.pgwake_was ->> {key}"));
        format!(
            "{name} = case when g.pgwake_was ? {key} then {value}::{} else t.{name} end",
            column.type_name
        )
    }
}
