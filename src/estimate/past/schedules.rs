//! When did each recurring job last run, and when is it due?
//!
//! 1. The last run and its result are those of the schedule's own job. The type stands in only if no other schedule has it.
//! 2. The next is the library's, or the first turn after the last run has ended, because turns may be skipped during a run. A run
//!    from before the table's memory can't be missed, so the search begins no earlier than that.
//! 3. Without either, the usual gap stands in. A type that comes like clockwork is listed, too.
//!
//! Example: `0 3 * * *` in Berlin last ran on Saturday at 03:00, and summer time ends that night. The next run is on Sunday at
//! 03:00, which is 25 hours later.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use chrono::{DateTime, TimeDelta, Utc};

use super::record::rhythm;
use super::turns::{EARLY, Turn, turn_after};
use crate::estimate::times::{latest, seconds_before, seconds_between};
use crate::model::{
    JobState, Limited, Past, Reach, Reading, Recurring, RunResult, Sample, Trouble, TypeRecord,
};
use crate::queue::StoredSchedule;

/// The runs that are remembered of each, to learn its gap where the table keeps no jobs. Three gaps are enough.
const SEEN_RUNS: usize = 8;
const SEEN_GAPS: usize = 3;
/// After a longer break, a job may have run and been pruned unseen.
const PRUNED_WITHIN: TimeDelta = TimeDelta::seconds(70);
/// A job that's added this soon after a turn is taken for its run.
const ADDED_WITHIN: TimeDelta = TimeDelta::minutes(2);
/// A turn that's due after this part of the usual gap belongs to another schedule.
const EARLY_SHARE: f64 = 0.8;

#[derive(Default)]
pub(super) struct Schedules {
    /// By name.
    known: BTreeMap<String, Known>,
    is_cut: bool,
    read_at: Option<DateTime<Utc>>,
    trouble: Option<Trouble>,
    pub list: Reading<Arc<[Recurring]>>,
}

#[derive(Default)]
struct Known {
    row: StoredSchedule,
    runs: VecDeque<DateTime<Utc>>,
}

impl Schedules {
    pub(super) fn add(&mut self, read: Result<Limited<StoredSchedule>, Trouble>, now: DateTime<Utc>) {
        let rows = match read {
            Ok(rows) => rows,
            Err(why) => return self.trouble = Some(why),
        };
        self.trouble = None;
        // Those that are only known by their jobs add up over the reads.
        self.is_cut &= self.known.values().any(|known| !known.row.is_stored);
        let rows = rows.into_items(&mut self.is_cut);
        let is_after_break = self.read_at.replace(now).is_some_and(|before| now - before > PRUNED_WITHIN);
        if is_after_break {
            self.known.retain(|_, known| known.row.is_stored);
        }
        // One that's only known by its jobs isn't gone because the newest rows lack it.
        self.known.retain(|name, known| !known.row.is_stored || rows.iter().any(|row| row.name == *name));
        for mut row in rows {
            if self.known.len() >= Recurring::MOST && !self.known.contains_key(&row.name) {
                self.is_cut = true;
                continue;
            }
            let known = self.known.entry(row.name.clone()).or_default();
            if !row.is_stored && row.last_run < known.row.last_run {
                continue;
            }
            // A run would have been seen since the read before, or nobody was there to start one.
            let is_watched = !row.is_stored && row.last_run == known.row.last_run;
            let is_unserved = row.lacks_scheduler && known.row.lacks_scheduler && !is_after_break;
            if (is_watched || is_unserved) && row.schedule == known.row.schedule {
                row.known_since = row.known_since.min(latest([known.row.known_since, known.row.last_run]));
            }
            if let Some(run) = row.last_run.filter(|run| known.runs.front() != Some(run)) {
                known.runs.push_front(run);
                known.runs.truncate(SEEN_RUNS);
            }
            known.row = row;
        }
    }

