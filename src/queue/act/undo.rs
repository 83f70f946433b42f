//! Saves what a give-up or a postponement changes, and puts it back.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio_postgres::Row;
use tokio_postgres::types::{Json, Type};

use super::failed_again::{Aim, Targets};
use super::given_up_rows::{Rows, parse_candidates, read_candidates};
use super::job_actions::{Change, Fate, Found, FoundJobs, by_case, case_of, read_counts};
use super::saved::{
    Candidate, Restorable, SavedBatch, SavedColumn, SavedJob, Saver, UndoColumns, UndoPlan, addresses,
};
use super::sql::Lookup;
use crate::model::{JobAction, ShownJob};
use crate::postgres::{Begun, Error, Fields, Param, Session, column, count_column};
use crate::queue::Queue;
use crate::queue::profile::ActionCase;
use crate::queue::sql::IdForm;
use crate::queue::statement::parameters::{SAVED_JOBS, VERSIONS};
use crate::queue::statement::{Named, Statement, required};
use crate::text::clean;

/// $1 the table.
const COLUMNS: &str = "\
select a.attname::text as name, format_type(a.atttypid, -1) as type_name, y.typcategory = 'D' as is_time,
       y.typname in ('timestamp', 'timestamptz') and a.atttypmod <> 0 as is_fine_time
from pg_attribute a join pg_type y on y.oid = a.atttypid
where a.attrelid = to_regclass($1) and a.attnum > 0 and not a.attisdropped
order by a.attnum limit 1600";

/// Whether the transaction $1 was rolled back. The server refuses to look up one that it hasn't begun.
const WAS_ROLLED_BACK: &str = "\
select case when $1::text::xid8 < pg_snapshot_xmax(pg_current_snapshot()) then pg_xact_status($1::text::xid8) end
       is not distinct from 'aborted'";

/// An id that's made of several columns may have no index, and then each job costs a pass over the table.
const SCANNED_AT_ONCE: usize = 100;

/// Number of jobs whose saved values one statement measures.
const MEASURED_AT_ONCE: usize = 5_000;

/// One table, whatever address leads to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TableIdentity {
    /// The server's system identifier, which its standbys share. `None` if the role may not read it.
    pub server: Option<String>,
    pub database: String,
    pub table: String,
}

impl Queue {
    /// Whether pgwake knows the way back from a give-up or a postponement.
    pub(crate) fn has_undo(&self, action: JobAction) -> bool {
        let library = &self.inner.library;
        library.action(action).set.is_some() || action == JobAction::GiveUp && library.undo.is_some()
    }

    /// When the library deletes the jobs that an undo needs.
    pub(crate) fn undo_deadline(&self) -> Option<String> {
        self.inner.library.deletes_given_up.as_deref().map(clean)
    }

