//! States of the program's own connections and its embedded worker. Times are monotonic.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::model::ErrorDetails;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub enum LinkState {
    #[default]
    Connecting,
    Up,
    Down {
        loss: ErrorDetails,
        since: Duration,
        retry_at: Option<Duration>,
    },
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub enum ListenState {
    #[default]
    Connecting,
    Up {
        since: Duration,
    },
    Down {
        loss: ErrorDetails,
        since: Duration,
    },
    /// LISTEN went to another backend, so wake-ups never arrive.
    Deaf,
    Off,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Embedded {
    Off {
        /// Why the worker stopped. `None` if it was asked to.
        trouble: Option<String>,
    },
    Starting,
    Running {
        name: String,
        /// The queues that it serves. Empty in a replay.
        #[serde(default)]
        queues: Vec<String>,
    },
    Stopping,
}

impl Default for Embedded {
    fn default() -> Self {
        Self::Off { trouble: None }
    }
}

impl Embedded {
    pub fn is_on(&self) -> bool {
        matches!(self, Self::Starting | Self::Running { .. })
    }

    pub fn name(&self) -> Option<&str> {
        match self {
            Self::Running { name, .. } => Some(name),
            _ => None,
        }
    }
}
