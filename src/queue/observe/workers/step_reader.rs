//! Asks workers for their steps, and reads them. `work/steps.rs` is the other side.

use std::collections::HashMap;

use chrono::{DateTime, Utc};
use serde_json::Value;
use tokio_postgres::types::{Json, Type};

use crate::model::{Moments, TimedStep, Who};
use crate::postgres::{Error, Fields, Session};
use crate::queue::own_schema::WATCH;
use crate::text::{change_strings, clean};

/// Rows changed since the last read ($1). A row is timestamped before it commits, so reads overlap by two seconds.
const READ: &str = "\
select name, ledger, moments, moments_at from pgwake.workers
where moments_at > greatest($1 - interval '2 seconds', now() - interval '1 minute') and pg_column_size(moments) < 100000
order by name, ledger
limit 100";

/// Takes the advisory lock that makes all workers in this database report their steps, until `session` ends.
pub async fn watch_workers(session: &Session) -> Result<(), Error> {
    session.query("select pg_advisory_lock_shared($1)", &[(&WATCH, Type::INT8)]).await.map(drop)
}

/// Polls `pgwake.workers` for steps, and returns each step only once.
#[derive(Debug, Default)]
pub struct StepReader {
    since: DateTime<Utc>,
    /// Time of the newest step returned so far, by (queue, worker).
    last: HashMap<(String, String), DateTime<Utc>>,
}

impl StepReader {
    pub async fn read(&mut self, session: &Session) -> Result<Vec<Moments>, Error> {
        session.doubt(READ);
        let rows = session.query(READ, &[(&self.since, Type::TIMESTAMPTZ)]).await?;
        let mut all = Vec::new();
        for row in rows {
            let (worker, queue): (String, String) = (clean(row.field(0)?), clean(row.field(1)?));
            self.since = self.since.max(row.field(3)?);
            // The column is untrusted: another program may have written arbitrary JSON to it.
            let Ok(Json(mut steps)) = row.try_get::<_, Json<Value>>(2) else { continue };
            change_strings(&mut steps, &|text| Some(clean(text)));
            let Ok(mut moments) = serde_json::from_value::<Vec<TimedStep>>(steps) else { continue };
            let last = self.last.entry((queue.clone(), worker.clone())).or_default();
            moments.retain(|m| m.at > *last);
            *last = moments.iter().map(|m| m.at).fold(*last, DateTime::max);
            if !moments.is_empty() {
                all.push(Moments { queue, who: Who::Worker(worker), moments });
            }
        }
        Ok(all)
    }
}
