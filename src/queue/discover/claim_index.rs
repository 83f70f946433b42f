//! Checks whether claims have the indexes they need. Uses EXPLAIN without ANALYZE, which executes nothing.

use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::plans::{PresentIndexes, is_unbounded, partial_indexes, walk};
use crate::queue::profile::Role;
use crate::queue::profile::WorkSql;

/// Makes the planner prefer any index to a sequential scan or a sort, as worker sessions do.
const AS_WORKER: &[(&str, &str)] =
    &[("enable_seqscan", "off"), ("enable_bitmapscan", "off"), ("enable_sort", "off")];

impl Queue {
    /// Returns statements that create the missing indexes. Without those indexes, each claim reads the whole table. The
    /// result doesn't depend on the table's size.
    pub async fn missing_claim_indexes(&self, session: &Session) -> Result<Vec<String>, Error> {
        if !self.inner.has_pages {
            return Ok(Vec::new());
        }
        if let Some(work) = self.inner.completed.work.sql() {
            return Ok(Vec::from_iter(self.missing_index_of_layout(session, work).await?));
        }
        let Some(p) = self.plain_table() else { return Ok(Vec::new()) };
        let (rel, id) = (p.relation(), p.id());
        // The orders in which claims read the table, each with its condition.
        let orders = match p.column(Role::LockedUntil) {
            Some(until) if p.has_index_per_state() => {
                vec![(p.run_at(), p.is_ready()), (p.t(until), p.is_running())]
            }
            _ => vec![(p.due(), p.live())],
        };
        let by_any_index = [AS_WORKER, &[("enable_incremental_sort", "off")]].concat();
        let mut missing = Vec::new();
        for (order, condition) in orders {
            let sql = format!(
                "select 1 from {rel} t where {condition} and {order} <= now() order by {order}, {id} limit 10"
            );
            let plan = session.explain(&by_any_index, &sql, &[]).await?;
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

    /// Sorting the waiting jobs is no flaw here, because a worker lists them once for many claims.
    async fn missing_index_of_layout(
        &self,
        session: &Session,
        work: &WorkSql,
    ) -> Result<Option<String>, Error> {
        let Some(index) = &work.claim_index else { return Ok(None) };
        let relation = self.profile().relation();
        let sql = format!(
            "select from {relation} t where {} order by {} limit 10",
            work.is_claimable(),
            work.order()
        );
        let plan = session.explain(AS_WORKER, &sql, &[]).await?;
        let plan = &plan[0]["Plan"];
        let (partial, present) =
            tokio::join!(partial_indexes(session, plan), PresentIndexes::read(session, &relation));
        let partial = partial?;
        let names_state = |condition: &str| index.state_columns.iter().any(|name| condition.contains(name));
        let mut reads_all = false;
        walk(plan, &mut |node| reads_all |= is_unbounded(node, &partial, names_state));
        Ok((reads_all && !present.has(&index.create)).then(|| format!("{};", index.create)))
    }
}
