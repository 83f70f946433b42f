//! SQL expressions for the columns and states that a worker uses, over a row `t` of its table.

use super::layout::{Layout, Role};
use super::{AttemptsCount, Profile, Transition};
use crate::model::{Fencing, JobState};
use crate::text::{qualified, quote_ident, quote_literal};

/// Session setting: a message fails after this many expired leases. If it's unset, there is no limit.
pub const MAX_EXPIRIES: &str = "pgwake.max_expiries";
/// A job fails for good after this many attempts, unless a column or the profile says otherwise.
pub(super) const FAILURES: u32 = 5;

/// `limit` is for jobs that have none of their own. Without any, a job is tried for ever.
///
/// With a limit and without a count, it gets one attempt.
pub(super) fn is_last_attempt(
    made: Option<String>,
    most: Option<String>,
    counts_claims: bool,
    limit: Option<u32>,
) -> String {
    let Some(made) = made else { return limit.is_some().to_string() };
    let uncounted = if counts_claims { "" } else { "::numeric + 1" };
    let made = format!("coalesce({made}, 0){uncounted}");
    match (most, limit) {
        (Some(most), Some(limit)) => format!("{made} >= coalesce({most}, {limit})"),
        (None, Some(limit)) => format!("{made} >= {limit}"),
        (Some(most), None) => format!("coalesce({made} >= {most}, false)"),
        (None, None) => "false".to_owned(),
    }
}

pub(super) fn has_expired_too_often(expiries: Option<String>) -> String {
    let Some(expiries) = expiries else { return "false".to_owned() };
    format!("coalesce({expiries} + 1 >= nullif(current_setting('{MAX_EXPIRIES}', true), '')::int, false)")
}

impl Layout {
    /// The attempts of a job without a limit of its own. A profile with `fencing` has a limit only if it states one, or
    /// counts failures.
    pub(in crate::queue) fn default_limit(&self) -> Option<u32> {
        let counts_failures =
            self.has(Role::Attempts) && self.attempts_count == Some(AttemptsCount::Failures);
        let needs_default = counts_failures && !self.has(Role::MaxAttempts);
        if self.fencing.is_some() && !self.has_own_rules() && !needs_default {
            return None;
        }
        if self.attempt_limit.is_some() { self.stated_limit() } else { Some(FAILURES) }
    }
}

/// A table, with the columns and words that pgwake's own statements use on it.
#[derive(Clone, Copy)]
pub(in crate::queue) struct WorkTable<'a> {
    pub schema: &'a str,
    pub table: &'a str,
    pub layout: &'a Layout,
}

impl<'a> WorkTable<'a> {
    pub fn of(profile: &'a Profile, layout: &'a Layout) -> Self {
        Self { schema: &profile.schema, table: &profile.table, layout }
    }

