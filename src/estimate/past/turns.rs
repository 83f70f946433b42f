//! When is a schedule's first turn after a given time?
//!
//! 1. A cron expression with a zone has an exact turn.
//! 2. Without a zone, the last run shows which zones are possible. The latest of their turns holds.
//! 3. Words with a time of day count as their cron expression. For other words, it's one period later.
//!
//! Example: `0 3 * * *` has no zone, and last ran at 08:00 UTC. Its next turn is a day later, or an hour after that if summer time ends.

use chrono::{DateTime, Datelike, FixedOffset, TimeDelta, Timelike, Utc};
use croner::Cron;
use croner::parser::{CronParser, Year};

use super::period::longest_gap_s;
use super::words::as_cron;
use crate::queue::{StoredSchedule, ZONE_AGES};

/// A scheduler may add a job this much before its time.
pub(super) const EARLY: TimeDelta = TimeDelta::seconds(1);
const HOUR_S: i32 = 3600;
/// Minutes east of UTC, for the zones that aren't off by whole hours.
const ODD_ZONES: [i32; 13] = [-570, -210, -150, 210, 270, 330, 345, 390, 525, 570, 630, 765, 825];

#[derive(Clone, Copy)]
pub(super) struct Turn {
    pub at: DateTime<Utc>,
    /// As in [`crate::model::Recurring`].
    pub leeway_s: Option<f64>,
}

/// `None` if the schedule can't be read.
pub(super) fn turn_after(
    row: &StoredSchedule,
    mut after: DateTime<Utc>,
    now: DateTime<Utc>,
) -> Option<Turn> {
    let stored = row.schedule.as_deref()?;
    let translated = as_cron(stored);
    let schedule = translated.as_deref().unwrap_or(stored);
    if let Some(gap_s) = longest_gap_s(schedule) {
        let at = after.checked_add_signed(TimeDelta::seconds(gap_s))?;
        let leeway_s = if gap_s > HOUR_S.into() { leeway_s(row.last_run, after, at) } else { 0.0 };
        return Some(Turn { at, leeway_s: Some(leeway_s) });
    }
    let parser =
        CronParser::builder().year(Year::Disallowed).sloppy_ranges(true).dom_and_dow(row.needs_both_days);
    let cron = parser.build().parse(schedule).ok()?;
    let Some(&offset_s) = row.offsets.first() else {
        return in_any_zone(&cron, schedule, row.last_run, after);
    };
    // Under today's offset, a run from before a change of the clocks would seem to be too early.
    let place = ZONE_AGES.iter().position(|days| now - TimeDelta::days(*days) <= after);
    if let Some(earlier_s) = place.and_then(|place| row.offsets.get(place)) {
        after += TimeDelta::seconds(i64::from(earlier_s - offset_s).max(0));
    }
    Some(Turn { at: in_zone(&cron, offset_s, after)?, leeway_s: None })
}

fn in_zone(cron: &Cron, offset_s: i32, after: DateTime<Utc>) -> Option<DateTime<Utc>> {
    let local = (after + EARLY).with_nanosecond(0)?.with_timezone(&FixedOffset::east_opt(offset_s)?);
    Some(cron.find_next_occurrence(&local, false).ok()?.to_utc())
}

fn in_any_zone(
    cron: &Cron,
    schedule: &str,
    last_run: Option<DateTime<Utc>>,
    after: DateTime<Utc>,
) -> Option<Turn> {
    let is_same_each_hour =
        schedule == "@hourly" || schedule.split_whitespace().rev().take(4).all(|field| field == "*");
    let mut zones: Vec<i32> = match is_same_each_hour {
        true => vec![0, 30, 45],
        false => (-11..=14).map(|hours| hours * 60).chain(ODD_ZONES).collect(),
    };
    if let Some(run) = last_run {
        // The job may have been added some seconds after its turn.
        let times = [run, (run + EARLY).with_second(0)?];
        let fits = |minutes: &i32| {
            times.iter().any(|at| {
                cron.is_time_matching(&(*at + TimeDelta::minutes((*minutes).into()))).unwrap_or(false)
            })
        };
        if zones.iter().any(fits) {
            zones.retain(fits);
        }
    }
    let mut at = after;
    for minutes in zones {
        at = at.max(in_zone(cron, minutes * 60, after)?);
    }
    Some(Turn { at, leeway_s: if is_same_each_hour { None } else { Some(leeway_s(last_run, after, at)) } })
}

/// A library may keep little more than one period. With no run in it, an hour of leeway would hide every miss.
fn leeway_s(last_run: Option<DateTime<Utc>>, after: DateTime<Utc>, at: DateTime<Utc>) -> f64 {
    let mut days = after.date_naive().iter_days().take_while(|day| *day <= at.date_naive());
    // Summer time ends on one of these days, in the north or in the south.
    let may_clocks_go_back =
        days.any(|day| matches!((day.month(), day.day()), (10, 24..) | (11, ..=8) | (3, 31) | (4, ..=8)));
    if last_run.is_some() || may_clocks_go_back { HOUR_S.into() } else { 0.0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_whole_period_without_a_run_is_a_miss_unless_summer_time_may_have_ended() {
        for schedule in ["0 3 * * *", "every day at 3am", "every day"] {
            let row = StoredSchedule { schedule: Some(schedule.to_owned()), ..StoredSchedule::default() };
            for (since, most_hours) in [("2026-06-10T12:00:00Z", 24.0), ("2026-10-24T12:00:00Z", 25.0)] {
                let since: DateTime<Utc> = since.parse().unwrap();
                let turn = turn_after(&row, since, since).unwrap();
                let hours = ((turn.at - since).as_seconds_f64() + turn.leeway_s.unwrap()) / 3600.0;
                assert!(hours > most_hours - 1.0 && hours <= most_hours, "{schedule} {since}: {hours}");
            }
        }
    }
}
