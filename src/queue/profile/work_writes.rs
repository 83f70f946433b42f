//! What pgwake's worker writes into a job's row, for every profile that names columns.
//!
//! These are SET lists for the statements in `work/sql`, which explain the input rows `d` and `f`.

use super::expr::{has_expired_too_often, is_last_attempt};
use super::layout::{AttemptsCount, Role};
use super::layout_actions::{LEASE, MAX_ATTEMPTS};
use super::layout_sql::{LayoutSql, any};
use super::shape::{Column, Kind};
use super::update::Update;
use super::writes::Transition;
use crate::model::JobState;
use crate::queue::statement::parameters::{HOLDER, Parameter, TOKEN};
use crate::text::quote_literal;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::queue) struct WorkWrites {
    /// Whether a job whose lease expired must not run again.
    pub is_exhausted: String,
    pub claimed: Vec<String>,
    /// For a claim that takes no expired lease, and has no `d`.
    pub claimed_waiting: Vec<String>,
    pub renewed: Vec<String>,
    pub done: Vec<String>,
    pub failed: Vec<String>,
    pub deferred: Vec<String>,
    /// `f.refund` says whether the attempt doesn't count.
    pub given_back: Vec<String>,
    /// For the jobs of a claim whose answer got lost.
    pub unclaimed: Vec<String>,
    /// For a job that `is_exhausted`.
    pub given_up: Vec<String>,
}

impl<'a> LayoutSql<'a> {
    /// `kept` are the columns of a lease that the application leaves in finished jobs.
    pub(in crate::queue) fn work_writes(self, kept: &[Role]) -> WorkWrites {
        if self.layout.locks_rows() {
            return self.writes_under_lock();
        }
        let mut renewal = Update::of(self);
        renewal.renew();
        let giving_back = |refund| self.giving_back(Update::at(self, Transition::Release), refund).items();
        WorkWrites {
            is_exhausted: self.is_exhausted(),
            claimed: self.claiming().items(),
            claimed_waiting: self.claiming_waiting().items(),
            renewed: renewal.items(),
            done: self.finishing(kept).items(),
            failed: self.failing(kept).items(),
            deferred: self.deferring(kept).items(),
            given_back: giving_back("f.refund"),
            unclaimed: giving_back("1"),
            given_up: self.expiring(kept).items(),
        }
    }

