//! Builds the statements of pgwake's own workers and producers.

mod claim;
mod enqueue;
mod finish;
mod layout;
mod prune;
mod whole_rows;

use crate::queue::profile::WorkWrites;
use crate::queue::sql::{Builder, Listed, Statements};
use crate::queue::statement::{Statement, fill};
use crate::text::quote_literal;
use claim::Choice;
use finish::Write;

impl Builder<'_> {
    /// Adds the statements of pgwake's own workers and producers.
    pub(in crate::queue) fn with_work(&self, others: Statements) -> Statements {
        let p = self.p;
        let done = Write::Update(&self.writes().done);
        let due: Choice = |rows, types| rows.due(types);
        let waiting: Choice = |rows, types| rows.waiting(types);
        let waiting_at: Choice = |rows, types| rows.waiting_at(types);
        Statements {
            claim: Some(self.claim_due(Listed::AllBut)),
            claim_types: Some(self.claim_due(Listed::Only)),
            claim_waiting: Some(self.claim_waiting(waiting, Listed::AllBut)),
            claim_waiting_types: Some(self.claim_waiting(waiting, Listed::Only)),
            claim_due_at: Some(self.claim_waiting(waiting_at, Listed::AllBut)),
            claim_due_at_types: Some(self.claim_waiting(waiting_at, Listed::Only)),
            claim_one: Some(self.claim_one()),
            claim_listed: self.claim_listed(Listed::AllBut),
            claim_listed_types: self.claim_listed(Listed::Only),
            undo_claim: self.undo_claim(),
            pick: Some(self.pick(Listed::AllBut)),
            pick_types: Some(self.pick(Listed::Only)),
            due_types: self.due_types(&format!("{} and {} <= now()", self.p.live(), self.p.due())),
            earliest: Some(self.earliest(due, Listed::AllBut)),
            earliest_types: Some(self.earliest(due, Listed::Only)),
            earliest_waiting: Some(self.earliest(waiting, Listed::AllBut)),
            earliest_waiting_types: Some(self.earliest(waiting, Listed::Only)),
            give_back: Some(self.give_back()),
            prune: self.prune(false),
            prune_after: self.prune(true),
            enqueue: Some(self.enqueue(self.types.wake_channel.as_deref())),
            enqueue_quiet: Some(self.enqueue(None)),
            tally: Some(Statement::new(&format!(
                "select {status}::text as status, count(*) as jobs from {table} t group by 1",
                status = p.status(),
                table = p.relation()
            ))),
            mark_scratch: Some(Statement::new(&fill!("mark_scratch.sql", table = p.relation()))),
            ..self.with_claimed_jobs(done, others)
        }
    }

    /// Adds the statements on claimed jobs, which don't depend on how they were claimed.
    fn with_claimed_jobs(&self, done: Write<'_>, others: Statements) -> Statements {
        Statements {
            payload: self.payload(),
            whole_row: self.whole_row(),
            row_excerpt: self.row_excerpt(),
            done: Some(self.finish(done)),
            done_at_once: Some(self.finish_at_once(done)),
            failed: Some(self.failed()),
            defer: Some(self.defer()),
            renew: Some(self.renew()),
            still: Some(self.still(false)),
            still_alive: Some(self.still(true)),
            remove: Some(self.finish(Write::Delete)),
            remove_at_once: Some(self.finish_at_once(Write::Delete)),
            ..others
        }
    }

    fn usual_path_for_triggers(&self) -> String {
        fill!("usual_path.sql", table_name = quote_literal(&self.p.relation()))
    }

    /// What ties a worker's statements to its claim.
    fn claim_token(&self) -> String {
        match self.work {
            Some(work) => work.token.clone().unwrap_or_else(|| "t.xmin::text".to_owned()),
            None => self.p.claim_token(),
        }
    }

    /// Whether the token is the row's version, which every update changes.
    fn goes_by_version(&self) -> bool {
        self.work.is_some_and(|work| work.token.is_none())
    }

    /// The token in a RETURNING list. A row that has moved to another partition can't return its `xmin`.
    fn returned_token(&self) -> String {
        if self.goes_by_version() && self.types.is_partitioned {
            return "(txid_current() % 4294967296)::text".to_owned();
        }
        self.claim_token()
    }

    fn writes(&self) -> &WorkWrites {
        self.work.map_or(&self.types.writes, |work| &work.writes)
    }
}
