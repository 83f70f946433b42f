//! The parts of a table that have workers of their own.

use serde::{Deserialize, Serialize};

/// What one worker serves: `workers_serve` in a profile. Each such part of a table is a *named queue*.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Served {
    /// Any worker may take any job. Names of queues, if there are some, only order or group the jobs.
    #[default]
    Table,
    Queue,
    Type,
}

impl Served {
    pub(crate) fn is_table(&self) -> bool {
        *self == Self::Table
    }

    /// The named queue of a job with this type and this queue in its row. Jobs without a queue share the empty name.
    pub(crate) fn name<'a>(self, job_type: &'a str, queue: Option<&'a str>) -> Option<&'a str> {
        match self {
            Self::Table => None,
            Self::Queue => Some(queue.unwrap_or("")),
            Self::Type => Some(job_type),
        }
    }
}
