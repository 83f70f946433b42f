//! A sampler's session and its queues, and the checks that say when to open them again.

use std::time::{Duration, Instant};

use tokio::join;
use tokio::sync::watch;

use super::catalog_watch::CatalogWatch;
use super::known::{Known, limit_passes, limit_search};
use crate::model::{Note, Role};
use crate::postgres::{Error, Purpose, Session, Slots};
use crate::queue::profile::Profile;
use crate::queue::{self, CatalogStamp, Found, Queue, QueueError};
use crate::sampler::pacer::{Pacer, Read};
use crate::sampler::reads::server_figures;
use crate::sampler::setup::Setup;

const QUEUES_CHANGED: &str = "the list of queues has changed";
const TIMES_CHANGED: &str = "the rows show how the table keeps its times";

/// An open session, the server's details, and the queues that were found.
pub(in crate::sampler) struct Opened {
    pub(in crate::sampler) session: Session,
    pub(in crate::sampler) known: Known,
    pub(in crate::sampler) catalog: CatalogWatch,
    /// The profiles that the queues were opened with.
    pub(in crate::sampler) profiles: Vec<Profile>,
    live_profiles: Option<watch::Receiver<Vec<Profile>>>,
    probe_timeout: Duration,
    pacer: Pacer,
    pub(in crate::sampler) list_again_at: Instant,
    /// Whether only the queues have changed, so that the session can stay.
    are_queues_outdated: bool,
    /// Why the last search for queues failed.
    search_failure: Option<String>,
    /// News about the search that nobody was told yet.
    pub(in crate::sampler) note: Option<Note>,
}

impl Opened {
    /// Fails if a change of the catalog matters to the queues, or if their rows call for another time zone. Checks only
    /// every few seconds, unless `at_once`.
    pub(in crate::sampler) async fn ensure_same_tables(&mut self, at_once: bool) -> Result<(), Error> {
        if self.live_profiles.as_ref().is_some_and(|live| live.has_changed().unwrap_or(false)) {
            return Err(self.outdate("a profile has changed"));
        }
        let began = Instant::now();
        if began < self.list_again_at && !at_once {
            return Ok(());
        }
        let stamp = CatalogStamp::read(&self.session).await.ok();
        if self.catalog.needs_search(stamp) {
            Box::pin(self.ensure_same_queues()).await?;
        }
        let in_other_zones = self.known.in_other_zones(&self.session, |_| began).await?;
        self.list_again_at = self.pacer.next_after(Read::CatalogStamp, began.elapsed(), Instant::now());
        if in_other_zones.is_empty() { Ok(()) } else { Err(self.outdate(TIMES_CHANGED)) }
    }

    /// Asks only every few seconds.
    pub(in crate::sampler) async fn has_catalog_changed(&mut self) -> bool {
        if Instant::now() < self.list_again_at {
            return false;
        }
        self.list_again_at = Instant::now() + Read::CatalogStamp.shortest_pause();
        self.catalog.needs_search(CatalogStamp::read(&self.session).await.ok())
    }

    fn outdate(&mut self, why: &'static str) -> Error {
        self.are_queues_outdated = true;
        Error::Changed(why)
    }

    /// Searches for the queues once more, and fails if a new start would read them in another way.
    pub(in crate::sampler) async fn ensure_same_queues(&mut self) -> Result<(), Error> {
        let began = Instant::now();
        let before = self.catalog.stamp();
        // Until it has succeeded, the search counts as one that failed.
        self.catalog.note_search(None, &self.known.queues, Duration::ZERO);
        let (limited, stamp) = join!(biased; limit_search(&self.session, self.probe_timeout), CatalogStamp::read(&self.session));
        limited?;
        let stamp = stamp.ok();
        let is_catalog_new = stamp != before || stamp.is_none();
        if is_catalog_new {
            Box::pin(self.session.forget_catalog()).await?;
        }
        let found = queue::find_queues(&self.session, &self.profiles, &self.known.queues).await;
        limit_passes(&self.session, self.probe_timeout).await?;
        let found = match found {
            Ok(found) => found,
            Err(QueueError::Pg(e)) if e.is_session_lost() => return Err(e),
            Err(error) => {
                self.note_search(Some(error.to_string()));
                return Ok(());
            }
        };
        self.note_search(None);
        if let Some(change) = self.find_change(&found, is_catalog_new) {
            return Err(self.outdate(change));
        }
        self.catalog.note_search(
            stamp.filter(|_| !found.is_provisional),
            &self.known.queues,
            began.elapsed(),
        );
        Ok(())
    }

