//! Jobs with the given ids in queues that `pgwake job ID` shows, but that a command changes only if they're named.

use std::collections::BTreeMap;

use crate::postgres::{Error, Session};
use crate::queue::profile::Profile;
use crate::queue::{self, Queue};
use crate::text::{clean, quote_shell};

/// How many other jobs one message names.
const NAMED: usize = 5;

/// For each id, how to name the other jobs that have it.
#[derive(Default)]
pub(super) struct SameIds(BTreeMap<String, Vec<String>>);

impl SameIds {
    pub(super) async fn find(
        session: &Session,
        profiles: &[Profile],
        in_reach: &[Queue],
        ids: &[String],
    ) -> Result<Self, Error> {
        let mut found = Self::default();
        if ids.is_empty() {
            return Ok(found);
        }
        for other in queue::open_beyond_reach(session, profiles, in_reach).await? {
            // Trouble in a queue that isn't changed must not stop the command.
            for at in other.known_ids(session, ids).await.unwrap_or_default() {
                found.0.entry(ids[at].clone()).or_default().push(hint(&other, &ids[at]));
            }
        }
        Ok(found)
    }

    /// A remark in parentheses that says which job is meant. Empty if no other queue has its id.
    pub(super) fn which_job(&self, queue: &str, id: &str) -> String {
        let Some(hints) = self.0.get(id) else { return String::new() };
        format!(" (in queue {queue}; {})", shorten(hints.clone()).join("; "))
    }

    pub(super) fn hints(&self) -> Vec<String> {
        shorten(self.0.values().flatten().cloned().collect())
    }
}

fn hint(other: &Queue, id: &str) -> String {
    let name = other.name();
    // A name such as `laravel:shop` is one of several tables of its profile.
    let option = if name.contains(':') {
        format!("--table {}", quote_shell(&other.profile().typed_table()))
    } else {
        format!("--profile {name}")
    };
    clean(&format!("for job {id} of {name}, add {option}"))
}

fn shorten(mut hints: Vec<String>) -> Vec<String> {
    if hints.len() > NAMED {
        let more = hints.split_off(NAMED).len();
        hints.push(format!("and {more} more"));
    }
    hints
}
