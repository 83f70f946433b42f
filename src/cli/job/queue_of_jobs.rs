//! Finds the queue that a command is about, in a database with several.

use std::collections::HashSet;

use crate::cli::{Failure, open_queues};
use crate::operations::type_names::advice_for_unknown;
use crate::operations::{OR_HIDDEN, UndoReader};
use crate::postgres::{Conninfo, Error, Session};
use crate::queue::profile::Profile;
use crate::queue::{self, Queue};
use crate::text::clean;

pub(super) const CHOOSE: &str = "choose one with --queue, or with --profile for a library's queue";

pub(super) fn queue_names(queues: &[Queue]) -> String {
    const NAMED: usize = 10;
    let names: Vec<&str> = queues.iter().map(Queue::name).take(NAMED).collect();
    match queues.len() - names.len() {
        0 => names.join(" and "),
        more => format!("{} and {more} more", names.join(", ")),
    }
}

/// Finds the one queue that has all these jobs or types. Two queues can have different jobs with the same id, and then only a
/// person knows which one is meant.
pub(super) async fn find_queue_with_jobs(
    command: &str,
    session: &Session,
    queues: &[Queue],
    ids: &[String],
) -> Result<Queue, Failure> {
    let mut chosen: Option<Queue> = None;
    let mut answers = Vec::new();
    for queue in queues {
        answers.push(known(session, queue, ids).await);
    }
    for (at, id) in ids.iter().enumerate() {
        let shown = clean(id);
        let (mut found, mut trouble) = (Vec::new(), None);
        for (queue, answer) in queues.iter().zip(&answers) {
            match answer {
                Ok(known) if known.contains(&at) => found.push(queue.clone()),
                Ok(_) => {}
                Err(e) => trouble = Some(format!("job {shown}: {}", e.details())),
            }
        }
        let why = match (found.as_slice(), trouble) {
            ([], Some(trouble)) => return Err(Failure::failed(trouble)),
            ([], None) => {
                let names = queue_names(queues);
                let mut hidden = "";
                for queue in queues {
                    if queue.may_hide_rows(session).await? {
                        hidden = OR_HIDDEN;
                    }
                }
                if !matches!(command, "pause" | "resume") {
                    return Err(Failure::failed(format!("the queues {names} have no job {shown}{hidden}")));
                }
                let advice = Box::pin(advice_for_unknown(session, queues, id)).await.unwrap_or_default();
                return Err(Failure::usage(format!(
                    "{command}: the queues {names} have no jobs of type {shown} now{hidden}; {CHOOSE}{advice}"
                )));
            }
            ([queue], None) if chosen.as_ref().is_none_or(|c| c.name() == queue.name()) => {
                chosen = Some(queue.clone());
                continue;
            }
            ([queue], None) => format!("job {shown} is in queue {}, but the others aren't", queue.name()),
            (_, Some(trouble)) => trouble,
            (several, None) => format!("job {shown} is in the queues {}", queue_names(several)),
        };
        return Err(Failure::usage(format!("{command}: {why}; {CHOOSE}")));
    }
    chosen.ok_or_else(|| Failure::usage(format!("{command}: give job ids")))
}

/// Finds the queue in whose table the jobs were given up. If there's none, it returns another, which the undo refuses.
pub(super) async fn find_queue_of_give_up(
    conninfo: &Conninfo,
    session: &Session,
    profiles: &[Profile],
    saved: &UndoReader,
) -> Result<Queue, Failure> {
    let is_it = |queue: &Queue| queue.profile().relation() == saved.header.identity.table;
    // A name finds a queue even beyond the limit of the list, but it may have passed to another table.
    let named = queue::open_named(session, profiles, std::slice::from_ref(&saved.header.queue)).await;
    if let Some(queue) = named.unwrap_or_default().into_iter().find(is_it) {
        return Ok(queue);
    }
    let mut all = open_queues(conninfo, session, profiles).await?;
    Ok(all.swap_remove(all.iter().position(is_it).unwrap_or(0)))
}

/// The indexes of the ids that this queue has. A single one may also be a type.
async fn known(session: &Session, queue: &Queue, ids: &[String]) -> Result<HashSet<usize>, Error> {
    match ids {
        [only] => Ok(queue.find_id(session, only).await?.map(|_| 0).into_iter().collect()),
        _ => queue.known_ids(session, ids).await,
    }
}
