//! A sampler's own session and its catalog. Opening the queues again disturbs such a watch, so it first checks that a
//! search finds something else.

use std::time::{Duration, Instant};

use super::follower::Catalog;
use super::known::{Known, limit_passes};
use super::queue_changes::{TIMES_CHANGED, find_change};
use super::search::Searcher;
use crate::model::{Note, Role};
use crate::postgres::{Error, Purpose, Session, Slots};
use crate::queue::{CatalogStamp, Queue, QueueError};
use crate::sampler::pacer::{Pacer, Periodic, Read, SmallRead};
use crate::sampler::reads::server_figures::{self, ReadOnlyDefault};
use crate::sampler::setup::Setup;

pub(in crate::sampler) struct Opened {
    pub(in crate::sampler) session: Session,
    pub(in crate::sampler) catalog: Catalog,
    pacer: Pacer,
    /// Whether only the queues have changed, so that the session can stay.
    are_queues_outdated: bool,
    /// Why the last search for queues failed.
    search_failure: Option<String>,
}

/// Notices when default_transaction_read_only changes.
#[derive(Default)]
pub(in crate::sampler) struct WriteAccess(Periodic<ReadOnlyDefault>);

impl WriteAccess {
    /// Asks only every few seconds.
    pub(in crate::sampler) async fn ensure_same(&mut self, open: &Opened) -> Result<(), Error> {
        if !self.0.is_due() {
            return Ok(());
        }
        let read =
            server_figures::read_only_default(&open.session, open.known().read_only_default.as_ref().ok());
        match (self.0.run_small(SmallRead::WriteAccess, read).await, &open.known().read_only_default) {
            (Err(e), _) if e.is_session_lost() => Err(e),
            (Ok(now), Ok(before)) if now != before => {
                Err(Error::Changed("default_transaction_read_only has changed, so pgwake connects again"))
            }
            _ => Ok(()),
        }
    }
}

impl Opened {
    pub(in crate::sampler) fn known(&self) -> &Known {
        &self.catalog.known
    }

    pub(in crate::sampler) fn next_check_at(&self) -> Instant {
        self.catalog.searcher.stamp.due_at()
    }

    /// Fails if a change of the catalog matters to the queues, or if their rows call for another time zone. Checks only
    /// every few seconds, unless `at_once`.
    pub(in crate::sampler) async fn ensure_same_tables(
        &mut self,
        setup: &Setup,
        at_once: bool,
    ) -> Result<(), Error> {
        if self.catalog.searcher.has_new_profiles() {
            return Err(self.outdate("a profile has changed"));
        }
        if !self.catalog.searcher.stamp.is_due() && !at_once {
            return Ok(());
        }
        let began = Instant::now();
        let stamp = CatalogStamp::read(&self.session).await;
        let in_other_zones = self.known().in_other_zones(&self.session, |_| began).await?;
        _ = self.catalog.searcher.stamp.keep_timed(&self.pacer, Read::CatalogStamp, began.elapsed(), stamp);
        if self.catalog.needs_search() {
            Box::pin(self.ensure_same_queues(setup)).await?;
        }
        if in_other_zones.is_empty() { Ok(()) } else { Err(self.outdate(TIMES_CHANGED)) }
    }

    /// Asks only every few seconds.
    pub(in crate::sampler) async fn has_catalog_changed(&mut self) -> bool {
        let stamp = &mut self.catalog.searcher.stamp;
        if !stamp.is_due() {
            return false;
        }
        _ = stamp.run(&self.pacer, Read::CatalogStamp, CatalogStamp::read(&self.session)).await;
        self.catalog.needs_search()
    }

    fn outdate(&mut self, why: &'static str) -> Error {
        self.are_queues_outdated = true;
        Error::Changed(why)
    }

    /// Searches for the queues once more, and fails if a new start would read them in another way.
    pub(in crate::sampler) async fn ensure_same_queues(&mut self, setup: &Setup) -> Result<(), Error> {
        let stamp = CatalogStamp::read(&self.session).await;
        let searched_at = self.catalog.watch.stamp();
        let is_catalog_new =
            !self.catalog.searcher.stamp.keep(stamp).is_ok_and(|now| Some(*now) == searched_at);
        if is_catalog_new {
            Box::pin(self.session.forget_catalog()).await?;
        }
        let before = self.known().queues.clone();
        let found = match self.catalog.search(&self.session, setup, &before).await {
            Ok(found) => found,
            Err(QueueError::Pg(e)) if e.is_session_lost() => return Err(e),
            Err(error) => {
                self.note_search(Some(error.to_string()));
                limit_passes(&self.session, setup.sampling.probe_timeout, &before);
                return Ok(());
            }
        };
        self.note_search(None);
        match find_change(self.known(), &found, is_catalog_new) {
            Some(change) => Err(self.outdate(change)),
            None => Ok(()),
        }
    }

    fn note_search(&mut self, failure: Option<String>) {
        if failure == self.search_failure {
            return;
        }
        let text = match &failure {
            Some(why) => format!("can't search for new or changed queues: {why}; trying again"),
            None => "the search for queues works again".to_owned(),
        };
        self.catalog.notes.push(Note { warn: failure.is_some(), text });
        self.search_failure = failure;
    }

    /// Opens the queues again in the same session, and returns what was known before. `None` if it takes a new session.
    pub(in crate::sampler) async fn refresh(&mut self, setup: &Setup) -> Result<Option<Known>, QueueError> {
        if !self.are_queues_outdated || self.session.ended().borrow().is_some() {
            return Ok(None);
        }
        let has_new_profiles = self.catalog.searcher.take_new_profiles();
        let before = self.known().queues.clone();
        let found = async {
            self.session.forget_catalog().await?;
            let found = self.catalog.search(&self.session, setup, &before).await?;
            found.ensure_any_queue(setup)?;
            Ok(found)
        };
        let found = found.await;
        self.are_queues_outdated =
            found.as_ref().is_err_and(|error| !matches!(error, QueueError::Pg(e) if e.is_session_lost()));
        let mut found = found?;
        // Only a new login gets a new default, so the change must stay noticeable.
        found.read_only_default.clone_from(&self.known().read_only_default);
        self.rest_after_search();
        Ok(Some(self.catalog.replace(found, !has_new_profiles)))
    }

    fn rest_after_search(&mut self) {
        self.catalog.searcher.stamp.rest(Instant::now(), Read::CatalogStamp.shortest_pause());
    }

    /// Fails if a standby was promoted, or a primary became a standby.
    pub(in crate::sampler) fn ensure_same_role(&self, in_recovery: bool) -> Result<(), Error> {
        match (self.catalog.known.server.role == Role::Standby, in_recovery) {
            (true, false) => Err(Error::Changed("the server was promoted")),
            (false, true) => Err(Error::Changed("the server became a standby")),
            _ => Ok(()),
        }
    }
}

/// `before` are the queues that were open until now. `interval` is the time between two passes.
pub(in crate::sampler) async fn open(
    setup: &Setup,
    slots: &Slots,
    pacer: &Pacer,
    before: &[Queue],
    interval: Duration,
) -> Result<Opened, QueueError> {
    let session = slots.connect(&setup.conninfo, Purpose::Stats).await?;
    let catalog =
        Catalog::open(&session, setup, Searcher::new(setup, None), pacer, before, interval).await?;
    catalog.known.ensure_any_queue(setup)?;
    let mut opened =
        Opened { session, catalog, pacer: pacer.clone(), are_queues_outdated: false, search_failure: None };
    opened.rest_after_search();
    Ok(opened)
}
