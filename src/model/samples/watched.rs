//! What only watching shows.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

/// The first waiting job that became due while a listener was away.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct UnheardJob {
    pub id: String,
    pub due: DateTime<Utc>,
    pub listener_back_at: DateTime<Utc>,
    pub is_overtaken: bool,
    /// Whether more jobs wait than when the listener came back.
    pub has_line_grown: bool,
}

/// In an application's table, the first jobs in line have failed, and no failure has moved them back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct FailedFirst {
    pub jobs: u64,
    /// Whether there may be more than were read.
    pub more: bool,
    /// One of them has failed within this many seconds.
    pub failed_within_s: Option<f64>,
    /// Whether that's the time of a failure. Otherwise it's the age of the youngest job.
    pub is_dated: bool,
    /// For this long, pgwake would have seen their attempts rise.
    pub watched_s: f64,
}

/// A type's last runs took far longer than those before.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Slowed {
    pub run_s: f64,
    pub usual_s: f64,
}
