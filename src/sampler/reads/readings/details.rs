//! Reads what's too costly to read with every count: errors, and the types of a state that isn't grouped.
//!
//! It's the statement of the counts, asked for more detail and, if need be, for fewer rows. It runs when the state has
//! changed, as often as its cost allows. It never gives a total: `shares` divides the count among what it found.

use std::ops::Range;
use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};

use super::budget::{Budget, CHEAP, FIRST_ROWS};
use super::count::Count;
use super::method::RETRY_AFTER;
use super::survey::Spread;
use super::work::JobWork;
use crate::config::Sampling;
use crate::model::{Reading, Trouble};
use crate::postgres::{Error, Session};
use crate::queue::{Detail, Group, Groups, Question, Queue, Ranges, Rows, Thinning};
use crate::sampler::pacer::{Periodic, Read};

/// The part of the counts' work that one read may be. A person who waits for a command allows more time, and so more work.
const WORK_PART: f64 = 0.3;
const FEWEST_ROWS: u64 = 100;
const GROWTH: u64 = 20;
/// Rounds in one pass, while each shows that the next can read more.
const ROUNDS: u32 = 3;
/// Different errors that are worth sending to a watch, and to a command that asks once.
const ERRORS_OF_WATCH: u64 = 3_000;
const ERRORS_OF_LOOK: u64 = 10_000;
/// The pages of a sample, and the share of `sampling.pages` that samples get.
const PAGES: u64 = 600;
const PAGES_PART: f64 = 0.15;
/// A row may change in ways that its version doesn't show.
const OLDEST: Duration = Duration::from_secs(120);

/// What was read of a state.
#[derive(Clone, Debug)]
pub(super) struct Details {
    /// The first jobs of the state's list, or all.
    pub first: Vec<Group>,
    /// Whether there were no others.
    pub is_whole: bool,
    /// Jobs from all over the state.
    pub sample: Vec<Group>,
    /// Whether those are the jobs of some pages, and not single ones.
    pub is_by_pages: bool,
    /// The state's reading at that time.
    pub count: Count,
}

#[derive(Clone, Copy)]
pub(super) struct Subject<'a> {
    pub session: &'a Session,
    pub queue: &'a Queue,
    pub sampling: &'a Sampling,
    pub budget: &'a Budget,
    pub count: &'a Count,
    /// For a state that's estimated: the pages that may have its jobs, and how many partitions each stands for.
    pub pages: Option<(&'a [Range<u64>], f64)>,
    pub reads_errors: bool,
    pub now: DateTime<Utc>,
}

impl Subject<'_> {
    fn groups(&self) -> impl Iterator<Item = &Group> {
        lacking(self.count).filter(|_| self.reads_errors || !self.count.has_types())
    }

    fn jobs(&self) -> u64 {
        self.groups().map(|group| group.jobs).sum()
    }
}

/// The groups of a count whose types or errors it doesn't have.
pub(super) fn lacking(count: &Count) -> impl Iterator<Item = &Group> {
    count.groups.iter().filter(|group| !count.has_types() || group.class.has_failed)
}

#[derive(Debug)]
pub(super) struct DetailReader {
    pub details: Reading<Details>,
    most_rows: u64,
    /// After a timeout, `most_rows` doesn't grow until then.
    grows_from: Option<Instant>,
    last: Periodic<LastRead>,
}

#[derive(Clone, Copy, Debug)]
struct LastRead {
    took: Duration,
    pages: f64,
    jobs: u64,
    reads_errors: bool,
}

impl Default for DetailReader {
    fn default() -> Self {
        Self {
            details: Reading::default(),
            most_rows: FIRST_ROWS,
            grows_from: None,
            last: Periodic::default(),
        }
    }
}

impl DetailReader {
    pub(super) fn end_rest(&mut self) {
        self.last.set_aside();
    }

    pub(super) async fn follow(&mut self, of: Subject<'_>) {
        if of.jobs() == 0 {
            *self = Self::default();
            return;
        }
        if !self.is_due(of) {
            return;
        }
        let mut last =
            LastRead { took: Duration::ZERO, pages: 0.0, jobs: of.jobs(), reads_errors: of.reads_errors };
        for round in 0..ROUNDS {
            let before = self.most_rows;
            let mut cost = Cost::default();
            let read = self.read(of, &mut cost).await;
            (last.took, last.pages) = (cost.took, cost.pages);
            match read {
                Ok(details) => {
                    self.adapt(&cost, of);
                    let is_enough = details.is_whole || self.most_rows < before * 2;
                    self.details = Reading::exact(details, of.now);
                    if is_enough {
                        break;
                    }
                }
                Err(e) => {
                    if round == 0 || !self.details.is_current() {
                        self.details = Reading::unknown(e.trouble());
                    }
                    if e.trouble() != Trouble::TimedOut {
                        break;
                    }
                    last.took = of.sampling.probe_timeout;
                    self.grows_from = Some(Instant::now() + RETRY_AFTER);
                    self.most_rows = (before / 8).max(FEWEST_ROWS);
                    if before == FEWEST_ROWS || self.details.is_current() {
                        break;
                    }
                }
            }
        }
        of.budget.pacer.spend(Read::Errors, last.took, Instant::now());
        self.last.keep_value(last);
    }

