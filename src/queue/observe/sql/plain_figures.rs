//! Figures of a table that pgwake's worker can use. They choose rows as its claims do.

use super::lockers::lockers_of;
use crate::queue::plans::{MissingFigures, Part};
use crate::queue::profile::Role;
use crate::queue::sql::{Builder, Listed, Manner, PICK, Statements, nested};
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::LIMIT;

impl Builder<'_> {
    pub(in crate::queue) fn with_plain_figures(
        &self,
        mut all: Statements,
        missing: &MissingFigures,
    ) -> Statements {
        all.inconsistent = Some(self.inconsistent());
        if !missing.is_unindexed(Part::Ready) {
            all.locked_rows = Some(self.locked_rows());
        }
        all
    }

    /// Finds the transactions that have locked the first due jobs.
    fn locked_rows(&self) -> Statement {
        let p = self.p;
        let columns =
            format!("t.xmax as x, t.tableoid as rel, {} as id, {} as due", p.id(), p.claim_order());
        let first = Manner { skips_jobs: false, ..PICK };
        lockers_of(&format!(
            "select d.x, d.rel from ({}) d",
            nested(&self.rows(&columns, first).due(Listed::AllBut), 2)
        ))
    }

    /// Counts jobs that no worker will ever claim: without a due time, leased until infinity, or
    /// scheduled for infinity. Such jobs sort to one end of an index, so they're cheap to find.
    fn inconsistent(&self) -> Statement {
        let p = self.p;
        let (ready, running, run_at) = (p.is_ready(), p.is_running(), p.run_at());
        let until = p.column(Role::LockedUntil).map_or(run_at.clone(), |until| p.t(until));
        let due = if p.keeps_place() { &run_at } else { &until };
        let count = |condition: String| {
            format!(
                "select count(*) from (select 1 from {} t where {condition} limit {LIMIT}) capped",
                p.relation()
            )
        };
        Statement::new(&format!(
            "select ({ready_without_due}) + ({running_without_due}) as without_due,\n       \
             ({leased_for_ever}) as for_ever,\n       \
             ({parked}) as parked",
            ready_without_due = count(format!("{ready} and {run_at} is null")),
            running_without_due = count(format!("{running} and {due} is null")),
            leased_for_ever = count(format!("{running} and {until} = 'infinity'")),
            parked = count(format!("{ready} and {run_at} = 'infinity'"))
        ))
    }
}
