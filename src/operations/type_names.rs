//! The screen may show a type without its module and its named queue. Which types does such a short name stand for?

use futures_util::future::join_all;

use crate::model::{JobState, TypeCount};
use crate::postgres::Session;
use crate::queue::Queue;
use crate::text::{clean, did_you_mean};

/// The types of this many jobs of each state are looked at.
const MOST_READ: i64 = 10_000;
const MOST_NAMED: usize = 5;

/// The types whose short name is `wanted`. There are none if a type or a named queue has exactly that name, or may have.
pub(crate) async fn types_shortened_to(
    session: &Session,
    queues: &[Queue],
    wanted: &str,
) -> Vec<TypeCount> {
    with_short_name(wanted, other_types(session, queues, wanted).await.unwrap_or_default())
}

/// For a type that no job has: advice such as `; did you mean invoice?`, or an empty text. `None` if a job has it, or may have.
pub(crate) async fn advice_for_unknown(
    session: &Session,
    queues: &[Queue],
    wanted: &str,
) -> Option<String> {
    let types = other_types(session, queues, wanted).await?;
    for queue in queues {
        // The types above have only those done jobs whose start is known.
        if !matches!(queue.has_done_type(session, wanted, MOST_READ.unsigned_abs()).await, Ok(false)) {
            return None;
        }
    }
    let in_full = with_short_name(wanted, types.clone());
    if !in_full.is_empty() {
        return Some(format!("; {}", ask_for_full_name(&in_full)));
    }
    let mut names = Vec::new();
    for of in &types {
        names.push(of.job_type.as_str());
        names.extend(of.named_queue.as_deref());
    }
    Some(clean(&did_you_mean(wanted, names)))
}

/// The types that the queues have. `None` if a type or a named queue has exactly the name `wanted`, or may have.
async fn other_types(session: &Session, queues: &[Queue], wanted: &str) -> Option<Vec<TypeCount>> {
    if wanted.is_empty() {
        return None;
    }
    let mut found = Vec::new();
    for queue in queues {
        if !matches!(queue.find_id(session, wanted).await, Ok(None)) {
            return None;
        }
        for of in read_types(session, queue).await {
            if of.job_type == wanted || of.named_queue.as_deref() == Some(wanted) {
                return None;
            }
            found.push(of);
        }
    }
    Some(found)
}

/// The types among the first jobs of each state that can be read. A type comes once for each of its states.
pub(crate) async fn read_types(session: &Session, queue: &Queue) -> Vec<TypeCount> {
    let by_state =
        join_all(JobState::ALL.map(|state| Box::pin(queue.by_type(session, state, MOST_READ)))).await;
    by_state.into_iter().flatten().flat_map(|found| found.types).collect()
}

/// Each of these types once, if `short` is its short name.
pub(crate) fn with_short_name(short: &str, mut types: Vec<TypeCount>) -> Vec<TypeCount> {
    types.retain(|of| is_short_for(short, &of.job_type));
    types.sort_by(|a, b| a.job_type.cmp(&b.job_type));
    types.dedup_by(|a, b| a.job_type == b.job_type);
    types
}

/// `give the type's full name: shop.tasks.send or shop.mail.send`.
pub(crate) fn ask_for_full_name(types: &[TypeCount]) -> String {
    let names = Vec::from_iter(types.iter().take(MOST_NAMED).map(|of| clean(&of.job_type)));
    let more = if types.len() > MOST_NAMED { ", or another" } else { "" };
    format!("give the type's full name: {}{more}", names.join(" or "))
}

/// Whether the screen may show `name` as `short`: without its module, its named queue, or both.
pub(crate) fn is_short_for(short: &str, name: &str) -> bool {
    let is_end_of = |end: &str, whole: &str| {
        whole.strip_suffix(end).is_some_and(|path| path.ends_with(['/', '.', ':', '\\']))
    };
    match (short.split_once('/'), name.split_once('/')) {
        (Some((queue, end)), Some((own_queue, kind))) if queue == own_queue => is_end_of(end, kind),
        _ => is_end_of(short, name),
    }
}

#[cfg(test)]
mod tests {
    use super::is_short_for;

    #[test]
    fn a_short_name_is_made_of_whole_parts() {
        let name = "mailers/Shop.Workers.SendReceipt";
        for short in ["SendReceipt", "mailers/SendReceipt", "Shop.Workers.SendReceipt"] {
            assert!(is_short_for(short, name), "{short}");
        }
        for other in ["Receipt", "default/SendReceipt", "mailers", ""] {
            assert!(!is_short_for(other, name), "{other}");
        }
    }
}
