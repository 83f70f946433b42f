//! Findings of `pgwake doctor`.

use serde::{Deserialize, Serialize};

use crate::model::text_enum::text_enum;

text_enum! {
    word:
    /// Result of a check, best first.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    #[serde(rename_all = "lowercase")]
    pub enum Standing {
        Pass = "pass",
        /// The check couldn't run.
        #[default]
        Unknown = "unknown",
        /// Works now, but will cause trouble.
        Warn = "warn",
        /// Doesn't work, or loses jobs.
        Fail = "fail",
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Check {
    pub check: String,
    /// `None` if the check is about the server or the session.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub queue: Option<String>,
    pub standing: Standing,
    pub found: String,
    /// How to fix it, in one line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub advice: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sql: Vec<String>,
}

impl Check {
    pub fn new(check: &str, standing: Standing, found: impl Into<String>) -> Self {
        Self { check: check.to_owned(), standing, found: found.into(), ..Self::default() }
    }

    pub fn pass(check: &str, found: impl Into<String>) -> Self {
        Self::new(check, Standing::Pass, found)
    }

    pub fn warn(check: &str, found: impl Into<String>) -> Self {
        Self::new(check, Standing::Warn, found)
    }

    pub fn fail(check: &str, found: impl Into<String>) -> Self {
        Self::new(check, Standing::Fail, found)
    }

    pub fn unknown(check: &str, why: impl Into<String>) -> Self {
        Self::new(check, Standing::Unknown, why)
    }

    #[must_use]
    pub fn advice(mut self, text: impl Into<String>) -> Self {
        self.advice = Some(text.into());
        self
    }

    #[must_use]
    pub fn sql(mut self, statement: impl Into<String>) -> Self {
        self.sql.push(statement.into());
        self
    }

    #[must_use]
    pub fn sql_all(mut self, statements: Vec<String>) -> Self {
        self.sql.extend(statements);
        self
    }
}
