//! Finds the queue that a command is about, in a database with several.

use std::collections::HashSet;

use crate::cli::Failure;
use crate::postgres::{Error, Session};
use crate::queue::Queue;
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
                return Err(match command {
                    "pause" | "resume" => Failure::usage(format!(
                        "{command}: the queues {names} have no jobs of type {shown} now; {CHOOSE}"
                    )),
                    _ => Failure::failed(format!("the queues {names} have no job {shown}")),
                });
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

/// The indexes of the ids that this queue has. A single one may also be a type.
async fn known(session: &Session, queue: &Queue, ids: &[String]) -> Result<HashSet<usize>, Error> {
    match ids {
        [only] => Ok(queue.find_id(session, only).await?.map(|_| 0).into_iter().collect()),
        _ => queue.known_ids(session, ids).await,
    }
}
