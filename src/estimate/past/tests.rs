//! Made-up finished jobs, read the way the sampler does.

use chrono::{DateTime, TimeDelta, Utc};

use super::{PastRead, Remembered};
use crate::estimate::times::epoch_s;
use crate::model::{Attempts, Limited, Reach, Reading, Sample, TypeRecord};
use crate::queue::{
    End, EndSums, Ends, EndsOfType, Outcome, PastPart, Record, Span, StoredSchedule, Times, TypeSums,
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
        ..PastRead::default()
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

/// A whole read of `bill`, this many seconds after the round.
fn read_after(seconds: f64, logged: Vec<End>, failed: Vec<End>) -> Ends {
    Ends {
        now: epoch_s(now()) + seconds,
        span: Span::all_of(1_000),
        record: Record { has_failed_jobs: true, ..Record::default() },
        gap: None,
        rows: logged.len() as i64,
        oldest_at: logged.last().and_then(|end| end.at),
        is_cut: false,
        first_id: None,
        is_dense: None,
        ids: None,
        types: vec![EndsOfType {
            key: "key".to_owned(),
            job_type: "bill".to_owned(),
            logged,
            failed,
            ..EndsOfType::default()
        }],
    }
}

fn ended(jobs: std::ops::Range<i64>, outcome: Outcome, second: f64) -> Vec<End> {
    jobs.map(|job| End { job, outcome, at: Some(epoch_s(now()) + second), ..End::default() }).collect()
}

#[test]
fn the_example_of_the_ledger() {
    let mut remembered = remembering((0..60).map(|minutes| (minutes, true)), 59);
    for read_s in [6.0, 9.0] {
        remembered.add_ends(&read_after(read_s, ended(1..6, Outcome::Succeeded, 5.0), Vec::new()), Some(0));
    }
    assert_eq!(record(&mut remembered).last_day.successes, Some(65));
}

#[test]
fn an_end_without_its_due_time_does_not_say_when_its_job_was_added() {
    let mut remembered = remembering([(30, true)], 30);
    let due = now() - TimeDelta::minutes(20);
    let mut ends = ended(1..3, Outcome::Succeeded, 5.0);
    ends[0].due = Some(epoch_s(due));
    remembered.add_ends(&read_after(6.0, ends, Vec::new()), Some(0));
    assert_eq!(record(&mut remembered).last_known_added, Some(due));
}

#[test]
fn overlapping_reads_count_each_of_many_jobs_once() {
    let mut remembered = remembering([(30, true)], 30);
    let batch = |n: i64| ended(n * 400..n * 400 + 400, Outcome::Succeeded, n as f64 * 0.4);
    for n in 2..=20 {
        remembered.add_ends(&read_after(9.0, [batch(n), batch(n - 1)].concat(), Vec::new()), Some(0));
    }
    assert_eq!(record(&mut remembered).last_day.successes, Some(8_001));
}

#[test]
fn a_recount_keeps_pruned_successes_and_no_retried_death() {
    let mut remembered = remembering([(20, false), (25, true), (30, true)], 30);
    remembered.add_ends(&read_after(3.0, ended(1..4, Outcome::Succeeded, 1.0), Vec::new()), None);
    assert_eq!(record(&mut remembered).last_hour.deaths, Some(1));
    remembered.add_past(Ok(PastRead {
        until: now() + TimeDelta::seconds(5),
        reach: Reach::All,
        is_over: true,
        has_successes: true,
        is_recount: true,
        ..PastRead::default()
    }));
    let hour = record(&mut remembered).last_hour;
    assert_eq!((hour.successes, hour.deaths), (Some(5), Some(0)));
}

#[test]
fn deaths_beside_successes_that_were_missed_have_no_share() {
    let mut remembered = remembering((0..60).map(|minutes| (minutes, true)), 59);
    let read =
        read_after(9.0, ended(100..110, Outcome::Succeeded, 8.0), ended(1..51, Outcome::Failed, 4.0));
    remembered.add_ends(&Ends { is_cut: true, ..read }, Some(50));
    let found = record(&mut remembered);
    assert_eq!((found.last_hour.deaths, found.recent_deaths), (Some(50), None));
    assert!(remembered.do_deaths_count());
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
        ..PastRead::default()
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
fn without_a_zone_the_last_run_or_the_words_give_the_next_turn() {
    let last = "2026-10-24T08:00:00Z";
    assert_eq!(next_run("*/10 * * * *", &[], last), "2026-10-24T08:10:00Z".parse().ok());
    assert_eq!(next_run("0 3 * * *", &[], "2026-10-24T08:00:02.5Z"), "2026-10-25T08:00:00Z".parse().ok());
    assert_eq!(next_run("every day at noon", &[], last), "2026-10-25T08:00:00Z".parse().ok());
    assert_eq!(next_run("now and then", &[0; 6], last), None);
}

#[test]
fn a_turn_during_a_long_run_is_not_missed() {
    let mut row = stored("*/10 * * * *", &[0; 6], "2026-10-25T01:00:00Z");
    row.last_end = "2026-10-25T01:25:00Z".parse().ok();
    assert_eq!(next_run_in(Remembered::default(), row), Some(now()));
}

#[test]
fn a_schedule_takes_no_result_from_another_job_of_its_type() {
    let result = |names: &[&str], last_run| {
        let mut remembered = remembering([(30, true)], 30);
        let row = |name: &&str| StoredSchedule {
            name: (*name).to_owned(),
            ..stored("0 * * * *", &[0; 6], last_run)
        };
        remembered.add_schedules(Ok(Limited::new(names.iter().map(row).collect(), 9)), now());
        sample(&mut remembered).activity.recurring.current().unwrap()[0].result
    };
    assert_eq!(result(&["a"], "2026-10-25T01:00:00Z"), Some(crate::model::RunResult::Succeeded));
    assert_eq!(result(&["a"], "2026-10-25T00:00:00Z"), None);
    assert_eq!(result(&["a", "b"], "2026-10-25T01:00:00Z"), None);
}

#[test]
fn the_slow_runs_of_a_backlog_do_not_become_usual() {
    let mut remembered = remembering([(30, true)], 30);
    // A job ends every 5 s. After two minutes, they take 3.6 s and wait ever longer.
    let mut logged = Vec::new();
    for job in (1..150).rev() {
        let at = epoch_s(now()) + job as f64 * 5.0;
        let (run_s, wait_s) = if job < 24 { (0.5, 0.0) } else { (3.6, (job - 24) as f64) };
        // The longest waits are unknown.
        let (started, due) = (Some(at - run_s), (job < 130).then_some(at - run_s - wait_s));
        logged.push(End { job, outcome: Outcome::Succeeded, at: Some(at), started, due, ..End::default() });
    }
    remembered.add_ends(&read_after(750.0, logged, Vec::new()), None);
    assert_eq!(record(&mut remembered).usual_run_s, Some(0.5));
}
