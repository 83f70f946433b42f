//! Things that a person has done to a queue, and that its rows don't show.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::Pause;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Deed {
    Released,
    /// With the name of the pause. An empty one stands for all.
    Resumed(String),
}

#[derive(Clone, Debug)]
pub(crate) struct OwnDeed {
    pub queue: String,
    pub deed: Deed,
    /// Both by this machine's clock.
    pub began: DateTime<Utc>,
    pub ended: DateTime<Utc>,
    /// The jobs of a release.
    pub job_ids: Vec<String>,
}

/// A pause that has ended within the last hour.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Resumed {
    pub pause: Pause,
    pub at: DateTime<Utc>,
}
