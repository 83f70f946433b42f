//! What do the sums of one type say?
//!
//! 1. Deaths count only from when a success would show, because libraries prune successes first.
//! 2. The usual run time is the median over the sums before the present backlog.
//!    The present one is the mean of the last five runs or more.
//! 3. The usual gap is the median time between the jobs of two sums. A type comes like clockwork if three in four gaps are that long.
//!
//! Example: a job ran each hour. Ten succeeded, and the last three have died. So it comes like clockwork, with a gap of
//! 3,600 s, and has three deaths in a row. If the table's oldest success were 90 minutes old, only two would count.

use super::timeline::Buckets;
use crate::estimate::relapse::{Ended, start_of_relapse};
use crate::estimate::times::from_epoch_s;
use crate::model::constants::{FEW_FAILED, JUST_NOW_S, LOSS_SHARE, RECORDED_RUNS};
use crate::model::{Deaths, EndedJobs, Tally, TypeRecord};
use crate::queue::{EndSums, Times};

const HOUR_S: f64 = 3600.0;
const DAY_S: f64 = 86_400.0;
/// The usual gap is taken from this many of the newest, and known from [`FEWEST_GAPS`].
const NEWEST_GAPS: usize = 30;
const FEWEST_GAPS: usize = 4;
/// A gap is as long as another within this share of it, or within a scheduler's delay.
const SAME_GAP: f64 = 0.1;
const DELAY_S: f64 = 1.5;
const MOST_GAPS: f64 = 0.75;
/// Jobs that come more often than this are traffic.
const SHORTEST_GAP_S: f64 = 9.5;
/// A share of deaths is known once successes show for this long.
const SHORTEST_SHARE_S: f64 = 600.0;
/// This share needs no hour to be compared with, if it was lost in so many minutes.
const HEAVY_SHARE: f64 = 0.35;
const BAD_MINUTES: u32 = 5;

/// What holds for all types. Times are seconds since 1970.
pub(super) struct Knowledge {
    pub now: f64,
    /// `None` if any time may have ends that weren't read.
    pub read_since: Option<f64>,
    pub missed_from: Option<f64>,
    pub missed_until: f64,
    pub uncounted_until: f64,
    pub oldest_success: Option<f64>,
    pub has_all_successes: bool,
    pub lacks_deaths: bool,
}

pub(super) struct TypeEnds {
    pub job_type: String,
    pub named_queue: Option<String>,
    pub sums: Buckets,
    pub undated_deaths: u64,
    pub undated_successes: u64,
}

pub(super) struct Rhythm {
    pub gap_s: f64,
    pub is_clockwork: bool,
}

impl TypeEnds {
    fn last_success(&self) -> Option<f64> {
        self.sums.values().rfind(|sums| sums.successes.jobs > 0).map(|sums| sums.successes.last)
    }

    fn total(&self, of: fn(&EndSums) -> Times) -> Times {
        let mut total = Times::default();
        self.sums.values().for_each(|sums| total.add(of(sums)));
        total
    }

    fn after(&self, at: f64, of: fn(&EndSums) -> Times) -> u64 {
        self.sums.values().map(|sums| of(sums).after(at)).sum()
    }

