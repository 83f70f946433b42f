//! Pauses and resumes a type or a queue.

use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::{JOB_TYPE, OPERATOR};

impl Queue {
    /// Pauses a type, or resumes it if `by` is `None`. An empty type means all types. Returns whether anything changed.
    pub async fn set_paused(
        &self,
        session: &Session,
        job_type: &str,
        by: Option<&str>,
    ) -> Result<bool, Error> {
        if let Some(why) = self.pause_refusal(by.is_some()) {
            return Err(Error::NotApplicable(why));
        }
        let sql = self.pauses_sql()?;
        let sql = if by.is_some() { &sql.pause } else { &sql.resume };
        let statement = Statement::numbered(&[JOB_TYPE, OPERATOR], sql);
        Ok(!statement.rows(session, &[JOB_TYPE.is(&job_type), OPERATOR.is(&by)]).await?.is_empty())
    }
}
