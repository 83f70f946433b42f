//! Says when to search a database for its queues again. Every kind of watch goes by it.

use std::time::{Duration, Instant};

use crate::model::FEW_QUEUES;
use crate::queue::{CatalogStamp, Queue};
use crate::sampler::pacer::{Pacer, Periodic, Read};

/// While the catalog stays the same, only the rows can bring news, such as a channel. A watch looks for those after this
/// many of its intervals, but no later than [`RARELY`].
const INTERVALS: u32 = 30;
const RARELY: Duration = Duration::from_secs(120);
/// It's this many times rarer if the rows have nothing more to show.
const SETTLED_FACTOR: u32 = 4;
/// Searches that take less than this cost too little to rest for.
const QUICK: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(in crate::sampler) struct CatalogWatch {
    interval: Duration,
    pacer: Pacer,
    /// The catalog just before the last search. `None` if it couldn't be read, or if the search failed or met a lock.
    search: Periodic<Option<CatalogStamp>>,
}

impl CatalogWatch {
    /// The first search is due at once. `interval` is the time between two samples.
    pub(in crate::sampler) fn new(interval: Duration, pacer: Pacer) -> Self {
        Self { interval, pacer, search: Periodic::default() }
    }

    pub(in crate::sampler) fn stamp(&self) -> Option<CatalogStamp> {
        *self.search.value()?
    }

    /// Whether it's time for a search, whatever the catalog says.
    pub(in crate::sampler) fn is_due(&self) -> bool {
        self.search.is_due()
    }

    /// `stamp` is the catalog as it is now.
    pub(in crate::sampler) fn needs_search(&self, stamp: Option<CatalogStamp>) -> bool {
        self.is_due() || self.stamp().is_some() && stamp != self.stamp()
    }

    pub(in crate::sampler) fn search_soon(&mut self) {
        self.search.make_due();
    }

    /// A search has ended after `took`. Without a `stamp`, it's repeated after a few intervals.
    pub(in crate::sampler) fn note_search(
        &mut self,
        stamp: Option<CatalogStamp>,
        queues: &[Queue],
        took: Duration,
    ) {
        let for_size = (queues.len() / FEW_QUEUES).clamp(1, 10) as u32;
        let mut pause = (self.interval * INTERVALS * for_size).min(RARELY);
        if stamp.is_none() {
            pause = (pause / 6).max(self.pacer.pause(Read::SearchAfterError, took, Instant::now()));
        } else if queues.iter().all(Queue::is_settled) {
            pause *= SETTLED_FACTOR;
        }
        if stamp.is_some() && took > QUICK && queues.iter().any(Queue::needs_places) {
            pause = pause.max(self.pacer.pause(Read::Search, took, Instant::now()));
        }
        // The members of a fleet mustn't all search at the same time.
        self.search.rest(Instant::now(), pause.mul_f64(0.75 + fastrand::f64() / 2.0));
        self.search.keep_value(stamp);
    }
}
