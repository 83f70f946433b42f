//! One type of jobs, read several times.

use chrono::DateTime;

use super::{History, last_hour};
use crate::model::{Attempts, FailedJobs, Rebuilt, Sample, Served};
use crate::queue::{End, Ends, EndsOfType, IdGap, IdGaps, OpenJob, OpenJobs, Outcome, Record, Span};

const NOW: f64 = 1e9;
const ROWS: usize = 1_000;

fn end(job: i64, outcome: Outcome, at: f64) -> End {
    End { job, outcome, at: Some(at), due: Some(at), started: Some(at), attempts: 1, ..End::default() }
}

/// Ends that are `apart_s` apart. The newest was `ago_s` before [`NOW`].
fn ends(jobs: i64, outcome: Outcome, ago_s: f64, apart_s: f64) -> Vec<End> {
    let at = |n: i64| NOW - ago_s - n as f64 * apart_s;
    (0..jobs)
        .map(|n| end((at(n) * 1e3) as i64 * 2 + i64::from(outcome == Outcome::Failed), outcome, at(n)))
        .collect()
}

/// What a read at this time gets from a table with these rows.
fn read(table: &[End], now: f64, rows: usize, newer_than_s: Option<f64>) -> Ends {
    let mut logged: Vec<End> = table.iter().filter(|end| end.at <= Some(now)).copied().collect();
    logged.sort_by(|a, b| b.at.unwrap().total_cmp(&a.at.unwrap()));
    logged.truncate(rows);
    let (count, oldest_at) = (logged.len(), logged.last().and_then(|end| end.at));
    logged.retain(|end| newer_than_s.is_none_or(|seconds| end.at >= Some(now - seconds)));
    Ends {
        now,
        span: Span { newer_than_s, ..Span::all_of(rows as i64) },
        record: Record { has_successes: true, may_delete: true, is_whole: true, ..Record::default() },
        gap: None,
        rows: count as i64,
        oldest_at,
        is_cut: count >= rows,
        first_id: None,
        is_dense: None,
        ids: None,
        types: vec![EndsOfType {
            job_type: "mail".to_owned(),
            key: "mail".to_owned(),
            logged,
            ..EndsOfType::default()
        }],
    }
}

fn attempts(history: &History) -> Attempts {
    history.attempts(&[history.jobs_of(&history.ends.types[0])])
}

fn failed(history: &History) -> Option<FailedJobs> {
    let sample = Sample::empty("jobs", DateTime::UNIX_EPOCH);
    Some(history.last_jobs(&[history.jobs_of(&history.ends.types[0])], &sample)?.all)
}

fn hour(table: &[End], open: &OpenJobs) -> Rebuilt {
    last_hour(Some(read(table, NOW, usize::MAX, None)), open)
}

#[test]
fn the_example_of_the_history() {
    let table = ends(2_400, Outcome::Succeeded, 0.1, 0.25);
    let mut history = History::new(read(&table, NOW - 300.0, ROWS, None));
    for step in (0..100).rev() {
        let newer_than_s = (step % 20 != 0).then_some(13.0);
        history = history.with(read(&table, NOW - f64::from(step * 3), ROWS, newer_than_s));
        let all = attempts(&history).all;
        assert_eq!((all.just_now.succeeded, all.last_minute.succeeded), (40, 240), "{step}");
    }
}

#[test]
fn the_example_of_jobs() {
    let mut table: Vec<End> = (1..=14).map(|n| end(7, Outcome::Failed, NOW - f64::from(n * 4))).collect();
    let minute = attempts(&History::new(read(&table, NOW, ROWS, None))).all.last_minute;
    assert_eq!((minute.succeeded, minute.failed), (0, 1));
    table.push(end(7, Outcome::Succeeded, NOW - 1.0));
    let history = History::new(read(&table, NOW, ROWS, None));
    let minute = attempts(&history).all.last_minute;
    assert_eq!((minute.succeeded, minute.failed, failed(&history)), (1, 0, None));
}

