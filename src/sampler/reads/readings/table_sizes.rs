//! Makes the first choice for states without an index: whether their tables are small enough to read in each pass.

use std::collections::{BTreeMap, BTreeSet};

use super::budget::Budget;
use super::work;
use crate::config::Sampling;
use crate::model::{JobState, Trouble};
use crate::postgres::{Error, Session};
use crate::queue::{Extent, Queue, Scan};
use crate::sampler::pacer::{Periodic, SmallRead};

/// A table is read whole only if it has no more pages than a survey may read in this many seconds.
const SURVEY_S: u64 = 60;
/// A table with so many dead rows is in trouble, and mustn't be read more than necessary.
const MANY_DEAD_ROWS: u64 = 500_000;

fn is_bloated(extent: &Extent) -> bool {
    extent.dead_rows >= MANY_DEAD_ROWS
}

#[derive(Debug, Default)]
pub(super) struct TableSizes {
    /// For each state without an index, once that's known.
    scans: Option<BTreeMap<JobState, Vec<Scan>>>,
    small: Periodic<SmallTables>,
}

#[derive(Debug, Default)]
struct SmallTables {
    states: BTreeSet<JobState>,
    pages: u64,
}

impl TableSizes {
    /// Whether each pass may read the whole table of a state that has no index.
    pub(super) fn is_read_whole(&self, state: JobState) -> bool {
        self.small.value().is_some_and(|small| small.states.contains(&state))
    }

    /// Of the largest table that's read whole.
    pub(super) fn pages(&self) -> u64 {
        self.small.value().map_or(0, |small| small.pages)
    }

    /// Returns whether it has asked the server.
    pub(super) async fn refresh(
        &mut self,
        session: &Session,
        queue: &Queue,
        sampling: &Sampling,
        budget: &Budget,
    ) -> Result<bool, Error> {
        if !queue.needs_places() || !self.small.is_due() {
            return Ok(false);
        }
        let answer = self.read(session, queue, sampling, budget).await;
        self.small.keep_small(SmallRead::ScanSizes, answer)?;
        Ok(true)
    }

    async fn read(
        &mut self,
        session: &Session,
        queue: &Queue,
        sampling: &Sampling,
        budget: &Budget,
    ) -> Result<SmallTables, Error> {
        if self.scans.is_none() {
            let mut scans = BTreeMap::new();
            for state in JobState::OPEN_OR_FAILED.into_iter().filter(|state| queue.is_placed(*state)) {
                scans.extend(queue.scans(session, state).await?.map(|of_state| (state, of_state)));
            }
            self.scans = Some(scans);
        }
        let mut extents: Vec<(&Scan, Option<Extent>)> = Vec::new();
        let mut small = SmallTables::default();
        for (state, scans) in self.scans.iter().flatten() {
            let mut own = Vec::new();
            for scan in scans {
                if extents.iter().all(|(known, _)| *known != scan) {
                    extents.push((scan, read_extent(session, queue, scan).await?));
                }
                own.push(extents.iter().find(|(known, _)| *known == scan).and_then(|(_, extent)| *extent));
            }
            let Some(own) = own.into_iter().collect::<Option<Vec<Extent>>>() else { continue };
            let all_pages: u64 = own.iter().map(|extent| extent.all_pages).sum();
            let may_be_read =
                all_pages <= sampling.pages.unsigned_abs() * SURVEY_S && !own.iter().any(is_bloated);
            if may_be_read && own.iter().map(work::of_scan).sum::<u64>() <= budget.work {
                small.states.insert(*state);
                small.pages = own.iter().map(|extent| extent.pages).fold(small.pages, u64::max);
            }
        }
        Ok(small)
    }
}

/// `None` if the table has no pages on this server.
async fn read_extent(session: &Session, queue: &Queue, scan: &Scan) -> Result<Option<Extent>, Error> {
    match queue.extent(session, scan).await {
        Err(e) if matches!(e.trouble(), Trouble::NotApplicable(_)) => Ok(None),
        extent => extent.map(Some),
    }
}
