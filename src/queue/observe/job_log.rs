//! Reads the attempts of one job, where its row or the library's log has them.

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::model::{JobLog, PastAttempt};
use crate::postgres::{Error, Fields, Session};
use crate::queue::Queue;
use crate::queue::plans::{AS_MONITOR, Affordable, flaw, relations, sizes};
use crate::text::error::headline;
use crate::text::quote_literal;

const MAX_ATTEMPTS: usize = 20;

impl Queue {
    /// `None` if the queue keeps no attempts. Fails if no index finds them in a large log.
    pub(crate) async fn job_log(&self, session: &Session, id: &str) -> Result<Option<JobLog>, Error> {
        let sql = &self.inner.sql.job_log;
        if sql.is_empty() {
            return Ok(None);
        }
        let limit = MAX_ATTEMPTS as i64 + 1;
        let (literal, rows) = (quote_literal(id), limit.to_string());
        let plan = session.explain(AS_MONITOR, sql, &[("text", &literal), ("int8", &rows)]).await?;
        let plan = &plan[0]["Plan"];
        if let Some(flaw) = flaw(
            plan,
            &sizes(session, &relations(plan)).await?,
            Affordable::now_and_then(&self.inner.library),
        ) {
            return Err(Error::Skipped(format!("no index: {flaw}")));
        }
        let rows = session.query(sql, &[(&id, Type::TEXT), (&limit, Type::INT8)]).await?;
        let attempts = rows.iter().take(MAX_ATTEMPTS).map(read_attempt).collect::<Result<_, Error>>()?;
        Ok(Some(JobLog { attempts, more: rows.len() > MAX_ATTEMPTS }))
    }
}

fn read_attempt(row: &Row) -> Result<PastAttempt, Error> {
    let said = |text: Option<String>| text.filter(|text| !text.is_empty());
    Ok(PastAttempt {
        attempt: row.field(0)?,
        at: row.field(1)?,
        worker: said(row.clean_text(2)?),
        outcome: said(row.clean_text(3)?),
        error: said(row.text(4)?.as_deref().map(headline)),
    })
}