#[test]
fn a_watcher_knows_five_minutes_of_a_queue_that_outruns_each_read() {
    let table =
        [ends(200_000, Outcome::Failed, 0.0, 0.002), ends(20_000, Outcome::Succeeded, 400.0, 0.002)]
            .concat();
    let mut history = History::new(read(&table, NOW - 420.0, ROWS, None));
    for step in (0..28).rev() {
        history = history.with(read(&table, NOW - f64::from(step * 15), ROWS, Some(25.0)));
    }
    assert!(failed(&history).unwrap().lasting.is_some_and(|share| share.reaches(0.9, 20)));
    assert!(history.ends.types[0].logged.len() < 5 * ROWS);
}

#[test]
fn pruned_successes_are_remembered_and_retried_failures_are_not() {
    let table = [ends(30, Outcome::Failed, 70.0, 1.0), ends(30, Outcome::Succeeded, 100.0, 1.0)].concat();
    let history = History::new(read(&table, NOW - 60.0, ROWS, None));
    let history = history.with(read(&table[..30], NOW - 30.0, ROWS, None));
    assert_eq!(failed(&history).unwrap().in_a_row.failed, 30);
    assert_eq!(attempts(&history).all.last_success_s, Some(70.0));
    assert_eq!(failed(&history.with(read(&table[30..], NOW, ROWS, None))), None);
}

#[test]
fn failures_from_before_the_oldest_success_have_no_share_although_few_ids_are_missing() {
    let mut read = read(&ends(300, Outcome::Succeeded, 100.0, 280.0), NOW, ROWS, None);
    read.is_dense = Some(true);
    let logged = ends(40, Outcome::Failed, 600.0, 13_000.0);
    read.types.insert(
        0,
        EndsOfType { job_type: "hook".to_owned(), key: "hook".to_owned(), logged, ..EndsOfType::default() },
    );
    let history = History::new(read);
    let hooks = history.jobs_of(&history.ends.types[0]);
    // Seven failed within the day for which successes are kept.
    assert_eq!(hooks.iter().filter(|job| job.has_share).count(), 7);
}

#[test]
fn a_failure_without_a_time_gets_that_of_the_read_which_finds_it() {
    let with_retries = |jobs: i64, now: f64| {
        let mut read = read(&[], now, ROWS, None);
        let waits = |job| End { job, outcome: Outcome::WaitsForRetry, attempts: 1, ..End::default() };
        read.types[0].retried = (0..jobs).map(waits).collect();
        read
    };
    let history = History::new(with_retries(5, NOW - 6.0));
    assert_eq!(attempts(&history).all.just_now.failed, 0);
    let history = history.with(with_retries(8, NOW - 3.0)).with(with_retries(8, NOW));
    let all = attempts(&history).all;
    assert_eq!((all.retrying, all.just_now.failed, all.last_failure_s), (8, 3, Some(3.0)));
}

#[test]
fn failures_without_a_time_are_dated_beside_a_thousand_earlier_ones() {
    let job = |outcome, attempts| move |job| End { job, outcome, attempts, ..End::default() };
    let just_failed = |dead: i64, before: Vec<End>, after: Vec<End>| {
        let with_retries = |retried: Vec<End>, now: f64| {
            let mut read = read(&[], now, ROWS, None);
            read.types[0].failed = (-dead..0).map(job(Outcome::Failed, 5)).collect();
            read.types[0].retried = retried;
            read
        };
        let history = History::new(with_retries(before, NOW - 3.0)).with(with_retries(after, NOW));
        attempts(&history).all.just_now.failed
    };
    let waiting = |ids: std::ops::Range<i64>, attempts| {
        Vec::from_iter(ids.map(job(Outcome::WaitsForRetry, attempts)))
    };
    assert_eq!(
        just_failed(1_000, waiting(0..5, 1), waiting(0..8, 1)),
        3,
        "only the list of the dead is cut"
    );
    let again = [waiting(0..4, 2), waiting(4..1_000, 1)].concat();
    assert_eq!(just_failed(0, waiting(0..1_000, 1), again), 4, "known jobs have failed again");
    assert_eq!(just_failed(0, waiting(0..1_000, 1), waiting(7..1_007, 1)), 0, "others have moved up");
}

