//! Statements that save what a give-up changes, find its rows again, and put it back.

use super::VERSION;
use super::change::OF_ACTIONS;
use crate::model::{JobAction, JobState};
use crate::queue::act::failed_again::Aim;
use crate::queue::act::saved::{SavedColumn, UndoPlan};
use crate::queue::profile::{ActionCase, ActionSql, RowSource, UndoSql};
use crate::queue::sql::{IdForm, LibraryBuilder};
use crate::queue::statement::parameters::SAVED_JOBS;
use crate::queue::statement::{Statement, fill};
use crate::text::{quote_ident, quote_literal};

/// Several rows may have one id, unless it's a real key.
const MOST_CANDIDATES: u32 = 100_000;

/// A thousand jobs that save no more than this many bytes each are a small batch.
const SMALL_JOB: u32 = 256;

/// In this setting, a give-up leaves the addresses of its jobs for the later statements of its transaction.
const HANDED_OVER: &str = "'pgwake.given_up'";

/// A way from a saved job to its row.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::queue::act) enum Lookup {
    Place,
    /// By the key's columns, or else by the id.
    Key,
}

/// The pieces of `undo/restore.sql` that depend on whether the give-up has moved the jobs, or updated them.
struct WayBack {
    action: ActionSql,
    locked: String,
    returning: String,
    /// The rows that count the changes, and those that have the numbers of the restored jobs.
    changed: &'static str,
    restored: &'static str,
}

impl WayBack {
    fn by_moving(undo: &UndoSql) -> Self {
        Self {
            action: ActionSql { with_list: Some(undo.with_list.clone()), ..ActionSql::default() },
            locked: undo.locks.as_ref().map_or_else(|| "t".to_owned(), |other| format!("t, {other}")),
            returning: String::new(),
            changed: "freed",
            restored: "target",
        }
    }
}

