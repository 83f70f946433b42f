//! What each slice of a table's pages had when it was last read, and which slices are worth reading next.

use std::cmp::Reverse;
use std::ops::Range;

use chrono::{DateTime, TimeDelta, Utc};

use crate::estimate::times::epoch_s;
use crate::model::JobState;
use crate::queue::{Bucket, PageTally, StatePlaces};

/// Pages in a slice.
pub(in crate::sampler) const SLICE: u64 = 16;
/// Due times that differ by less than this many seconds are the same.
const SAME_S: f64 = 1.0;
/// A list reads the pages of this many jobs, but no more than this many pages.
const LISTED_JOBS: u64 = 1_000;
const LISTED_PAGES: usize = 64;
/// Leases are all listed, as long as they are on this many pages.
const LEASE_PAGES: usize = 256;
const READY: Bucket = Bucket::Of(JobState::Ready);
const SCHEDULED: Bucket = Bucket::Of(JobState::Scheduled);
const DONE: Bucket = Bucket::Of(JobState::Done);

#[derive(Clone, Debug)]
struct Slice {
    read_at: DateTime<Utc>,
    tallies: Vec<PageTally>,
    /// The jobs that came or went between its last two reads.
    change: u64,
}

impl Slice {
    fn tally(&self, bucket: Bucket) -> Option<&PageTally> {
        self.tallies.iter().find(|tally| tally.bucket == bucket)
    }

    fn jobs(&self, bucket: Bucket) -> u64 {
        self.tally(bucket).map_or(0, |tally| tally.jobs)
    }

    /// The due time of the oldest job that was ready, or has become due since.
    fn head(&self, now: DateTime<Utc>) -> Option<f64> {
        let ready = self.tally(READY).map(|tally| tally.due.unwrap_or(epoch_s(now)));
        let scheduled = self.tally(SCHEDULED).and_then(|tally| tally.due);
        let became_due = scheduled.filter(|due| (epoch_s(self.read_at)..epoch_s(now)).contains(due));
        ready.into_iter().chain(became_due).min_by(f64::total_cmp)
    }
}

/// The buckets of the jobs that a list of this state shows.
pub(super) fn listed_buckets(state: JobState) -> Vec<Bucket> {
    if state == JobState::Ready { vec![READY, Bucket::Paused] } else { vec![Bucket::Of(state)] }
}

/// The pages with the first jobs of a state's list, until there are enough of either.
pub(in crate::sampler) fn places_among<'a>(
    all: impl IntoIterator<Item = &'a PageTally>,
    state: JobState,
) -> StatePlaces {
    let (enough_jobs, enough_pages) =
        if state == JobState::Running { (u64::MAX, LEASE_PAGES) } else { (LISTED_JOBS, LISTED_PAGES) };
    let buckets = listed_buckets(state);
    let mut tallies: Vec<&PageTally> =
        all.into_iter().filter(|tally| buckets.contains(&tally.bucket)).collect();
    if matches!(state, JobState::Ready | JobState::Scheduled) {
        let due = |tally: &PageTally| tally.due.unwrap_or(f64::INFINITY);
        tallies.sort_by(|a, b| due(a).total_cmp(&due(b)).then(a.start.cmp(&b.start)));
    } else {
        tallies.sort_by_key(|tally| Reverse(tally.start));
    }
    let mut places = StatePlaces { pages: Vec::new(), is_whole: true };
    let mut jobs = 0;
    for tally in tallies {
        if jobs >= enough_jobs || places.pages.len() >= enough_pages {
            places.is_whole = false;
            break;
        }
        jobs += tally.jobs;
        for page in tally.first_page.cast_signed()..=tally.last_page.cast_signed() {
            if !places.pages.contains(&page) {
                places.pages.push(page);
            }
        }
    }
    places
}

#[derive(Debug, Default)]
pub(super) struct PageMap {
    /// `None`: not read yet.
    slices: Vec<Option<Slice>>,
    /// Slices from here on were added to the table after the first look, so all their done jobs are new.
    first_new: Option<usize>,
    /// The sweep goes from the end of the table to its start, because new rows are usually at the end.
    cursor: usize,
    /// Done jobs that slices have gained. Such rows stay where they are, so none counts twice.
    pub finished: u64,
}

impl PageMap {
    pub(super) fn resize(&mut self, pages: u64) {
        let slices = pages.div_ceil(SLICE) as usize;
        self.slices.resize(slices, None);
        self.first_new = Some(self.first_new.map_or(slices, |first| first.min(slices)));
    }

    /// Forgets what the slices had.
    pub(super) fn forget(&mut self) {
        *self = Self { finished: self.finished, slices: vec![None; self.slices.len()], ..Self::default() };
        self.first_new = Some(self.slices.len());
    }

