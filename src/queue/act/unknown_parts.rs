//! Finds what an action wasn't compared with: columns that the profile doesn't list, and rows that it would add.

use tokio_postgres::types::Type;

use super::failed_again::Targets;
use super::job_actions::{by_case, case_of};
use crate::config::limits_table;
use crate::model::{JobAction, ShownJob};
use crate::postgres::{Error, Param, Session, column};
use crate::queue::Queue;
use crate::queue::profile::{ActionCase, toml_text};

/// Number of jobs that one statement looks at.
const AT_ONCE: usize = 1_000;

/// A column of the job table that can be a job's state.
#[derive(Clone, Debug)]
pub(crate) struct UnknownColumn {
    pub name: String,
    /// Its constant default, with a cast to its type.
    pub(super) default_sql: Option<String>,
}

/// What's unknown about a job that is still as it was shown.
pub(crate) struct UnknownParts {
    /// As in [`ShownJob`].
    pub version: String,
    /// For each [`UnknownColumn`], whether the job has a value there, other than the default.
    pub has_values: Vec<bool>,
    pub adds_row: bool,
}

impl Queue {
    /// The name under which the configuration has the settings of its library.
    pub(crate) fn limits_name(&self) -> &str {
        &self.inner.library.profile_name
    }

    /// Says what to write into the configuration, if these columns are the application's.
    pub(crate) fn own_columns_setting(&self, more: &[String]) -> String {
        let names: Vec<String> =
            self.inner.library.own_columns.iter().chain(more).map(|it| toml_text(it)).collect();
        format!("own_columns = [{}] under {}", names.join(", "), limits_table(self.limits_name(), None))
    }

    /// Leaves out the columns that the profile or the configuration lists, and those in `own`.
    pub(crate) async fn unknown_columns(
        &self,
        session: &Session,
        own: &[String],
    ) -> Result<Vec<UnknownColumn>, Error> {
        let (profile, library) = (self.profile(), &self.inner.library);
        if library.compared_columns.is_empty() {
            return Ok(Vec::new());
        }
        let known = [&library.has, &library.compared_columns, &library.own_columns, own].concat();
        let params: [Param<'_>; 3] =
            [(&profile.schema, Type::TEXT), (&profile.table, Type::TEXT), (&known, Type::TEXT_ARRAY)];
        let mut columns = Vec::new();
        for row in session.query_catalog(include_str!("unknown_columns.sql"), &params).await? {
            columns.push(UnknownColumn {
                name: column(&row, "name")?,
                default_sql: column(&row, "default_sql")?,
            });
        }
        Ok(columns)
    }

    /// Whether the action adds a row for some jobs.
    pub(crate) fn may_add_rows(&self, action: JobAction) -> bool {
        ActionCase::ALL
            .into_iter()
            .any(|case| case.action() == action && self.case(case).adds_row.is_some())
    }

    pub(crate) async fn unknown_parts(
        &self,
        session: &Session,
        action: JobAction,
        columns: &[UnknownColumn],
        jobs: &[ShownJob],
    ) -> Result<Vec<UnknownParts>, Error> {
        let mut all = Vec::new();
        for jobs in by_case(action, jobs).flat_map(|run| run.chunks(AT_ONCE)) {
            let Some(sql) = self.builder().unknown_parts(case_of(action, jobs), columns) else { continue };
            for row in sql.rows(session, &Targets::of(jobs).values()).await? {
                all.push(UnknownParts {
                    version: column(&row, "version")?,
                    has_values: column(&row, "has_values")?,
                    adds_row: column(&row, "adds_row")?,
                });
            }
        }
        Ok(all)
    }
}
