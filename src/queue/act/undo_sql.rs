//! Statements that save what a give-up changes, find its rows again, and put it back.

use super::saved::{SavedColumn, UndoPlan};
use super::sql::VERSION;
use crate::model::{JobAction, JobState};
use crate::queue::profile::{ActionCase, ActionSql, RowSource, UndoSql};
use crate::queue::sql::LibraryBuilder;
use crate::text::{quote_ident, quote_literal};

/// $1 the table.
pub(super) const COLUMNS: &str = "\
select a.attname::text as name, format_type(a.atttypid, -1) as type_name, y.typcategory = 'D' as is_time,
       y.typname in ('timestamp', 'timestamptz') and a.atttypmod <> 0 as is_fine_time
from pg_attribute a join pg_type y on y.oid = a.atttypid
where a.attrelid = to_regclass($1) and a.attnum > 0 and not a.attisdropped
order by a.attnum limit 1600";

/// Whether the transaction $1 was rolled back. The server refuses to look up one that it hasn't begun.
pub(super) const WAS_ROLLED_BACK: &str = "\
select case when $1::text::xid8 < pg_snapshot_xmax(pg_current_snapshot()) then pg_xact_status($1::text::xid8) end
       is not distinct from 'aborted'";

/// The jobs in $1, a JSON array of [`super::SavedJob`].
const SAVED: &str = "jsonb_array_elements($1::jsonb) with ordinality pgwake_saved(pgwake_job, pgwake_n)";

/// Several rows may have one id, unless it's a real key.
const MOST_CANDIDATES: u32 = 10_000;