#[test]
fn gaps_in_the_ids_are_unused_ones_only_while_successes_stay() {
    for (apart_s, are_unused) in [(5.0, true), (0.1, false)] {
        let mut read = read(&ends(30, Outcome::Succeeded, 0.0, apart_s), NOW, ROWS, None);
        read.record = Record { customs: crate::model::Customs::ALL, is_whole: false, ..read.record };
        read.is_dense = Some(false);
        let history = History::new(read);
        assert_eq!(history.has_unused_ids(&attempts(&history)), are_unused, "{apart_s}");
    }
}

#[test]
fn a_held_row_fails_once_when_it_gains_an_error() {
    let with_errors = |now: f64, waiting: &[i64], held: &[i64]| {
        let mut read = read(&[], now, ROWS, None);
        read.record.customs = crate::model::Customs::ALL;
        read.types[0].with_old_error = waiting.to_vec();
        read.types[0].held_with_error =
            held.iter().map(|job| end(*job, Outcome::RunsAgain, NOW - 60.0)).collect();
        read
    };
    let history = History::new(with_errors(NOW - 6.0, &[7], &[6]))
        .with(with_errors(NOW - 3.0, &[], &[6, 7, 8]))
        .with(with_errors(NOW, &[], &[6, 7, 8]));
    let all = attempts(&history).all;
    assert_eq!((all.just_now.failed, all.last_failure_s), (1, Some(3.0)));
}

#[test]
fn a_job_that_is_retried_has_failed_since_its_first_failure() {
    let with_retry = |attempts: i64, now: f64| {
        let mut read = read(&ends(30, Outcome::Succeeded, 60.0, 1.0), now, ROWS, None);
        read.types[0].retried = vec![End { attempts, ..end(7, Outcome::WaitsForRetry, now - 1.0) }];
        read
    };
    let history =
        History::new(with_retry(1, NOW - 6.0)).with(with_retry(2, NOW - 3.0)).with(with_retry(3, NOW));
    let failed = failed(&history).unwrap();
    assert_eq!((failed.in_a_row.since_s, failed.last_failure_s), (7.0, 1.0));
}

#[test]
fn ends_in_the_future_prove_no_work() {
    let mut read = read(&ends(30, Outcome::Succeeded, 0.0, 200.0), NOW, ROWS, None);
    read.now -= 3_600.0;
    let found = attempts(&History::new(read));
    assert_eq!((found.has_successes, found.all.last_success_s), (false, None));
}

#[test]
fn occasional_failures_before_the_incident_do_not_move_its_start() {
    let incident = [ends(600, Outcome::Failed, 0.5, 0.5), ends(50, Outcome::Succeeded, 1.2, 5.0)];
    let before = [ends(70, Outcome::Failed, 350.0, 35.0), ends(6_000, Outcome::Succeeded, 300.2, 0.5)];
    let failing = hour(&[incident, before].concat().concat(), &OpenJobs::default()).failing;
    assert!(
        failing.len() == 2 && failing.iter().all(|it| it.since_s == 300.0 && !it.or_earlier),
        "{failing:?}"
    );
}

#[test]
fn neither_the_edge_of_the_hour_nor_that_of_the_rows_is_the_start_of_failures() {
    for (successes, or_earlier) in [(150, false), (110, true)] {
        let table =
            [ends(360, Outcome::Failed, 30.0, 30.0), ends(successes, Outcome::Succeeded, 5.0, 100.0)];
        let failing = &hour(&table.concat(), &OpenJobs::default()).failing[0];
        assert_eq!((failing.since_s, failing.or_earlier), (10_800.0, or_earlier));
    }
}

#[test]
fn retried_jobs_began_to_fail_after_their_creation_and_after_the_last_success() {
    for (created_s, expected) in [(280.0, 280.0), (3_000.0, 305.0)] {
        let mut read = read(&ends(600, Outcome::Succeeded, 305.0, 1.0), NOW, ROWS, None);
        let waiting = ends(20, Outcome::WaitsForRetry, 0.0, 5.0).into_iter();
        read.types[0].retried =
            waiting.map(|end| End { due: Some(NOW - created_s), attempts: 4, ..end }).collect();
        assert_eq!(last_hour(Some(read), &OpenJobs::default()).failing[0].since_s, expected);
    }
}

