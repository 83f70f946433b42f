//! Reads the attempts of one job, where its row or the library's log has them.

use tokio_postgres::Row;

use crate::model::{JobLog, PastAttempt};
use crate::postgres::{Error, Session, clean_column, column, text_column};
use crate::queue::Queue;
use crate::queue::plans::{AS_MONITOR, Affordable, flaw, relations, sizes};
use crate::queue::statement::parameters::{LIMIT, WANTED_ID};
use crate::text::error::{as_stored, headline};
use crate::text::quote_literal;

const MAX_ATTEMPTS: usize = 20;

impl Queue {
    /// `None` if the queue keeps no attempts. Fails if no index finds them in a large log.
    pub(crate) async fn job_log(&self, session: &Session, id: &str) -> Result<Option<JobLog>, Error> {
        let Some(sql) = &self.inner.sql.job_log else { return Ok(None) };
        let limit = MAX_ATTEMPTS as i64 + 1;
        let (literal, rows) = (quote_literal(id), limit.to_string());
        let plan = sql
            .plan(session, AS_MONITOR, &[WANTED_ID.with(literal.as_str()), LIMIT.with(rows.as_str())])
            .await?;
        let plan = &plan[0]["Plan"];
        if let Some(flaw) = flaw(
            plan,
            &sizes(session, &relations(plan)).await?,
            Affordable::now_and_then(&self.inner.library),
        ) {
            return Err(Error::Skipped(format!("no index: {flaw}")));
        }
        let rows = sql.rows(session, &[WANTED_ID.is(&id), LIMIT.is(&limit)]).await?;
        let attempts = rows.iter().take(MAX_ATTEMPTS).map(read_attempt).collect::<Result<_, Error>>()?;
        let newest_error = rows.first().map(|row| text_column(row, "error")).transpose()?.flatten();
        let stored_error = newest_error.as_deref().and_then(as_stored);
        Ok(Some(JobLog { attempts, more: rows.len() > MAX_ATTEMPTS, stored_error }))
    }
}

fn read_attempt(row: &Row) -> Result<PastAttempt, Error> {
    let said = |text: Option<String>| text.filter(|text| !text.is_empty());
    Ok(PastAttempt {
        attempt: column(row, "number")?,
        at: column(row, "at")?,
        worker: said(clean_column(row, "worker")?),
        outcome: said(clean_column(row, "outcome")?),
        error: said(text_column(row, "error")?.as_deref().map(headline)),
    })
}
