//! Turns what the sweeps know into figures, each with the quality that it deserves.

use std::ops::Range;

use chrono::{DateTime, Utc};

use super::page_map::listed_buckets;
use super::spread::Estimate;
use super::sweep::Sweep;
use crate::estimate::times::epoch_s;
use crate::model::{JobState, Quality, Reading};
use crate::queue::{Bucket, StatePlaces};

/// Where the jobs of one state are.
#[derive(Clone, Debug)]
pub(in crate::sampler) struct Whereabouts {
    /// Paused jobs count, too. `None` if nothing is known.
    pub jobs: Option<Reading<u64>>,
    /// The pages that have such jobs, or may have. Of several tables, those of the largest.
    pub ranges: Vec<Range<u64>>,
    /// The pages that are really read for one page of a range.
    pub partitions: f64,
}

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
        let mut confirmed = 0;
        for sweep in &self.sweeps {
            for bucket in buckets {
                sum = sum.plus(sweep.estimate(*bucket));
                confirmed += sweep.map.confirmed_jobs(*bucket, self.now);
            }
        }
        let at = self.oldest_read();
        match (self.quality(), sum.precise()) {
            (Quality::AtLeast, _) if sum.seen == 0 => None,
            (Quality::AtLeast, Some(jobs)) => Some(Reading::estimate(jobs, at)),
            (Quality::AtLeast, None) => (confirmed > 0).then(|| Reading::at_least(confirmed, self.now)),
            (quality, _) => Some(Reading::new(sum.seen, quality, at)),
        }
    }

    /// The age of the oldest ready job. `None` if nothing is known of it.
    pub(super) fn oldest(&self) -> Option<Reading<Option<f64>>> {
        let heads = self.sweeps.iter().filter_map(|sweep| sweep.map.confirmed_head(self.now));
        let waited = heads.min_by(f64::total_cmp).map(|due| (epoch_s(self.now) - due).max(0.0));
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
        let seconds = due.map(|due| (due - epoch_s(self.now)).max(0.0));
        (seconds.is_some() || !has_jobs).then(|| Reading::new(seconds, self.quality(), since))
    }

    pub(super) fn places(&self) -> StatePlaces {
        let mut all = StatePlaces { pages: Vec::new(), is_whole: true };
        for sweep in &self.sweeps {
            let places = sweep.map.places(self.state);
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
        let largest = self.sweeps.iter().max_by_key(|sweep| sweep.extent.pages);
        Whereabouts {
            jobs: self.count_of(&listed_buckets(self.state)),
            ranges: largest.map(|sweep| sweep.map.ranges(self.state)).unwrap_or_default(),
            partitions: largest.map_or(1.0, |sweep| sweep.partitions()),
        }
    }
}