#[test]
fn the_time_before_the_oldest_finished_job_is_unknown_and_not_zero() {
    let table = [ends(1, Outcome::Failed, 502.0, 1.0), ends(60, Outcome::Succeeded, 0.5, 1.0)].concat();
    let stretches = hour(&table, &OpenJobs::default()).stretches;
    assert_eq!((stretches[11].done, stretches[12].done), (Some(5), None));
    assert_eq!((stretches[12].failed, stretches[12].arrived), (Some(0), None));
}

#[test]
fn the_example_of_the_hour() {
    let jobs = (0..50).map(|job| OpenJob { job, due_s: job as f64 + 0.5, is_ready: true }).collect();
    let rebuilt = hour(&ends(150, Outcome::Succeeded, 50.5, 1.0), &OpenJobs { jobs, is_cut: false });
    assert_eq!([0, 5, 10, 30].map(|at| rebuilt.stretches[at].waiting.unwrap()), [50, 25, 0, 0]);
    assert_eq!([0, 5, 10].map(|at| rebuilt.stretches[at].oldest_s.unwrap()), [49, 24, 0]);
    assert_eq!(rebuilt.backlog_since_s(), Some(50.0));
}

#[test]
fn the_example_of_recent() {
    let mut table = ends(100, Outcome::Succeeded, 1.0, 2.0);
    for end in &mut table {
        end.due = end.at.map(|at| at - 1.5);
    }
    let found = attempts(&History::new(read(&table, NOW, ROWS, None)));
    assert_eq!((found.longest_pause_s, found.all.last_minute.succeeded), (Some(1.5), 30));
}

#[test]
fn the_example_of_shares() {
    for (failures, lasting) in [(25, None), (31, Some((31, 31)))] {
        let table =
            [ends(failures, Outcome::Failed, 0.0, 10.0), ends(100, Outcome::Succeeded, 320.0, 10.0)];
        let found = failed(&History::new(read(&table.concat(), NOW, ROWS, None))).unwrap();
        assert_eq!((found.recent.failed, found.recent.jobs), (20, 20));
        assert_eq!(found.lasting.map(|share| (share.failed, share.jobs)), lasting);
    }
}

#[test]
fn the_example_of_a_surge() {
    for (new, surge) in [(0, None), (12, Some(12))] {
        let table = [ends(new, Outcome::Failed, 5.0, 5.0), ends(24, Outcome::Failed, 1_800.0, 3_600.0)];
        let mut table = table.concat();
        for (id, end) in (1..).zip(table.iter_mut().rev()) {
            end.job = id * 100;
        }
        let mut read = read(&table, NOW, ROWS, None);
        read.record.has_successes = false;
        assert_eq!(failed(&History::new(read)).unwrap().surge.map(|surge| surge.jobs), surge);
    }
}

#[test]
fn the_example_of_unbroken_ids() {
    let mut read = read(&[], NOW, ROWS, None);
    read.record.has_successes = false;
    read.types[0].retried =
        (0..100).map(|n| end(1_100 - n, Outcome::WaitsForRetry, NOW - n as f64 * 6.0)).collect();
    read.ids = Some(IdGaps {
        newest: 1_100,
        gaps: vec![IdGap { below: 1_001, missing: 600 }, IdGap { below: 400, missing: 0 }],
    });
    let mut history = History::new(read);
    for (last_id, with_share) in [(Some(1_100), 100), (None, 100), (Some(1_110), 0)] {
        history.unbroken_from = history.find_unbroken_ids(last_id);
        let jobs = history.jobs_of(&history.ends.types[0]);
        assert_eq!(jobs.iter().filter(|job| job.has_share).count(), with_share, "{last_id:?}");
    }
}

