//! Ids that jobs of several queues have. A list reads some queues that a command changes only if they're named.

use std::collections::BTreeMap;

use crate::cli::Failure;
use crate::postgres::{Error, Session};
use crate::queue::profile::Profile;
use crate::queue::{self, Queue, Reach};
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

/// Fails if an action with these profiles can't reach `listed`, and would find one of the ids in another queue.
pub(super) async fn ensure_unambiguous(
    session: &Session,
    profiles: &[Profile],
    listed: &Queue,
    ids: &[String],
) -> Result<(), Failure> {
    let in_reach = queue::find_within(session, profiles, &[], Reach::Change).await?.queues;
    // An action that reaches both queues compares them itself.
    if in_reach.iter().any(|queue| queue.name() == listed.name()) {
        return Ok(());
    }
    let advice = clean(&format!("add {} to both the list and the action", option_for(listed)));
    for other in &in_reach {
        let known = match other.known_ids(session, ids).await {
            Ok(known) => known,
            Err(e) => {
                return Err(Failure::failed(format!(
                    "job: can't check whether queue {} has the same ids: {}; {advice}",
                    other.name(),
                    e.details()
                )));
            }
        };
        if let Some(at) = known.into_iter().min() {
            return Err(Failure::usage(format!(
                "job: these jobs are in queue {}, but queue {} also has a job {}; {advice}",
                listed.name(),
                other.name(),
                clean(&ids[at])
            )));
        }
    }
    Ok(())
}

fn hint(other: &Queue, id: &str) -> String {
    clean(&format!("for job {id} of {}, add {}", other.name(), option_for(other)))
}

fn option_for(queue: &Queue) -> String {
    let name = queue.name();
    if queue.profile().library_name().is_none() {
        format!("--queue {}", quote_shell(name))
    } else if name.contains(':') {
        // A name such as `laravel:shop` is one of several tables of its profile.
        format!("--table {}", quote_shell(&queue.profile().typed_table()))
    } else {
        format!("--profile {name}")
    }
}

fn shorten(mut hints: Vec<String>) -> Vec<String> {
    if hints.len() > NAMED {
        let more = hints.split_off(NAMED).len();
        hints.push(format!("and {more} more"));
    }
    hints
}
