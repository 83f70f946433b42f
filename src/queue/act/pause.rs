//! Pauses and resumes a type or a queue.

use tokio_postgres::types::Type;

use crate::postgres::{Error, Param, Session};
use crate::queue::{Queue, used_params};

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
        let params: [Param<'_>; 2] = [(&job_type, Type::TEXT), (&by, Type::TEXT)];
        Ok(!session.query(sql, used_params(sql, &params)).await?.is_empty())
    }
}