#[test]
fn the_last_hour_counts_deaths_outside_the_record_and_does_not_deny_undated_ones() {
    let failures = |times: &[Option<f64>]| {
        let mut read = read(&ends(10, Outcome::Succeeded, 1.0, 60.0), NOW, 100, None);
        read.record.has_failed_jobs = true;
        for (job, at) in (1..).zip(times) {
            read.types[0].failed.push(End { job, outcome: Outcome::Failed, at: *at, ..End::default() });
        }
        let hour = last_hour(Some(read), &OpenJobs::default());
        (hour.total(|stretch| stretch.failed), hour.lacks_failures)
    };
    assert_eq!(failures(&[]), (Some(0), false));
    assert_eq!(failures(&[Some(NOW - 90.0)]), (Some(1), false));
    assert_eq!(failures(&[Some(NOW - 90.0), None]), (Some(1), true));
    assert_eq!(failures(&[None]), (None, true));
}

#[test]
fn the_hour_has_the_ends_of_each_type_by_their_stretch() {
    let table = [ends(2, Outcome::Failed, 1.0, 1.0), ends(3, Outcome::Succeeded, 11.0, 1.0)].concat();
    let types = hour(&table, &OpenJobs::default()).types;
    let ends = Vec::from_iter(types[0].ends.iter().map(|it| [it.at as u64, it.done, it.failed]));
    assert_eq!((types.len(), ends), (1, vec![[0, 0, 2], [2, 3, 0]]));
}

#[test]
fn the_running_jobs_of_the_hour_are_those_that_have_ended_since() {
    let mut table = ends(100, Outcome::Succeeded, 0.5, 1.0);
    for end in &mut table {
        end.started = end.at.map(|at| at - 3.0);
    }
    let jobs = vec![OpenJob { job: 1, due_s: 12.0, is_ready: false }];
    let stretches = hour(&table, &OpenJobs { jobs, is_cut: false }).stretches;
    assert_eq!([2, 3, 10].map(|at| stretches[at].running), [Some(3); 3]);
}

#[test]
fn a_gap_without_workers_is_usual_only_once_it_repeats() {
    for (gaps, usual_s) in [(1, 0.0), (2, 28.0)] {
        let mut table = ends(300, Outcome::Succeeded, 0.0, 1.0);
        for first in [50, 150].into_iter().take(gaps) {
            let back_at = table[first].at;
            for end in &mut table[first..=first + 28] {
                (end.started, end.at) = (back_at, back_at);
            }
        }
        assert_eq!(attempts(&History::new(read(&table, NOW, ROWS, None))).longest_pause_s, Some(usual_s));
    }
}

#[test]
fn a_failed_attempt_does_not_end_the_successes_since_the_last_death() {
    let mut ends = read(&ends(100, Outcome::Succeeded, 0.5, 1.0), NOW, ROWS, None);
    ends.types[0].failed.push(end(1, Outcome::Failed, NOW - 60.0));
    ends.types[0].retried.push(end(2, Outcome::WaitsForRetry, NOW - 2.0));
    assert_eq!(attempts(&History::new(ends)).types[0].outcomes.successes_in_a_row, 60);
}

#[test]
fn a_second_incident_is_not_dated_from_the_first() {
    let table = [
        ends(120, Outcome::Failed, 1.0, 1.0),
        ends(480, Outcome::Succeeded, 121.0, 1.0),
        ends(1_200, Outcome::Failed, 601.0, 1.0),
        ends(600, Outcome::Succeeded, 1_801.0, 1.0),
    ];
    let found = &hour(&table.concat(), &OpenJobs::default()).failing[0];
    assert_eq!((found.since_s, found.or_earlier), (120.0, false));
}

#[test]
fn a_type_without_a_success_has_a_share_only_if_its_failures_are_new() {
    // The other type's successes go back 900 s.
    for (failures, has_share) in [(60, true), (120, false)] {
        let mut read = read(&ends(900, Outcome::Succeeded, 0.0, 1.0), NOW, ROWS * 2, None);
        let logged = ends(failures, Outcome::Failed, 1.0, 10.0);
        read.types.push(EndsOfType {
            job_type: "new".to_owned(),
            key: "new".to_owned(),
            logged,
            ..EndsOfType::default()
        });
        let history = History::new(read);
        let each: Vec<_> = history.ends.types.iter().map(|of| history.jobs_of(of)).collect();
        let last = history.last_jobs(&each, &Sample::empty("jobs", DateTime::UNIX_EPOCH)).unwrap();
        assert_eq!(last.types["new"].lasting.is_some_and(|share| share.reaches(0.9, 20)), has_share);
        assert_eq!(last.types["new"].without_any_success.unwrap().failed, failures as u64);
    }
}

