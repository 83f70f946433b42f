//! Saves what a give-up changes, and puts it back.

use serde::{Deserialize, Serialize};
use tokio_postgres::Row;
use tokio_postgres::types::{Json, Type};

use super::job_actions::{Change, Fate, Found, FoundJobs, read_counts};
use super::saved::{SavedBatch, SavedColumn, SavedJob, Saver, UndoPlan};
use super::undo_sql::{COLUMNS, WAS_ROLLED_BACK};
use crate::model::JobAction;
use crate::postgres::{Error, Fields, Param, Session, column};
use crate::queue::profile::ActionCase;
use crate::queue::{Queue, used_params};
use crate::text::{assigned_columns, clean};

/// One table, whatever address leads to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TableIdentity {
    /// The server's system identifier, which its standbys share. `None` if the role may not read it.
    pub server: Option<String>,
    pub database: String,
    pub table: String,
}

impl Queue {
    /// Whether pgwake knows the way back from a give-up.
    pub(crate) fn has_undo(&self) -> bool {
        let library = &self.inner.library;
        library.give_up.set.is_some() || library.undo.is_some()
    }

    /// When the library deletes the jobs that an undo needs.
    pub(crate) fn undo_deadline(&self) -> Option<String> {
        self.inner.library.deletes_given_up.as_deref().map(clean)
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

    pub(crate) async fn plan_undo(&self, session: &Session) -> Result<UndoPlan, Error> {
        let mut names = Vec::new();
        for case in ActionCase::ALL.into_iter().filter(|case| case.action() == JobAction::GiveUp) {
            names.extend(assigned_columns(self.case(case).set.as_deref().unwrap_or_default()));
        }
        let table = self.profile().relation();
        let mut columns = Vec::new();
        for row in
            session.query_catalog(COLUMNS, &[(&table, Type::TEXT), (&names, Type::TEXT_ARRAY)]).await?
        {
            columns.push(SavedColumn {
                name: column(&row, "name")?,
                type_name: column(&row, "type_name")?,
                is_time: column(&row, "is_time")?,
            });
        }
        Ok(UndoPlan { columns })
    }

    pub(super) async fn give_up_saving(
        &self,
        session: &Session,
        case: ActionCase,
        params: &[Param<'_>],
        saver: Saver<'_>,
    ) -> Result<Row, Error> {
        let sql = self.builder().give_up_saving(case, saver.plan);
        let save = |row: &Row| {
            let Json::<SavedBatch>(batch) = column(row, "saved")?;
            if batch.jobs.is_empty() { Ok(()) } else { (saver.save)(&batch) }
        };
        session.query_then_commit(&sql, used_params(&sql, params), save).await
    }

    /// The jobs that are still as the give-up left them. `None` if this batch was never committed.
    pub(crate) async fn restorable<'a>(
        &self,
        session: &Session,
        batch: &'a SavedBatch,
    ) -> Result<Option<Vec<&'a SavedJob>>, Error> {
        let transaction = batch.transaction.to_string();
        let params: [Param<'_>; 2] = [(&Json(&batch.jobs), Type::JSONB), (&transaction, Type::TEXT)];
        let mut jobs = Vec::new();
        for row in session.query_patiently(&self.builder().restorable(), &params).await? {
            jobs.push(&batch.jobs[column::<i64>(&row, "pgwake_n")? as usize - 1]);
        }
        if jobs.is_empty() && session.query_catalog_one(WAS_ROLLED_BACK, &params[1..]).await?.field(0)? {
            return Ok(None);
        }
        Ok(Some(jobs))
    }

    /// Restores some jobs of a batch in one transaction. Skips locked rows.
    pub(crate) async fn restore(
        &self,
        session: &Session,
        change: Change<'_>,
        plan: &UndoPlan,
        batch: &SavedBatch,
        jobs: &[&SavedJob],
    ) -> Result<FoundJobs, Error> {
        let sql = self.builder().restore(plan);
        let transaction = batch.transaction.to_string();
        let name = self.name();
        let params: [Param<'_>; 8] = [
            (&Json(jobs), Type::JSONB),
            (&transaction, Type::TEXT),
            (&change.live, Type::BOOL),
            (&change.wake, Type::BOOL),
            (&"many", Type::TEXT),
            (&change.audit.operator, Type::TEXT),
            (&change.audit.reason, Type::TEXT),
            (&name, Type::TEXT),
        ];
        let row = session.query_one(&sql, used_params(&sql, &params)).await?;
        let mut found = FoundJobs { changed: read_counts(&row)?, jobs: Vec::new() };
        for number in column::<Vec<i64>>(&row, "numbers")? {
            let version = batch.version_of(jobs[number as usize - 1]);
            found.jobs.push(Found { version, fate: Fate::Changed { outcome: None } });
        }
        Ok(found)
    }
}
