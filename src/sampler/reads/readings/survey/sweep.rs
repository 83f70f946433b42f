//! Reads one scan's pages: first a sample, then the slices where jobs move, then as many others as are affordable.

use std::time::{Duration, Instant};

use chrono::{DateTime, TimeDelta, Utc};

use super::allowance::Effort;
use super::page_map::{PageMap, SLICE};
use super::shared::Surveys;
use super::spread::{Estimate, Spread, unevenness};
use crate::config::Sampling;
use crate::model::{JobState, Trouble};
use crate::postgres::{Error, Session};
use crate::queue::{Bucket, Extent, PageTally, Question, Queue, Scan};

const SAMPLE_PAGES: f64 = 400.0;
const SAMPLE_EVERY: TimeDelta = TimeDelta::seconds(15);
/// A map whose slices are all younger than this needs no sample to vouch for it.
const TRUSTED_FOR: TimeDelta = TimeDelta::seconds(30);
/// How long a slice rests if an index finds the state's first jobs, and only its size is asked for.
const REST: TimeDelta = TimeDelta::seconds(30);
/// Shares of the reserve: a table up to the first is read whole in each pass of a first look. One up to the second is
/// read whole once, even if no waiting job depends on it.
const SMALL_SHARE: f64 = 0.1;
const AFFORDABLE_SHARE: f64 = 0.5;
/// A statement is sized to take this share of its time limit.
const STATEMENT_SHARE: f64 = 0.2;
/// Seconds for a page, until the server has shown its speed.
const ASSUMED_SPEED: f64 = 1e-4;
/// Slices with jobs in motion that each pass reads, whatever its allowance is.
const FEWEST_BUSY: usize = 3;
/// If the oldest jobs are gone, a pass looks for the next ones this often, in this many slices.
const HEAD_ROUNDS: usize = 3;
const HEAD_SLICES: usize = 4;

/// What a pass reads pages with.
#[derive(Clone, Copy)]
pub(super) struct Reader<'a> {
    pub session: &'a Session,
    pub queue: &'a Queue,
    pub sampling: &'a Sampling,
    pub surveys: &'a Surveys,
    pub now: DateTime<Utc>,
    pub has_pauses: bool,
}

/// What a pass needs from a scan.
#[derive(Clone, Debug, Default)]
pub(super) struct Wanted {
    /// States whose size is asked for.
    pub states: Vec<JobState>,
    /// Whether an index is missing, and not only the size.
    pub lacks_index: bool,
    /// Whether only the pages can tell if a job is late.
    pub is_blind: bool,
    /// Whether it's one of the first passes, which may be all that a command takes.
    pub is_first_look: bool,
    /// Pages on which jobs are known to move.
    pub hints: Vec<u64>,
}

struct PageSample {
    spread: Spread,
    /// Sorted by page.
    tallies: Vec<PageTally>,
    at: DateTime<Utc>,
}

pub(super) struct Sweep {
    pub scan: Scan,
    pub extent: Extent,
    pub map: PageMap,
    sample: Option<PageSample>,
    seconds_per_page: f64,
    last_pass: Option<Instant>,
    /// The server's time for this pass, in seconds.
    pub took_s: f64,
}

impl Sweep {
    pub(super) fn new(scan: Scan) -> Self {
        Self {
            scan,
            extent: Extent::default(),
            map: PageMap::default(),
            sample: None,
            seconds_per_page: ASSUMED_SPEED,
            last_pass: None,
            took_s: 0.0,
        }
    }

    /// Starts a pass with the table's present size.
    pub(super) fn begin(&mut self, extent: Extent) {
        self.map.resize(extent.pages);
        if extent.files != self.extent.files {
            self.map.forget();
            self.sample = None;
        }
        self.extent = extent;
        self.took_s = 0.0;
    }

    pub(super) async fn advance(&mut self, reader: Reader<'_>, wanted: &Wanted) -> Result<(), Error> {
        let pause = self.last_pass.replace(Instant::now()).map_or(Duration::MAX, |last| last.elapsed());
        let left = self.slices_for(reader.surveys.allowance(reader.sampling));
        let routine =
            self.slices_for(Effort::routine(reader.sampling, pause, reader.surveys.sweeps())).min(left);
        // The statements on the index have their own cost.
        let routine = if wanted.lacks_index { routine } else { routine / 2 };
        let reserve = Effort::reserve(reader.sampling);
        let is_small = self.extent.all_pages as f64 <= reserve.pages * SMALL_SHARE;
        let all = self.map.len();
        if all <= routine.max(FEWEST_BUSY)
            || wanted.is_first_look && is_small && (all <= left || pause == Duration::MAX)
        {
            self.read_while_affordable(reader, (0..all).rev().collect()).await?;
            if self.map.is_complete() && self.map.oldest_read().is_none_or(|oldest| oldest == reader.now) {
                return Ok(());
            }
        }
        self.take_sample(reader).await?;
        self.read_routine(reader, wanted, routine).await?;
        if self.is_worth_completing(reader, wanted) {
            self.read_while_affordable(reader, self.map.unread()).await?;
        }
        if wanted.states.contains(&JobState::Ready) {
            for _ in 0..HEAD_ROUNDS {
                self.read(reader, &self.map.doubtful_heads(reader.now, HEAD_SLICES)).await?;
            }
        }
        Ok(())
    }