    /// Only a result is written. Its transaction began with the job, so `now()` is the job's start.
    fn writes_under_lock(self) -> WorkWrites {
        let items = |mut update: Update<'a>| {
            update.date_by_statement(self.column(Role::StartedAt));
            update.items()
        };
        let mut writes = WorkWrites { done: items(self.finishing(&[])), ..WorkWrites::default() };
        writes.is_exhausted = "false".to_owned();
        if self.records_failures() {
            writes.failed = items(self.failing(&[]));
            writes.deferred = items(self.deferring(&[]));
        }
        writes
    }

    /// Whether the row of a running job has counted this attempt.
    fn has_counted_attempt(self) -> bool {
        self.counts_claims() && !self.layout.locks_rows()
    }

    pub(in crate::queue) fn counts_claims(self) -> bool {
        self.layout.attempts_count != Some(AttemptsCount::Failures)
    }

    /// Whether only holder and attempt number tell two claims apart, so that a number must not be used again.
    fn keeps_attempt_numbers(self) -> bool {
        self.layout.fencing.is_some() && !self.layout.has(Role::LeaseToken) && !self.layout.has_own_rules()
    }

    fn is_last_attempt(self) -> String {
        if self.layout.failure_doubt().is_some() {
            return "false".to_owned();
        }
        let made = self.number(Role::Attempts).map(Column::sql);
        let most = self.number(Role::MaxAttempts).map(Column::sql);
        is_last_attempt(made, most, self.has_counted_attempt(), self.layout.default_limit())
    }

    /// Whether a job has had the profile's `attempt_limit`, in a table that can't mark it as failed. Only pgwake's worker goes
    /// by this. For everything else, such a row still waits.
    pub(in crate::queue) fn at_stated_limit(self) -> Option<String> {
        let limit = self.layout.stated_limit().filter(|_| !self.marks_failed())?;
        let is_reached = format!("{} >= {limit}", self.number(Role::Attempts)?.sql());
        Some(match self.number(Role::MaxAttempts) {
            Some(own) => format!("{} is null and {is_reached}", own.sql()),
            None => is_reached,
        })
    }

    fn is_exhausted(self) -> String {
        if !self.marks_failed() {
            let by_attempts = [self.used_up(), self.at_stated_limit()].into_iter().flatten();
            let signs = by_attempts.chain(self.layout.conditions.failed.clone());
            return any(signs.map(|sign| format!("(({sign}) is true)")));
        }
        if self.counts_claims() && self.number(Role::Attempts).is_some() {
            return self.is_last_attempt();
        }
        let expiries = self.number(Role::Expiries).filter(|_| self.layout.failure_doubt().is_none());
        has_expired_too_often(expiries.map(Column::sql))
    }

    /// The caller chooses the token, so that it can give the jobs back even if the response is lost. One token is
    /// enough for the whole claim, because it's always compared together with the id.
    fn claiming_waiting(self) -> Update<'a> {
        let mut update = Update::at(self, Transition::Claim);
        update.renew();
        update.enter(JobState::Running);
        update.mark(Role::LockedAt);
        update.mark(Role::StartedAt);
        for (role, text) in [(Role::LockedBy, HOLDER), (Role::LeaseToken, TOKEN)] {
            if let Some(column) = self.column(role)
                && let Some(name) = name_in(column, role, text)
            {
                update.set(column, name);
            }
        }
        if self.counts_claims() {
            update.add(Role::Attempts, "1");
        }
        update
    }

    pub(in crate::queue) fn claiming(self) -> Update<'a> {
        if self.layout.locks_rows() {
            return Update::of(self);
        }
        let mut update = self.claiming_waiting();
        update.add(Role::Expiries, "d.expired::int");
        update
    }

    pub(in crate::queue) fn finishing(self, kept: &[Role]) -> Update<'a> {
        let mut update = Update::at(self, Transition::Done);
        update.enter(JobState::Done);
        update.mark(Role::DoneAt);
        update.mark(Role::FinishedAt);
        if let Some(marker) = self.done_marker() {
            update.mark(marker);
        }
        update.clear_lease_but(kept);
        if self.layout.locks_rows() {
            update.mark(Role::StartedAt);
            if self.counts_claims() {
                update.add(Role::Attempts, "1");
            }
        }
        update
    }

    pub(in crate::queue) fn backing_off(self) -> Update<'a> {
        let mut retry = Update::at(self, Transition::Release);
        retry.enter(JobState::Ready);
        retry.put_off();
        retry.clear(&LEASE);
        retry.write_error("f.error");
        retry
    }

    fn failing(self, kept: &[Role]) -> Update<'a> {
        if !self.records_failures() {
            return self.giving_back(Update::at(self, Transition::Release), "1");
        }
        let mut update = self.backing_off();
        if self.layout.failure_doubt().is_none() && self.marks_failed() {
            update = Update::either(&self.is_last_attempt(), &self.giving_up(kept, "f.error"), &update);
        }
        if self.has_counted_attempt() {
            return update;
        }
        // The count stops at the limit, because a higher value could overflow the column.
        match self.number(Role::Attempts).zip(self.number(Role::MaxAttempts)) {
            Some((made, most)) => {
                update
                    .add(Role::Attempts, &format!("(({} >= {}) is not true)::int", made.sql(), most.sql()));
            }
            None => update.add(Role::Attempts, "1"),
        }
        update
    }

    /// The attempt doesn't count.
    fn deferring(self, kept: &[Role]) -> Update<'a> {
        let mut at_once = Update::at(self, Transition::Release);
        let mut later = Update::at(self, Transition::Release);
        later.put_off();
        // In pgwake's own tables, the start shows that a job keeps coming back.
        if let Some(started) = self.column(Role::StartedAt).filter(|_| self.shape.schema == "pgwake") {
            at_once.keep(started);
            later.keep(started);
        }
        // Without a delay, the job keeps its place in the due order.
        let mut update =
            Update::either("f.delay > 0", &self.giving_back(later, "1"), &self.giving_back(at_once, "1"));
        update.write_error("f.error");
        let is_counted =
            self.counts_claims() && self.layout.has(Role::Attempts) && self.keeps_attempt_numbers();
        let Some(most) = self.number(Role::MaxAttempts).filter(|_| is_counted) else { return update };
        // The limit rises instead, and the job fails before a smallint would overflow.
        update.add(Role::MaxAttempts, "1");
        Update::either(
            &format!("{} >= {MAX_ATTEMPTS}", most.sql()),
            &self.giving_up(kept, "f.error"),
            &update,
        )
    }

    pub(in crate::queue) fn delay_column(self) -> Option<&'a Column> {
        self.due_columns().filter(|column| column.base_type != "date").min_by_key(|column| column.not_null)
    }

    fn giving_back(self, mut update: Update<'a>, refund: &str) -> Update<'a> {
        update.enter(JobState::Ready);
        update.clear(&LEASE);
        update.clear(&[Role::StartedAt]);
        if let Some(made) = self.number(Role::Attempts)
            && self.has_counted_attempt()
            && !self.keeps_attempt_numbers()
        {
            update.set(made, format!("greatest({} - {refund}, 0)", made.sql()));
        }
        update
    }

    pub(in crate::queue) fn giving_up(self, kept: &[Role], error: &str) -> Update<'a> {
        let mut update = Update::at(self, Transition::Failed);
        update.enter(JobState::Failed);
        // Otherwise only its attempts say that the job has failed, and any mark would say something else.
        if self.marks_failed() {
            update.mark(Role::FailedAt);
            update.mark(Role::FinishedAt);
            update.clear_lease_but(kept);
        } else {
            update.clear(&LEASE);
        }
        update.write_error(error);
        update
    }

    /// Gives up a job whose lease has expired. Its error names that lease.
    fn expiring(self, kept: &[Role]) -> Update<'a> {
        let mut parts = vec![match self.number(Role::Expiries) {
            Some(expiries) => {
                format!("'lease expired ' || {} + 1 || ' times without a result'", expiries.sql())
            }
            None => "'lease expired on the last attempt'".to_owned(),
        }];
        let holder = self.column(Role::LockedBy);
        let until = if holder.is_some() { " until " } else { "; held until " };
        for (words, column) in [("; held by ", holder), (until, self.column(Role::LockedUntil))] {
            // CONCAT leaves out a part that is null.
            parts.extend(column.map(|column| format!("'{words}' || {}::text", column.sql())));
        }
        let mut update = self.giving_up(kept, &format!("concat({})", parts.join(", ")));
        update.add(Role::Expiries, "1");
        update
    }
}

