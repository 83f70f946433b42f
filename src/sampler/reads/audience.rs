//! Who is reading, and so what a pass may leave out.

use std::sync::Arc;

use super::ask_server::SharedFigures;
use crate::model::FEW_QUEUES;
use crate::sampler::loops::attention::Shown;

/// Leases that a fleet lists of a queue that has thousands.
const LEASES_IN_FLEET: i64 = 50;

#[derive(Clone)]
pub(in crate::sampler) enum Audience {
    /// A command that prints once, or a program that asks for each sample.
    Look(Needs),
    Exporter(Needs),
    Dashboard {
        shown: Shown,
        /// Whether only the shown queue is read, between two passes over all.
        is_shown_alone: bool,
    },
    /// With the figures of the database's server. Such a pass doesn't follow other sessions.
    Fleet(Arc<SharedFigures>),
}

/// How a command differs from `status`.
#[derive(Clone, Copy, Default)]
pub(in crate::sampler) struct Needs {
    pub skips_errors: bool,
    /// A pass ends with its first round, which has the counts and the leases.
    pub only_counts: bool,
    /// Whether each table still gets jobs, because `check` or the exporter has found it by itself.
    pub newest_job: bool,
    /// All finished jobs.
    pub whole_past: bool,
    /// What a reader of the history needs to go on from a sample.
    pub trail: bool,
}

impl Audience {
    pub(in crate::sampler) fn is_lasting(&self) -> bool {
        matches!(self, Self::Dashboard { .. } | Self::Exporter(_))
    }

    pub(in crate::sampler) fn needs(&self) -> Needs {
        match self {
            Self::Look(needs) | Self::Exporter(needs) => *needs,
            Self::Dashboard { .. } => Needs::default(),
            Self::Fleet(_) => Needs { skips_errors: true, ..Needs::default() },
        }
    }

    pub(super) fn shared_figures(&self) -> Option<&SharedFigures> {
        if let Self::Fleet(figures) = self { Some(figures) } else { None }
    }

    /// For the queue with this name, among so many.
    pub(super) fn reads_errors(&self, name: &str, queues: usize) -> bool {
        match self {
            Self::Dashboard { shown, .. } => {
                queues <= FEW_QUEUES || shown.queue.as_ref().is_none_or(|shown| shown == name)
            }
            _ => !self.needs().skips_errors,
        }
    }

    /// The number of leases that are listed if there are thousands. `None`: all.
    pub(super) fn first_leases(&self) -> Option<i64> {
        match self {
            Self::Dashboard { shown, .. } => shown.first_leases(),
            Self::Fleet(_) => Some(LEASES_IN_FLEET),
            Self::Look(_) | Self::Exporter(_) => None,
        }
    }

    /// Whether to check that the tables and the server haven't gone back in time.
    pub(super) fn checks_history(&self) -> bool {
        !matches!(self, Self::Dashboard { is_shown_alone: true, .. } | Self::Fleet(_))
    }

    /// Whether the pass isn't for a screen. Queues in which nothing moves are then read rarely.
    pub(super) fn is_in_background(&self) -> bool {
        match self {
            Self::Dashboard { shown, is_shown_alone } => !is_shown_alone && shown.queue.is_some(),
            Self::Fleet(_) => true,
            Self::Look(_) | Self::Exporter(_) => false,
        }
    }
}