impl LibraryBuilder<'_> {
    /// The profile's own way back, unless its give-up only updates the job's row.
    fn moving_undo(&self, plan: &UndoPlan) -> Option<&UndoSql> {
        self.l.undo.as_ref().filter(|_| self.l.action(plan.action).set.is_none())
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

    /// What the way back needs of the row `t`, as JSON.
    fn saved_values(&self, plan: &UndoPlan) -> String {
        if let Some(undo) = self.moving_undo(plan) {
            return undo.save.clone();
        }
        let pair =
            |column: &SavedColumn| format!("{}, {}", quote_literal(&column.name), self.saved_value(column));
        format!("json_build_object({})", Vec::from_iter(plan.written.iter().map(pair)).join(", "))
    }

    pub(in crate::queue::act) fn saved_bytes(
        &self,
        case: ActionCase,
        aim: Aim,
        plan: &UndoPlan,
    ) -> Option<Statement> {
        let columns = format!("{}, {} as pgwake_version", self.target_columns(), self.version());
        let (shown_version, join) = match aim {
            Aim::AsShown => ("pgwake_version", ""),
            Aim::FailedAgain => ("pgwake_shown_version", " join pgwake_again using (pgwake_version)"),
        };
        Some(Statement::new(&fill!(
            "undo/saved_bytes.sql",
            found = self.found(case, aim, &columns, "")?,
            shown_version,
            was = self.saved_values(plan),
            join,
            small = SMALL_JOB
        )))
    }

    /// The give-up of [`LibraryBuilder::change`], which also returns what its undo needs.
    pub(in crate::queue::act) fn change_saving(
        &self,
        case: ActionCase,
        aim: Aim,
        plan: &UndoPlan,
    ) -> Option<Statement> {
        let id = self.l.case(case).id_after.as_deref().unwrap_or("t.pgwake_id");
        let id = self.to_saved(&format!("({id})::text"));
        // If the library moves the job, only its id leads to its new row.
        let mut address = format!("'id', {id}");
        let mut rows = "target t";
        let mut returning = String::new();
        if self.l.case(case).set.is_some() {
            let key: Vec<String> = plan.key.iter().map(|column| self.saved_value(column)).collect();
            // The mark has only the place, because a trigger may still change the row.
            returning = format!(
                ", g.pgwake_at as old_place, g.pgwake_part as old_part, json_build_array({}) as new_key,\n    \
                 json_build_object('table', t.tableoid::int8, 'place', t.ctid::text) as new_place",
                key.join(", ")
            );
            address += ", 'key', f.new_key, 'left', f.new_place";
            // The planner expects a row or two, and would compare each job with each. It can't do that in a full join.
            rows = "target t full join freed f on f.old_place = t.pgwake_at and f.old_part = t.pgwake_part\n  \
                    where f.old_place is not distinct from t.pgwake_at";
        }
        let saved = fill!(
            "undo/saved.sql",
            were_running = case == ActionCase::GiveUpRunning,
            address,
            was = self.saved_values(plan),
            rows,
            setting = HANDED_OVER
        );
        self.change(case, aim, &returning, &format!(",\n       {saved}"))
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
    fn given_up_source(&self, plan: &UndoPlan) -> RowSource {
        let moved_to = self.moving_undo(plan).and(self.l.sources(JobState::Failed).first());
        moved_to.cloned().unwrap_or_default()
    }

    /// The row that a give-up has written. It may be in a table beside the job's.
    fn written_row(&self, plan: &UndoPlan) -> &str {
        self.moving_undo(plan).and_then(|undo| undo.locks.as_deref()).unwrap_or("t")
    }

    fn given_up_version(&self, plan: &UndoPlan) -> String {
        format!("{VERSION} || ' ' || {}.xmin::text", self.written_row(plan))
    }

    /// Whether a job is in the state in which the change has left it. `None` if the profile has no state for such jobs.
    fn is_still_given_up(&self, plan: &UndoPlan) -> Option<String> {
        let mut conditions = Vec::new();
        let states = match plan.action {
            JobAction::Postpone => JobAction::Postpone.states(),
            _ => &[JobState::Failed, JobState::Cancelled],
        };
        for source in states.iter().flat_map(|state| self.l.sources(*state)) {
            if source.from == self.given_up_source(plan).from {
                conditions.push(self.is(source));
            }
        }
        (!conditions.is_empty()).then(|| format!("coalesce({}, false)", conditions.join(" or ")))
    }

    /// The hash of a `RowMark`. It doesn't depend on the session's time zone.
    fn values_hash(&self, plan: &UndoPlan) -> String {
        let mut values = Vec::new();
        for column in &plan.compared {
            let name = quote_ident(&column.name);
            values.push(if column.is_time { exactly(&format!("t.{name}")) } else { format!("t.{name}") });
        }
        if self.moving_undo(plan).is_some() {
            let error = self.l.job.error.as_deref().unwrap_or("null");
            let ended = self.ended(JobState::Failed);
            values.extend([self.id(), format!("({error})::text"), exactly(&ended)]);
        }
        format!("left(md5(row({})::text), 20)", values.join(", "))
    }

    pub(in crate::queue::act) fn candidates(&self, plan: &UndoPlan, lookup: Lookup) -> Statement {
        self.candidates_of(&SAVED_JOBS.to_string(), plan, lookup)
    }

    /// For the jobs that this transaction has given up. It has no parameters.
    pub(in crate::queue::act) fn candidates_in_transaction(
        &self,
        plan: &UndoPlan,
        lookup: Lookup,
    ) -> Statement {
        self.candidates_of(&format!("current_setting({HANDED_OVER})::jsonb"), plan, lookup)
    }

    fn candidates_of(&self, jobs: &str, plan: &UndoPlan, lookup: Lookup) -> Statement {
        // Without the fence, the planner may read a table whose key has no index once, instead of once for each job.
        let fence = if lookup == Lookup::Key && !plan.key.is_empty() { "" } else { " offset 0" };
        Statement::new(&fill!(
            "undo/candidates.sql",
            jobs,
            written_row = self.written_row(plan),
            values_hash = self.values_hash(plan),
            is_given_up = self.is_still_given_up(plan).unwrap_or_else(|| "true".to_owned()),
            version = self.given_up_version(plan),
            from = self.from(&self.given_up_source(plan)),
            is_job = self.is_saved_job(plan, lookup),
            fence,
            most = MOST_CANDIDATES
        ))
    }

    /// The condition that the row `t` may be that of `pgwake_job`.
    fn is_saved_job(&self, plan: &UndoPlan, lookup: Lookup) -> String {
        if lookup == Lookup::Place {
            return "t.ctid = (pgwake_job #>> '{left,place}')::tid and t.tableoid = (pgwake_job #>> '{left,table}')::oid"
                .to_owned();
        }
        let id = self.as_written("pgwake_job ->> 'id'");
        if self.description.id.form == IdForm::Address {
            // A file of format 1 has no other way to the row, and its ids are bare addresses.
            return format!("t.ctid = split_part({id}, '/', 1)::tid");
        }
        if plan.key.is_empty() {
            return self.by_id_in(&self.given_up_source(plan), id);
        }
        let mut conditions = Vec::new();
        for (at, column) in plan.key.iter().enumerate() {
            let value = self.as_written(&format!("pgwake_job -> 'key' ->> {at}"));
            conditions.push(format!("t.{} = {value}::{}", quote_ident(&column.name), column.type_name));
        }
        conditions.join(" and ")
    }

    pub(in crate::queue::act) fn restore(&self, plan: &UndoPlan, columns: &[SavedColumn]) -> Statement {
        let way = match self.moving_undo(plan) {
            Some(undo) => WayBack::by_moving(undo),
            None => self.way_back_by_update(plan, columns),
        };
        let audited_as =
            if plan.action == JobAction::Postpone { ActionCase::RunNow } else { ActionCase::Retry };
        let restore = fill!(
            "undo/restore.sql",
            columns = self.target_columns(),
            from = self.from(&self.given_up_source(plan)),
            version = self.given_up_version(plan),
            locked = way.locked,
            freed = self.apply(&way.action, &way.returning),
            noted = self.note(audited_as, &way.action),
            woke = self.wake_ups(JobAction::Retry),
            changed = way.changed,
            restored = way.restored,
            path = self.library_path()
        );
        let mut parameters = OF_ACTIONS;
        parameters[0] = SAVED_JOBS;
        Statement::numbered(&parameters, &restore)
    }

    fn way_back_by_update(&self, plan: &UndoPlan, columns: &[SavedColumn]) -> WayBack {
        let items: Vec<String> = columns.iter().map(|column| self.restoring(column)).collect();
        // A trigger may skip the update, or keep the state.
        let is_kept = match self.is_still_given_up(plan) {
            Some(condition) if plan.action == JobAction::GiveUp => condition,
            _ => "false".to_owned(),
        };
        WayBack {
            action: ActionSql { set: Some(items.join(",\n    ")), ..ActionSql::default() },
            locked: "t".to_owned(),
            returning: format!(", g.pgwake_n, {is_kept} as is_kept"),
            changed: "freed where not is_kept",
            restored: "freed where not is_kept",
        }
    }

    /// A column that wasn't saved for this job stays.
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
