//! The key `claim`: how a library's claims are recognized among the server's statements.

use serde::{Deserialize, Serialize};

use crate::text::{StatementPattern, StatementWords, clean};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct ClaimKeys {
    /// Patterns of claims, which return or change a row for each job.
    #[serde(default)]
    statements: Vec<String>,
    /// Patterns of claims that take their queue's table as a value.
    #[serde(default)]
    shared: Vec<String>,
    /// How the names of those tables begin.
    shared_by: Option<String>,
    /// Why no statement is a claim.
    pub(super) unknown: Option<String>,
}

impl ClaimKeys {
    pub(super) fn problem(&self) -> Option<String> {
        let patterns = [self.statements.as_slice(), &self.shared].concat();
        let problem = if patterns.iter().any(|pattern| StatementPattern::new(pattern).fits_anything()) {
            "claim: a pattern needs words, such as \"select ... from {table} ... skip locked\""
        } else if self.shared.is_empty() == self.shared_by.is_some() {
            "claim: set both shared and shared_by, or neither"
        } else if self.unknown.as_ref().is_some_and(|why| why.is_empty() || clean(why) != *why) {
            "claim.unknown: must be a reason on one line"
        } else if self.unknown.is_some() && !patterns.is_empty() {
            "claim: set either patterns or unknown, not both"
        } else {
            return None;
        };
        Some(problem.to_owned())
    }
}

/// What the server's counters of a claim say. The more telling forms come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ClaimForm {
    /// Its rows are this queue's jobs.
    Statement,
    /// Its rows are jobs, but those of the library's other tables count with them.
    Shared,
    /// It may return a row without a job.
    Function,
}

/// What a queue's profile says about its claims.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClaimPatterns {
    patterns: Vec<(ClaimForm, StatementPattern)>,
    /// LIKE patterns that every claim fits, and few other statements do.
    pub rough_likes: Vec<String>,
    pub shared_by: Option<String>,
    /// The profile has no `claim`.
    pub needs_guess: bool,
}

impl ClaimPatterns {
    pub(super) fn new(claim: Option<&ClaimKeys>, function: Option<&str>, table: &str) -> Self {
        let keys = claim.cloned().unwrap_or_default();
        let calls = function.iter().map(|name| format!("... select ... {name}*")).collect();
        let mut claims =
            Self { shared_by: keys.shared_by, needs_guess: claim.is_none(), ..Self::default() };
        for (form, texts) in [
            (ClaimForm::Statement, keys.statements),
            (ClaimForm::Shared, keys.shared),
            (ClaimForm::Function, calls),
        ] {
            for text in texts {
                let pattern = StatementPattern::new(&text);
                claims.rough_likes.push(pattern.rough_like(table));
                claims.patterns.push((form, pattern));
            }
        }
        claims
    }

    /// `None` if the statement isn't a claim.
    pub(crate) fn form_of(&self, statement: &StatementWords) -> Option<ClaimForm> {
        self.patterns.iter().find(|(_, pattern)| pattern.fits(statement)).map(|(form, _)| *form)
    }
}
