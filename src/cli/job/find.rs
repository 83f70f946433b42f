//! `pgwake job --find`, beside the other options of a list.

use chrono::{DateTime, Utc};

use crate::model::{JobMatch, JobQuery};
use crate::postgres::Session;
use crate::queue::{Queue, SearchLimits};
use crate::search::parse_search;
use crate::text::{clean, quote_shell};

/// The jobs that match both.
pub(super) fn narrowed(mut only: JobMatch, query: &JobQuery, now: DateTime<Utc>) -> JobMatch {
    only.fix_times(now);
    let found = JobMatch::of_query(query);
    for (own, other) in
        [(&mut only.added_since, found.added_since), (&mut only.ended_since, found.ended_since)]
    {
        *own = own.iter().copied().chain(other).max_by_key(|moment| moment.at(now));
    }
    for (own, other) in
        [(&mut only.added_before, found.added_before), (&mut only.ended_before, found.ended_before)]
    {
        *own = own.iter().copied().chain(other).min_by_key(|moment| moment.at(now));
    }
    JobMatch { find: found.find.or(query.state.map(|state| state.word().to_owned())), ..only }
}

/// For an empty list with `--search` or `--column`: whether `--find` would have jobs, or which field may be meant.
pub(super) async fn suggest(
    session: &Session,
    queue: &Queue,
    only: &JobMatch,
    only_expired: bool,
    now: DateTime<Utc>,
) -> Option<String> {
    let mut words = Vec::from_iter(only.search.clone());
    for column in &only.columns {
        let quote = if column.value.contains(' ') { "\"" } else { "" };
        words.push(format!("{}={quote}{}{quote}", column.name, column.value));
    }
    let text = words.join(" ");
    let others = JobMatch { search: None, columns: Vec::new(), ..only.clone() };
    let wider = narrowed(others, &parse_search(&text, now).ok()?, now);
    let limits = SearchLimits {
        counts_unjudged: false,
        only_expired,
        gives_hints: true,
        ..SearchLimits::whole_table(1)
    };
    let mut search = queue.search(session, &wider, limits).await.ok()?;
    while !search.is_over() && search.jobs().is_empty() {
        search.step(session).await;
    }
    let advice = match search.jobs().is_empty() {
        true => search.progress().unknown_fields.into_iter().next()?,
        false => format!("--find {} would find jobs", quote_shell(&clean(&text))),
    };
    Some(format!("{}: {advice}", queue.name()))
}
