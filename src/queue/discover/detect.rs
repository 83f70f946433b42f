//! Finds the queues of a database, and opens them.

use std::borrow::Cow;
use std::collections::HashSet;

use super::listing::{Listing, chosen_queue, is_search};
use super::missed::missed_tables;
use super::open::open_each;
use super::skipped::{Obstacle, Skipped};
use crate::model::Trouble;
use crate::postgres::Session;
use crate::queue::profile::{Profile, all_builtin};
use crate::queue::{Problem, Queue, QueueError};
use crate::text::clean;

/// What a search has found.
pub(crate) struct Found {
    pub queues: Vec<Queue>,
    pub skipped: Vec<Skipped>,
    /// Number of queues beyond [`MAX_QUEUES`](crate::model::MAX_QUEUES).
    pub unlisted: u64,
    /// Whether a lock was in the way, so that another search may find out more.
    pub is_provisional: bool,
}

#[derive(Default)]
struct Opened {
    queues: Vec<Queue>,
    skipped: Vec<Skipped>,
    first_error: Option<QueueError>,
    unlisted: u64,
}

impl Opened {
    fn skip(&mut self, profile: &Profile, error: QueueError) {
        self.skipped.push(Skipped::of(profile, &error));
        self.first_error.get_or_insert(error);
    }

    /// Keeps queues that were open until now, and weren't opened again. Their figures then say what's wrong.
    fn keep(&mut self, before: &[Queue], stays: impl Fn(&Queue) -> bool) {
        let mut kept = Vec::new();
        for old in before {
            let relation = old.profile().relation();
            if self
                .queues
                .iter()
                .any(|new| new.name() == old.name() || new.profile().relation() == relation)
            {
                continue;
            }
            match self.skipped.iter().find(|skipped| skipped.is(old)) {
                // A lock is only reported for open queues.
                Some(Skipped { obstacle: Obstacle::Locked, .. }) => kept.push(old.clone()),
                _ if !stays(old) => {}
                Some(Skipped { obstacle: Obstacle::Misfit, why, .. }) => {
                    kept.push(old.without_figures(why))
                }
                _ => kept.push(old.clone()),
            }
        }
        self.queues.splice(0..0, kept);
    }
}

/// Whether the search itself has failed, and not one of its queues.
fn ends_search(error: &QueueError) -> bool {
    matches!(error, QueueError::Pg(e) if e.is_session_lost() || e.trouble() == Trouble::TimedOut)
}

/// Opens the queues of the given profiles, in their order. Without profiles, opens all that exist. A library's
/// profile opens every table of its kind, up to [`MAX_QUEUES`](crate::model::MAX_QUEUES).
///
/// Fails if a profile doesn't match its table, or if its library isn't in this database.
pub async fn open_all(session: &Session, profiles: &[Profile]) -> Result<Vec<Queue>, QueueError> {
    Ok(find_queues(session, profiles, &[]).await?.queues)
}

/// Opens queues as [`open_all`] does, and also says which ones it couldn't open.
///
/// `before` are the queues that were open until now. One whose table is gone or doesn't fit any more stays, so that its
/// figures report that, if the user has named it, if no other known queue is left, or if it's among the `missed_tables`.
pub(crate) async fn find_queues(
    session: &Session,
    profiles: &[Profile],
    before: &[Queue],
) -> Result<Found, QueueError> {
    let profiles = &with_found_channels(or_builtin(profiles), before);
    let mut opened = open_chosen(session, profiles, before, &[]).await?;
    let has_only_guesses = opened.queues.iter().all(|queue| queue.profile().is_guessed());
    let missed = missed_tables(session, profiles, before, &opened.queues).await?;
    let keeps_all = opened.queues.is_empty() || chosen_queue(profiles).is_some();
    opened.keep(before, |old| {
        keeps_all
            || has_only_guesses && !old.profile().is_guessed()
            || missed.contains(&old.profile().relation())
    });
    let Opened { mut queues, mut skipped, first_error, unlisted } = opened;
    if is_search(profiles) {
        queues.sort_by_key(|queue| queue.profile().is_guessed());
    }
    if let Some(error) = first_error
        && queues.is_empty()
    {
        return Err(error);
    }
    let is_locked = |queue: &Skipped| queue.obstacle == Obstacle::Locked;
    let is_provisional =
        skipped.iter().any(is_locked) || queues.iter().any(|queue| queue.missing_figures().is_unchecked());
    skipped.retain(|queue| !is_locked(queue) || !queues.iter().any(|open| queue.is(open)));
    Ok(Found { queues, skipped, unlisted, is_provisional })
}