    pub(super) fn len(&self) -> usize {
        self.slices.len()
    }

    fn known(&self) -> impl DoubleEndedIterator<Item = (usize, &Slice)> {
        self.slices.iter().enumerate().filter_map(|(at, slice)| Some((at, slice.as_ref()?)))
    }

    /// Stores the tallies of the slices that were just read.
    pub(super) fn update(&mut self, read: &[usize], mut tallies: Vec<PageTally>, now: DateTime<Utc>) {
        tallies.sort_by_key(|tally| tally.start);
        for at in read {
            let start = *at as u64 * SLICE;
            let own = tallies.iter().skip(tallies.partition_point(|tally| tally.start < start));
            let own = own.take_while(|tally| tally.start == start).copied().collect();
            let mut new = Slice { read_at: now, tallies: own, change: 0 };
            let is_new = self.first_new.is_some_and(|first| *at >= first);
            let Some(slot) = self.slices.get_mut(*at) else { continue };
            let empty = Slice { tallies: Vec::new(), ..new };
            if let Some(old) = slot.as_ref().or(is_new.then_some(&empty)) {
                self.finished += new.jobs(DONE).saturating_sub(old.jobs(DONE));
                for state in JobState::ALL {
                    new.change += new.jobs(Bucket::Of(state)).abs_diff(old.jobs(Bucket::Of(state)));
                }
            }
            *slot = Some(new);
        }
    }

    pub(super) fn is_read(&self, page: u64) -> bool {
        self.slices.get((page / SLICE) as usize).is_some_and(Option::is_some)
    }

    /// The last ones come first.
    pub(super) fn unread(&self) -> Vec<usize> {
        (0..self.len()).rev().filter(|at| self.slices[*at].is_none()).collect()
    }

    pub(super) fn is_complete(&self) -> bool {
        self.slices.iter().all(Option::is_some)
    }

    /// When the slice was read that has gone unread for the longest.
    pub(super) fn oldest_read(&self) -> Option<DateTime<Utc>> {
        self.known().map(|(_, slice)| slice.read_at).min()
    }

    pub(super) fn jobs(&self, bucket: Bucket) -> u64 {
        self.known().map(|(_, slice)| slice.jobs(bucket)).sum()
    }

    /// Those in the slices that were read `now`. Any others may be gone.
    pub(super) fn confirmed_jobs(&self, bucket: Bucket, now: DateTime<Utc>) -> u64 {
        self.known().filter(|(_, slice)| slice.read_at == now).map(|(_, slice)| slice.jobs(bucket)).sum()
    }

    /// The earliest due time of a scheduled job that's still to come.
    pub(super) fn next_due(&self, now: DateTime<Utc>) -> Option<f64> {
        let dues = self.known().filter_map(|(_, slice)| slice.tally(SCHEDULED)?.due);
        dues.filter(|due| *due >= epoch_s(now) - SAME_S).min_by(f64::total_cmp)
    }

    /// The due time of the oldest ready job in the slices that were read `now`. Any other may be gone.
    pub(super) fn confirmed_head(&self, now: DateTime<Utc>) -> Option<f64> {
        let fresh = self.known().filter(|(_, slice)| slice.read_at == now);
        fresh.filter_map(|(_, slice)| slice.head(now)).min_by(f64::total_cmp)
    }

    /// The slices that had an older job than [`PageMap::confirmed_head`], the oldest first.
    pub(super) fn doubtful_heads(&self, now: DateTime<Utc>, most: usize) -> Vec<usize> {
        let confirmed = self.confirmed_head(now).unwrap_or(f64::INFINITY);
        let mut heads = Vec::new();
        for (at, slice) in self.known() {
            heads.extend(slice.head(now).filter(|due| *due < confirmed - SAME_S).map(|due| (due, at)));
        }
        heads.sort_by(|a, b| a.0.total_cmp(&b.0));
        heads.into_iter().take(most).map(|(_, at)| at).collect()
    }

    /// The slices with running jobs, those that were read the longest ago first.
    pub(super) fn with_running(&self) -> Vec<usize> {
        let has_running = |(_, slice): &(usize, &Slice)| slice.jobs(Bucket::Of(JobState::Running)) > 0;
        let mut running: Vec<_> = self.known().filter(has_running).collect();
        running.sort_by_key(|(_, slice)| slice.read_at);
        running.into_iter().map(|(at, _)| at).collect()
    }