    pub(super) fn update(&mut self, sample: &Sample, shows_successes_since: Option<DateTime<Utc>>) {
        let past = sample.activity.past.current().map(Arc::as_ref);
        let mut list: Vec<Recurring> = Vec::new();
        let types: Vec<_> = self.known.values().map(|known| full_type(&known.row, sample, past)).collect();
        for (known, job_type) in self.known.values().zip(&types) {
            let is_shared = types.iter().filter(|other| *other == job_type).count() > 1;
            let own_type = if is_shared { None } else { job_type.as_deref() };
            let job = known.describe(sample, past, own_type, shows_successes_since);
            list.push(Recurring { job_type: job_type.clone(), ..job });
        }
        for record in past.into_iter().flat_map(|past| &past.types).filter(|record| record.is_clockwork) {
            // Libraries begin the names of their own jobs like that.
            let is_internal = record.job_type.starts_with("__");
            if !is_internal && list.iter().all(|job| job.job_type.as_ref() != Some(&record.job_type)) {
                list.push(by_gap(record, sample));
            }
        }
        let is_unread = list.is_empty() && self.read_at.is_none();
        let list = Limited::new(list, Recurring::MOST).cut_if(self.is_cut).into_reading(sample.taken_at);
        self.list = match self.trouble.clone() {
            Some(why) => Reading::unknown(why).or_last(&list),
            None if is_unread => Reading::default(),
            None => list,
        };
    }
}

fn by_gap(record: &TypeRecord, sample: &Sample) -> Recurring {
    Recurring {
        name: record.job_type.clone(),
        job_type: Some(record.job_type.clone()),
        gap_s: record.gap_s,
        last_run: record.last_added,
        result: open_result(sample, &record.job_type).or(last_result(record)),
        next_run: after_gap(record.last_added, record.gap_s),
        ..Recurring::default()
    }
}

impl Known {
    /// `own_type` is its type, unless another schedule has the same.
    fn describe(
        &self,
        sample: &Sample,
        past: Option<&Past>,
        own_type: Option<&str>,
        shows_successes_since: Option<DateTime<Utc>>,
    ) -> Recurring {
        let row = &self.row;
        let now = sample.taken_at;
        let record = own_type.and_then(|name| past?.of_type(name));
        let open = own_type.and_then(|name| open_result(sample, name));
        let has_own_runs = row.knows_its_jobs
            || own_type.is_none()
            || row.is_stored && (row.last_run.is_some() || row.next_run.is_some());
        let last_run = match has_own_runs {
            true => row.last_run,
            false => latest([row.last_run, record.and_then(|record| record.last_added)]),
        };
        let known_since = if has_own_runs || row.last_run.is_some() {
            latest([last_run, row.known_since])
        } else {
            // Only the jobs show a run, and only as far back as they were read.
            let read_since = match past.filter(|past| !past.is_cut).map(|past| past.reach) {
                Some(Reach::All) => row.known_since.or(shows_successes_since),
                Some(Reach::Since(_)) => shows_successes_since,
                Some(Reach::Some) | None => None,
            };
            read_since.and_then(|since| latest([Some(since), last_run, row.known_since]))
        };
        let is_under_way = open.is_some() && !has_own_runs;
        let of_last_run = record.filter(|record| !row.knows_its_jobs && ends_with_run(record, last_run));
        let last_end = row
            .last_end
            .or(of_last_run.and_then(|record| latest([record.last_success, record.last_death])));
        let after = match known_since {
            Some(since) if !is_under_way => last_end.map_or(since, |end| since.max(end - EARLY)),
            _ => now,
        };
        let mut turn =
            row.next_run.map(|at| Turn { at, leeway_s: None }).or_else(|| turn_after(row, after, now));
        if row.next_run.is_none() && has_changed(last_run, turn.map(|turn| turn.at), record, now) {
            turn = turn_after(row, now, now);
        }
        let gap_s = if turn.is_none() { self.gap_s(record) } else { None };
        Recurring {
            name: row.name.clone(),
            schedule: row.schedule.clone(),
            zone: row.zone.clone(),
            gap_s,
            last_run,
            result: match row.is_running {
                _ if row.knows_its_jobs => result_of_job(row, now),
                Some(true) => Some(RunResult::Running),
                // After a failure, the same row waits for its next turn.
                Some(false) if row.next_run.is_some_and(|due| due > now) => own_result(row),
                Some(false) => open.filter(|it| *it == RunResult::Waiting).or(own_result(row)),
                None => open.or(own_result(row)).or(of_last_run.and_then(last_result)),
            },
            next_run: turn.map(|turn| turn.at).or(after_gap(last_run, gap_s)),
            is_stated: turn.is_some(),
            is_stored: row.is_stored,
            leeway_s: turn.and_then(|turn| turn.leeway_s),
            lacks_scheduler: row.lacks_scheduler,
            is_halted: row.is_halted,
            is_switched_off: row.is_switched_off,
            job_type: None,
        }
    }

