//! Jobs that were cancelled while they waited, since work was last done.

use serde::{Deserialize, Serialize};

/// A person who gives up a backlog does that once or twice. A timer goes on.
const FEWEST_MINUTES: u64 = 3;
const FEWEST_JOBS: u64 = 5;
const IS_OVER_S: f64 = 900.0;

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Unserved {
    pub jobs: u64,
    /// Whether older ones weren't read.
    pub more: bool,
    /// The number of minutes in which some were cancelled.
    pub minutes: u64,
    /// The time during which at least one of them was due.
    pub due_for_s: f64,
    pub last_ago_s: f64,
}

impl Unserved {
    /// Whether something keeps cancelling jobs, so that none gets old.
    pub(crate) fn goes_on(&self) -> bool {
        self.jobs >= FEWEST_JOBS && self.minutes >= FEWEST_MINUTES && self.last_ago_s <= IS_OVER_S
    }
}
