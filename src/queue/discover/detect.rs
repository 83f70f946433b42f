//! Finds the queues of a database, and opens them.

use std::borrow::Cow;
use std::collections::HashSet;

use super::listing::{Listing, chosen_queue, is_search};
use super::open::open_each;
use crate::model::Trouble;
use crate::postgres::{Error, Session};
use crate::queue::profile::{Profile, all_builtin};
use crate::queue::{Problem, Queue, QueueError};
use crate::text::clean;

/// Open queues, and the listing that they came from.
pub(crate) struct Found {
    pub queues: Vec<Queue>,
    pub listing: Listing,
    pub skipped: Vec<Skipped>,
}

/// A queue that a search has found, and couldn't open.
#[derive(Clone, Debug)]
pub(crate) struct Skipped {
    pub name: String,
    pub relation: String,
    pub why: String,
    /// Whether a grant would help.
    pub is_denied: bool,
}

impl Skipped {
    pub(crate) fn describe(&self) -> String {
        format!("queue {} isn't read: {}", self.name, self.why)
    }
}

#[derive(Default)]
struct Opened {
    queues: Vec<Queue>,
    skipped: Vec<Skipped>,
    first_error: Option<QueueError>,
}

impl Opened {
    fn skip(&mut self, profile: &Profile, error: QueueError) {
        let why = match &error {
            QueueError::Problem { problem, .. } => problem.to_string(),
            other => other.to_string(),
        };
        // The session names the tables whose owner isn't trusted.
        if !matches!(error, QueueError::Pg(Error::Untrusted(_))) {
            let is_denied = is_denied(&error);
            self.skipped.push(Skipped {
                name: profile.name.clone(),
                relation: profile.relation(),
                why,
                is_denied,
            });
        }
        self.first_error.get_or_insert(error);
    }
}

fn is_denied(error: &QueueError) -> bool {
    match error {
        QueueError::Problem { problem, .. } => matches!(problem, Problem::NoGrant { .. }),
        QueueError::Pg(error) => error.trouble() == Trouble::NoPrivilege,
        QueueError::NoQueue(_) => false,
    }
}

/// Which queues a search opens.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reach {
    /// Every known queue.
    Read,
    /// Newly known tables only in a database without other queues, so that an upgrade doesn't let a script change more.
    Change,
}

/// Opens the queues of the given profiles, in their order. Without profiles, opens all that exist. A library's
/// profile opens every table of its kind, up to [`MAX_QUEUES`](crate::model::MAX_QUEUES).
///
/// Fails if a profile doesn't match its table, or if its library isn't in this database.
pub async fn open_all(session: &Session, profiles: &[Profile]) -> Result<Vec<Queue>, QueueError> {
    Ok(find_queues(session, profiles, &[]).await?.queues)
}

/// Opens queues as [`open_all`] does, and also returns the listing.
///
/// `before` are the queues that were open until now. One whose table is gone stays, so that its figures report the
/// missing table, if the user has named it or if no other queue is left.
pub(crate) async fn find_queues(
    session: &Session,
    profiles: &[Profile],
    before: &[Queue],
) -> Result<Found, QueueError> {
    find_within(session, profiles, before, Reach::Read).await
}

/// [`find_queues`], for a caller that may change jobs.
pub(crate) async fn find_within(
    session: &Session,
    profiles: &[Profile],
    before: &[Queue],
    reach: Reach,
) -> Result<Found, QueueError> {
    let profiles = &with_found_channels(or_builtin(profiles), before);
    let listing = Listing::read(session, profiles, &[]).await?;
    let Opened { mut queues, skipped, .. } =
        open_listed(session, profiles, &listing, before, &[], reach).await?;
    if queues.is_empty() || chosen_queue(profiles).is_some() {
        let is_found = |old: &&Queue| {
            let relation = old.profile().relation();
            queues.iter().any(|new| new.name() == old.name() || new.profile().relation() == relation)
        };
        let missing: Vec<Queue> = before.iter().filter(|old| !is_found(old)).cloned().collect();
        queues.splice(0..0, missing);
    }
    Ok(Found { queues, listing, skipped })
}

