//! Follows the catalog of one database: finds its queues, says when to search again, and does that. The caller brings the
//! session: its own, or one that a fleet shares.

use std::time::{Duration, Instant};

use futures_util::FutureExt;

use super::catalog_watch::CatalogWatch;
use super::known::Known;
use super::queue_changes::describe_new_guesses;
use super::search::Searcher;
use crate::model::Note;
use crate::postgres::Session;
use crate::queue::{Queue, QueueError};
use crate::sampler::pacer::Pacer;
use crate::sampler::setup::Setup;

pub(in crate::sampler) struct Catalog {
    pub known: Known,
    pub searcher: Searcher,
    pub watch: CatalogWatch,
    /// News that nobody was told yet.
    pub notes: Vec<Note>,
}

impl Catalog {
    /// `before` are the queues that were open until now: see [`crate::queue::find_queues`]. `interval` is the time between two
    /// passes.
    pub(in crate::sampler) async fn open(
        session: &Session,
        setup: &Setup,
        mut searcher: Searcher,
        pacer: &Pacer,
        before: &[Queue],
        interval: Duration,
    ) -> Result<Self, QueueError> {
        let began = Instant::now();
        searcher.take_new_profiles();
        let known = searcher.search(session, setup, before).boxed().await?;
        let mut watch = CatalogWatch::new(interval, pacer.clone());
        watch.note_search(known.stamp, &known.queues, began.elapsed());
        let notes = describe_new_guesses(before, &known.queues);
        Ok(Self { known, searcher, watch, notes })
    }

    /// Goes by the stamp that was read last.
    pub(in crate::sampler) fn needs_search(&self) -> bool {
        self.searcher.has_new_profiles() || self.watch.needs_search(self.searcher.stamp())
    }

    /// Leaves what's known as it is.
    pub(in crate::sampler) async fn search(
        &mut self,
        session: &Session,
        setup: &Setup,
        before: &[Queue],
    ) -> Result<Known, QueueError> {
        let began = Instant::now();
        // Until it has succeeded, the search counts as one that failed.
        self.watch.note_search(None, &self.known.queues, Duration::ZERO);
        // Behind `dyn`, its depth doesn't count against the recursion limit of a program that spawns a sampler.
        let found = self.searcher.search(session, setup, before).boxed().await?;
        self.watch.note_search(found.stamp, &found.queues, began.elapsed());
        Ok(found)
    }

    /// Takes what a search has found, and returns what was known before. `are_profiles_same` is false if a person or a new
    /// guess has changed one, because that has been said already.
    pub(in crate::sampler) fn replace(&mut self, found: Known, are_profiles_same: bool) -> Known {
        if are_profiles_same {
            self.notes.extend(describe_new_guesses(&self.known.queues, &found.queues));
        }
        std::mem::replace(&mut self.known, found)
    }
}