    /// The slices in which jobs came or went, the busiest first.
    pub(super) fn busiest(&self) -> Vec<usize> {
        let mut changed: Vec<_> = self.known().filter(|(_, slice)| slice.change > 0).collect();
        changed.sort_by_key(|(_, slice)| Reverse(slice.change));
        changed.into_iter().map(|(at, _)| at).collect()
    }

    /// The next slices of the sweep: unread ones, and then those that were read before `rest` ago.
    pub(super) fn sweep(&mut self, most: usize, rest: TimeDelta, now: DateTime<Utc>) -> Vec<usize> {
        let mut next = self.unread();
        next.truncate(most);
        for _ in 0..self.len() {
            if next.len() == most {
                break;
            }
            let at = self.cursor.min(self.len()).checked_sub(1).unwrap_or(self.len() - 1);
            if self.slices[at].as_ref().is_some_and(|slice| now - slice.read_at > rest) {
                next.push(at);
            }
            self.cursor = at;
        }
        next
    }

    pub(super) fn places(&self, state: JobState) -> StatePlaces {
        let places = places_among(self.known().flat_map(|(_, slice)| &slice.tallies), state);
        StatePlaces { is_whole: places.is_whole && self.is_complete(), ..places }
    }

    /// The pages that have jobs of this state, or may have.
    pub(super) fn ranges(&self, state: JobState) -> Vec<Range<u64>> {
        let buckets = listed_buckets(state);
        let mut ranges: Vec<Range<u64>> = Vec::new();
        for (at, slice) in self.slices.iter().enumerate() {
            let range = match slice {
                None => at as u64 * SLICE..(at as u64 + 1) * SLICE,
                Some(slice) => {
                    let own = slice.tallies.iter().filter(|tally| buckets.contains(&tally.bucket));
                    let Some(first) = own.clone().map(|tally| tally.first_page).min() else { continue };
                    first..own.map(|tally| tally.last_page).max().unwrap_or(first) + 1
                }
            };
            match ranges.last_mut() {
                Some(last) if last.end == range.start => last.end = range.end,
                _ => ranges.push(range),
            }
        }
        ranges
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> DateTime<Utc> {
        DateTime::UNIX_EPOCH + TimeDelta::seconds(second)
    }

    fn tally(slice: u64, bucket: Bucket, jobs: u64, due: f64) -> PageTally {
        let start = slice * SLICE;
        PageTally { start, bucket, jobs, first_page: start, last_page: start + 1, due: Some(due) }
    }

    fn map_of(slices: usize, tallies: Vec<PageTally>) -> PageMap {
        let mut map = PageMap::default();
        map.resize(slices as u64 * SLICE);
        map.update(&Vec::from_iter(0..slices), tallies, at(100));
        map
    }

    #[test]
    fn a_job_counts_as_the_oldest_only_while_its_slice_confirms_it() {
        let mut map = map_of(4, vec![tally(1, READY, 5, 10.0), tally(2, READY, 5, 20.0)]);
        assert_eq!(map.confirmed_head(at(101)), None);
        assert_eq!(map.doubtful_heads(at(101), 9), [1, 2]);
        map.update(&[1], Vec::new(), at(101));
        assert_eq!(map.doubtful_heads(at(101), 9), [2]);
        map.update(&[2], vec![tally(2, READY, 3, 25.0)], at(101));
        assert_eq!(map.confirmed_head(at(101)), Some(25.0));
        assert!(map.doubtful_heads(at(101), 9).is_empty());
    }

    #[test]
    fn a_scheduled_job_is_looked_at_again_when_it_becomes_due() {
        let map = map_of(2, vec![tally(0, SCHEDULED, 1, 105.0)]);
        assert!(map.doubtful_heads(at(104), 9).is_empty());
        assert_eq!(map.doubtful_heads(at(106), 9), [0]);
    }

    #[test]
    fn old_done_jobs_and_pruned_ones_are_no_progress() {
        let mut map = map_of(2, vec![tally(0, DONE, 900, 0.0), tally(1, DONE, 10, 0.0)]);
        assert_eq!(map.finished, 0);
        map.resize(3 * SLICE);
        map.update(&[0, 1, 2], vec![tally(1, DONE, 15, 0.0), tally(2, DONE, 7, 0.0)], at(101));
        assert_eq!(map.finished, 12);
    }

    #[test]
    fn the_sweep_reaches_every_slice_in_turn() {
        let mut map = map_of(10, Vec::new());
        let mut reached = Vec::new();
        for second in 110..114 {
            let next = map.sweep(3, TimeDelta::seconds(5), at(second));
            map.update(&next, Vec::new(), at(second));
            reached.extend(next);
        }
        assert_eq!(reached, [9, 8, 7, 6, 5, 4, 3, 2, 1, 0]);
    }
}
