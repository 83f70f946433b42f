//! Turns what the sweeps know into figures, each with the quality that it deserves.

use chrono::{DateTime, Utc};

use super::page_map::{epoch, listed_buckets};
use super::shared::{Candidates, Whereabouts};
use super::spread::Estimate;
use super::sweep::Sweep;
use crate::model::{JobState, Quality, Reading};
use crate::queue::{Bucket, StatePlaces};

/// A list reads the pages of this many jobs, but no more than this many pages.
const LISTED_JOBS: u64 = 1_000;
const LISTED_PAGES: usize = 64;
/// Leases are all listed, as long as they are on this many pages.
const LEASE_PAGES: usize = 256;

/// The sweeps that together find all jobs of a state.
pub(super) struct StateSweeps<'a> {
    pub state: JobState,
    pub sweeps: Vec<&'a Sweep>,
    pub now: DateTime<Utc>,
}

impl StateSweeps<'_> {
    /// Every page has been read since then.
    pub(super) fn swept_since(&self) -> Option<DateTime<Utc>> {
        self.sweeps.iter().all(|sweep| sweep.map.is_complete()).then(|| self.oldest_read())
    }

    fn oldest_read(&self) -> DateTime<Utc> {
        self.sweeps.iter().filter_map(|sweep| sweep.map.oldest_read()).min().unwrap_or(self.now)
    }

    /// The quality of whatever was looked for on all pages.
    pub(super) fn quality(&self) -> Quality {
        match self.swept_since() {
            Some(since) if since == self.now => Quality::Exact,
            Some(_) => Quality::Estimate,
            None => Quality::AtLeast,
        }
    }

    /// `None` if no job was found and pages are unread, because that proves nothing.
    pub(super) fn count(&self) -> Option<Reading<u64>> {
        self.count_of(&[Bucket::Of(self.state)])
    }

    fn count_of(&self, buckets: &[Bucket]) -> Option<Reading<u64>> {
        let mut sum = Estimate::default();
        for sweep in &self.sweeps {
            for bucket in buckets {
                sum = sum.plus(sweep.estimate(*bucket));
            }
        }
        let at = self.oldest_read();
        match (self.quality(), sum.precise()) {
            (Quality::AtLeast, _) if sum.seen == 0 => None,
            (Quality::AtLeast, Some(jobs)) => Some(Reading::estimate(jobs, at)),
            (quality, _) => Some(Reading::new(sum.seen, quality, at)),
        }
    }

    /// The age of the oldest ready job. `None` if nothing is known of it.
    pub(super) fn oldest(&self) -> Option<Reading<Option<f64>>> {
        let heads = self.sweeps.iter().filter_map(|sweep| sweep.map.confirmed_head(self.now));
        let waited = heads.min_by(f64::total_cmp).map(|due| (epoch(self.now) - due).max(0.0));
        let has_doubts = self.sweeps.iter().any(|sweep| !sweep.map.doubtful_heads(self.now, 1).is_empty());
        let quality = if has_doubts { Quality::AtLeast } else { self.quality() };
        (waited.is_some() || quality != Quality::AtLeast).then(|| Reading::new(waited, quality, self.now))
    }

    /// Seconds until the next scheduled job is due. `None` while pages are unread.
    pub(super) fn next(&self) -> Option<Reading<Option<f64>>> {
        let since = self.swept_since()?;
        let due =
            self.sweeps.iter().filter_map(|sweep| sweep.map.next_due(self.now)).min_by(f64::total_cmp);
        let has_jobs = self.sweeps.iter().any(|sweep| sweep.map.jobs(Bucket::Of(self.state)) > 0);
        let seconds = due.map(|due| (due - epoch(self.now)).max(0.0));
        (seconds.is_some() || !has_jobs).then(|| Reading::new(seconds, self.quality(), since))
    }

    pub(super) fn places(&self) -> StatePlaces {
        let mut all = StatePlaces { pages: Vec::new(), is_whole: true };
        for sweep in &self.sweeps {
            let places = match self.state {
                JobState::Running => sweep.map.places(self.state, u64::MAX, LEASE_PAGES),
                _ => sweep.map.places(self.state, LISTED_JOBS, LISTED_PAGES),
            };
            all.is_whole &= places.is_whole;
            for page in places.pages {
                if !all.pages.contains(&page) {
                    all.pages.push(page);
                }
            }
        }
        all
    }

    pub(super) fn whereabouts(&self) -> Whereabouts {
        let mut parts = Vec::new();
        for sweep in &self.sweeps {
            let ranges = sweep.map.ranges(self.state);
            parts.push(Candidates { scan: sweep.scan.clone(), ranges, partitions: sweep.partitions() });
        }
        let jobs = self.count_of(&listed_buckets(self.state));
        Whereabouts { jobs: jobs.unwrap_or(Reading::at_least(0, self.now)), parts }
    }
}
