//! Made-up finished jobs, read the way the sampler does.

use chrono::{DateTime, TimeDelta, Utc};

use super::{PastRead, Remembered};
use crate::estimate::times::epoch_s;
use crate::model::{Attempts, Limited, Reach, Reading, Sample, TypeRecord};
use crate::queue::{
    End, EndSums, Ends, EndsOfType, PastPart, Record, Span, StoredSchedule, Times, TypeSums,
};

fn now() -> DateTime<Utc> {
    "2026-10-25T01:30:00Z".parse().unwrap()
}

/// Jobs of the type `bill`, each with its age in minutes and whether it succeeded.
fn remembering(ends: impl IntoIterator<Item = (i64, bool)>, oldest_success_min: i64) -> Remembered {
    let at = |minutes: i64| epoch_s(now() - TimeDelta::minutes(minutes));
    let mut part = PastPart { oldest_success: Some(at(oldest_success_min)), ..PastPart::default() };
    for (minutes, has_succeeded) in ends {
        let one = Times::one(at(minutes));
        let mut sums = EndSums { added: one, ..EndSums::default() };
        *(if has_succeeded { &mut sums.successes } else { &mut sums.deaths }) = one;
        let (key, job_type) = ("key".to_owned(), "bill".to_owned());
        part.sums.push(TypeSums {
            key,
            job_type,
            named_queue: None,
            start: Some(at(minutes) as i64),
            sums,
        });
    }
    let mut remembered = Remembered::default();
    let parts = vec![part];
    remembered.add_past(Ok(PastRead {
        until: now(),
        parts,
        reach: Reach::All,
        is_over: true,
        has_successes: true,
    }));
    remembered
}

fn sample(remembered: &mut Remembered) -> Sample {
    let mut sample = Sample::empty("jobs", now() + TimeDelta::seconds(10));
    let attempts = Attempts { has_successes: true, has_all_successes: true, ..Attempts::default() };
    sample.activity.attempts = Reading::exact(attempts, sample.taken_at);
    remembered.complete(&mut sample, None, None);
    sample
}

fn record(remembered: &mut Remembered) -> TypeRecord {
    sample(remembered).activity.past.current().unwrap().types[0].clone()
}

#[test]
fn the_example_of_the_ledger() {
    let mut remembered = remembering((0..60).map(|minutes| (minutes, true)), 59);
    for read_s in [6.0, 9.0] {
        let at =
            |second: i64| End { job: second, at: Some(epoch_s(now()) + second as f64), ..End::default() };
        let (key, job_type) = ("key".to_owned(), "bill".to_owned());
        remembered.add_ends(&Ends {
            now: epoch_s(now()) + read_s,
            span: Span::all_of(1_000),
            record: Record::default(),
            gap: None,
            rows: 6,
            oldest_at: None,
            is_cut: false,
            first_id: None,
            is_dense: None,
            ids: None,
            types: vec![EndsOfType {
                key,
                job_type,
                logged: (0..=5).rev().map(at).collect(),
                ..EndsOfType::default()
            }],
        });
    }
    assert_eq!(record(&mut remembered).last_day.successes, Some(65));
}

#[test]
fn the_example_of_a_record() {
    let hourly = (0..13).map(|hours| (hours * 60 + 5, hours >= 3));
    let found = record(&mut remembering(hourly, 725));
    assert_eq!((found.gap_s, found.is_clockwork), (Some(3_600.0), true));
    let deaths = found.deaths_in_a_row.unwrap();
    assert_eq!((deaths.jobs, deaths.since, deaths.or_earlier), (3, now() - TimeDelta::minutes(125), false));

    let pruned = record(&mut remembering((0..3).map(|hours| (hours * 60 + 5, false)), 90));
    assert_eq!(pruned.deaths_in_a_row.map(|deaths| (deaths.jobs, deaths.or_earlier)), Some((2, true)));
}