    /// The jobs of a bucket: those of the slices that were read, and the sample's word for the others.
    pub(super) fn estimate(&self, bucket: Bucket) -> Estimate {
        let known = self.map.jobs(bucket);
        if self.map.is_complete() {
            return Estimate::counted(known);
        }
        // The sample knows nothing of the pages that the table has gained since.
        let gained = self.sample.as_ref().map_or(u64::MAX, |sample| {
            let sampled = (sample.spread.pages.len() as f64 * sample.spread.stride) as u64;
            (sampled..self.extent.pages).filter(|page| !self.map.is_read(*page)).count() as u64
        });
        match self.sampled(bucket, false) {
            Some(rest) if gained * 50 <= self.extent.pages => Estimate::counted(known).plus(rest),
            _ => Estimate::at_least(known),
        }
    }

    /// What the sample says about the slices that were read, or else about the others.
    fn sampled(&self, bucket: Bucket, of_read: bool) -> Option<Estimate> {
        let sample = self.sample.as_ref()?;
        let mut counts = Vec::new();
        for page in sample.spread.pages.iter().filter(|page| self.map.is_read(**page) == of_read) {
            let from = sample.tallies.partition_point(|tally| tally.start < *page);
            let mut own = sample.tallies[from..].iter().take_while(|tally| tally.start == *page);
            counts.push(own.find(|tally| tally.bucket == bucket).map_or(0, |tally| tally.jobs));
        }
        // In a table of dead rows, the sample doesn't show how many jobs fit on a page.
        let densest = sample.tallies.iter().map(|tally| tally.jobs).max().unwrap_or(100);
        Some(sample.spread.estimate(counts.iter().sum(), unevenness(&counts), densest))
    }

    /// Takes a sample if one is due. If it contradicts the map, the table has changed faster than the sweep can follow.
    async fn take_sample(&mut self, reader: Reader<'_>) -> Result<(), Error> {
        let now = reader.now;
        let is_trusted = self.map.unread().len() <= FEWEST_BUSY
            && self.map.oldest_read().is_some_and(|at| now - at < TRUSTED_FOR);
        let is_due = self.sample.as_ref().is_none_or(|sample| now - sample.at >= SAMPLE_EVERY);
        if is_trusted || !is_due {
            return Ok(());
        }
        let pages = SAMPLE_PAGES.min(Effort::reserve(reader.sampling).pages * SMALL_SHARE);
        let affordable = self.statement_s(reader) * 2.0 / self.seconds_per_page;
        let whole = 0..self.extent.pages;
        let spread = Spread::over(&[whole], pages.min(affordable) as u64);
        let mut tallies = self.ask(reader, &spread.pages, 1).await?;
        tallies.sort_by_key(|tally| tally.start);
        self.sample = Some(PageSample { spread, tallies, at: now });
        let is_refuted = |state: &JobState| {
            let bucket = Bucket::Of(*state);
            self.sampled(bucket, true).is_some_and(|sampled| sampled.refutes(self.map.jobs(bucket)))
        };
        if JobState::ALL.iter().any(is_refuted) {
            self.map.forget();
        }
        Ok(())
    }

    /// Reads `slices` slices. Up to half of them are those where jobs move, and the others continue the sweep.
    async fn read_routine(
        &mut self,
        reader: Reader<'_>,
        wanted: &Wanted,
        slices: usize,
    ) -> Result<(), Error> {
        let has_ready = wanted.states.contains(&JobState::Ready);
        let is_urgent = wanted.lacks_index || has_ready;
        let mut lists = Vec::new();
        if has_ready {
            lists.push(self.map.doubtful_heads(reader.now, 1));
            lists.push(self.oldest_sampled().into_iter().collect());
        }
        if is_urgent {
            lists.push(self.map.len().checked_sub(1).into_iter().collect());
            lists.push(wanted.hints.iter().map(|page| (page / SLICE) as usize).collect());
            if wanted.states.contains(&JobState::Running) {
                lists.push(self.map.with_running());
            }
            lists.push(self.map.busiest());
        }
        let mut next = take_turns(&lists, (slices / 2).max(FEWEST_BUSY));
        let rest = if is_urgent { TimeDelta::zero() } else { REST };
        for at in self.map.sweep(slices.saturating_sub(next.len()).max(1), rest, reader.now) {
            if !next.contains(&at) {
                next.push(at);
            }
        }
        self.read(reader, &next).await
    }

