//! A further watcher of a generated day, on a server where reads fail or are put off.

use std::ops::Range;

use super::model::Watcher;
use super::outages::{Outages, Read};
use super::reads::at;
use super::truth::Audit;
use super::world::World;
use crate::diagnosis::Diagnosis;

pub(super) struct Struggling {
    pub(super) watcher: Watcher,
    opens_at: i64,
    audit: Audit,
    verdict: Option<Diagnosis>,
}

impl Struggling {
    /// It opens at the start of this time, and its reads fail within it.
    pub(super) fn draw(random: &mut fastrand::Rng, time: Range<i64>, interval_s: u64) -> Self {
        let mut watcher = Watcher::new();
        watcher.interval_s = interval_s;
        watcher.drains = random.u8(..4) == 0;
        watcher.outages = Outages::draw(random, time.clone());
        Self { watcher, opens_at: time.start, audit: Audit::default(), verdict: None }
    }

    pub(super) fn look(&mut self, world: &World) -> Result<(), String> {
        if world.now < self.opens_at {
            return Ok(());
        }
        let source = self.watcher.sample.activity.done_source;
        self.verdict = Some(self.watcher.look(world));
        // Only the rows can show that the table has another source.
        let activity = &self.watcher.sample.activity;
        if activity.attempts.at() != Some(at(world.now))
            && source.is_some()
            && activity.done_source.is_some()
            && activity.done_source != source
        {
            return Err(
                self.describe(&format!("Done is from {:?} in place of {source:?}", activity.done_source))
            );
        }
        self.audit.check(world, &self.watcher.sample).map_err(|what| self.describe(&what))
    }

    /// Since when it has had these reads without a break.
    pub(super) fn reads_since(&self, reads: &[Read], now: i64) -> i64 {
        let misses = reads.iter().filter_map(|read| self.watcher.outages.last_miss(*read, now));
        misses.fold(self.opens_at, i64::max)
    }

    pub(super) fn describe(&self, what: &str) -> String {
        let Watcher { outages, drains, .. } = &self.watcher;
        let said =
            self.verdict.as_ref().map(|it| format!("{} · {}", it.headline, it.detail)).unwrap_or_default();
        format!("{what}\n    opened at {}, drains: {drains}, {outages:?}\n    {said}", self.opens_at)
    }
}