    fn gap_s(&self, record: Option<&TypeRecord>) -> Option<f64> {
        let pairs = self.runs.iter().zip(self.runs.iter().skip(1));
        let seen =
            rhythm(pairs.map(|(later, earlier)| seconds_between(*earlier, *later)).collect(), SEEN_GAPS);
        match seen.filter(|rhythm| rhythm.is_clockwork) {
            Some(rhythm) => Some(rhythm.gap_s),
            None => record.filter(|record| record.is_clockwork)?.gap_s,
        }
    }
}

/// Whether the schedule must be new: it would have been `due` far sooner than the type's jobs came, and their gap hasn't passed.
fn has_changed(
    last_run: Option<DateTime<Utc>>,
    due: Option<DateTime<Utc>>,
    record: Option<&TypeRecord>,
    now: DateTime<Utc>,
) -> bool {
    let Some(record) = record.filter(|record| record.is_clockwork) else { return false };
    let (Some(due), Some(last_run), Some(gap_s)) = (due, last_run, record.gap_s) else { return false };
    let is_early = seconds_between(last_run, due) <= gap_s * EARLY_SHARE;
    is_early && due < now && seconds_between(last_run, now) < gap_s
}

/// The type as the lists have it, with its queue.
fn full_type(row: &StoredSchedule, sample: &Sample, past: Option<&Past>) -> Option<String> {
    let name = row.job_type.as_ref()?;
    let is_it = |full: &&String| match full.split_once('/') {
        Some((queue, kind)) if kind == name => row.queue.as_ref().is_none_or(|own| own == queue),
        _ => *full == name,
    };
    let finished = past.into_iter().flat_map(|past| &past.types).map(|of| &of.job_type);
    let groups = sample.groups.by_type.values().filter_map(Reading::value);
    let mut known = finished.chain(groups.flat_map(|by_type| &by_type.types).map(|of| &of.job_type));
    Some(known.find(is_it).unwrap_or(name).clone())
}

fn own_result(row: &StoredSchedule) -> Option<RunResult> {
    row.last_run?;
    Some(if row.has_failed? { RunResult::Failed } else { RunResult::Succeeded })
}

fn open_result(sample: &Sample, job_type: &str) -> Option<RunResult> {
    let count = |state: JobState| {
        let by_type = sample.groups.by_type.get(&state)?.value()?;
        by_type.types.iter().find(|of| of.job_type == job_type && of.jobs > 0)
    };
    if count(JobState::Running).is_some() {
        return Some(RunResult::Running);
    }
    let waits_for_retry = count(JobState::Scheduled).is_some_and(|of| of.retrying > 0);
    (count(JobState::Ready).is_some() || count(JobState::Blocked).is_some() || waits_for_retry)
        .then_some(RunResult::Waiting)
}

fn last_result(record: &TypeRecord) -> Option<RunResult> {
    let success = record.last_success.or(record.succeeded_after);
    let last = latest([success, record.last_death])?;
    Some(if Some(last) == success { RunResult::Succeeded } else { RunResult::Failed })
}

fn after_gap(last_run: Option<DateTime<Utc>>, gap_s: Option<f64>) -> Option<DateTime<Utc>> {
    seconds_before(last_run?, -gap_s?)
}

/// Whether the type's newest finished job is that of the last run, and neither an older one nor one that somebody else added.
fn ends_with_run(record: &TypeRecord, last_run: Option<DateTime<Utc>>) -> bool {
    let (Some(added), Some(run)) = (record.last_added, last_run) else { return false };
    (-EARLY..=ADDED_WITHIN).contains(&(added - run))
}

/// A failed job outlives the successes that came after it. If one of those may be pruned, the result is unknown.
fn result_of_job(row: &StoredSchedule, now: DateTime<Utc>) -> Option<RunResult> {
    if row.result == Some(RunResult::Failed)
        && let (Some(run), Some(since)) = (row.last_run, row.known_since)
        && turn_after(row, run, now).is_some_and(|turn| turn.at < since)
    {
        return None;
    }
    row.result
}