    pub(super) fn record(&self, key: &str, known: &Knowledge) -> TypeRecord {
        let last = |times: Times| if times.jobs > 0 { from_epoch_s(times.last) } else { None };
        let successes = self.total(|sums| sums.successes);
        // Without proof that all are kept, a type's successes show only from its own oldest.
        let oldest_success = match known.has_all_successes {
            true => known.oldest_success,
            false => (successes.jobs > 0).then_some(successes.first),
        };
        let shown_since = oldest_success.zip(known.read_since).map(|(kept, read)| kept.max(read));
        let rhythm = self.rhythm();
        let newest = self.sums.values().rfind(|sums| sums.successes.jobs > 0);
        let is_dated = newest.is_some_and(|sums| sums.by_due_time == 0);
        let last_death = last(self.total(|sums| sums.deaths));
        let newest_death = self.sums.values().rfind(|sums| sums.deaths.jobs > 0);
        let is_death_dated = newest_death.is_some_and(|sums| sums.by_creation == 0);
        let known_added = self.sums.values().filter_map(|sums| sums.last_known_added);
        TypeRecord {
            job_type: self.job_type.clone(),
            key: key.to_owned(),
            named_queue: self.named_queue.clone(),
            last_success: if is_dated { last(successes) } else { None },
            succeeded_after: if is_dated { None } else { last(successes) },
            last_death: last_death.filter(|_| is_death_dated),
            died_after: last_death.filter(|_| !is_death_dated),
            last_added: last(self.total(|sums| sums.added)),
            last_known_added: known_added.reduce(f64::max).and_then(from_epoch_s),
            deaths_in_a_row: shown_since
                .and_then(|since| self.deaths_in_a_row(since.max(known.missed_until))),
            recent_deaths: shown_since.and_then(|since| self.recent_deaths(since, known)),
            dying_since: self.dying_since().and_then(from_epoch_s),
            last_hour: self.ended(HOUR_S, oldest_success, known),
            last_day: self.ended(DAY_S, oldest_success, known),
            undated_deaths: self.undated_deaths,
            run_s: self.present_run_s(),
            usual_run_s: self.usual_run_s(known.now),
            gap_s: rhythm.as_ref().map(|rhythm| rhythm.gap_s),
            is_clockwork: rhythm.is_some_and(|rhythm| rhythm.is_clockwork),
        }
    }

    fn ended(&self, seconds: f64, oldest_success: Option<f64>, known: &Knowledge) -> EndedJobs {
        let from = known.now - seconds;
        let is_read = known
            .read_since
            .is_some_and(|since| since.max(known.missed_until).max(known.uncounted_until) <= from);
        let may_be_pruned = known.oldest_success.is_some_and(|oldest| oldest > from);
        let lacks_successes =
            self.undated_successes > 0 || self.sums.values().any(|sums| sums.by_due_time > 0);
        let mut is_bound = !is_read || may_be_pruned;
        // If jobs are missing, those that were found are a bound. Finding none says nothing.
        let mut count = |of: fn(&EndSums) -> Times, lacks_some: bool| {
            let jobs = self.after(from, of);
            is_bound |= lacks_some && jobs > 0;
            (jobs > 0 || !lacks_some).then_some(jobs)
        };
        let successes =
            if oldest_success.is_some() { count(|sums| sums.successes, lacks_successes) } else { None };
        let deaths = count(|sums| sums.deaths, known.lacks_deaths || self.undated_deaths > 0);
        EndedJobs { successes, deaths, is_bound }
    }

    fn deaths_in_a_row(&self, shown_since: f64) -> Option<Deaths> {
        let last_success = self.last_success().filter(|at| *at >= shown_since);
        let from = last_success.unwrap_or(shown_since);
        let first = self.sums.values().find(|sums| sums.deaths.after(from) > 0)?;
        Some(Deaths {
            jobs: self.after(from, |sums| sums.deaths),
            successes: 0,
            since: from_epoch_s(first.deaths.first.max(from))?,
            or_earlier: last_success.is_none(),
            is_heavy: false,
        })
    }

    fn recent_deaths(&self, shown_since: f64, known: &Knowledge) -> Option<Deaths> {
        let from = shown_since.max(known.now - HOUR_S);
        // Deaths beside successes that were missed would make too large a share.
        let until = match known.missed_from {
            Some(at) if known.missed_until > from => at,
            _ => f64::INFINITY,
        };
        let count = |of: fn(&EndSums) -> Times| self.after(from, of).saturating_sub(self.after(until, of));
        let jobs = count(|sums| sums.deaths);
        if jobs == 0 {
            return None;
        }
        // Going back, the loss began where the deaths are furthest ahead of half the share that warns.
        let (mut lead, mut best, mut since) = (0.0, 0.0, None);
        for sums in self
            .sums
            .values()
            .rev()
            .take_while(|sums| sums.deaths.last.max(sums.successes.last) > shown_since)
        {
            lead += sums.deaths.jobs as f64 - sums.added.jobs as f64 * LOSS_SHARE / 2.0;
            if lead > best {
                best = lead;
                since = Some(sums.deaths.first);
            }
        }
        let hour = Deaths {
            jobs,
            successes: count(|sums| sums.successes),
            since: from_epoch_s(since?)?,
            // A few successes before it may be chance.
            or_earlier: best - lead < FEW_FAILED as f64 * LOSS_SHARE / 2.0,
            is_heavy: false,
        };
        if let Some(heavy) = self.heavy_loss(since?.max(from), hour).filter(|_| until.is_infinite()) {
            return Some(heavy);
        }
        (until.min(known.now) - from >= SHORTEST_SHARE_S).then_some(hour)
    }

