//! Finds the types whose ready jobs all lie beyond the counting limit.

use tokio_postgres::types::Type;

use crate::model::{ByType, TypeCount, as_age};
use crate::postgres::{Error, Fields, Param, Session};
use crate::queue::Queue;
use crate::queue::plans::{AS_MONITOR, walk};

/// Jobs that are counted for each type.
const JOBS: i64 = 1_000;
const TYPES: i64 = 100;

impl Queue {
    /// Fills [`ByType::beyond`], if an index has the ready jobs by type and due time.
    pub(crate) async fn add_later_types(&self, session: &Session, ready: &mut ByType) -> Result<(), Error> {
        let sql = &self.inner.sql.later_types;
        if !ready.may_miss_types() || sql.is_empty() || !is_indexed(session, sql).await? {
            return Ok(());
        }
        let counted: Vec<&str> = ready.types.iter().map(|of| of.key.as_str()).collect();
        let params: [Param<'_>; 3] =
            [(&JOBS, Type::INT8), (&TYPES, Type::INT8), (&counted, Type::TEXT_ARRAY)];
        let rows = session.query(sql, &params).await?;
        for row in &rows {
            let jobs = row.field::<i64>(2)?.unsigned_abs();
            if jobs > 0 {
                let (key, job_type) = (row.field(0)?, row.clean_text(1)?.unwrap_or_default());
                let edge = as_age(row.field(3)?);
                ready.beyond.push(TypeCount { key, job_type, jobs, edge, ..TypeCount::default() });
            }
        }
        ready.has_all_types = (rows.len() as u64) < TYPES.unsigned_abs();
        Ok(())
    }
}

async fn is_indexed(session: &Session, sql: &str) -> Result<bool, Error> {
    let (jobs, types) = (JOBS.to_string(), TYPES.to_string());
    let params = [("int8", jobs.as_str()), ("int8", types.as_str()), ("text[]", "array['']")];
    let plan = session.explain(AS_MONITOR, sql, &params).await?;
    let mut reads_all = false;
    walk(&plan[0]["Plan"], &mut |node| {
        let kind = node["Node Type"].as_str().unwrap_or_default();
        reads_all |= kind == "Seq Scan" || kind.ends_with("Sort");
    });
    Ok(!reads_all)
}
