//! What the log remembers of the entries that may still change.

use std::time::Duration;

use chrono::{DateTime, Utc};

use crate::diagnosis::{Finding, Level};
use crate::model::{ErrorDetails, Now, Role};

/// A problem that has an entry.
#[derive(Clone, Debug)]
pub(super) struct Told {
    pub entry: u64,
    /// The entry that says, under the same title, that it became critical.
    pub critical_entry: Option<u64>,
    /// When it got its entry, by the monotonic clock.
    pub written: Duration,
    pub title: String,
    pub culprit: Option<String>,
    /// The rows and consequences that it has had. The first is that of its entry.
    pub parts: Vec<Part>,
    pub level: Level,
    /// The jobs that its entry counts.
    pub jobs: u64,
    /// By the client's wall clock.
    pub began: DateTime<Utc>,
    /// By the monotonic clock.
    pub ended: Option<Duration>,
}

#[derive(Clone, Debug)]
pub(super) struct Part {
    pub finding: &'static Finding,
    pub subject: String,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Outages {
    pub database: Option<Loss>,
    pub listener: Option<Loss>,
    pub last: Option<EndedOutage>,
    pub role: Option<Role>,
}

#[derive(Clone, Debug)]
pub(super) struct EndedOutage {
    pub entry: u64,
    pub ended: Now,
    pub text: String,
}

#[derive(Clone, Debug)]
pub(super) struct Loss {
    pub entry: u64,
    pub since: Now,
    pub why: ErrorDetails,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Drain {
    pub is_running: bool,
    /// The entry of its end. If it stopped by itself, the reason follows.
    pub end: Option<u64>,
    pub failure: Option<String>,
}