/// Opens only the queues with these names. They're found even beyond the limit of the list.
pub(crate) async fn open_named(
    session: &Session,
    profiles: &[Profile],
    names: &[String],
) -> Result<Vec<Queue>, QueueError> {
    let profiles = &or_builtin(profiles);
    let listing = Listing::read(session, profiles, names).await?;
    Ok(open_listed(session, profiles, &listing, &[], names, Reach::Read).await?.queues)
}

pub(crate) async fn list_queues(session: &Session, profiles: &[Profile]) -> Result<Listing, Error> {
    Listing::read(session, &or_builtin(profiles), &[]).await
}

/// Opens the queues that [`Reach::Change`] has left out beside the `open` ones, as far as this role can read them.
pub(crate) async fn open_beyond_reach(
    session: &Session,
    profiles: &[Profile],
    open: &[Queue],
) -> Result<Vec<Queue>, Error> {
    let is_named = open.iter().any(|queue| {
        Some(queue.name()) == chosen_queue(profiles) && queue.profile().library_name().is_none()
    });
    if !is_search(profiles) || is_named {
        return Ok(Vec::new());
    }
    let listing = Listing::read(session, profiles, &[]).await?;
    let mut tables = unopened_tables(&listing, profiles, open);
    tables.retain(|table| table.is_newly_known);
    Ok(open_each(session, tables).await.into_iter().flatten().collect())
}

fn unopened_tables(listing: &Listing, profiles: &[Profile], open: &[Queue]) -> Vec<Profile> {
    let is_open =
        |profile: &Profile| open.iter().any(|queue| queue.profile().relation() == profile.relation());
    let found = listing.library_tables(profiles).into_iter().map(|table| table.profile);
    found.filter(|profile| !is_open(profile)).collect()
}

fn or_builtin(profiles: &[Profile]) -> Cow<'_, [Profile]> {
    if !profiles.is_empty() {
        return profiles.into();
    }
    all_builtin().into_iter().map(|profile| Profile { optional: true, ..profile }).collect()
}

/// A session shows its channel only until its next statement, so a channel that was found once is kept.
fn with_found_channels<'a>(mut profiles: Cow<'a, [Profile]>, before: &[Queue]) -> Cow<'a, [Profile]> {
    for queue in before.iter().filter(|queue| !queue.lacks_channel()) {
        let place =
            profiles.iter().position(|profile| profile.name == queue.name() && profile.seeks_channel());
        if let Some((place, channel)) = place.zip(queue.channel()) {
            profiles.to_mut()[place].also = vec![channel.to_owned()];
        }
    }
    profiles
}