impl Update<'_> {
    fn renew(&mut self) {
        for column in self.table.columns(Role::LockedUntil).chain(self.table.further_lease_ends()) {
            self.set_lease_end(column);
        }
        self.mark(Role::HeartbeatAt);
    }

    fn clear_lease_but(&mut self, kept: &[Role]) {
        for role in LEASE.into_iter().filter(|role| !kept.contains(role)) {
            self.clear(&[role]);
        }
    }

    fn enter(&mut self, state: JobState) {
        let layout = self.table.layout;
        let word = match state {
            // Markers count only beside a word for ready.
            _ if layout.holds_by_word() => {
                layout.words(state).first().or(layout.words(JobState::Ready).first())
            }
            JobState::Ready | JobState::Running => None,
            _ => layout.words(state).first(),
        };
        if let (Some(status), Some(word)) = (self.table.column(Role::Status), word) {
            // Without the cast, a CASE would make a text of it.
            self.set(status, format!("{}::{}", quote_literal(word), status.type_name));
        }
        self.mark(Role::UpdatedAt);
    }

    fn add(&mut self, role: Role, amount: &str) {
        match self.table.number(role) {
            Some(count) if count.not_null => self.set(count, format!("{} + {amount}", count.sql())),
            Some(count) => self.set(count, format!("coalesce({}, 0) + {amount}", count.sql())),
            None => {}
        }
    }

    fn put_off(&mut self) {
        if let Some(column) = self.table.delay_column()
            && let Some(time) = self.table.time_ahead(column, "f.delay")
        {
            self.set(column, time);
        }
    }

    fn write_error(&mut self, text: &str) {
        if let Some(column) = self.table.column(Role::LastError)
            && let Some(value) = self.table.layout.error_form.added(column, text)
        {
            self.set(column, value);
        }
    }
}

/// A worker's name or a token, as this column can hold it. The end of a name is its random part.
pub(super) fn name_in(column: &Column, role: Role, text: Parameter) -> Option<String> {
    match column.max_length() {
        // A subquery is evaluated once, instead of for each row.
        _ if column.kind == Kind::Uuid && role == Role::LeaseToken => {
            Some(format!("(select {text}::uuid)"))
        }
        _ if column.kind == Kind::Uuid => {
            Some(format!("left(encode(sha256(textsend({text})), 'hex'), 32)::uuid"))
        }
        _ if !column.takes_any_word() => None,
        Some(length) => Some(format!("right({text}, {length})")),
        None => Some(text.to_string()),
    }
}
