//! A sampler's session and its queues, and the checks that say when to open them again.

use std::time::{Duration, Instant};

use tokio::sync::watch;

use super::known::Known;
use super::server_figures;
use super::setup::Setup;
use crate::model::Role;
use crate::postgres::{Error, Purpose, Session, Slots};
use crate::queue::profile::Profile;
use crate::queue::{self, CatalogStamp, Listing, Queue, QueueError};

/// How often the catalog is checked for queues that have come or gone, unless that would use more than
/// 1/[`LIST_SHARE`] of the time.
const LIST_EVERY: Duration = Duration::from_secs(5);
const LIST_SHARE: u32 = 100;
const LIST_AT_LEAST_EVERY: Duration = Duration::from_secs(30);
/// The stamp of the catalog misses a renamed or dropped column.
const LIST_ANYWAY_AFTER: Duration = Duration::from_secs(120);
const QUEUES_CHANGED: &str = "the list of queues has changed";
const TIMES_CHANGED: &str = "the rows show how the table keeps its times";

/// An open session, the server's details, and the queues that were found.
pub(super) struct Opened {
    pub(super) session: Session,
    pub(super) known: Known,
    /// The profiles that the queues were opened with.
    profiles: Vec<Profile>,
    live_profiles: Option<watch::Receiver<Vec<Profile>>>,
    pub(super) list_again_at: Instant,
    listed_at: Instant,
    /// Whether the catalog has changed since the queues were last opened.
    pub(super) is_catalog_new: bool,
}

impl Opened {
    /// Fails if a table has come or gone since the session started, or if its rows call for another time zone. Checks
    /// only every few seconds, unless `at_once`.
    pub(super) async fn ensure_same_tables(&mut self, at_once: bool) -> Result<(), Error> {
        if self.live_profiles.as_ref().is_some_and(|live| live.has_changed().unwrap_or(false)) {
            return Err(Error::Changed("a profile has changed"));
        }
        let began = Instant::now();
        if began < self.list_again_at && !at_once {
            return Ok(());
        }
        let listed = self.list_if_changed(at_once).await;
        let in_other_zones = self.known.in_other_zones(&self.session, |_| began).await?;
        let pause = (began.elapsed() * LIST_SHARE).clamp(LIST_EVERY, LIST_AT_LEAST_EVERY);
        self.list_again_at = Instant::now() + pause;
        match listed {
            Ok(Some(listing)) if listing != self.known.listing => Err(Error::Changed(QUEUES_CHANGED)),
            Err(e) if e.is_session_lost() => Err(e),
            _ if !in_other_zones.is_empty() => Err(Error::Changed(TIMES_CHANGED)),
            _ => Ok(()),
        }
    }

    async fn list_if_changed(&mut self, at_once: bool) -> Result<Option<Listing>, Error> {
        let stamp = CatalogStamp::read(&self.session).await.ok();
        let is_same = stamp.is_some() && stamp == self.known.stamp;
        if is_same && !at_once && self.listed_at.elapsed() < LIST_ANYWAY_AFTER {
            return Ok(None);
        }
        let listing = queue::list_queues(&self.session, &self.profiles).await?;
        self.is_catalog_new |= !is_same;
        (self.known.stamp, self.listed_at) = (stamp, Instant::now());
        Ok(Some(listing))
    }

    /// Whether opening the queues once more would probably show nothing new.
    pub(super) fn is_settled(&self) -> bool {
        !self.is_catalog_new && self.known.queues.iter().all(Queue::is_settled)
    }

    /// Opens all queues once more. Fails if one has become readable, or if its channels or the figures that lack an index
    /// have changed.
    pub(super) async fn ensure_same_queues(&mut self) -> Result<(), Error> {
        self.is_catalog_new = false;
        let found = match queue::find_queues(&self.session, &self.profiles, &self.known.queues).await {
            Ok(found) => found.queues,
            Err(QueueError::Pg(e)) if e.is_session_lost() => return Err(e),
            Err(_) => return Ok(()),
        };
        for now in &found {
            let Some(before) = self.known.queues.iter().find(|queue| queue.name() == now.name()) else {
                return Err(Error::Changed(QUEUES_CHANGED));
            };
            if !now.missing_figures().has_same_indexes(before.missing_figures()) {
                return Err(Error::Changed("the indexes have changed"));
            }
            if now.missing_figures().knows_more_than(before.missing_figures()) {
                return Err(Error::Changed(TIMES_CHANGED));
            }
            if before.may_keep_rows() && !now.may_keep_rows() {
                return Err(Error::Changed("a guessed table's rows get deleted, so it counts as a queue"));
            }
            if before.lacks_channel() && !now.lacks_channel()
                || now.channels().any(|channel| before.channels().all(|known| known != channel))
            {
                return Err(Error::Changed("found a new wake-up channel"));
            }
        }
        Ok(())
    }

    /// Returns when a person has changed a profile.
    pub(super) async fn profiles_changed(&self) {
        let Some(mut live) = self.live_profiles.clone() else { return std::future::pending().await };
        if live.changed().await.is_err() {
            std::future::pending().await
        }
    }

    /// Fails if a standby was promoted, or a primary became a standby.
    pub(super) fn ensure_same_role(&self, in_recovery: bool) -> Result<(), Error> {
        match (self.known.server.role == Role::Standby, in_recovery) {
            (true, false) => Err(Error::Changed("the server was promoted")),
            (false, true) => Err(Error::Changed("the server became a standby")),
            _ => Ok(()),
        }
    }

    /// Fails if default_transaction_read_only has changed.
    pub(super) async fn ensure_same_write_access(&self) -> Result<(), Error> {
        let now = match server_figures::read_only_default(&self.session).await {
            Ok(now) => now,
            Err(e) if e.is_session_lost() => return Err(e),
            Err(_) => return Ok(()),
        };
        match &self.known.read_only_default {
            Some(before) if now != *before => {
                Err(Error::Changed("default_transaction_read_only has changed, so pgwake connects again"))
            }
            _ => Ok(()),
        }
    }
}

/// `before` are the queues that were open until now: see [`queue::find_queues`].
pub(super) async fn open(setup: &Setup, slots: &Slots, before: &[Queue]) -> Result<Opened, QueueError> {
    let session = slots.connect(&setup.conninfo, Purpose::Stats).await?;
    let mut live_profiles = setup.live_profiles.clone();
    let profiles = live_profiles
        .as_mut()
        .map_or_else(|| setup.profiles.clone(), |live| live.borrow_and_update().clone());
    let known = Known::find(&session, setup, &profiles, before).await?;
    let listed_at = Instant::now();
    let list_again_at = listed_at + LIST_EVERY;
    Ok(Opened { session, known, profiles, live_profiles, list_again_at, listed_at, is_catalog_new: false })
}