    fn is_due(&self, of: Subject<'_>) -> bool {
        let Some(last) = self.last.value().filter(|last| last.reads_errors == of.reads_errors) else {
            return true;
        };
        let now = Instant::now();
        let has_rested = |pause| !self.last.is_newer_than(pause);
        let Some(details) = self.details.current() else {
            return has_rested(of.budget.pacer.pause(Read::DetailsAfterError, last.took, now));
        };
        if details.count.detail != of.count.detail {
            return true;
        }
        let version = |count: &Count| -> (u64, i64) {
            lacking(count)
                .fold((0, 0), |(jobs, version), group| (jobs + group.jobs, version + group.version))
        };
        if of.count.has_types() && version(&details.count) == version(of.count) {
            return has_rested(OLDEST);
        }
        // Fewer jobs cost less, so what they contradict is soon replaced.
        let shrinkage = (of.jobs() as f64 / last.jobs.max(1) as f64).min(1.0);
        let took = last.took.mul_f64(shrinkage);
        let rest = match of.count.has_types() {
            _ if took < CHEAP / 5 => Duration::ZERO,
            true => of.budget.pacer.pause(Read::Errors, took, now),
            false => of.budget.pacer.pause(Read::Types, took, now),
        };
        let pages_s = last.pages * shrinkage / PAGES_PART / of.sampling.pages as f64;
        has_rested(rest.max(Duration::try_from_secs_f64(pages_s).unwrap_or(Duration::MAX)))
    }

    async fn read(&self, of: Subject<'_>, cost: &mut Cost) -> Result<Details, Error> {
        let Subject { queue, count, .. } = of;
        let (state, most) = (count.state, self.most_rows);
        let detail = if of.reads_errors { Detail::Errors } else { Detail::Failures };
        let about = |rows: Rows| Question {
            only_failures: count.has_types(),
            weighs_payloads: true,
            ..Question::about(state, rows, detail)
        };
        let first = most.min(FIRST_ROWS);
        let rows = match count.is_whole {
            true if of.jobs() <= most => Rows::UpTo(most * 2),
            true if count.has_types() => Rows::Newest(first),
            _ if of.jobs() <= most => Rows::First(most * 2),
            _ => Rows::First(first),
        };
        let question = about(rows);
        let found = cost.run(of, &question).await?;
        let may_miss = matches!(rows, Rows::First(_)) && queue.may_miss(state);
        let has_all_groups = found.groups.iter().all(|group| group.class.kind.is_some());
        let is_whole = !found.is_cut(&question, state) && !may_miss && has_all_groups;
        let mut details = Details {
            first: found.groups,
            is_whole,
            sample: Vec::new(),
            is_by_pages: false,
            count: count.clone(),
        };
        if is_whole {
            return Ok(details);
        }
        let question = match of.pages {
            None if !count.is_whole => return Ok(details),
            None => {
                let one_in = |is_given_up: bool| {
                    let is_it =
                        |group: &&Group| !count.has_types() || group.class.is_given_up == is_given_up;
                    of.groups().filter(is_it).map(|group| group.jobs).sum::<u64>().div_ceil(most)
                };
                let thinning = Some(Thinning { given_up: one_in(true), others: one_in(false) });
                Question { thinning, ..about(Rows::UpTo(most * 4)) }
            }
            Some((ranges, partitions)) => {
                let spread = Spread::over(ranges, (PAGES as f64 / partitions) as u64);
                let one_in = (of.jobs() as f64 / spread.stride / most as f64).ceil() as u64;
                cost.pages = spread.pages.len() as f64 * partitions;
                details.is_by_pages = spread.stride > 1.0;
                Question {
                    ranges: Ranges { starts: spread.pages, length: 1, is_open_ended: false },
                    thinning: Some(Thinning { given_up: one_in, others: one_in }),
                    ..about(Rows::OnPages)
                }
            }
        };
        details.sample = cost.run(of, &question).await?.groups;
        let has_all_groups = details.sample.iter().all(|group| group.class.kind.is_some());
        let is_unthinned = question.thinning.is_some_and(|one_in| one_in.others.max(one_in.given_up) <= 1);
        if of.pages.is_some() && !details.is_by_pages && is_unthinned && has_all_groups {
            details.first = std::mem::take(&mut details.sample);
            details.is_whole = true;
        }
        Ok(details)
    }

    /// Chooses the rows of the next read, by the work of this one.
    fn adapt(&mut self, cost: &Cost, of: Subject<'_>) {
        let is_look = of.budget.is_look;
        let most_errors = if is_look { ERRORS_OF_LOOK } else { ERRORS_OF_WATCH };
        let mut work = of.budget.work as f64 * WORK_PART;
        if is_look {
            let more_time = of.sampling.probe_timeout.div_duration_f64(Sampling::default().probe_timeout);
            work *= more_time.max(1.0);
        }
        let of_job = JobWork {
            parses_type: of.queue.has_costly_types(),
            reads_error: of.reads_errors,
            bytes: cost.bytes / cost.rows.max(1),
        };
        let by_work = work as u64 / of_job.units();
        let by_errors = cost.rows.max(1) * most_errors / cost.returned.max(1);
        let mut most = (self.most_rows * GROWTH).min(of.jobs().max(FIRST_ROWS) * 2);
        if self.grows_from.is_some_and(|at| Instant::now() < at) {
            most = most.min(self.most_rows);
        }
        self.most_rows = by_work.max(FIRST_ROWS).min(by_errors).min(most).max(FEWEST_ROWS);
    }
}

/// What one read has cost.
#[derive(Default)]
struct Cost {
    took: Duration,
    pages: f64,
    /// The jobs, their bytes and the groups of its largest statement.
    rows: u64,
    bytes: u64,
    returned: u64,
}

impl Cost {
    async fn run(&mut self, of: Subject<'_>, question: &Question) -> Result<Groups, Error> {
        let found = of.queue.groups(of.session, question).await?;
        self.took += found.took();
        self.rows = self.rows.max(found.jobs(of.count.state));
        self.bytes = self.bytes.max(found.groups.iter().map(|group| group.bytes).sum());
        self.returned = self.returned.max(found.returned);
        Ok(found)
    }
}
