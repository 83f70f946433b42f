//! Checks whether claims have the indexes they need. Uses EXPLAIN without ANALYZE, which executes nothing.

use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::plans::walk;

/// Makes the planner prefer any index to a sequential scan or a sort, as worker sessions do.
const BY_ANY_INDEX: &[(&str, &str)] = &[
    ("enable_seqscan", "off"),
    ("enable_bitmapscan", "off"),
    ("enable_sort", "off"),
    ("enable_incremental_sort", "off"),
];

impl Queue {
    /// Returns statements that create the missing indexes. Without those indexes, each claim reads the whole table. The
    /// result doesn't depend on the table's size.
    pub async fn missing_claim_indexes(&self, session: &Session) -> Result<Vec<String>, Error> {
        if !self.inner.has_pages {
            return Ok(Vec::new());
        }
        let p = self.profile();
        let (rel, id) = (p.relation(), p.id());
        // The orders in which claims read the table, each with its condition.
        let orders = match &p.columns.locked_until {
            Some(until) if p.has_index_per_state() => {
                vec![(p.run_at(), p.is_ready()), (p.t(until), p.is_running())]
            }
            _ => vec![(p.due(), p.live())],
        };
        let mut missing = Vec::new();
        for (order, condition) in orders {
            let sql = format!(
                "select 1 from {rel} t where {condition} and {order} <= now() order by {order}, {id} limit 10"
            );
            let plan = session.explain(BY_ANY_INDEX, &sql, &[]).await?;
            let mut reads_all = false;
            walk(&plan[0]["Plan"], &mut |node| {
                let kind = node["Node Type"].as_str().unwrap_or_default();
                reads_all |= kind == "Seq Scan" || kind.ends_with("Sort");
            });
            if reads_all {
                let index =
                    format!("create index concurrently on {rel} (({order}), {id}) where {condition};");
                missing.push(index.replace("t.\"", "\""));
            }
        }
        Ok(missing)
    }
}