/// Opens the listed queues, or `only` those with these names.
async fn open_listed(
    session: &Session,
    profiles: &[Profile],
    listing: &Listing,
    before: &[Queue],
    only: &[String],
    reach: Reach,
) -> Result<Opened, QueueError> {
    let is_wanted = |profile: &Profile| only.is_empty() || only.contains(&profile.name);
    let tables = listing.library_tables(profiles);
    if is_search(profiles) {
        // Plain tables have no named queues, so skip them if the user asked for a queue by name.
        let plain = profiles.iter().filter(|p| p.library.is_none() && p.only_queue.is_none()).cloned();
        let plain = plain.chain(listing.own_profiles()).filter(is_wanted).collect();
        let tables = tables.into_iter().map(|table| table.profile).filter(is_wanted).collect();
        return open_existing(session, plain, tables, chosen_queue(profiles).is_some(), reach).await;
    }
    let mut required = Vec::new();
    let mut missing = Vec::new();
    for (kind, profile) in profiles.iter().enumerate() {
        let of_kind = tables.iter().filter(|table| table.kind == kind).map(|table| &table.profile);
        if profile.library.is_none() {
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
    let mut queues = open_required(session, required, before).await?;
    queues.extend(missing);
    Ok(Opened { queues, ..Opened::default() })
}

/// Opens queues that the user has named. Fails for a missing table, unless its queue is among `before`.
async fn open_required(
    session: &Session,
    profiles: Vec<Profile>,
    before: &[Queue],
) -> Result<Vec<Queue>, QueueError> {
    let or_known = |opened| match &opened {
        Err(QueueError::Problem { queue, problem }) if problem.is_absent() => {
            before.iter().find(|known| known.name() == queue).cloned().map_or(opened, Ok)
        }
        _ => opened,
    };
    open_each(session, profiles).await.into_iter().map(or_known).collect()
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

/// Opens the queues whose table exists. Tables outside the schema `pgwake` that only share a name with a profile's table are
/// skipped. If the user has chosen a queue by name, a plain queue goes before the libraries' `tables`.
async fn open_existing(
    session: &Session,
    plain: Vec<Profile>,
    mut tables: Vec<Profile>,
    is_chosen: bool,
    reach: Reach,
) -> Result<Opened, QueueError> {
    let mut queues = Vec::new();
    let mut found = Opened::default();
    for (opened, profile) in open_each(session, plain.clone()).await.into_iter().zip(&plain) {
        let ours = profile.schema == "pgwake";
        let is_other = !["jobs", "outbox"].contains(&profile.table.as_str());
        match opened {
            Ok(queue) if queue.inner.completed.has_other_words => {}
            Ok(queue) => queues.push(queue),
            Err(e) if !ours && is_denied(&e) => found.skip(profile, e),
            Err(QueueError::Problem { problem, .. }) if problem.is_absent() || !ours => {}
            // A queue that somebody created later must not lock out roles that may only use the others.
            Err(e @ QueueError::Problem { .. }) if is_other => found.skip(profile, e),
            Err(e @ QueueError::Pg(Error::Untrusted(_))) => found.skip(profile, e),
            // A saved profile may be meant for a table of this name in another database.
            Err(QueueError::Pg(e)) if !ours && !e.is_session_lost() && e.trouble() != Trouble::TimedOut => {
                found.skip(profile, e.into());
            }
            Err(e) => return Err(e),
        }
    }
    let is_default = |queue: &Queue| queue.profile().layout.as_ref().is_some_and(|l| l.channel_is_default);
    let described: HashSet<String> =
        queues.iter().filter(|q| !is_default(q)).map(|q| q.profile().relation()).collect();
    queues.retain(|queue| !is_default(queue) || !described.contains(&queue.profile().relation()));
    if is_chosen && !queues.is_empty() {
        tables.clear();
    }
    let taken: HashSet<String> = queues.iter().map(|queue| queue.profile().relation()).collect();
    tables.retain(|table| !taken.contains(&table.relation()));
    tables.sort_by_key(|table| table.is_newly_known);
    let has_others = !queues.is_empty()
        || found.first_error.is_some()
        || tables.iter().any(|table| !table.is_newly_known);
    if reach == Reach::Change && has_others {
        tables.retain(|table| !table.is_newly_known);
    }
    for (opened, profile) in open_each(session, tables.clone()).await.into_iter().zip(&tables) {
        match opened {
            Ok(queue) => queues.push(queue),
            // The queue exists, so leaving it out would hide it.
            Err(QueueError::Pg(e)) if e.is_session_lost() || e.trouble() == Trouble::TimedOut => {
                return Err(e.into());
            }
            // This role may not read the table, or the profile doesn't match this version of the library.
            Err(e) => found.skip(profile, e),
        }
    }
    if queues.is_empty()
        && let Some(error) = found.first_error
    {
        return Err(error);
    }
    // Several profiles may fit one table.
    let mut named: HashSet<String> = queues.iter().map(|queue| queue.profile().relation()).collect();
    found.skipped.retain(|skipped| !is_chosen && named.insert(skipped.relation.clone()));
    Ok(Opened { queues, ..found })
}