    fn dying_since(&self) -> Option<f64> {
        start_of_relapse(self.sums.values().rev().map(|sums| Ended {
            at: if sums.deaths.jobs > 0 { sums.deaths.first } else { sums.successes.first },
            jobs: Tally { failed: sums.deaths.jobs, succeeded: sums.successes.jobs },
        }))
    }

    /// The ends since `from`, if the loss is too large and too even for chance or for one bad batch.
    fn heavy_loss(&self, from: f64, hour: Deaths) -> Option<Deaths> {
        let mut loss = Deaths { jobs: 0, successes: 0, is_heavy: true, ..hour };
        let mut bad_minutes = 0;
        for sums in self.sums.values().filter(|sums| sums.deaths.last.max(sums.successes.last) >= from) {
            loss.jobs += sums.deaths.jobs;
            loss.successes += sums.successes.jobs;
            let ends = sums.deaths.jobs + sums.successes.jobs;
            bad_minutes += u32::from(sums.deaths.jobs as f64 >= ends as f64 * LOSS_SHARE);
        }
        (bad_minutes >= BAD_MINUTES && loss.share() >= HEAVY_SHARE).then_some(loss)
    }

    fn present_run_s(&self) -> Option<f64> {
        let (mut runs, mut seconds) = (0, 0.0);
        for sums in self.sums.values().rev() {
            runs += sums.runs;
            seconds += sums.run_s;
            if runs >= RECORDED_RUNS {
                break;
            }
        }
        (runs > 0).then(|| seconds / runs as f64)
    }

    fn usual_run_s(&self, now: f64) -> Option<f64> {
        let mean_s = |sums: &EndSums| sums.run_s / sums.runs as f64;
        let mut all: Vec<&EndSums> = self.sums.values().filter(|sums| sums.runs > 0).collect();
        let mut earlier: u64 = all.iter().map(|sums| sums.runs).sum();
        let mut before_backlog = all.len();
        // The newest runs of a backlog may be its cause. After an hour, they count.
        for (at, sums) in all.iter().enumerate().rev() {
            earlier -= sums.runs;
            if now - sums.successes.last >= HOUR_S || earlier < RECORDED_RUNS {
                break;
            }
            // A job that has waited for very long may have come before the part of a log that's read.
            if sums.added.last >= sums.successes.last {
                continue;
            }
            if sums.successes.last - mean_s(sums) - sums.added.last <= JUST_NOW_S {
                break;
            }
            before_backlog = at;
        }
        all.truncate(before_backlog);
        let runs: u64 = all.iter().map(|sums| sums.runs).sum();
        all.sort_by(|a, b| mean_s(a).total_cmp(&mean_s(b)));
        let mut passed = 0;
        for sums in all {
            passed += sums.runs;
            if passed * 2 >= runs {
                return Some(mean_s(sums));
            }
        }
        None
    }

    fn rhythm(&self) -> Option<Rhythm> {
        let added: Vec<Times> =
            self.sums.values().rev().take(NEWEST_GAPS + 1).map(|sums| sums.added).collect();
        let gaps = added.windows(2).map(|pair| (pair[0].first - pair[1].last).max(0.0));
        rhythm(gaps.collect(), FEWEST_GAPS)
    }
}

pub(super) fn rhythm(mut gaps_s: Vec<f64>, fewest: usize) -> Option<Rhythm> {
    if gaps_s.len() < fewest {
        return None;
    }
    gaps_s.sort_by(f64::total_cmp);
    let gap_s = gaps_s[gaps_s.len() / 2];
    let same = gaps_s.iter().filter(|other| (*other - gap_s).abs() <= (gap_s * SAME_GAP).max(DELAY_S));
    let are_most_the_same = same.count() as f64 >= gaps_s.len() as f64 * MOST_GAPS;
    Some(Rhythm { gap_s, is_clockwork: are_most_the_same && gap_s >= SHORTEST_GAP_S })
}