    /// Why an undo has to come before the table is rewritten, as by pg_repack. `None` if it needn't.
    pub(crate) fn why_undo_needs_same_rows(&self, action: JobAction) -> Option<&'static str> {
        if self.has_no_key() {
            return Some("it has no key");
        }
        (!self.writes_time(ActionCase::of(action, None))).then_some("a give-up leaves no time in it")
    }

    /// Then a job's id is the address of its row.
    pub(crate) fn has_no_key(&self) -> bool {
        self.inner.description.id.form == IdForm::Address
    }

    fn writes_time(&self, case: ActionCase) -> bool {
        case == ActionCase::Postpone || self.inner.description.action(case).writes_time
    }

    pub(crate) async fn identity(&self, session: &Session) -> Result<TableIdentity, Error> {
        let sql = "select current_database()::text as database,
                          has_function_privilege('pg_control_system()', 'execute') as may_identify";
        let row = session.query_catalog_one(sql, &[]).await?;
        let mut server = None;
        if column(&row, "may_identify")? {
            let sql = "select system_identifier::text from pg_control_system()";
            match session.query_catalog_one(sql, &[]).await {
                Ok(row) => server = row.field(0)?,
                Err(e) if e.is_unsupported() => {}
                Err(e) => return Err(e),
            }
        }
        Ok(TableIdentity { server, database: column(&row, "database")?, table: self.profile().relation() })
    }

    /// `saved` are the columns of a file. Without them, it's the plan for a new give-up.
    pub(crate) async fn plan_undo(
        &self,
        session: &Session,
        action: JobAction,
        saved: Option<&UndoColumns>,
    ) -> Result<UndoPlan, Error> {
        let mut all = Vec::new();
        if self.inner.library.action(action).set.is_some() {
            for row in session.query_catalog(COLUMNS, &[(&self.profile().relation(), Type::TEXT)]).await? {
                all.push(SavedColumn {
                    name: column(&row, "name")?,
                    type_name: column(&row, "type_name")?,
                    is_time: column(&row, "is_time")?,
                    is_fine_time: column(&row, "is_fine_time")?,
                });
            }
        }
        let mut written = Vec::new();
        for case in ActionCase::ALL.into_iter().filter(|case| case.action() == action) {
            written.extend_from_slice(&self.inner.description.action(case).columns);
        }
        let columns = saved.cloned().unwrap_or_else(|| self.undo_columns(&all, &written));
        let named = |names: &[String]| -> Vec<SavedColumn> {
            names
                .iter()
                .filter_map(|name| all.iter().find(|column| column.name == *name).cloned())
                .collect()
        };
        written.sort_unstable();
        written.dedup();
        Ok(UndoPlan {
            action,
            // A give-up may have written other columns than it would today.
            written: if saved.is_some() { all.clone() } else { named(&written) },
            key: named(&columns.key),
            compared: named(&columns.compared),
        })
    }

    /// Fails if the server can't parse what a give-up saves, or its way back.
    pub(crate) async fn check_undo(&self, session: &Session) -> Result<(), Error> {
        if !self.has_undo(JobAction::GiveUp) || self.action_refusal(JobAction::GiveUp).is_some() {
            return Ok(());
        }
        let plan = self.plan_undo(session, JobAction::GiveUp, None).await?;
        let give_up = self.builder().change_saving(ActionCase::GiveUp, Aim::AsShown, &plan);
        for statement in give_up.into_iter().chain([self.builder().restore(&plan, &plan.written)]) {
            session.ensure_parses(statement.text(), &statement.type_names()).await?;
        }
        Ok(())
    }

    fn undo_columns(&self, all: &[SavedColumn], written: &[String]) -> UndoColumns {
        let read = &self.inner.description.columns;
        // A library's `by_id` knows its indexes. And an id may be worked out from a payload, which no file may hold.
        let is_plain_key = self.inner.description.id.form == IdForm::Key;
        let has_key_columns = self.profile().is_of_application() && is_plain_key;
        let mut columns = UndoColumns::default();
        for column in all {
            let is_key = read.of_id.contains(&column.name);
            if is_key && has_key_columns {
                columns.key.push(column.name.clone());
            }
            // A newer job may take the key.
            let is_result = read.of_result.contains(&column.name) || read.of_key.contains(&column.name);
            if is_key || is_result || written.contains(&column.name) || self.has_no_key() {
                columns.compared.push(column.name.clone());
            }
        }
        columns
    }

    /// How many bytes a give-up would save for each job, by its version. Small jobs are left out.
    pub(crate) async fn saved_bytes(
        &self,
        session: &Session,
        aim: Aim,
        plan: &UndoPlan,
        jobs: &[ShownJob],
    ) -> Result<HashMap<String, usize>, Error> {
        let mut bytes = HashMap::new();
        for jobs in by_case(JobAction::GiveUp, jobs).flat_map(|run| run.chunks(MEASURED_AT_ONCE)) {
            let Some(sql) = self.builder().saved_bytes(case_of(JobAction::GiveUp, jobs), aim, plan) else {
                continue;
            };
            for row in sql.rows_patiently(session, &Targets::of(jobs).values()).await? {
                bytes.insert(column(&row, "version")?, count_column(&row, "bytes")? as usize);
            }
        }
        Ok(bytes)
    }

    /// Changes a batch, looks at the rows as all triggers have left them, saves that, and only then commits.
    pub(super) async fn change_saving(
        &self,
        session: &Session,
        case: ActionCase,
        aim: Aim,
        values: &[Named<Param<'_>>],
        saver: Saver<'_>,
    ) -> Result<Row, Error> {
        let give_up = self.builder().change_saving(case, aim, saver.plan);
        let give_up = required(&give_up)?;
        let params = give_up.bind(values)?;
        // A job that was moved has no known place.
        let lookups: &[Lookup] =
            if self.case(case).set.is_some() { &[Lookup::Place, Lookup::Key] } else { &[Lookup::Key] };
        let reads = Vec::from_iter(
            lookups.iter().map(|lookup| self.builder().candidates_in_transaction(saver.plan, *lookup)),
        );
        let reads = Vec::from_iter(reads.iter().map(Statement::text));
        let Begun { transaction, mut changed, mut first_read } =
            session.begin_with(give_up.text(), &params, &reads).await?;
        let row = changed.pop().ok_or_else(|| Error::Value("the give-up returned no row".to_owned()))?;
        let Json::<SavedBatch>(mut batch) = column(&row, "saved")?;
        let is_only_a_date = |column: &SavedColumn| column.type_name == "date";
        batch.has_time = self.writes_time(case) && !saver.plan.written.iter().any(is_only_a_date);
        let is_committed = first_read.is_none();
        let mut found = Rows::of(&batch);
        for (lookup, read) in lookups.iter().zip(reads) {
            if found.is_complete() {
                break;
            }
            let rows = match first_read.take() {
                Some(rows) => parse_candidates(&rows),
                None if is_committed => self.candidates(session, saver.plan, *lookup, &batch.jobs).await,
                None => transaction.read(read).await.and_then(|rows| parse_candidates(&rows)),
            };
            found.add(rows.map_err(|e| transaction.after_change(e))?, 0, |row| row.is_given_up);
        }
        let kept_open = found.mark(&mut batch);
        if !batch.jobs.is_empty() {
            (saver.save)(&batch).map_err(|e| transaction.after_change(e))?;
        }
        transaction.commit().await?;
        *saver.jobs += batch.jobs.len() as u64;
        *saver.kept_open += kept_open;
        Ok(row)
    }

    async fn candidates(
        &self,
        session: &Session,
        plan: &UndoPlan,
        lookup: Lookup,
        jobs: &[SavedJob],
    ) -> Result<Vec<Candidate>, Error> {
        let candidates = self.builder().candidates(plan, lookup);
        read_candidates(&candidates.rows_patiently(session, &[SAVED_JOBS.is(&addresses(jobs))]).await?)
    }

    /// The jobs that are still as the give-up left them.
    pub(crate) async fn restorable<'a>(
        &self,
        session: &Session,
        plan: &UndoPlan,
        batch: &'a SavedBatch,
    ) -> Result<Vec<Restorable<'a>>, Error> {
        let mut found = Rows::of(batch);
        for lookup in [Lookup::Place, Lookup::Key] {
            let may_scan =
                lookup == Lookup::Key && plan.key.is_empty() && self.profile().is_of_application();
            let at_once = if may_scan { SCANNED_AT_ONCE } else { usize::MAX };
            for (at, jobs) in batch.jobs.chunks(at_once).enumerate() {
                if !found.is_complete() {
                    let rows = self.candidates(session, plan, lookup, jobs).await?;
                    found.add(rows, at * at_once, |row| batch.is_as_left(row));
                }
            }
        }
        let mut jobs = Vec::new();
        for (saved, row) in batch.jobs.iter().zip(found.of_jobs) {
            if let Some(Candidate { mark, version, .. }) = row {
                jobs.push(Restorable {
                    saved,
                    row: ShownJob {
                        id: clean(&saved.id),
                        place: mark.place,
                        version,
                        state: None,
                        traits: None,
                        new_due: None,
                    },
                });
            }
        }
        Ok(jobs)
    }

    /// Whether a batch was saved, and then never committed.
    pub(crate) async fn was_rolled_back(
        &self,
        session: &Session,
        batch: &SavedBatch,
    ) -> Result<bool, Error> {
        let transaction = batch.transaction.to_string();
        session.query_catalog_one(WAS_ROLLED_BACK, &[(&transaction, Type::TEXT)]).await?.field(0)
    }

    /// Restores some jobs of a batch in one transaction. Skips locked rows.
    pub(crate) async fn restore(
        &self,
        session: &Session,
        change: Change<'_>,
        plan: &UndoPlan,
        jobs: &[&Restorable<'_>],
    ) -> Result<FoundJobs, Error> {
        if jobs.is_empty() {
            return Ok(FoundJobs::default());
        }
        let mut saved = Vec::new();
        for Restorable { saved: job, row } in jobs {
            saved.push(
                json!({ "place": row.place, "version": row.version, "is_due": job.is_due, "was": job.was }),
            );
        }
        let (saved, no_versions) = (Json(saved), Vec::<String>::new());
        let mut values = self.values_of(&change, &"many");
        values.extend([SAVED_JOBS.is(&saved), VERSIONS.is(&no_versions)]);
        let mut columns = plan.written.clone();
        columns.retain(|column| jobs.iter().any(|job| job.saved.was.get(&column.name).is_some()));
        let restore = self.builder().restore(plan, &columns);
        let row = restore.row(session, &values).await?;
        let mut found = FoundJobs { changed: read_counts(&row)?, jobs: Vec::new() };
        for number in column::<Vec<i64>>(&row, "numbers")? {
            let version = jobs[number as usize - 1].row.version.clone();
            found.jobs.push(Found { version, fate: Fate::Changed { outcome: None } });
        }
        if found.jobs.len() < jobs.len() && self.limits_updates(session).await {
            for job in jobs {
                found.add_if_hidden(&job.row.version);
            }
        }
        Ok(found)
    }
}
