//! Statements that claim due jobs and find out when the next one is due.
//!
//! There are two claims, `claim/claim_due.sql` and `claim/claim_waiting.sql`. `due_rows.rs` chooses the rows for them.
//! `docs/reference/sql/claim.sql` shows a finished statement.

use crate::model::JobState;
use crate::queue::profile::Role;
use crate::queue::sql::{
    Builder, Ids, Listed, MAX_INLINE_PAYLOAD, Manner, PICK, Rows, SentRows, Until, nested,
};
use crate::queue::statement::{Statement, fill};
use crate::text::quote_literal;

pub(super) const CLAIM: Manner = Manner { lock: " for no key update skip locked", ..PICK };
pub(super) const EARLIEST: Manner = Manner { only_first: true, until: Until::Ever, ..PICK };

/// A method of [`Rows`] that chooses jobs.
pub(super) type Choice = fn(&Rows<'_>, Listed) -> String;

impl Builder<'_> {
    /// Claims waiting jobs and those whose lease expired. Names the suspects among them instead of claiming them. The
    /// suspect that crashed a worker last has the latest expiry and is named last, so it can't keep the others waiting.
    pub(super) fn claim_due(&self, types: Listed) -> Statement {
        self.claim_rows(&self.rows(&self.due_columns(true), CLAIM).due(types))
    }

    /// Claims the job with `WANTED_ID`, even if it's a suspect.
    pub(super) fn claim_one(&self) -> Statement {
        self.claim_rows(&self.rows(&self.due_columns(false), CLAIM).by_id())
    }

    pub(super) fn due_types(&self, is_claimable: &str) -> Option<Statement> {
        let column = self.p.column(Role::JobType)?;
        Some(Statement::new(&fill!(
            "claim/due_types.sql",
            job_type = self.p.t(column),
            table = self.p.relation(),
            is_claimable
        )))
    }

    /// Like [`Builder::claim_due`], among the `WANTED_IDS`.
    pub(super) fn claim_listed(&self, types: Listed) -> Option<Statement> {
        if self.types.ids != Ids::Listed {
            return None;
        }
        Some(self.claim_rows(&self.rows(&self.due_columns(true), CLAIM).among(types)))
    }

    /// A cheaper claim for waiting jobs. It needs no join and no check for leases that expired too often. It checks the
    /// status again, because a child table may be added at any time, and its rows can have the same ctids.
    pub(super) fn claim_waiting(&self, choose: Choice, types: Listed) -> Statement {
        let p = self.p;
        if !p.has_index_per_state()
            || self.types.is_partitioned
            || self.types.sent_rows != SentRows::default()
        {
            return self.claim_rows(&choose(&self.rows(&self.due_columns(true), CLAIM), types));
        }
        let columns = format!("t.ctid as at, {} as id, {} as due", p.id(), p.run_at());
        let sql = fill!(
            "claim/claim_waiting.sql",
            table = p.relation(),
            set_claimed = self.writes().claimed_waiting.join(",\n      "),
            waiting_rows = nested(&choose(&self.rows(&columns, CLAIM), types), 4),
            status = p.status(),
            ready = quote_literal(p.word(JobState::Ready)),
            job_columns = self.job_columns(),
            timed = self.is_timed(),
            run_at = p.run_at(),
            max_payload = MAX_INLINE_PAYLOAD,
            usual_path = self.usual_path_for_triggers()
        );
        Statement::new(&sql)
    }

    /// Claims the rows of a select of [`Builder::due_columns`], or marks them as failed if they have no attempt left.
    ///
    /// MATERIALIZED enforces the limit under every plan. If the subquery is inlined into a join, it may run again for
    /// every outer row: it once locked 61 rows with LIMIT 5.
    ///
    /// Updating by ctid avoids a second lookup in the primary key. It's safe because this statement has the rows locked.
    /// Id and partition are compared too, because a ctid is unique only within its partition. A row that another
    /// transaction changed just before isn't in this snapshot, and waits for the next claim.
    pub(super) fn claim_rows(&self, due_rows: &str) -> Statement {
        let mut due_rows = nested(due_rows, 2);
        let mut more_returned = String::new();
        let mut more_selected = String::new();
        let mut order = "";
        if self.types.sent_rows != SentRows::default() {
            more_returned = format!(",\n    {}", self.returned_rows());
            more_selected = format!(
                ",\n       case when octet_length(k.whole_row) <= {MAX_INLINE_PAYLOAD} then k.whole_row end as whole_row, k.row_before"
            );
        }
        if self.work.is_some_and(|work| work.own_order.is_some()) {
            due_rows = format!("select r.*, row_number() over () as turn from ({due_rows}) r");
            more_returned += ", d.turn";
            order = "\norder by k.turn";
        }
        let sql = fill!(
            "claim/claim_due.sql",
            due_rows,
            more_returned,
            more_selected,
            order,
            table = self.p.relation(),
            set_claimed = self.writes().claimed.join(",\n      "),
            is_same_row = self.is_at("d"),
            job_columns = self.job_columns(),
            set_given_up = self.writes().given_up.join(",\n      "),
            max_payload = MAX_INLINE_PAYLOAD,
            usual_path = self.usual_path_for_triggers()
        );
        Statement::new(&sql)
    }

    fn due_columns(&self, marks_suspects: bool) -> String {
        let (p, running) = (self.p, self.p.is_running());
        let suspect = format!("coalesce(({running}) and ({}), false)", p.is_suspect_when_expired());
        let lease_end = p.column(Role::LockedUntil).map_or_else(|| "0".to_owned(), |until| p.t(until));
        [
            format!("{}, {} as id", self.place(), p.id()),
            format!("{} as due", p.claim_order()),
            format!("({running}) as expired"),
            format!("({}) as timed", self.is_timed()),
            format!("({running}) and ({}) as exhausted", self.writes().is_exhausted),
            format!("{} as suspect", if marks_suspects { &suspect } else { "false" }),
            format!("{lease_end} as lease_end"),
        ]
        .join(",\n       ")
    }

    /// The columns of a claimed job that its handler gets.
    pub(super) fn job_columns(&self) -> String {
        let (p, small) = (self.p, self.is_stored_small());
        let text = |role| self.text_or_null(p.column(role), "text");
        let number = |role| self.sent(p.column(role));
        let id = self.work.map_or_else(|| number(Role::Id), |work| format!("{}::text", work.id));
        [
            format!("{id} as id, {} as token", self.returned_token()),
            format!("{} as job_type", text(Role::JobType)),
            format!("case when {small} then {} end as payload", text(Role::Payload)),
            format!("{small} as small, {} as key", text(Role::Key)),
            format!(
                "{} as attempts, {} as max_attempts",
                number(Role::Attempts),
                number(Role::MaxAttempts)
            ),
            format!("{} as idempotency_key", self.idempotency_key(&id)),
        ]
        .join(",\n    ")
    }

    /// The stored key. An application's other jobs get one that's unique beyond this database, even if another has the
    /// same name. It's null for a UUID, which is unique by itself.
    fn idempotency_key(&self, id: &str) -> String {
        const UUID: &str = "^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$";
        let stored = self.text_or_null(self.p.column(Role::IdempotencyKey), "text");
        if !self.p.is_hand_written() {
            return stored;
        }
        let table = quote_literal(&format!("{}.{}", self.p.schema, self.p.table));
        let creation = self.types.creation.as_deref().unwrap_or("null");
        format!(
            "coalesce({stored}, case when {id}::text !~* '{UUID}' \
             then concat_ws('/', current_database(), {table}, {id}, {creation}) end)"
        )
    }

    /// Whether a job became due later than it was created, so that no wake-up announced it.
    fn is_timed(&self) -> String {
        let Some(created) = self.p.column(Role::CreatedAt) else { return "false".to_owned() };
        // Adding a second to PostgreSQL's maximum timestamp would raise an error.
        format!(
            "case when {0} < '10000-01-01' then {1} > {0} + interval '1 second' else false end",
            self.p.t(created),
            self.p.run_at()
        )
    }

    /// The ids of the jobs that a claim would choose, without locking them.
    pub(super) fn pick(&self, types: Listed) -> Statement {
        let columns = format!("{} as id, {} as due", self.p.id(), self.p.claim_order());
        ids_of(&self.rows(&columns, PICK).due(types))
    }

    /// Seconds until the next job is due.
    pub(super) fn earliest(&self, choose: Choice, types: Listed) -> Statement {
        let columns = format!("{} as id, {} as due", self.p.id(), self.p.due());
        let first = choose(&self.rows(&columns, EARLIEST), types);
        Statement::new(&fill!("claim/earliest.sql", first = nested(&first, 2)))
    }
}

pub(super) fn ids_of(rows: &str) -> Statement {
    Statement::new(&format!("select r.id::text as id from (\n  {rows}\n) r", rows = nested(rows, 2)))
}
