//! Tells a session that a worker keeps for its claims from one that's meant to end: that of one poll, or a pool's spare.
//!
//! A session is taken for a spare if it was idle for long, or if its client kept another. That doesn't apply while the server
//! itself has ended a session.
//!
//! A claim inside a transaction is rarely seen, because the COMMIT follows at once. So a session that keeps running
//! transactions is followed as a possible worker's. Once it's seen to claim, each of its transactions counts as a claim.

use chrono::{DateTime, TimeDelta, Utc};

use crate::queue::Queue;
use crate::queue::profile::ClaimPatterns;
use crate::text::StatementWords;

/// A session that serves one poll doesn't claim for this long.
const KEPT_FOR: TimeDelta = TimeDelta::seconds(2);
/// Pools close a session that has been idle for ten seconds or more.
const SPARE_AFTER: TimeDelta = TimeDelta::seconds(8);
/// The shortest such time that's common: node-postgres has it.
const CLOSED_AFTER: TimeDelta = TimeDelta::seconds(10);
const JITTER: TimeDelta = TimeDelta::seconds(1);
/// A session may be polling once it was seen in this many transactions.
const POLLS: u32 = 3;
/// A session has served more than one poll if it was seen to claim for this long.
const LASTS: TimeDelta = TimeDelta::seconds(5);

/// How the sessions of a queue's workers are recognized. Queues with the same text share a sign.
#[derive(Clone, Debug)]
pub(crate) struct Sign<'a> {
    pub text: String,
    /// Whether it's the profile's pattern for any statement of a worker. Otherwise it's a name.
    pub is_pattern: bool,
    /// Whether a statement that locks rows and contains the name is taken for a claim.
    pub is_guess: bool,
    pub relation: String,
    /// Without its schema, in lower case.
    pub table: String,
    pub lease_columns: Vec<String>,
    pub claims: Vec<&'a ClaimPatterns>,
}

impl<'a> Sign<'a> {
    pub(crate) fn of(queue: &'a Queue) -> Self {
        let (profile, pattern, claims) = (queue.profile(), queue.worker_pattern(), queue.claim_patterns());
        let has_own_schema = !profile.is_of_application() && profile.schema != "public";
        let name = if has_own_schema { &profile.schema } else { &profile.table };
        Self {
            text: pattern.map_or_else(|| name.to_lowercase(), str::to_owned),
            is_pattern: pattern.is_some(),
            is_guess: claims.needs_guess,
            relation: profile.relation(),
            table: profile.table.to_lowercase(),
            lease_columns: profile.lease_columns().map(str::to_lowercase).collect(),
            claims: vec![claims],
        }
    }

    pub(crate) fn merge(&mut self, other: Self) {
        self.is_guess |= other.is_guess;
        self.lease_columns.extend(other.lease_columns);
        self.claims.extend(other.claims);
    }

    pub(crate) fn is_claim(&self, statement: &StatementWords) -> bool {
        self.claims.iter().any(|claims| claims.form_of(statement).is_some())
    }
}

/// One session's claims with one sign.
#[derive(Clone, Debug)]
pub(super) struct SeenClaims {
    sign: String,
    count: u32,
    first: DateTime<Utc>,
    pub last: DateTime<Utc>,
}

impl SeenClaims {
    pub(super) fn are_several(&self) -> bool {
        self.count >= POLLS && self.last - self.first >= LASTS
    }
}

/// The claims that one session was seen to make.
#[derive(Clone, Debug, Default)]
pub(super) struct Claiming {
    pub signs: Vec<String>,
    /// Those of statements that only a worker runs.
    sure_signs: Vec<String>,
    /// The signs of claims that its transactions may hide.
    pub possible_signs: Vec<String>,
    claims: Vec<SeenClaims>,
    transactions: u32,
    first_claim: Option<DateTime<Utc>>,
    is_kept: bool,
    last_statement: Option<DateTime<Utc>>,
    longest_pause: TimeDelta,
}

impl Claiming {
    /// Adds the session's last statement, which has `signs` or may hide `possible_signs`.
    pub(super) fn add(&mut self, signs: &[String], possible_signs: &[String], began: DateTime<Utc>) {
        if !possible_signs.is_empty() && self.last_statement != Some(began) {
            self.transactions = self.transactions.saturating_add(1);
        }
        if let Some(before) = self.last_statement.replace(began) {
            self.longest_pause = self.longest_pause.max(began - before);
        }
        if !signs.is_empty() || !possible_signs.is_empty() {
            self.is_kept |= began - *self.first_claim.get_or_insert(began) >= KEPT_FOR;
        }
        add_new(&mut self.signs, signs);
        add_new(&mut self.possible_signs, possible_signs);
    }

    /// Adds a statement that's a claim with the signs in `claims`, or may hide one with `possible_signs`.
    pub(super) fn count(&mut self, claims: &[String], possible_signs: &[String], began: DateTime<Utc>) {
        for sign in claims {
            if self.claims_of(sign).is_none() {
                self.claims.push(SeenClaims { sign: sign.clone(), count: 1, first: began, last: began });
            }
        }
        for seen in self.claims.iter_mut().filter(|seen| seen.last < began) {
            if claims.contains(&seen.sign) || possible_signs.contains(&seen.sign) {
                (seen.count, seen.last) = (seen.count.saturating_add(1), began);
            }
        }
    }

    pub(super) fn claims_of(&self, sign: &str) -> Option<&SeenClaims> {
        self.claims.iter().find(|seen| seen.sign == sign)
    }

    pub(super) fn has_claimed(&self) -> bool {
        !self.sure_signs.is_empty()
    }

    /// Whether it has run several transactions that may hide such claims.
    pub(super) fn may_poll(&self, sign: &String) -> bool {
        self.is_kept && self.transactions >= POLLS && self.possible_signs.contains(sign)
    }

    pub(super) fn confirm(&mut self, sure_signs: &[String]) {
        add_new(&mut self.sure_signs, sure_signs);
    }

    pub(super) fn is_sure_of(&self, sign: &String) -> bool {
        self.sure_signs.contains(sign)
    }

    /// Takes over the signs of another session of the same worker.
    pub(super) fn adopt(&mut self, other: &Self) {
        add_new(&mut self.signs, &other.signs);
        self.confirm(&other.sure_signs);
        add_new(&mut self.possible_signs, &other.possible_signs);
    }

    /// Whether a statement of another session looks like those of this one.
    pub(super) fn resembles(&self, signs: &[String], possible_signs: &[String]) -> bool {
        signs.iter().any(|sign| self.signs.contains(sign))
            || signs.iter().chain(possible_signs).any(|sign| self.possible_signs.contains(sign))
    }

    /// Whether a pool may have closed the session for being idle, if it's gone at this time.
    pub(super) fn may_have_idled_out(&self, at: DateTime<Utc>) -> bool {
        self.longest_pause < CLOSED_AFTER + JITTER
            && self.last_statement.is_none_or(|last| at - last >= CLOSED_AFTER)
    }

    /// Whether a worker would miss the session if it ended at this time.
    pub(super) fn is_in_use(&self, at: DateTime<Utc>) -> bool {
        let patience = SPARE_AFTER.max(self.longest_pause + JITTER);
        let polls = !self.signs.is_empty() || self.transactions >= POLLS;
        polls && self.is_kept && self.last_statement.is_some_and(|last| at - last <= patience)
    }
}

pub(super) fn add_new(known: &mut Vec<String>, signs: &[String]) {
    for sign in signs {
        if !known.contains(sign) {
            known.push(sign.clone());
        }
    }
}
