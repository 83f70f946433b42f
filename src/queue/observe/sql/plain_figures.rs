//! Figures of a table that pgwake's worker can use. They choose rows as its claims do.

use super::library::lockers_of;
use crate::queue::plans::{MissingFigures, Part};
use crate::queue::sql::{Builder, DUE_NOW, Listed, Params, Statements, nested};

impl Builder<'_> {
    pub(in crate::queue) fn with_plain_figures(
        &self,
        mut all: Statements,
        missing: &MissingFigures,
    ) -> Statements {
        all.inconsistent = self.inconsistent();
        if !missing.is_unindexed(Part::Ready) {
            all.locked_rows = self.locked_rows();
        }
        all
    }

    /// Finds the transactions that have locked the first due jobs. $1 row limit, $2 mark. `pg_locks` doesn't list row
    /// locks, but a locked row has the locker's transaction id as its xmax, and each transaction holds a lock on its
    /// own id. For a prepared transaction, that lock has no backend.
    fn locked_rows(&self) -> String {
        let p = self.p;
        let columns = format!("t.xmax as x, {} as id, {} as due", p.id(), p.claim_order());
        let first =
            Params { limit: "$1", mark: "$2", ids: "", types: "", small: "", until: DUE_NOW, lock: "" };
        lockers_of(&format!(
            "select d.x from ({}) d",
            nested(&self.rows(&columns, &first).due(Listed::AllBut), 2)
        ))
    }

    /// $1 the cap plus one. Counts jobs that no worker will ever claim: without a due time, leased until infinity, or
    /// scheduled for infinity. Such jobs sort to one end of an index, so they're cheap to find.
    fn inconsistent(&self) -> String {
        let p = self.p;
        let (ready, running, run_at) = (p.is_ready(), p.is_running(), p.run_at());
        let until = p.columns.locked_until.as_ref().map_or(run_at.clone(), |until| p.t(until));
        let due = if p.keeps_place() { &run_at } else { &until };
        let count = |condition: String| {
            format!(
                "select count(*) from (select 1 from {} t where {condition} limit $1) capped",
                p.relation()
            )
        };
        format!(
            "select ({}) + ({}),\n       ({}),\n       ({})",
            count(format!("{ready} and {run_at} is null")),
            count(format!("{running} and {due} is null")),
            count(format!("{running} and {until} = 'infinity'")),
            count(format!("{ready} and {run_at} = 'infinity'")),
        )
    }
}
