//! Decides when the finished jobs are read, and how far back. In between, the history of ends keeps them up to date.
//!
//! A command that looks once reads them in its first pass. A lasting watch begins after its first sample, and reads a few slices
//! at a time, with the pauses of its budget. A fleet, or a database with hundreds of queues, reads them only for `expect_every`.

use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};

use super::readings::Budget;
use super::schedules::ScheduleReader;
use crate::estimate::{Observation, PastRead};
use crate::model::constants::LAST_JOBS;
use crate::model::{Limited, MissedRead, Reach, Subject, Trouble};
use crate::postgres::{Error, Session};
use crate::queue::{ActivityPlan, PastPart, PastSource, Queue, StoredSchedule};
use crate::sampler::pacer::{Periodic, Read};

const SLICE_ROWS: u64 = 20_000;
/// A slice that times out is tried with a quarter of its rows, down to this many.
const FEWEST_ROWS: u64 = 300;
/// If all rows are asked for, a statement that can't be sliced reads as much as this many slices.
const SLICES_AT_ONCE: u64 = 50;
/// The rows that a look reads, a lasting watch, and one of many.
const ROWS_OF_LOOK: u64 = 200_000;
const ROWS_OF_WATCH: u64 = 1_000_000;
const ROWS_OF_MANY: u64 = 30_000;
/// Of each of these, this part is read if types or times are costly.
const COSTLY_PART: u64 = 10;
/// No slice begins later than this in a look, or in one pass of a lasting watch.
const LOOK_TAKES: Duration = Duration::from_millis(700);
const PASS_TAKES: Duration = Duration::from_millis(80);

/// What a pass allows.
#[derive(Clone, Copy)]
pub(in crate::sampler) struct Allowance<'a> {
    pub session: &'a Session,
    pub budget: &'a Budget,
    /// In a fleet, or among hundreds of queues.
    pub is_brief: bool,
    /// Whether a person has asked for all finished jobs.
    pub reads_all: bool,
    /// Whether `expect_every` needs an answer.
    pub is_needed: bool,
    /// Whether a type's deaths are near a warning, so that the sums must be right soon.
    pub do_deaths_count: bool,
    pub is_calm: bool,
    /// Jobs per second, by the sample before.
    pub arrival_rate: f64,
}

#[derive(Default)]
pub(in crate::sampler) struct PastReader {
    round: Option<Round>,
    /// How the last complete round read the rows.
    meaning: String,
    /// It counts from its beginning.
    last_round: Periodic<LastRound>,
    slices: Periodic<Option<PastRead>>,
    /// Why a look has ended its round early.
    cut_short: Option<Trouble>,
    has_had_pass: bool,
    schedules: ScheduleReader,
}

struct LastRound {
    took: Duration,
    /// When it began.
    failed_jobs: Option<u64>,
}

/// One way back through the finished jobs.
struct Round {
    source: PastSource,
    until: DateTime<Utc>,
    slice_rows: u64,
    has_read_beside: bool,
    reads_all: bool,
    reach: Reach,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct PastProgress {
    pub rows_read: u64,
    pub rows: u64,
}

pub(in crate::sampler) struct Found {
    pub past: Option<Result<PastRead, Trouble>>,
    pub schedules: Option<Result<Limited<StoredSchedule>, Trouble>>,
}

impl PastReader {
    /// The statements may be others now.
    pub(in crate::sampler) fn restart(&mut self) {
        *self = Self {
            has_had_pass: self.has_had_pass,
            meaning: std::mem::take(&mut self.meaning),
            ..Self::default()
        };
    }

    /// About how much of the table has been read, while a round goes on.
    pub(in crate::sampler) fn progress(&self) -> Option<PastProgress> {
        let PastSource::Table(slicer) = &self.round.as_ref()?.source else { return None };
        Some(PastProgress { rows_read: slicer.rows_read(), rows: slicer.rows().max(slicer.rows_read()) })
    }