    pub fn column(self, role: Role) -> Option<&'a str> {
        self.layout.column(role)
    }

    /// The id, the status or the due time, which every plain layout has.
    pub fn required(self, role: Role) -> &'a str {
        self.column(role).unwrap_or_default()
    }

    /// The word that's written for a state. Without a word of their own, cancelled jobs are failed, and others are ready.
    pub fn word(self, state: JobState) -> &'a str {
        let written = match state {
            JobState::Cancelled if self.layout.words(state).is_empty() => JobState::Failed,
            JobState::Scheduled | JobState::Blocked => JobState::Ready,
            _ => state,
        };
        self.layout.words(written).first().map_or("", String::as_str)
    }

    /// The first word of each state.
    pub fn written_words(self) -> Vec<&'a str> {
        let states =
            [JobState::Ready, JobState::Running, JobState::Done, JobState::Failed, JobState::Cancelled];
        states
            .into_iter()
            .filter_map(|state| self.layout.words(state).first())
            .map(String::as_str)
            .collect()
    }

    pub fn is_hand_written(self) -> bool {
        self.schema != "pgwake"
    }

    pub fn has_lease(self) -> bool {
        self.layout.has(Role::LockedUntil)
    }

    fn attempts_count(self) -> AttemptsCount {
        self.layout.attempts_count.unwrap_or(AttemptsCount::Claims)
    }

    /// Columns on which an operator needs UPDATE, because actions on jobs change them.
    pub fn changed_columns(self) -> Vec<String> {
        use Role::{CreatedAt, Id, IdempotencyKey, JobType, Key, Payload, RunAtUnset, StartedAt};
        let kept = [Id, RunAtUnset, CreatedAt, JobType, Payload, Key, IdempotencyKey, StartedAt];
        let mut columns = self.layout.worker_columns(|role| !kept.contains(&role));
        for (name, _) in
            self.layout.writes_of(Transition::Release).chain(self.layout.writes_of(Transition::Retry))
        {
            if !columns.contains(name) {
                columns.push(name.clone());
            }
        }
        columns.retain(|column| !self.records_creation(column));
        columns
    }

    pub fn relation(self) -> String {
        qualified(self.schema, self.table)
    }

    pub fn t(self, column: &str) -> String {
        format!("t.{}", quote_ident(column))
    }

    pub fn status(self) -> String {
        self.t(self.required(Role::Status))
    }

    pub fn id(self) -> String {
        self.t(self.required(Role::Id))
    }

    pub fn run_at(self) -> String {
        let run_at = self.t(self.required(Role::RunAt));
        match self.column(Role::RunAtUnset) {
            Some(other) => format!("coalesce({run_at}, {})", self.t(other)),
            None => run_at,
        }
    }

    /// Whether an expired job keeps its place among the waiting ones. It does in an outbox, so that the message that has waited
    /// longest is sent first. In other queues, its age counts from the end of the lease.
    pub fn keeps_place(self) -> bool {
        self.attempts_count() == AttemptsCount::Failures && self.has_lease()
    }

    /// Whether claims find waiting and expired jobs in separate indexes. A claim then adds no entry to the index of waiting jobs.
    /// Earlier versions of the schema have a single index for the jobs.
    pub fn has_index_per_state(self) -> bool {
        self.keeps_place() || self.schema == "pgwake" && self.layout.has(Role::StartedAt)
    }

    /// The expression that claims sort by.
    pub fn claim_order(self) -> String {
        if self.keeps_place() { self.run_at() } else { self.due() }
    }

    /// When the next worker may take the job: the due time of a waiting job, or the end of a running job's lease.
    pub fn due(self) -> String {
        let Some(until) = self.column(Role::LockedUntil) else { return self.run_at() };
        // A message must be due and its lease expired. A missing lease counts as expired, as GREATEST ignores nulls.
        let until = if self.keeps_place() {
            format!("greatest({}, {})", self.t(until), self.run_at())
        } else {
            self.t(until)
        };
        format!(
            "(case {} when {} then {} when {} then {until} end)",
            self.status(),
            quote_literal(self.word(JobState::Ready)),
            self.run_at(),
            quote_literal(self.word(JobState::Running)),
        )
    }

    pub fn live(self) -> String {
        format!(
            "{} in ({}, {})",
            self.status(),
            quote_literal(self.word(JobState::Ready)),
            quote_literal(self.word(JobState::Running))
        )
    }

    pub fn is_ready(self) -> String {
        format!("{} = {}", self.status(), quote_literal(self.word(JobState::Ready)))
    }

    pub fn is_running(self) -> String {
        format!("{} = {}", self.status(), quote_literal(self.word(JobState::Running)))
    }

    /// Like [`Self::is_running`], but written so that no partial index on the state matches. With stale statistics,
    /// the planner would prefer such an index to the primary key and read every running job.
    pub fn is_running_by_key(self) -> String {
        format!("coalesce({}::text, '') = {}", self.status(), quote_literal(self.word(JobState::Running)))
    }

    pub fn is_done(self) -> String {
        format!("{} = {}", self.status(), quote_literal(self.word(JobState::Done)))
    }

    pub fn is_failed(self) -> String {
        format!("{} = {}", self.status(), quote_literal(self.word(JobState::Failed)))
    }

    /// Identifies a lease, as text, so that a worker that has lost its lease can't change the job.
    pub fn token(self) -> String {
        match (
            self.layout.fencing,
            self.column(Role::LeaseToken),
            self.column(Role::LockedBy),
            self.column(Role::Attempts),
        ) {
            (Some(Fencing::Token), Some(token), _, _) => format!("{}::text", self.t(token)),
            (Some(Fencing::HolderAttempts), _, Some(holder), Some(attempts)) => {
                format!("{} || '#' || {}::text", self.t(holder), self.t(attempts))
            }
            (_, _, Some(holder), _) => format!("{}::text", self.t(holder)),
            _ => "''".to_owned(),
        }
    }

    /// The token that ties a worker's statements to its claim. It includes the token column whatever `fencing` says, so
    /// that a result can't reach another job that got the same id.
    pub fn claim_token(self) -> String {
        match self.column(Role::LeaseToken) {
            Some(unique) if self.layout.fencing != Some(Fencing::Token) => {
                format!("{} || '#' || {}::text", self.token(), self.t(unique))
            }
            _ => self.token(),
        }
    }

    /// Whether a lease that expires leaves a trace in the row.
    #[cfg(feature = "internals")]
    pub fn counts_crashes(self) -> bool {
        self.layout.has(Role::Expiries)
            || self.layout.has(Role::Attempts) && self.attempts_count() == AttemptsCount::Claims
    }

    /// Whether a running job whose lease expired may be the one that kills its workers, so that it must run alone. That
    /// holds from the third attempt on, and for the last one. In a table that doesn't count such attempts, it always holds.
    pub fn is_suspect_when_expired(self) -> String {
        match (self.column(Role::Attempts), self.column(Role::Expiries), self.attempts_count()) {
            (Some(attempts), _, AttemptsCount::Claims) => match self.column(Role::MaxAttempts) {
                Some(max) => format!("{} >= least(2, {} - 1)", self.t(attempts), self.t(max)),
                None => format!("{} >= 2", self.t(attempts)),
            },
            (_, Some(expiries), _) => {
                let most = format!("nullif(current_setting('{MAX_EXPIRIES}', true), '')::int");
                format!("{} >= least(1, {most} - 2)", self.t(expiries))
            }
            _ => "true".to_owned(),
        }
    }
}
