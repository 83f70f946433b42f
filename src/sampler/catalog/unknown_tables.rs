//! Looks for queues in tables that no profile describes.

use crate::postgres::{Error, Session};
use crate::queue::profile::Profile;
use crate::queue::{self, Candidates, Queue, Skipped};

/// What a watch falls back on for the tables that have no profile.
pub(crate) struct Guessed {
    /// For the tables that surely are queues.
    pub profiles: Vec<Profile>,
    pub tables: Candidates,
}

/// What a search by profiles has found.
#[derive(Clone, Default)]
pub(crate) struct KnownQueues {
    pub open: Vec<Queue>,
    pub skipped: Vec<Skipped>,
}

/// Finds the further queues of a database, for every command that watches all of them.
pub(crate) async fn guess_beside(
    session: &Session,
    known: &KnownQueues,
    profiles: &[Profile],
) -> Result<Guessed, Error> {
    let mut guessed = guess_tables(session, &known.open, profiles, None).await?;
    // A table that doesn't fit its profile has a warning already.
    let is_skipped = |relation: String| known.skipped.iter().any(|queue| queue.relation == relation);
    guessed.profiles.retain(|profile| !is_skipped(profile.relation()));
    guessed.tables.drafts.retain(|draft| !is_skipped(draft.relation()));
    guessed.tables.unread.retain(|(table, _)| {
        known.skipped.iter().all(|queue| queue.relation.replace('"', "") != table.replace('"', ""))
    });
    Ok(guessed)
}

/// `wanted` is the name of the only queue that counts.
pub(crate) async fn guess_tables(
    session: &Session,
    open: &[Queue],
    known: &[Profile],
    wanted: Option<&str>,
) -> Result<Guessed, Error> {
    let mut tables = find_tables(session, open, known).await?;
    if open.iter().any(|queue| !queue.profile().is_guessed()) {
        tables.weigh_beside_known_queue();
    }
    let mut profiles = Vec::new();
    for draft in tables.sure().filter(|draft| wanted.is_none_or(|name| name == draft.name())) {
        let profile = Profile { optional: true, ..draft.profile() };
        // An earlier guess may be for a table that can't be opened.
        if !known.iter().any(|other| other.is_guessed() && other.relation() == profile.relation()) {
            profiles.push(profile);
        }
    }
    Ok(Guessed { profiles, tables })
}

/// Finds the tables that look like queues, apart from those of `open` queues. Their names differ from all
/// others.
pub(crate) async fn find_tables(
    session: &Session,
    open: &[Queue],
    profiles: &[Profile],
) -> Result<Candidates, Error> {
    // A guess would get the states of a library's unsupported release wrong.
    let unsupported = queue::unsupported_releases(session).await.unwrap_or_default();
    let is_known = |schema: &str, table: &str| {
        let is_unsupported = unsupported.iter().any(|release| {
            let prefix = release.table.split_inclusive('_').next().unwrap_or_default();
            release.schema == schema && (schema != "public" || table.starts_with(prefix))
        });
        is_unsupported || open.iter().any(|queue| queue.has_table(schema, table))
    };
    let mut found = Box::pin(Candidates::find(session, &is_known)).await?;
    let mut taken: Vec<String> = profiles.iter().map(|profile| profile.name.clone()).collect();
    taken.extend(open.iter().map(|queue| queue.name().to_owned()));
    for draft in &mut found.drafts {
        draft.choose_name(&|name| is_builtin(name) || taken.iter().any(|other| other == name));
        taken.push(draft.name().to_owned());
    }
    Ok(found)
}

pub(crate) fn is_builtin(name: &str) -> bool {
    queue::profile::BUILTIN.iter().any(|(known, _)| *known == name)
}