#[test]
fn a_named_queue_has_a_share_although_none_of_its_types_has_enough_failures() {
    let mut read = read(&ends(900, Outcome::Succeeded, 0.0, 1.0), NOW, ROWS * 2, None);
    read.types[0].named_queue = Some("default".to_owned());
    for kind in 0..10 {
        let name = format!("hooks/{kind}");
        let logged = ends(4, Outcome::Failed, f64::from(kind * 10), 100.0);
        read.types.push(EndsOfType {
            job_type: name.clone(),
            key: name,
            named_queue: Some("hooks".to_owned()),
            logged,
            ..EndsOfType::default()
        });
    }
    let history = History::new(read);
    let each: Vec<_> = history.ends.types.iter().map(|of| history.jobs_of(of)).collect();
    let mut sample = Sample::empty("jobs", DateTime::UNIX_EPOCH);
    sample.ways.workers_serve = Served::Queue;
    let last = history.last_jobs(&each, &sample).unwrap();
    assert!(last.types.is_empty() && last.all.lasting.is_some_and(|share| !share.reaches(0.9, 20)));
    assert!(last.named_queues["hooks"].lasting.is_some_and(|share| share.reaches(0.9, 20)));
}

/// The first ready job is 100 s old. Jobs of these ages have failed, at a time that the table doesn't have.
fn failed_first(ages_s: &[f64], later_attempts: i64) -> Option<crate::model::FailedFirst> {
    let read_with = |attempts, now| {
        let mut read = read(&[], now, ROWS, None);
        read.record.customs = crate::model::Customs::ALL;
        for (job, age_s) in (0..).zip(ages_s) {
            let due = Some(NOW - age_s);
            read.types[0].retried.push(End {
                job,
                outcome: Outcome::WaitsForRetry,
                due,
                attempts,
                ..End::default()
            });
        }
        read
    };
    let history = History::new(read_with(1, NOW - 5.0)).with(read_with(later_attempts, NOW));
    let now = DateTime::from_timestamp(NOW as i64, 0).unwrap();
    let mut sample = Sample::empty("jobs", now);
    sample.vitals.oldest_ready = crate::model::Reading::exact(Some(100.0), now);
    history.failed_first(&sample, None)
}

#[test]
fn failures_are_at_the_front_only_if_the_first_job_is_among_them_and_none_was_moved_back() {
    let undated = failed_first(&[100.0, 90.0, 80.0], 1).unwrap();
    assert_eq!((undated.jobs, undated.failed_within_s, undated.is_dated), (3, Some(80.0), false));
    let rising = failed_first(&[100.0, 90.0, 80.0], 2).unwrap();
    assert_eq!((rising.failed_within_s, rising.is_dated), (Some(0.0), true));
    assert_eq!(failed_first(&[90.0, 80.0], 1), None);
    assert_eq!(failed_first(&[130.0, 100.0], 1), None);
}

#[test]
fn a_start_from_a_later_attempt_is_a_bound_unless_a_success_came_just_before() {
    for (attempts, success_s, is_bound) in [(1, 400.0, false), (5, 400.0, true), (5, 295.0, false)] {
        let mut table = ends(30, Outcome::Failed, 0.0, 10.0);
        table.iter_mut().for_each(|end| end.attempts = attempts);
        table.extend(ends(100, Outcome::Succeeded, success_s, 10.0));
        let history = History::new(read(&table, NOW, ROWS, None));
        assert_eq!(failed(&history).unwrap().may_be_older, is_bound, "{attempts}, {success_s}");
        assert_eq!(
            hour(&table, &OpenJobs::default()).failing[0].or_earlier,
            is_bound,
            "{attempts}, {success_s}"
        );
    }
}