#[test]
fn of_too_many_types_those_with_deaths_keep_their_record() {
    let mut remembered = Remembered::default();
    let at = epoch_s(now()) - 60.0;
    let mut part = PastPart { oldest_success: Some(at - 3_600.0), ..PastPart::default() };
    for number in 0..=250 {
        let mut sums = EndSums { added: Times::one(at), ..EndSums::default() };
        *(if number < 250 { &mut sums.successes } else { &mut sums.deaths }) = Times::one(at);
        let key = format!("type {number:03}");
        part.sums.push(TypeSums {
            job_type: key.clone(),
            key,
            named_queue: None,
            start: Some(at as i64),
            sums,
        });
    }
    let parts = vec![part];
    remembered.add_past(Ok(PastRead {
        until: now(),
        parts,
        reach: Reach::All,
        is_over: true,
        has_successes: true,
    }));
    let sample = sample(&mut remembered);
    let past = sample.activity.past.current().unwrap();
    assert_eq!((past.types.len(), past.is_cut, past.lacks_types), (200, true, false));
    assert_eq!(past.of_type("type 250").unwrap().last_hour.deaths, Some(1));
}

#[test]
fn a_steady_loss_begins_with_its_first_death() {
    let ends = (0..50).flat_map(|minutes| [(minutes, true), (minutes, true), (minutes, minutes >= 30)]);
    let deaths = record(&mut remembering(ends, 49)).recent_deaths.unwrap();
    assert_eq!((deaths.jobs, deaths.since, deaths.or_earlier), (30, now() - TimeDelta::minutes(29), false));
}

fn stored(schedule: &str, offsets: &[i32], last_run: &str) -> StoredSchedule {
    StoredSchedule {
        job_type: Some("bill".to_owned()),
        schedule: Some(schedule.to_owned()),
        offsets: offsets.to_vec(),
        last_run: last_run.parse().ok(),
        is_stored: true,
        ..StoredSchedule::default()
    }
}

fn next_run_in(mut remembered: Remembered, row: StoredSchedule) -> Option<DateTime<Utc>> {
    remembered.add_schedules(Ok(Limited::new(vec![row], 1)), now());
    sample(&mut remembered).activity.recurring.current().unwrap()[0].next_run
}

fn next_run(schedule: &str, offsets: &[i32], last_run: &str) -> Option<DateTime<Utc>> {
    next_run_in(Remembered::default(), stored(schedule, offsets, last_run))
}

#[test]
fn a_library_may_need_both_the_day_of_the_month_and_the_weekday() {
    let first_monday = stored("0 0 1-7 * MON", &[0; 6], "2026-10-05T00:00:00Z");
    let next = |needs_both_days| {
        next_run_in(Remembered::default(), StoredSchedule { needs_both_days, ..first_monday.clone() })
    };
    assert_eq!(next(true), "2026-11-02T00:00:00Z".parse().ok());
    assert_eq!(next(false), "2026-10-06T00:00:00Z".parse().ok());
}

#[test]
fn the_last_run_of_an_hourly_schedule_shows_a_zone_that_is_off_by_half_an_hour() {
    assert_eq!(next_run("0 * * * *", &[], "2026-10-25T00:30:00Z"), "2026-10-25T01:30:00Z".parse().ok());
    assert_eq!(next_run("0 * * * *", &[], "2026-10-25T01:15:00Z"), "2026-10-25T02:15:00Z".parse().ok());
}

#[test]
fn a_schedule_that_was_just_changed_has_missed_nothing() {
    let daily =
        |last_min: i64| remembering((0..6).map(move |days| (days * 24 * 60 + last_min, true)), 9_000);
    let hourly = |last_run| stored("0 * * * *", &[0; 6], last_run);
    assert_eq!(
        next_run_in(daily(330), hourly("2026-10-24T20:00:00Z")),
        "2026-10-25T02:00:00Z".parse().ok()
    );
    // Under either schedule, this one would have run again.
    assert_eq!(
        next_run_in(daily(1_530), hourly("2026-10-24T00:00:00Z")),
        "2026-10-24T01:00:00Z".parse().ok()
    );
}

#[test]
fn the_example_of_schedules() {
    let berlin = [3600, 7200, 7200, 7200, 7200, 7200];
    assert_eq!(next_run("0 3 * * *", &berlin, "2026-10-24T01:00:00Z"), "2026-10-25T02:00:00Z".parse().ok());
}

#[test]
fn a_schedule_that_cannot_be_read_or_lacks_its_zone_has_no_stated_run() {
    let last = "2026-10-25T01:20:00Z";
    assert_eq!(next_run("*/10 * * * *", &[], last), "2026-10-25T01:30:00Z".parse().ok());
    assert_eq!(next_run("0 3 * * *", &[], last), None);
    assert_eq!(next_run("every day at noon", &[0; 6], last), None);
}