/// Opens only the queues with these names. They're found even beyond the limit of the list.
pub(crate) async fn open_named(
    session: &Session,
    profiles: &[Profile],
    names: &[String],
) -> Result<Vec<Queue>, QueueError> {
    let profiles = &or_builtin(profiles);

    let Opened { queues, first_error, .. } = open_chosen(session, profiles, &[], names).await?;
    match first_error {
        Some(error) if queues.is_empty() => Err(error),
        _ => Ok(queues),
    }
}

fn or_builtin(profiles: &[Profile]) -> Cow<'_, [Profile]> {
    if !profiles.is_empty() {
        return profiles.into();
    }
    all_builtin().into_iter().map(|profile| Profile { optional: true, ..profile }).collect()
}

/// A session shows its channel only until its next statement, so a channel that was found once is kept.
fn with_found_channels<'a>(mut profiles: Cow<'a, [Profile]>, before: &[Queue]) -> Cow<'a, [Profile]> {
    for queue in before {
        let of_workers = queue.inner.channel_of_workers.get().map(String::as_str);
        let channel = if queue.lacks_channel() { of_workers } else { queue.channel() };
        let place =
            profiles.iter().position(|profile| profile.name == queue.name() && profile.seeks_channel());
        if let Some((place, channel)) = place.zip(channel) {
            profiles.to_mut()[place].earlier_channel = Some(channel.to_owned());
        }
    }
    profiles
}

/// Lists and opens the queues. If `--queue` names none, it may name the table of exactly one.
async fn open_chosen(
    session: &Session,
    profiles: &[Profile],
    before: &[Queue],
    only: &[String],
) -> Result<Opened, QueueError> {
    let open = async |profiles: &[Profile]| -> Result<Opened, QueueError> {
        let listing = Listing::read(session, profiles, only).await?;
        let opened = Box::pin(open_listed(session, profiles, &listing, before, only)).await?;
        Ok(Opened { unlisted: listing.unlisted, ..opened })
    };
    let Some(table) = profiles.iter().find(|it| it.is_chosen_by_table()).map(|it| &it.table) else {
        return open(profiles).await;
    };
    let (mut by_table, by_name): (Vec<_>, Vec<_>) =
        profiles.iter().cloned().partition(Profile::is_chosen_by_table);
    let named = if by_name.is_empty() { Opened::default() } else { open(&by_name).await? };
    if !named.queues.is_empty() || named.first_error.is_some() {
        return Ok(named);
    }
    for profile in &mut by_table {
        profile.only_queue = None;
    }
    let mut found = open(&by_table).await?;
    found.queues.retain(|queue| queue.profile().table == *table);
    Ok(if found.queues.len() + found.skipped.len() == 1 { found } else { named })
}

/// Opens the listed queues, or `only` those with these names.
async fn open_listed(
    session: &Session,
    profiles: &[Profile],
    listing: &Listing,
    before: &[Queue],
    only: &[String],
) -> Result<Opened, QueueError> {
    let is_wanted = |profile: &Profile| only.is_empty() || only.contains(&profile.name);
    let tables = listing.library_tables(profiles);
    if is_search(profiles) {
        // Plain tables have no named queues, so skip them if the user asked for a queue by name.
        let plain = profiles.iter().filter(|p| !p.is_written_in_sql() && p.only_queue.is_none()).cloned();
        let plain = plain.chain(listing.own_profiles()).filter(is_wanted).collect();
        let tables = tables.into_iter().map(|table| table.profile).filter(is_wanted).collect();
        let search = Search {
            with_table: listing.profiles_with_table(profiles),
            is_chosen: chosen_queue(profiles).is_some(),
            is_repeated: !before.is_empty(),
        };
        return open_existing(session, plain, tables, search).await;
    }
    let mut required = Vec::new();
    let mut missing = Vec::new();
    for (kind, profile) in profiles.iter().enumerate() {
        let of_kind = tables.iter().filter(|table| table.kind == kind).map(|table| &table.profile);
        if !profile.is_written_in_sql() {
            required.push(profile.clone());
        } else if of_kind.clone().next().is_some() {
            required.extend(of_kind.cloned());
        } else if only.is_empty() && !profile.optional {
            let is_of_profile = |q: &&Queue| q.name().split(':').next() == Some(profile.usual_name());
            let known: Vec<Queue> = before.iter().filter(is_of_profile).cloned().collect();
            if known.is_empty() {
                return Err(not_found(profile));
            }
            missing.extend(known);
        }
    }
    required.retain(is_wanted);
    let mut opened = open_required(session, required, before).await?;
    opened.queues.extend(missing);
    Ok(opened)
}