    pub(in crate::sampler) async fn read(
        &mut self,
        allowance: Allowance<'_>,
        queue: &Queue,
        plan: &ActivityPlan,
        counted: &Observation,
    ) -> Found {
        let is_first_of_watch =
            !std::mem::replace(&mut self.has_had_pass, true) && allowance.budget.is_lasting();
        if (is_first_of_watch || allowance.is_brief) && !allowance.is_needed {
            return Found { past: None, schedules: None };
        }
        let most_rows = match allowance.is_brief {
            true => ROWS_OF_MANY,
            false if allowance.reads_all => u64::MAX,
            false if allowance.budget.is_lasting() => ROWS_OF_WATCH,
            false => ROWS_OF_LOOK,
        };
        Box::pin(self.schedules.read_newest(
            allowance.session,
            &allowance.budget.pacer,
            queue,
            counted.taken_at,
            allowance.arrival_rate,
        ))
        .await;
        let began = Instant::now();
        if !self.is_due(allowance, counted) {
            let schedules = self.schedules.finish_pass(allowance.session, counted.taken_at).await;
            return Found { past: None, schedules };
        }
        let mut slices = std::mem::take(&mut self.slices);
        let read = Box::pin(self.go_on(allowance, queue, plan, counted, most_rows, began));
        let past = slices.run(&allowance.budget.pacer, Read::Past, read).await.map(Option::take);
        self.slices = slices;
        if let Some(last) = self.last_round.value_mut() {
            last.took += began.elapsed();
        }
        let schedules = self.schedules.finish_pass(allowance.session, counted.taken_at).await;
        Found { past: past.map_err(|e| e.trouble()).transpose(), schedules }
    }

    pub(in crate::sampler) fn missed(&self) -> Vec<MissedRead> {
        let finished_jobs = match &self.cut_short {
            Some(why @ Trouble::TimedOut) => MissedRead::new(Subject::OlderFinishedJobs, why, None),
            Some(why) => MissedRead::new(Subject::FinishedJobs, why, None),
            None => self.slices.missed(Subject::FinishedJobs),
        };
        finished_jobs.into_iter().chain(self.schedules.missed()).collect()
    }

    /// A read of the ends has only the newest rows. It misses an old job that ends, and a retry among many failed jobs.
    fn is_due(&self, allowance: Allowance<'_>, counted: &Observation) -> bool {
        if allowance.reads_all {
            return self.round.is_some() || !self.last_round.has_run();
        }
        if !self.slices.is_due() {
            return false;
        }
        let (None, Some(last)) = (&self.round, self.last_round.value()) else { return true };
        let failed = failed_jobs(counted);
        let have_many_gone = last.failed_jobs.zip(failed).is_some_and(|(was, is)| was >= is + LAST_JOBS);
        let is_urgent =
            have_many_gone || allowance.do_deaths_count && failed.is_some() && failed != last.failed_jobs;
        let read = if is_urgent {
            Read::UrgentRecount
        } else if allowance.is_calm && !allowance.is_needed {
            Read::CalmRecount
        } else {
            Read::Recount
        };
        !self.last_round.is_newer_than(allowance.budget.pacer.pause(read, last.took, Instant::now()))
    }

