//! The jobs that a worker skips because they have had their attempts, in a table that can't mark them as failed.

use super::claim::JobFilter;
use super::claim_values::ClaimValues;
use crate::postgres::{Error, Session};
use crate::queue::Queue;

const MOST: usize = 10_000;

impl Queue {
    /// Whether a job stays in the table as a waiting one after its last attempt.
    pub(crate) fn skips_jobs_at_limit(&self) -> bool {
        self.inner.sql.at_limit.is_some()
    }

    /// Their ids, whether they're due or not.
    pub(crate) async fn jobs_at_limit(
        &self,
        session: &Session,
        which: &JobFilter,
    ) -> Result<Vec<String>, Error> {
        let (types, is_typed) = which.types();
        let sql = if is_typed { &self.inner.sql.at_limit_types } else { &self.inner.sql.at_limit };
        let Some(sql) = sql else { return Ok(Vec::new()) };
        let values = ClaimValues { limit: MOST, types: &types, ..ClaimValues::default() };
        let lines = sql.text_rows(session, &values.named()).await?;
        Ok(lines.iter().filter_map(|line| line.text_in("id")).map(str::to_owned).collect())
    }
}
