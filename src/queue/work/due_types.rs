//! Counts the jobs that a worker would take now, by type.

use crate::model::{DueType, DueTypes};
use crate::postgres::{Error, Session, column, text_column};
use crate::queue::Queue;
use crate::queue::statement::parameters::{LIMIT, MOST_RESULTS};

const MOST_JOBS: i64 = 200_000;
const MOST_TYPES: i64 = 100;

impl Queue {
    /// `None` if the table has no column for types.
    pub(crate) async fn due_types(&self, session: &Session) -> Result<Option<DueTypes>, Error> {
        let Some(sql) = &self.inner.sql.due_types else { return Ok(None) };
        let mut due = DueTypes::default();
        let (mut listed, mut all) = (0, 0);
        for row in sql.rows(session, &[LIMIT.is(&MOST_JOBS), MOST_RESULTS.is(&MOST_TYPES)]).await? {
            let jobs: i64 = column(&row, "jobs")?;
            due.types.push(DueType {
                name: text_column(&row, "job_type")?.unwrap_or_default(),
                jobs: jobs.unsigned_abs(),
            });
            listed += jobs;
            all = column(&row, "all_jobs")?;
        }
        due.is_cut = all == MOST_JOBS || listed < all;
        Ok(Some(due))
    }
}
