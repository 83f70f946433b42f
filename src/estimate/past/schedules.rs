//! When did each recurring job last run, and when is it due?
//!
//! 1. The last run is the library's, or else the newest job of the type.
//! 2. The next is the library's, or the first time of a cron expression after the last run. A run from before the table's
//!    memory can't be missed, so the search begins no earlier than that.
//! 3. Without either, the usual gap stands in. A type that comes like clockwork is listed, too.
//!
//! Example: `0 3 * * *` in Berlin last ran on Saturday at 03:00, and summer time ends that night. The next run is on Sunday at
//! 03:00, which is 25 hours later.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use chrono::{DateTime, FixedOffset, TimeDelta, Utc};
use croner::Cron;
use croner::parser::{CronParser, Year};

use super::record::rhythm;
use crate::estimate::times::{latest, seconds_before, seconds_between};
use crate::model::{
    JobState, Limited, Past, Reach, Reading, Recurring, RunResult, Sample, Trouble, TypeRecord,
};
use crate::queue::{StoredSchedule, ZONE_AGES};

/// The runs that are remembered of each, to learn its gap where the table keeps no jobs. Three gaps are enough.
const SEEN_RUNS: usize = 8;
const SEEN_GAPS: usize = 3;
/// After a longer break, a job may have run and been pruned unseen.
const PRUNED_WITHIN: TimeDelta = TimeDelta::seconds(70);
/// A scheduler may add a job this much before its time.
const EARLY: TimeDelta = TimeDelta::seconds(1);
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
        if self.read_at.replace(now).is_some_and(|before| now - before > PRUNED_WITHIN) {
            self.known.retain(|_, known| known.row.is_stored);
        }
        // One that's only known by its jobs isn't gone because the newest rows lack it.
        self.known.retain(|name, known| !known.row.is_stored || rows.iter().any(|row| row.name == *name));
        for row in rows {
            if self.known.len() >= Recurring::MOST && !self.known.contains_key(&row.name) {
                self.is_cut = true;
                continue;
            }
            let known = self.known.entry(row.name.clone()).or_default();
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
        for known in self.known.values() {
            list.push(known.describe(sample, past, shows_successes_since));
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
    fn describe(
        &self,
        sample: &Sample,
        past: Option<&Past>,
        shows_successes_since: Option<DateTime<Utc>>,
    ) -> Recurring {
        let row = &self.row;
        let job_type = full_type(row, sample, past);
        let record = job_type.as_ref().and_then(|name| past?.of_type(name));
        let open = job_type.as_ref().and_then(|name| open_result(sample, name));
        let has_own_runs = row.is_stored && (row.last_run.is_some() || row.next_run.is_some());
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
        let after = known_since.filter(|_| !is_under_way).unwrap_or(sample.taken_at);
        let mut stated = row.next_run.or_else(|| next_by_cron(row, after, sample.taken_at));
        if row.next_run.is_none() && has_changed(last_run, stated, record, sample.taken_at) {
            stated = next_by_cron(row, sample.taken_at, sample.taken_at);
        }
        let gap_s = self.gap_s(record).filter(|_| stated.is_none());
        Recurring {
            name: row.name.clone(),
            schedule: row.schedule.clone(),
            zone: row.zone.clone(),
            gap_s,
            last_run,
            result: match row.is_running {
                Some(true) => Some(RunResult::Running),
                // After a failure, the same row waits for its next turn.
                Some(false) if row.next_run.is_some_and(|due| due > sample.taken_at) => own_result(row),
                Some(false) => open.filter(|it| *it == RunResult::Waiting).or(own_result(row)),
                None => open.or(own_result(row)).or(record.and_then(last_result)),
            },
            next_run: stated.or(after_gap(last_run, gap_s)),
            is_stated: stated.is_some(),
            is_stored: row.is_stored,
            job_type,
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

/// `None` unless the schedule is a plain cron expression, and its zone is known or doesn't matter.
fn next_by_cron(
    row: &StoredSchedule,
    mut after: DateTime<Utc>,
    now: DateTime<Utc>,
) -> Option<DateTime<Utc>> {
    let expression = row.schedule.as_deref()?;
    let is_same_each_hour = expression.split_whitespace().rev().take(4).all(|field| field == "*");
    let parser =
        CronParser::builder().year(Year::Disallowed).sloppy_ranges(true).dom_and_dow(row.needs_both_days);
    let cron = parser.build().parse(expression).ok()?;
    let offset_s = match row.offsets.first() {
        Some(offset_s) => *offset_s,
        None if is_same_each_hour => offset_within_hour(&cron, row.last_run),
        None => return None,
    };
    // Under today's offset, a run from before a change of the clocks would seem to be too early.
    let place = ZONE_AGES.iter().position(|days| now - TimeDelta::days(*days) <= after);
    if let Some(earlier_s) = place.and_then(|place| row.offsets.get(place)) {
        after += TimeDelta::seconds(i64::from(earlier_s - offset_s).max(0));
    }
    let local = (after + EARLY).with_timezone(&FixedOffset::east_opt(offset_s)?);
    Some(cron.find_next_occurrence(&local, false).ok()?.to_utc())
}

/// Some zones are off by half an hour, or by 45 minutes. The last run shows that.
fn offset_within_hour(cron: &Cron, last_run: Option<DateTime<Utc>>) -> i32 {
    let Some(last_run) = last_run else { return 0 };
    for offset_s in [0, 30 * 60, 45 * 60] {
        let local = last_run + TimeDelta::seconds(offset_s.into());
        if cron.is_time_matching(&local).unwrap_or(false) {
            return offset_s;
        }
    }
    0
}
