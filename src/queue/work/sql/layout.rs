//! Puts the pieces of a [`WorkSql`] into the worker's statements. Parameters and results are those of a plain profile.
//!
//! A claim starts at the first job or goes by a list of ids. It ignores the mark, because a due time may be null or missing.

use super::claim::{CLAIM, EARLIEST, ids_of};
use super::finish::Write;
use crate::queue::profile::WorkSql;
use crate::queue::sql::{Builder, Ids, Listed, MAX_INLINE_PAYLOAD, Manner, PICK, Statements, nested};
use crate::queue::statement::parameters::{LIMIT, WANTED_ID, WANTED_IDS};
use crate::queue::statement::{Statement, fill};

/// Where a claim looks for its jobs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Among {
    AllRows,
    /// The `WANTED_IDS`, in that order.
    ListedIds,
}

impl Builder<'_> {
    pub(in crate::queue) fn with_layout_work(&self, work: &WorkSql, others: Statements) -> Statements {
        let done = if work.deletes_done { Write::Delete } else { Write::Update(&work.writes.done) };
        let shared = Statements {
            due_types: self.due_types(&work.is_claimable()),
            at_limit: self.at_limit(work, Listed::AllBut),
            at_limit_types: self.at_limit(work, Listed::Only),
            pick: Some(self.layout_pick(work, Listed::AllBut)),
            pick_types: Some(self.layout_pick(work, Listed::Only)),
            claim_listed: self.layout_claim_listed(work, Listed::AllBut),
            claim_listed_types: self.layout_claim_listed(work, Listed::Only),
            earliest: Some(self.layout_earliest(work, Listed::AllBut)),
            earliest_types: Some(self.layout_earliest(work, Listed::Only)),
            earliest_waiting: Some(self.layout_earliest(work, Listed::AllBut)),
            earliest_waiting_types: Some(self.layout_earliest(work, Listed::Only)),
            ..self.with_claimed_jobs(done, others)
        };
        if work.locks_rows {
            let claim = self.lock_row(work, Listed::AllBut, Among::AllRows);
            let claim_types = self.lock_row(work, Listed::Only, Among::AllRows);
            return Statements { claim: Some(claim), claim_types: Some(claim_types), ..shared };
        }
        let is_it = format!("{} and {}", work.is_claimable(), work.has_id(WANTED_ID));
        let one = self.layout_rows(work, CLAIM, &is_it, "false", Among::AllRows);
        let waiting = self.layout_claim(work, &work.is_ready, Listed::AllBut, Among::AllRows);
        let waiting_types = self.layout_claim(work, &work.is_ready, Listed::Only, Among::AllRows);
        Statements {
            claim: Some(self.layout_claim(work, &work.is_claimable(), Listed::AllBut, Among::AllRows)),
            claim_types: Some(self.layout_claim(work, &work.is_claimable(), Listed::Only, Among::AllRows)),
            claim_due_at: Some(waiting.clone()),
            claim_due_at_types: Some(waiting_types.clone()),
            claim_waiting: Some(waiting),
            claim_waiting_types: Some(waiting_types),
            claim_one: Some(self.claim_rows(&one)),
            undo_claim: Some(self.layout_undo_claim(work)),
            give_back: Some(self.give_back()),
            ..shared
        }
    }

    /// Locks one job, and returns it as a claim does. It also names the job that it wanted, because waiting for
    /// the lock would put a timeout into the server's log, again and again.
    fn lock_row(&self, work: &WorkSql, types: Listed, among: Among) -> Statement {
        let is_wanted = format!("{}{}", work.is_ready, self.rows("", CLAIM).filter(types));
        let at = Manner {
            only_first: true,
            lock: if self.types.keeps_order { "" } else { CLAIM.lock },
            ..CLAIM
        };
        Statement::new(&fill!(
            "claim/lock_row.sql",
            due_rows = nested(&self.layout_rows(work, at, &is_wanted, "false", among), 2),
            max_payload = MAX_INLINE_PAYLOAD,
            job_columns = self.job_columns(),
            rows = self.returned_rows(),
            table = self.p.relation(),
            is_same_row = self.is_at("d"),
            is_ready = format!("coalesce({}, false)", work.is_ready)
        ))
    }

    fn layout_claim(&self, work: &WorkSql, state: &str, types: Listed, among: Among) -> Statement {
        let is_wanted = format!("{state}{}", self.rows("", CLAIM).filter(types));
        let suspect =
            if work.lease_end.is_some() { self.p.is_suspect_when_expired() } else { "false".to_owned() };
        let rows = self.layout_rows(work, CLAIM, &is_wanted, &format!("({suspect}) is true"), among);
        self.claim_rows(&rows)
    }

    fn layout_claim_listed(&self, work: &WorkSql, types: Listed) -> Option<Statement> {
        if self.types.ids != Ids::Listed {
            return None;
        }
        if work.locks_rows {
            return Some(self.lock_row(work, types, Among::ListedIds));
        }
        Some(self.layout_claim(work, &work.is_claimable(), types, Among::ListedIds))
    }

    fn layout_pick(&self, work: &WorkSql, types: Listed) -> Statement {
        let is_wanted = work.is_claimable() + &self.rows("", PICK).filter(types);
        ids_of(&self.layout_rows(work, PICK, &is_wanted, "false", Among::AllRows))
    }

    fn layout_rows(
        &self,
        work: &WorkSql,
        at: Manner,
        is_wanted: &str,
        suspect: &str,
        among: Among,
    ) -> String {
        let mut table = self.p.relation();
        let mut is_wanted = is_wanted.to_owned();
        let mut order = work.order();
        if among == Among::ListedIds {
            table =
                format!("unnest({WANTED_IDS}) with ordinality as listed(pgwake_id, pgwake_turn), {table}");
            // `coalesce` keeps the planner from choosing an index of waiting rows over the key's.
            is_wanted = format!("{} and coalesce({is_wanted}, false)", work.has_id("listed.pgwake_id"));
            order = "listed.pgwake_turn";
        }
        let expired = format!("({}) is true", work.is_expired());
        fill!(
            "claim/layout_rows.sql",
            place = self.place(),
            id = work.id,
            due = work.due,
            expired,
            timed = work.is_timed,
            exhausted = work.writes.is_exhausted,
            suspect,
            lease_end = work.lease_end.as_ref().map_or("0", |end| &end.time),
            table,
            is_wanted,
            order,
            limit = at.limit(),
            lock = at.lock
        )
    }

    fn layout_earliest(&self, work: &WorkSql, types: Listed) -> Statement {
        Statement::new(&fill!(
            "claim/layout_earliest.sql",
            table = self.p.relation(),
            filter = self.rows("", EARLIEST).filter(types),
            is_ready = work.is_ready,
            is_later = work.is_later,
            due = work.due,
            order = work.due_order,
            lease_end = work.lease_end.as_ref().map_or("null", |end| &end.time),
            is_leased = work.lease_end.as_ref().map_or("false", |end| &end.is_leased)
        ))
    }

    fn at_limit(&self, work: &WorkSql, types: Listed) -> Option<Statement> {
        let is_at_limit = work.is_at_limit.as_ref()?;
        Some(Statement::new(&format!(
            "select {id}::text as id from {table} t where {is_at_limit}{filter} limit {LIMIT}",
            id = work.id,
            table = self.p.relation(),
            filter = self.rows("", PICK).filter(types)
        )))
    }

    fn layout_undo_claim(&self, work: &WorkSql) -> Statement {
        let is_own = work.is_own.as_deref().unwrap_or("false");
        self.give_back_where(&format!("{is_own} and {}::text <> all ({WANTED_IDS})", work.id))
    }
}
