//! One search for the queues of a database, by the profiles that hold at that time.

use std::borrow::Cow;
use std::sync::Arc;

use tokio::join;
use tokio::sync::watch;

use super::known::{Known, limit_passes, limit_search};
use super::unknown_tables::{Guessed, guess_tables};
use crate::postgres::{Error, Session};
use crate::queue::profile::Profile;
use crate::queue::{CatalogStamp, Queue, QueueError, Skipped};
use crate::sampler::pacer::Periodic;
use crate::sampler::setup::Setup;

pub(in crate::sampler) struct Searcher {
    /// They come first, and never change. The members of a fleet share them, because a copy of the built-in ones is large.
    shared: Arc<[Profile]>,
    /// The others of the last search.
    pub profiles: Vec<Profile>,
    live_profiles: Option<watch::Receiver<Vec<Profile>>>,
    /// Set if a search that finds no queue with a profile adds guesses to the live profiles.
    guesses_to: Option<watch::Sender<Vec<Profile>>>,
    /// While it can't be read, only the regular searches notice a change.
    pub stamp: Periodic<CatalogStamp>,
}

impl Searcher {
    pub(in crate::sampler) fn new(setup: &Setup, guesses_to: Option<watch::Sender<Vec<Profile>>>) -> Self {
        Self {
            shared: Arc::default(),
            profiles: setup.profiles.clone(),
            live_profiles: setup.live_profiles.clone(),
            guesses_to,
            stamp: Periodic::default(),
        }
    }

    pub(in crate::sampler) fn sharing(self, shared: Arc<[Profile]>) -> Self {
        Self { shared, ..self }
    }

    fn all_profiles(&self) -> Cow<'_, [Profile]> {
        if self.shared.is_empty() {
            Cow::Borrowed(&self.profiles)
        } else if self.profiles.is_empty() {
            Cow::Borrowed(&self.shared)
        } else {
            Cow::Owned([&self.shared[..], &self.profiles[..]].concat())
        }
    }

    /// The catalog as it was read last.
    pub(in crate::sampler) fn stamp(&self) -> Option<CatalogStamp> {
        self.stamp.current().copied()
    }

    pub(in crate::sampler) fn has_new_profiles(&self) -> bool {
        self.live_profiles.as_ref().is_some_and(|live| live.has_changed().unwrap_or(false))
    }

    /// Returns when a person has changed a profile.
    pub(in crate::sampler) async fn profiles_changed(&self) {
        let Some(mut live) = self.live_profiles.clone() else { return std::future::pending().await };
        if live.changed().await.is_err() {
            std::future::pending().await
        }
    }

    /// Returns whether they're others than before.
    pub(in crate::sampler) fn take_new_profiles(&mut self) -> bool {
        let Some(live) = &mut self.live_profiles else { return false };
        let newest = live.borrow_and_update().clone();
        std::mem::replace(&mut self.profiles, newest) != self.profiles
    }

    /// It may find no queue. If it succeeds, the session is ready for passes.
    pub(super) async fn search(
        &mut self,
        session: &Session,
        setup: &Setup,
        before: &[Queue],
    ) -> Result<Known, QueueError> {
        let probe_timeout = setup.sampling.probe_timeout;
        let profiles = self.all_profiles();
        // In this order: the limits hold for all, and the stamp is older than the listing.
        let (limited, stamp, found) = join!(
            biased;
            limit_search(session, probe_timeout),
            CatalogStamp::read(session),
            Box::pin(Known::find(session, setup, &profiles, before)),
        );
        drop(profiles);
        _ = self.stamp.keep(stamp);
        limited?;
        let mut known = Box::pin(self.fall_back_on_guesses(session, setup, found)).await?;
        known.stamp = self.stamp().filter(|_| !known.is_provisional);
        limit_passes(session, probe_timeout, &known.queues);
        Ok(known)
    }

    async fn fall_back_on_guesses(
        &mut self,
        session: &Session,
        setup: &Setup,
        mut found: Result<Known, QueueError>,
    ) -> Result<Known, QueueError> {
        let Some(guesses_to) = self.guesses_to.clone() else { return found };
        let open = match &found {
            Ok(known)
                if known.queues.iter().all(|queue| is_fallback(queue, setup, &self.all_profiles())) =>
            {
                &known.queues[..]
            }
            Err(error) if error.is_misfit_among(&self.all_profiles()) => &[],
            _ => return found,
        };
        let Guessed { profiles, tables } = guess_tables(session, open, &self.all_profiles(), None).await?;
        if !profiles.is_empty() {
            guesses_to.send_modify(|all| all.extend(profiles));
            self.take_new_profiles();
            found = Known::find(session, setup, &self.all_profiles(), &[]).await;
        }
        let mut known = found?;
        if known.queues.is_empty() {
            // A person can do something about an owner that isn't trusted.
            let unread =
                tables.unread.into_iter().min_by_key(|(_, why)| !matches!(why, Error::Untrusted(_)));
            return unread.map_or(Ok(known), |(_, why)| Err(why.into()));
        }
        for (table, why) in tables.unread {
            known.add_skipped(Skipped::of_table(table, why));
        }
        Ok(known)
    }
}

/// Whether it leaves room for guesses about other tables. A table that the user has named is guessed, too.
fn is_fallback(queue: &Queue, setup: &Setup, profiles: &[Profile]) -> bool {
    if queue.profile().is_guessed() {
        return setup.profiles.iter().all(|given| given.name != queue.name());
    }
    let is_search = profiles.iter().all(|profile| profile.optional && profile.only_queue.is_none());
    is_search && queue.profile().is_hand_written()
}