    /// The unread slice in which the sample has found the oldest ready job.
    fn oldest_sampled(&self) -> Option<usize> {
        let mut heads = Vec::new();
        for tally in &self.sample.as_ref()?.tallies {
            if tally.bucket == Bucket::Of(JobState::Ready) && !self.map.is_read(tally.start) {
                heads.push((tally.due.unwrap_or(f64::INFINITY), (tally.start / SLICE) as usize));
            }
        }
        heads.into_iter().min_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, at)| at)
    }

    /// Whether the unread slices are worth the reserve.
    fn is_worth_completing(&self, reader: Reader<'_>, wanted: &Wanted) -> bool {
        let unread = self.map.unread().len();
        let is_estimated = |state: &JobState| self.estimate(Bucket::Of(*state)).precise().is_some();
        let left = reader.surveys.allowance(reader.sampling);
        if unread == 0 || !wanted.is_blind && !wanted.lacks_index && wanted.states.iter().all(is_estimated)
        {
            return false;
        }
        let reserve = Effort::reserve(reader.sampling);
        if wanted.is_blind {
            // What's left is spent at once only if it's more than the regular passes would read soon anyway.
            let is_rested =
                left.pages > reserve.pages * SMALL_SHARE && left.seconds > reserve.seconds * SMALL_SHARE;
            return unread <= self.slices_for(left) || is_rested && !is_estimated(&JobState::Ready);
        }
        unread
            <= self.slices_for(Effort { pages: left.pages.min(reserve.pages * AFFORDABLE_SHARE), ..left })
    }

    async fn read_while_affordable(&mut self, reader: Reader<'_>, slices: Vec<usize>) -> Result<(), Error> {
        let mut rest = slices.as_slice();
        while !rest.is_empty() {
            let left = reader.surveys.allowance(reader.sampling);
            let seconds = left.seconds.min(self.statement_s(reader));
            let most = self.slices_for(Effort { seconds, ..left });
            if most == 0 {
                break;
            }
            let (now, later) = rest.split_at(most.min(rest.len()));
            self.read(reader, now).await?;
            rest = later;
        }
        Ok(())
    }

    async fn read(&mut self, reader: Reader<'_>, slices: &[usize]) -> Result<(), Error> {
        let mut starts: Vec<u64> = slices.iter().map(|at| *at as u64 * SLICE).collect();
        // Disks read ahead only forwards.
        starts.sort_unstable();
        let tallies = self.ask(reader, &starts, SLICE).await?;
        self.map.update(slices, tallies, reader.now);
        Ok(())
    }

    /// Runs the scan's statement, and pays for it.
    async fn ask(
        &mut self,
        reader: Reader<'_>,
        starts: &[u64],
        length: u64,
    ) -> Result<Vec<PageTally>, Error> {
        if starts.is_empty() {
            return Ok(Vec::new());
        }
        let question =
            Question { tells_paused: reader.has_pauses, ..self.scan.tallies(starts.to_vec(), length) };
        let found = reader.queue.groups(reader.session, &question).await;
        let seconds = match &found {
            Ok(found) => found.took().as_secs_f64(),
            Err(e) if e.trouble() == Trouble::TimedOut => reader.sampling.probe_timeout.as_secs_f64(),
            Err(_) => 0.0,
        };
        let tallies = found.map(|found| found.tallies);
        let pages = (starts.len() as u64 * length) as f64;
        reader.surveys.spend(Effort { pages: pages * self.partitions(), seconds });
        self.took_s += seconds;
        let speed = (seconds / pages).max(1e-6);
        match &tallies {
            // Pages of done jobs are quicker than others, so a quick statement is trusted only by halves.
            Ok(_) => self.seconds_per_page = speed.max((self.seconds_per_page + speed) / 4.0),
            Err(e) if e.trouble() == Trouble::TimedOut => self.seconds_per_page = speed * 2.0,
            Err(_) => {}
        }
        tallies
    }

    /// The pages that are really read for one page of a range.
    pub(super) fn partitions(&self) -> f64 {
        self.extent.all_pages.max(1) as f64 / self.extent.pages.max(1) as f64
    }

    fn slices_for(&self, effort: Effort) -> usize {
        let pages =
            Effort { pages: effort.pages / self.partitions(), ..effort }.pages_at(self.seconds_per_page);
        (pages / SLICE as f64) as usize
    }

    fn statement_s(&self, reader: Reader<'_>) -> f64 {
        reader.sampling.probe_timeout.as_secs_f64() * STATEMENT_SHARE
    }
}

/// Takes the first of each list, then the second of each, and so on, without repeats.
fn take_turns(lists: &[Vec<usize>], most: usize) -> Vec<usize> {
    let mut taken = Vec::new();
    for turn in 0..most {
        for at in lists.iter().filter_map(|list| list.get(turn)) {
            if taken.len() < most && !taken.contains(at) {
                taken.push(*at);
            }
        }
    }
    taken
}
