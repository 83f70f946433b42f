//! SQL expressions for the columns and states of a plain profile, over a row `t` of its table.

use super::layout::{Layout, Role};
use super::{AttemptsCount, Profile};
use crate::model::Fencing;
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

impl Profile {
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn relation(&self) -> String {
        qualified(&self.schema, &self.table)
    }

    pub(crate) fn t(&self, column: &str) -> String {
        format!("t.{}", quote_ident(column))
    }

    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn status(&self) -> String {
        self.t(&self.columns.status)
    }

    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn id(&self) -> String {
        self.t(&self.columns.id)
    }

    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn run_at(&self) -> String {
        let run_at = self.t(&self.columns.run_at);
        match &self.columns.run_at_unset {
            Some(other) => format!("coalesce({run_at}, {})", self.t(other)),
            None => run_at,
        }
    }

    /// Whether an expired job keeps its place among the waiting ones. It does in an outbox, so that the message that has waited
    /// longest is sent first. In other queues, its age counts from the end of the lease.
    pub(crate) fn keeps_place(&self) -> bool {
        self.attempts_count == AttemptsCount::Failures && self.has_lease()
    }

    /// Whether claims find waiting and expired jobs in separate indexes. A claim then adds no entry to the index of waiting jobs.
    /// Earlier versions of the schema have a single index for the jobs.
    pub(crate) fn has_index_per_state(&self) -> bool {
        self.keeps_place() || self.schema == "pgwake" && self.columns.started_at.is_some()
    }

    /// The expression that claims sort by.
    pub(crate) fn claim_order(&self) -> String {
        if self.keeps_place() { self.run_at() } else { self.due() }
    }

    /// When the next worker may take the job: the due time of a waiting job, or the end of a running job's lease.
    pub(crate) fn due(&self) -> String {
        let Some(until) = &self.columns.locked_until else { return self.run_at() };
        // A message must be due and its lease expired. A missing lease counts as expired, as GREATEST ignores nulls.
        let until = if self.keeps_place() {
            format!("greatest({}, {})", self.t(until), self.run_at())
        } else {
            self.t(until)
        };
        format!(
            "(case {} when {} then {} when {} then {until} end)",
            self.status(),
            quote_literal(&self.states.ready),
            self.run_at(),
            quote_literal(&self.states.running),
        )
    }

    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn live(&self) -> String {
        format!(
            "{} in ({}, {})",
            self.status(),
            quote_literal(&self.states.ready),
            quote_literal(&self.states.running)
        )
    }

    pub(crate) fn is_ready(&self) -> String {
        format!("{} = {}", self.status(), quote_literal(&self.states.ready))
    }

    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn is_running(&self) -> String {
        format!("{} = {}", self.status(), quote_literal(&self.states.running))
    }

    /// Like [`Profile::is_running`], but written so that no partial index on the state matches. With stale statistics,
    /// the planner would prefer such an index to the primary key and read every running job.
    pub(crate) fn is_running_by_key(&self) -> String {
        format!("coalesce({}::text, '') = {}", self.status(), quote_literal(&self.states.running))
    }

    pub(crate) fn is_done(&self) -> String {
        format!("{} = {}", self.status(), quote_literal(&self.states.done))
    }

    pub(crate) fn is_failed(&self) -> String {
        format!("{} = {}", self.status(), quote_literal(&self.states.failed))
    }

    /// Identifies a lease, as text, so that a worker that has lost its lease can't change the job.
    pub(crate) fn token(&self) -> String {
        let c = &self.columns;
        match (self.fencing, &c.lease_token, &c.locked_by, &c.attempts) {
            (Fencing::Token, Some(token), _, _) => format!("{}::text", self.t(token)),
            (Fencing::HolderAttempts, _, Some(holder), Some(attempts)) => {
                format!("{} || '#' || {}::text", self.t(holder), self.t(attempts))
            }
            (_, _, Some(holder), _) => format!("{}::text", self.t(holder)),
            _ => "''".to_owned(),
        }
    }

    /// The token that ties a worker's statements to its claim. It includes the token column whatever `fencing` says, so
    /// that a result can't reach another job that got the same id.
    pub(crate) fn claim_token(&self) -> String {
        match &self.columns.lease_token {
            Some(unique) if self.fencing != Fencing::Token => {
                format!("{} || '#' || {}::text", self.token(), self.t(unique))
            }
            _ => self.token(),
        }
    }

    /// Whether a lease that expires leaves a trace in the row.
    pub(crate) fn counts_crashes(&self) -> bool {
        let c = &self.columns;
        c.expiries.is_some() || c.attempts.is_some() && self.attempts_count == AttemptsCount::Claims
    }

    /// Whether a running job whose lease expired may be the one that kills its workers, so that it must run alone. That
    /// holds from the third attempt on, and for the last one. In a table that doesn't count such attempts, it always holds.
    pub(crate) fn is_suspect_when_expired(&self) -> String {
        let c = &self.columns;
        match (&c.attempts, &c.expiries, self.attempts_count) {
            (Some(attempts), _, AttemptsCount::Claims) => match &c.max_attempts {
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
