//! Tells a session that a worker keeps for its claims from one that's meant to end: that of one poll, or a pool's spare.
//!
//! A session is taken for a spare if it was idle for long, or if its client kept another. That doesn't apply while the server
//! itself has ended a session, which PostgreSQL counts from version 14.

use chrono::{DateTime, TimeDelta, Utc};

use crate::queue::Queue;

/// A session that serves one poll doesn't claim for this long.
const KEPT_FOR: TimeDelta = TimeDelta::seconds(2);
/// Pools close a session that has been idle for ten seconds or more.
const SPARE_AFTER: TimeDelta = TimeDelta::seconds(8);
/// The shortest such time that's common: node-postgres has it.
const CLOSED_AFTER: TimeDelta = TimeDelta::seconds(10);
const JITTER: TimeDelta = TimeDelta::seconds(1);

/// The text by which a queue's claims are recognized.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Sign {
    pub text: String,
    /// Otherwise it's a name that the statement contains.
    pub is_pattern: bool,
}

impl Sign {
    pub(super) fn of(queue: &Queue) -> Self {
        if let Some(pattern) = queue.worker_pattern() {
            return Self { text: pattern.to_owned(), is_pattern: true };
        }
        let profile = queue.profile();
        let has_own_schema = !profile.is_of_application() && profile.schema != "public";
        let name = if has_own_schema { &profile.schema } else { &profile.table };
        Self { text: name.to_lowercase(), is_pattern: false }
    }
}

/// The claims that one session was seen to make.
#[derive(Clone, Debug, Default)]
pub(super) struct Claiming {
    pub signs: Vec<String>,
    first_claim: Option<DateTime<Utc>>,
    is_kept: bool,
    last_statement: Option<DateTime<Utc>>,
    longest_pause: TimeDelta,
}

impl Claiming {
    /// Adds the session's last statement, which has these signs.
    pub(super) fn add(&mut self, signs: &[String], began: DateTime<Utc>) {
        if let Some(before) = self.last_statement.replace(began) {
            self.longest_pause = self.longest_pause.max(began - before);
        }
        for sign in signs {
            self.is_kept |= began - *self.first_claim.get_or_insert(began) >= KEPT_FOR;
            if !self.signs.contains(sign) {
                self.signs.push(sign.clone());
            }
        }
    }

    /// Whether a pool may have closed the session for being idle, if it's gone at this time.
    pub(super) fn may_have_idled_out(&self, at: DateTime<Utc>) -> bool {
        self.longest_pause < CLOSED_AFTER + JITTER
            && self.last_statement.is_none_or(|last| at - last >= CLOSED_AFTER)
    }

    /// Whether a worker would miss the session if it ended at this time.
    pub(super) fn is_in_use(&self, at: DateTime<Utc>) -> bool {
        let patience = SPARE_AFTER.max(self.longest_pause + JITTER);
        self.is_kept && self.last_statement.is_some_and(|last| at - last <= patience)
    }
}
