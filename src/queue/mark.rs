//! Where in the due order a claim or a read starts.

use std::time::Duration;

use chrono::{DateTime, Utc};

/// A position in the due order, in seconds since 1970 by the server's clock. It's only a hint: a job with an earlier due time
/// may be committed later, and then only a claim that starts earlier finds it.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub struct Mark(pub f64);

impl Mark {
    /// Before all jobs.
    pub const HEAD: Self = Self(f64::NEG_INFINITY);

    pub fn at(time: DateTime<Utc>) -> Self {
        Self(time.timestamp_micros() as f64 / 1e6)
    }

    #[must_use]
    pub fn min(self, other: Self) -> Self {
        Self(self.0.min(other.0))
    }

    #[must_use]
    pub fn max(self, other: Self) -> Self {
        Self(self.0.max(other.0))
    }

    #[must_use]
    pub fn earlier_by(self, slack: Duration) -> Self {
        Self(self.0 - slack.as_secs_f64())
    }
}

impl Default for Mark {
    fn default() -> Self {
        Self::HEAD
    }
}
