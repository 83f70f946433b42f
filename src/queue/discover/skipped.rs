//! Queues that a search has found, and couldn't open.

use crate::model::{Trouble, UnreadQueue};
use crate::postgres::Error;
use crate::queue::profile::Profile;
use crate::queue::{Problem, Queue, QueueError};
use crate::text::clean;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Skipped {
    pub name: String,
    pub relation: String,
    /// The reason and the remedy.
    pub why: String,
    pub obstacle: Obstacle,
    /// The table, if `name` is that of a profile which it only resembles.
    pub table: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Obstacle {
    /// A grant would help.
    Denied,
    Untrusted,
    Locked,
    /// The profile doesn't fit the table.
    Misfit,
}

impl Obstacle {
    pub(super) fn of(error: &QueueError) -> Self {
        match error {
            QueueError::Problem { problem: Problem::NoGrant { .. }, .. } => Self::Denied,
            QueueError::Pg(Error::Untrusted(_)) => Self::Untrusted,
            QueueError::Pg(error) if error.trouble() == Trouble::NoPrivilege => Self::Denied,
            QueueError::Pg(error) if error.trouble() == Trouble::Locked => Self::Locked,
            _ => Self::Misfit,
        }
    }
}

impl Skipped {
    pub(super) fn of(profile: &Profile, error: &QueueError) -> Self {
        Self {
            name: profile.name.clone(),
            relation: profile.relation(),
            why: explain(profile, error),
            obstacle: Obstacle::of(error),
            table: match error {
                QueueError::Resembles { table, .. } => Some(table.clone()),
                _ => None,
            },
        }
    }

    /// A table that looks like a queue, and has no profile.
    pub(crate) fn of_table(table: String, error: Error) -> Self {
        Self {
            name: table.clone(),
            relation: table,
            why: error.to_string(),
            obstacle: Obstacle::of(&error.into()),
            table: None,
        }
    }

    pub(super) fn is(&self, queue: &Queue) -> bool {
        self.name == queue.name() || self.relation == queue.profile().relation()
    }

    pub(crate) fn unread(&self) -> UnreadQueue {
        UnreadQueue {
            name: clean(&self.name),
            reason: self.why.clone(),
            is_denied: self.obstacle == Obstacle::Denied,
            table: self.table.clone(),
        }
    }

    /// Warnings for the first few. `of_owners` are the session's, which name each owner who isn't trusted once.
    pub(crate) fn warnings(all: &[Self], of_owners: Vec<String>) -> Vec<String> {
        const EXPLAINED: usize = 5;
        let others: Vec<&Self> = all.iter().filter(|queue| queue.obstacle != Obstacle::Untrusted).collect();
        let mut lines = of_owners;
        lines.extend(others.iter().take(EXPLAINED).map(|queue| queue.unread().describe()));
        if others.len() > EXPLAINED {
            lines.push(format!("more queues that aren't read: {}", others.len() - EXPLAINED));
        }
        lines
    }
}

fn explain(profile: &Profile, error: &QueueError) -> String {
    let reason = match error {
        QueueError::Problem { problem, .. } => problem.to_string(),
        other => other.to_string(),
    };
    let lacks_something =
        error.lacks_column() || matches!(error, QueueError::Pg(e) if e.trouble() == Trouble::Missing);
    if !lacks_something || matches!(error, QueueError::Resembles { .. }) {
        reason
    } else if profile.schema == "pgwake" {
        format!("{reason}; undo the change to the table")
    } else if profile.is_generic() || !profile.is_of_application() {
        format!("{reason}; if this is a queue, save a profile for it")
    } else {
        format!("{reason}; correct its profile")
    }
}