    /// `None` if the table keeps no finished jobs.
    async fn go_on(
        &mut self,
        allowance: Allowance<'_>,
        queue: &Queue,
        plan: &ActivityPlan,
        counted: &Observation,
        most_rows: u64,
        began: Instant,
    ) -> Result<Option<PastRead>, Error> {
        let session = allowance.session;
        let part = if queue.has_costly_ends() { COSTLY_PART } else { 1 };
        if self.round.is_none() {
            let source = Box::pin(queue.past_source(session, plan)).await?;
            self.last_round
                .keep_value(LastRound { took: Duration::ZERO, failed_jobs: failed_jobs(counted) });
            self.round = source.map(|source| Round {
                source,
                until: counted.taken_at,
                slice_rows: SLICE_ROWS / part,
                has_read_beside: false,
                reads_all: allowance.reads_all,
                reach: Reach::Some,
            });
        }
        let Some(round) = &mut self.round else { return Ok(None) };
        let is_lasting = allowance.budget.is_lasting();
        let deadline = began + if is_lasting && !allowance.is_needed { PASS_TAKES } else { LOOK_TAKES };
        let mut parts = Vec::new();
        let gives_up = !is_lasting && !allowance.reads_all;
        self.cut_short = None;
        let is_over = loop {
            match round.step(session, queue, most_rows / part, &mut parts, &mut self.schedules).await {
                Ok(true) => break true,
                Ok(false) if parts.len() > 1 && Instant::now() >= deadline => {
                    self.cut_short = gives_up.then_some(Trouble::TimedOut);
                    break gives_up;
                }
                Ok(false) => {}
                Err(e) if parts.is_empty() || e.is_session_lost() => return Err(e),
                // What was read still holds, and the next pass meets the error again.
                Err(e) => {
                    self.cut_short = gives_up.then(|| e.trouble());
                    break gives_up;
                }
            }
        };
        let meaning = queue.meaning_of_ends();
        let read = PastRead {
            until: round.until,
            parts,
            reach: round.reach,
            is_over,
            has_successes: !matches!(round.source, PastSource::Deaths),
            is_of_log: matches!(round.source, PastSource::Log { .. }),
            keeps_all_types: allowance.reads_all,
            is_recount: self.meaning == meaning,
        };
        if is_over {
            self.round = None;
            self.meaning = meaning;
        }
        Ok(Some(read))
    }
}

impl Round {
    /// Runs one statement. Returns whether the round is over.
    async fn step(
        &mut self,
        session: &Session,
        queue: &Queue,
        most_rows: u64,
        parts: &mut Vec<PastPart>,
        schedules: &mut ScheduleReader,
    ) -> Result<bool, Error> {
        let stepped = match self.has_read_beside {
            true => self.read_slice(session, queue, most_rows, parts, schedules).await,
            false => self.read_beside(session, queue, parts).await,
        };
        match stepped {
            Err(e) if e.trouble() == Trouble::TimedOut && self.slice_rows / 4 >= FEWEST_ROWS => {
                self.slice_rows /= 4;
                Ok(false)
            }
            other => other,
        }
    }

    async fn read_beside(
        &mut self,
        session: &Session,
        queue: &Queue,
        parts: &mut Vec<PastPart>,
    ) -> Result<bool, Error> {
        // A log has several entries for each job, and can't be read in slices.
        let is_log = matches!(self.source, PastSource::Log { .. });
        let mut rows = if is_log { self.slice_rows * 3 } else { self.slice_rows };
        if self.reads_all {
            rows *= SLICES_AT_ONCE;
        }
        let part = queue.past_beside_slices(session, &self.source, rows, self.until).await?;
        self.has_read_beside = true;
        let is_all = !matches!(self.source, PastSource::Table(_));
        if is_all {
            self.reach = match part.oldest_end {
                Some(oldest) if is_log => since(oldest),
                _ if part.ends < rows && !part.is_cut => Reach::All,
                _ => Reach::Some,
            };
        }
        parts.push(part);
        Ok(is_all)
    }

    async fn read_slice(
        &mut self,
        session: &Session,
        queue: &Queue,
        most_rows: u64,
        parts: &mut Vec<PastPart>,
        schedules: &mut ScheduleReader,
    ) -> Result<bool, Error> {
        let PastSource::Table(slicer) = &mut self.source else { return Ok(true) };
        let Some(slice) = queue.next_slice(session, slicer, self.slice_rows).await? else {
            return Ok(true);
        };
        let part = queue.past_in_slice(session, slicer, &slice, self.until).await?;
        if part.is_cut && self.reads_all && self.slice_rows / 4 >= FEWEST_ROWS {
            self.slice_rows /= 4;
            return Ok(false);
        }
        if let Some(id) = slicer.reached_id() {
            // A slice may have a tenth more rows than were asked for.
            let rows = (self.slice_rows + self.slice_rows / 9) as i64;
            Box::pin(schedules.read_older(session, queue, id, rows)).await?;
        }
        slicer.pass(slice);
        if slicer.is_done() {
            self.reach = Reach::All;
        } else if let Some(oldest) = part.oldest_end.filter(|_| slicer.goes_back_in_time()) {
            self.reach = since(oldest);
        }
        parts.push(part);
        Ok(slicer.is_done() || slicer.rows_read() >= most_rows)
    }
}

/// Without those that were given up.
fn failed_jobs(counted: &Observation) -> Option<u64> {
    let given_up = counted.jobs.counts.given_up.as_ref().and_then(|jobs| jobs.value()).unwrap_or(&0);
    Some(counted.jobs.counts.failed.value()?.saturating_sub(*given_up))
}

fn since(seconds: f64) -> Reach {
    DateTime::from_timestamp_micros((seconds * 1e6) as i64).map_or(Reach::Some, Reach::Since)
}