    fn note_search(&mut self, failure: Option<String>) {
        if failure == self.search_failure {
            return;
        }
        let text = match &failure {
            Some(why) => format!("can't search for new or changed queues: {why}; trying again"),
            None => "the search for queues works again".to_owned(),
        };
        self.note = Some(Note { warn: failure.is_some(), text });
        self.search_failure = failure;
    }

    /// What the rows show may differ from one search to the next. So while the catalog stays the same, only news count.
    fn find_change(&self, found: &Found, is_catalog_new: bool) -> Option<&'static str> {
        let Known { queues, skipped, server, .. } = &self.known;
        if found.queues.len() != queues.len()
            || found.skipped != *skipped
            || found.unlisted != server.unlisted
        {
            return Some(QUEUES_CHANGED);
        }
        for now in &found.queues {
            let Some(before) = queues.iter().find(|queue| queue.name() == now.name()) else {
                return Some(QUEUES_CHANGED);
            };
            if !now.missing_figures().has_same_indexes(before.missing_figures()) {
                return Some("the indexes have changed");
            }
            if now.missing_figures().knows_more_than(before.missing_figures()) {
                return Some(TIMES_CHANGED);
            }
            if before.may_keep_rows() && !now.may_keep_rows() {
                return Some("a guessed table's rows get deleted, so it counts as a queue");
            }
            if before.lacks_channel() && !now.lacks_channel()
                || now.channels().any(|channel| before.channels().all(|known| known != channel))
            {
                return Some("found a new wake-up channel");
            }
            if is_catalog_new && !now.missing_figures().is_unchecked() && !now.has_statements_of(before) {
                return Some("a queue's table or its grants have changed");
            }
        }
        None
    }

    /// Opens the queues again in the same session, and returns what was known before. `None` if it takes a new session.
    pub(in crate::sampler) async fn refresh(&mut self, setup: &Setup) -> Result<Option<Known>, QueueError> {
        if !self.are_queues_outdated || self.session.ended().borrow().is_some() {
            return Ok(None);
        }
        if let Some(live) = &mut self.live_profiles {
            self.profiles.clone_from(&live.borrow_and_update());
        }
        let found = async {
            self.session.forget_catalog().await?;
            Known::find(&self.session, setup, &self.profiles, &self.known.queues).await
        };
        let found = found.await;
        self.are_queues_outdated =
            found.as_ref().is_err_and(|error| !matches!(error, QueueError::Pg(e) if e.is_session_lost()));
        let mut known = found?;
        // Only a new login gets a new default, so the change must stay noticeable.
        known.read_only_default.clone_from(&self.known.read_only_default);
        self.list_again_at = Instant::now() + Read::CatalogStamp.shortest_pause();
        self.catalog.note_search(known.stamp, &known.queues, Duration::ZERO);
        Ok(Some(std::mem::replace(&mut self.known, known)))
    }

    /// Returns when a person has changed a profile.
    pub(in crate::sampler) async fn profiles_changed(&self) {
        let Some(mut live) = self.live_profiles.clone() else { return std::future::pending().await };
        if live.changed().await.is_err() {
            std::future::pending().await
        }
    }

    /// Fails if a standby was promoted, or a primary became a standby.
    pub(in crate::sampler) fn ensure_same_role(&self, in_recovery: bool) -> Result<(), Error> {
        match (self.known.server.role == Role::Standby, in_recovery) {
            (true, false) => Err(Error::Changed("the server was promoted")),
            (false, true) => Err(Error::Changed("the server became a standby")),
            _ => Ok(()),
        }
    }

    /// Fails if default_transaction_read_only has changed.
    pub(in crate::sampler) async fn ensure_same_write_access(&self) -> Result<(), Error> {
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

/// `before` are the queues that were open until now: see [`queue::find_queues`]. `interval` is the time between two passes.
pub(in crate::sampler) async fn open(
    setup: &Setup,
    slots: &Slots,
    pacer: &Pacer,
    before: &[Queue],
    interval: Duration,
) -> Result<Opened, QueueError> {
    let session = slots.connect(&setup.conninfo, Purpose::Stats).await?;
    let mut live_profiles = setup.live_profiles.clone();
    let profiles = live_profiles
        .as_mut()
        .map_or_else(|| setup.profiles.clone(), |live| live.borrow_and_update().clone());
    let known = Known::find(&session, setup, &profiles, before).await?;
    let mut catalog = CatalogWatch::new(interval, pacer.clone());
    catalog.note_search(known.stamp, &known.queues, Duration::ZERO);
    Ok(Opened {
        session,
        known,
        catalog,
        profiles,
        live_profiles,
        probe_timeout: setup.sampling.probe_timeout,
        pacer: pacer.clone(),
        list_again_at: Instant::now() + Read::CatalogStamp.shortest_pause(),
        are_queues_outdated: false,
        search_failure: None,
        note: None,
    })
}