/// A way from a saved job to its row.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Lookup {
    Place,
    /// By the key's columns, or else by the id.
    Key,
}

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

    /// The give-up of [`LibraryBuilder::change`], which also returns a [`super::SavedBatch`]. Its marks have only places.
    pub(super) fn give_up_saving(&self, case: ActionCase, plan: &UndoPlan) -> String {
        let was = match self.moving_undo() {
            Some(undo) => undo.save.clone(),
            None => {
                let pair = |column: &SavedColumn| {
                    format!("{}, {}", quote_literal(&column.name), self.saved_value(column))
                };
                format!("json_build_object({})", Vec::from_iter(plan.written.iter().map(pair)).join(", "))
            }
        };
        let (mut returning, mut after, mut join) = (String::new(), "", "");
        if self.l.case(case).set.is_some() {
            let key: Vec<String> = plan.key.iter().map(|column| self.saved_value(column)).collect();
            returning = format!(
                ", g.pgwake_at as old_place, g.pgwake_part as old_part, json_build_array({}) as new_key,\n    \
                 json_build_object('table', t.tableoid::int8, 'place', t.ctid::text) as new_place",
                key.join(", ")
            );
            after = ", 'key', f.new_key, 'left', f.new_place";
            join = " join freed f on f.old_place = t.pgwake_at and f.old_part = t.pgwake_part";
        }
        let id = self.l.case(case).id_after.as_deref().unwrap_or("t.pgwake_id");
        let batch = format!(
            ",\n       json_build_object('transaction', pg_current_xact_id()::text::int8, 'were_running', {were_running}, \
             'jobs', array(\n         \
             select json_build_object('id', {id}, 'is_due', t.pgwake_due > now() is not true, 'was', {was}{after})\n         \
             from target t{join})) as saved",
            were_running = case == ActionCase::GiveUpRunning,
            id = self.to_saved(&format!("({id})::text")),
        );
        self.change(case, &returning, &batch)
    }

    fn saved_value(&self, column: &SavedColumn) -> String {
        let name = quote_ident(&column.name);
        // As text, a time would depend on the session's DateStyle.
        let text = if column.is_time {
            format!("to_json(t.{name}) #>> '{{}}'")
        } else {
            format!("t.{name}::text")
        };
        self.to_saved(&text)
    }

    /// Where given-up jobs are.
    fn given_up_source(&self) -> RowSource {
        let moved_to = self.moving_undo().and(self.l.sources(JobState::Failed).first());
        moved_to.cloned().unwrap_or_default()
    }

    /// The row that a give-up has written. It may be in a table beside the job's.
    fn written_row(&self) -> &str {
        self.moving_undo().and_then(|undo| undo.locks.as_deref()).unwrap_or("t")
    }

    fn given_up_version(&self) -> String {
        format!("{VERSION} || ' ' || {}.xmin::text", self.written_row())
    }

    /// `None` if the profile has no state for such jobs.
    fn is_still_given_up(&self) -> Option<String> {
        let mut conditions = Vec::new();
        for source in
            [JobState::Failed, JobState::Cancelled].iter().flat_map(|state| self.l.sources(*state))
        {
            if source.from == self.given_up_source().from {
                conditions.push(self.is(source));
            }
        }
        (!conditions.is_empty()).then(|| format!("coalesce({}, false)", conditions.join(" or ")))
    }

    /// The hash of a [`super::saved::RowMark`]. It doesn't depend on the session's time zone.
    fn values_hash(&self, plan: &UndoPlan) -> String {
        let mut values = Vec::new();
        for column in &plan.compared {
            let name = quote_ident(&column.name);
            values.push(if column.is_time { exactly(&format!("t.{name}")) } else { format!("t.{name}") });
        }
        if self.moving_undo().is_some() {
            let error = self.l.job.error.as_deref().unwrap_or("null");
            let ended = self.ended(JobState::Failed);
            values.extend([self.id(), format!("({error})::text"), exactly(&ended)]);
        }
        format!("left(md5(row({})::text), 20)", values.join(", "))
    }

    /// $1 saved jobs. Returns a [`super::saved::Candidate`] for each row that may be one of them.
    pub(super) fn candidates(&self, plan: &UndoPlan, lookup: Lookup) -> String {
        let source = self.given_up_source();
        let mut is_job = Vec::new();
        if lookup == Lookup::Place {
            is_job.push("t.ctid = (pgwake_job #>> '{left,place}')::tid".to_owned());
            is_job.push("t.tableoid = (pgwake_job #>> '{left,table}')::oid".to_owned());
        } else if plan.key.is_empty() {
            is_job.push(self.by_id_in(&source, &self.as_written("pgwake_job ->> 'id'")));
        } else {
            for (at, column) in plan.key.iter().enumerate() {
                let value = self.as_written(&format!("pgwake_job -> 'key' ->> {at}"));
                is_job.push(format!("t.{} = {value}::{}", quote_ident(&column.name), column.type_name));
            }
        }
        // Without the fence, the planner may read a table whose key has no index once, instead of once for each job.
        let fence = if lookup == Lookup::Key && !plan.key.is_empty() { "" } else { " offset 0" };
        format!(
            "select pgwake_n, pgwake_row.* from {SAVED}, lateral (\n  \
               select t.tableoid as part, t.ctid::text as place, {written}.xmin::text::oid as written_by, {values} as hash,\n         \
                      {is_given_up} as is_given_up, {version} as version\n  \
               from {from}\n  where {is_job}{fence}\n) pgwake_row limit {MOST_CANDIDATES}",
            written = self.written_row(),
            values = self.values_hash(plan),
            is_given_up = self.is_still_given_up().unwrap_or_else(|| "true".to_owned()),
            version = self.given_up_version(),
            from = self.from(&source),
            is_job = is_job.join(" and "),
        )
    }

    /// $1 saved jobs, each with the `place` and `version` of its row. $4 to $8 and the three counts are those of
    /// [`LibraryBuilder::change`], and the numbers of the restored jobs follow. The audit has this as a retry.
    pub(super) fn restore(&self, plan: &UndoPlan) -> String {
        let mut action = ActionSql::default();
        let mut locked = "t".to_owned();
        let (mut returning, mut changed, mut restored) = (String::new(), "freed", "target");
        if let Some(undo) = self.moving_undo() {
            action.with_list = Some(undo.with_list.clone());
            locked.extend(undo.locks.iter().map(|other| format!(", {other}")));
        } else {
            let items: Vec<String> = plan.written.iter().map(|column| self.restoring(column)).collect();
            action.set = Some(items.join(",\n    "));
            // A trigger may skip the update, or keep the state.
            let is_kept = self.is_still_given_up().unwrap_or_else(|| "false".to_owned());
            returning = format!(", g.pgwake_n, {is_kept} as is_kept");
            changed = "freed where not is_kept";
            restored = changed;
        }
        // An outcome keeps the wake-up from naming a job that isn't due.
        format!(
            "with target as materialized (\n  \
               select pgwake_row.*, pgwake_n, pgwake_job -> 'was' as pgwake_was,\n         \
                      case when pgwake_job -> 'is_due' = 'false' then 0 end as pgwake_outcome\n  \
               from {SAVED}, lateral (\n    select {columns}\n    from {from}\n    \
                 where t.ctid = (pgwake_job ->> 'place')::tid and {version} = pgwake_job ->> 'version'\n    \
                 for update of {locked} skip locked) pgwake_row\n\
             ), {apply}{note}, {woke}\n\
             select (select count(*) from {changed}), (select count(*) from target), (select count(*) from woke),\n       \
                    array(select pgwake_n from {restored}) as numbers\nwhere {path}",
            columns = self.target_columns(),
            from = self.from(&self.given_up_source()),
            version = self.given_up_version(),
            apply = self.apply(&action, &returning),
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

/// A time as bytes, which no setting changes.
fn exactly(time: &str) -> String {
    format!("encode(float8send(date_part('epoch', {time})), 'hex')")
}