/// Opens queues that the user has named. Fails if one can't be opened, unless they were open `before`, or its table only
/// resembles a library's.
async fn open_required(
    session: &Session,
    profiles: Vec<Profile>,
    before: &[Queue],
) -> Result<Opened, QueueError> {
    let mut found = Opened::default();
    for (opened, profile) in open_each(session, profiles.clone()).await.into_iter().zip(&profiles) {
        match opened {
            Ok(queue) => found.queues.push(queue),
            Err(QueueError::Problem { queue, problem }) if problem.is_absent() => {
                let known = before.iter().find(|known| known.name() == queue).cloned();
                found.queues.push(known.ok_or(QueueError::Problem { queue, problem })?);
            }
            Err(e) if ends_search(&e) => return Err(e),
            // pgwake has found this table by itself.
            Err(e)
                if profile.layout().is_some_and(|layout| layout.is_guessed && !layout.is_only_a_name) =>
            {
                found.skip(profile, e)
            }
            Err(e) if !before.is_empty() || profile.is_written_in_sql() && e.lacks_column() => {
                found.skip(profile, e)
            }
            Err(e) => return Err(e),
        }
    }
    Ok(found)
}

fn not_found(profile: &Profile) -> QueueError {
    QueueError::Problem {
        queue: profile.name.clone(),
        problem: Problem::NotFound {
            library: profile.library_name().unwrap_or_default().to_owned(),
            table: clean(&profile.table),
            columns: clean(&profile.column_names().join(", ")),
        },
    }
}

struct Search<'a> {
    with_table: HashSet<&'a str>,
    /// Whether the user has chosen a queue by name. A plain queue then goes before the libraries' tables.
    is_chosen: bool,
    /// Whether a watch searches once more. It goes on with the queues that are left.
    is_repeated: bool,
}

/// Opens the queues whose table exists. Tables outside the schema `pgwake` that only share a name with a profile's table are
/// left out.
async fn open_existing(
    session: &Session,
    plain: Vec<Profile>,
    mut tables: Vec<Profile>,
    search: Search<'_>,
) -> Result<Opened, QueueError> {
    let Search { with_table, is_chosen, is_repeated } = search;
    let mut queues = Vec::new();
    let mut found = Opened::default();
    for (opened, profile) in open_each(session, plain.clone()).await.into_iter().zip(&plain) {
        let ours = profile.schema == "pgwake";
        // A queue that somebody created later must not lock out roles that may only use the others.
        let is_essential = ours && ["jobs", "outbox"].contains(&profile.table.as_str()) && !is_repeated;
        match opened {
            Ok(queue) if queue.inner.completed.has_other_words => {}
            Ok(queue) => queues.push(queue),
            Err(e) if ends_search(&e) => return Err(e),
            Err(QueueError::Problem { problem, .. }) if problem.is_absent() => {}
            // A saved profile may be meant for a table of this name in another database.
            Err(e) if e.lacks_column() && !ours && !with_table.contains(profile.name.as_str()) => {}
            Err(e) if is_essential && Obstacle::of(&e) != Obstacle::Untrusted => return Err(e),
            Err(e) => found.skip(profile, e.of_search(profile)),
        }
    }
    let is_default = |queue: &Queue| queue.profile().is_generic();
    let described: HashSet<String> =
        queues.iter().filter(|q| !is_default(q)).map(|q| q.profile().relation()).collect();
    queues.retain(|queue| !is_default(queue) || !described.contains(&queue.profile().relation()));
    if is_chosen && !(queues.is_empty() && found.skipped.is_empty()) {
        tables.clear();
    }
    let taken: HashSet<String> = queues.iter().map(|queue| queue.profile().relation()).collect();
    tables.retain(|table| !taken.contains(&table.relation()));
    for (opened, profile) in open_each(session, tables.clone()).await.into_iter().zip(&tables) {
        match opened {
            Ok(queue) => queues.push(queue),
            // The queue exists, so leaving it out would hide it.
            Err(e) if ends_search(&e) => return Err(e),
            // This role may not read the table, or the profile doesn't match this version of the library.
            Err(e) => found.skip(profile, e.of_search(profile)),
        }
    }
    // Several profiles may fit one table.
    let mut named: HashSet<String> = queues.iter().map(|queue| queue.profile().relation()).collect();
    found.skipped.retain(|skipped| named.insert(skipped.relation.clone()));
    if is_chosen && !queues.is_empty() {
        // The user wants only the queues that have opened. A lock doesn't take one away.
        found.skipped.retain(|skipped| skipped.obstacle == Obstacle::Locked);
    }
    Ok(Opened { queues, ..found })
}
