//! Failures in a table that deletes its successes: each one that pages, beside the healthy queues that leave similar rows.

use super::model::{Model, Watcher};
use super::outages::{Outages, Read};
use super::world::{Setting, Traffic, Workers};
use crate::diagnosis::Level;
use crate::screens::effort::effort;

const MINUTE: i64 = 60;
const BROKEN: &str = "pgwake_alert_firing{queue=\"jobs\",alert=\"broken\",level=\"critical\"} ";

/// A job comes every 2 s, and every third is a rare one. pgwake has watched that for 8 minutes.
fn healthy(setting: Setting, rare_extra_s: i64, tries: i64, seed: u64) -> Model {
    let mut model = Model::new(Setting { reads_sequence: true, ..setting }, seed);
    model.traffic = Traffic { gap_s: 2, workers: 30, rare_one_in: 3, rare_extra_s, tries };
    never_pages(&mut model, 8);
    model
}

fn with_runs_of(run_s: i64) -> Setting {
    Setting { run_s, ..Setting::default() }
}

#[track_caller]
fn never_pages(model: &mut Model, minutes: i64) -> Level {
    let mut level = Level::Ok;
    for _ in 0..minutes * MINUTE / 5 {
        let verdict = model.step_by(5);
        assert!(!model.watcher.pages(), "at {}: {verdict:?}", model.now);
        level = verdict.level;
    }
    level
}

#[track_caller]
fn keeps_paging(model: &mut Model, minutes: i64) -> String {
    let mut detail = String::new();
    for _ in 0..minutes * MINUTE / 5 {
        let verdict = model.step_by(5);
        assert!(model.watcher.pages(), "at {}: {verdict:?}", model.now);
        detail = verdict.detail;
    }
    assert_eq!(broken(model), Some(1.0));
    detail
}

fn watch(model: &mut Model, minutes: i64) {
    for _ in 0..minutes * MINUTE / 5 {
        model.step_by(5);
    }
}

fn broken(model: &mut Model) -> Option<f64> {
    model.watcher.metrics().lines().find_map(|line| line.strip_prefix(BROKEN)?.parse().ok())
}

/// One page, from the seventh minute until the fix.
#[track_caller]
fn pages_until_fixed(mut model: Model, fault: Workers) -> String {
    model.workers = fault;
    never_pages(&mut model, 4);
    watch(&mut model, 3);
    let detail = keeps_paging(&mut model, effort(8, 90));
    model.fix();
    watch(&mut model, 6);
    never_pages(&mut model, 2);
    detail
}

#[test]
fn a_type_pages_if_the_runs_of_the_others_explain_the_ids_that_left() {
    // The rare jobs are too quick to be seen.
    let detail = pages_until_fixed(healthy(with_runs_of(8), -8, 3, 1), Workers::Fail("rare"));
    assert!(detail.contains("every rare job fails"), "{detail}");
}

#[test]
fn a_type_pages_if_it_fails_as_often_as_it_was_seen_to_succeed() {
    for lacks_starts in [false, true] {
        for (rare_s, tries) in [(3, 1), (3, 3), (8, 3)] {
            let setting = Setting { lacks_starts, ..with_runs_of(0) };
            let detail = pages_until_fixed(healthy(setting, rare_s, tries, 1), Workers::Fail("rare"));
            assert!(detail.contains("every rare job fails"), "{detail}");
        }
    }
}

#[test]
fn a_type_of_short_runs_pages_later_where_leases_have_no_start() {
    let mut model = healthy(Setting { lacks_starts: true, ..with_runs_of(0) }, 1, 1, 1);
    model.workers = Workers::Fail("rare");
    watch(&mut model, 15);
    keeps_paging(&mut model, 2);
}

#[test]
fn new_everyday_failures_do_not_page_a_type_of_which_few_runs_were_seen() {
    for lacks_starts in [true, false] {
        let mut model = healthy(Setting { lacks_starts, ..with_runs_of(0) }, 0, 1, 1);
        for _ in 0..2 {
            model.setting.run_s = 3;
            model.step_by(5);
            model.setting.run_s = 0;
            never_pages(&mut model, 2);
        }
        model.fails_one_in = Some(4);
        never_pages(&mut model, 12);
    }
}

/// The rare jobs take 2 s, and the others are too quick to be seen. pgwake has watched that for 40 s.
fn just_started(seed: u64) -> Model {
    let mut model = Model::new(Setting { reads_sequence: true, ..with_runs_of(0) }, seed);
    model.traffic = Traffic { gap_s: 2, workers: 30, rare_one_in: 3, rare_extra_s: 2, tries: 3 };
    for _ in 0..8 {
        model.step_by(5);
    }
    model
}

#[test]
fn a_type_pages_although_the_watcher_had_just_started() {
    for seed in 0..effort(10, 40) {
        let mut model = just_started(seed as u64);
        model.workers = Workers::Fail("rare");
        watch(&mut model, 8);
        assert!(model.watcher.pages(), "seed {seed}");
    }
}

#[test]
fn everyday_failures_do_not_page_a_watcher_that_has_just_started() {
    for seed in 0..effort(4, 40) {
        let mut model = just_started(seed as u64);
        model.fails_one_in = Some(3);
        never_pages(&mut model, 12);
    }
}

#[test]
fn a_queue_pages_although_each_retry_is_a_new_row() {
    for (run_s, tries) in [(0, 1), (0, 3), (3, 3)] {
        let setting = Setting { replaces_rows: true, ..with_runs_of(run_s) };
        pages_until_fixed(healthy(setting, 0, tries, 1), Workers::FailAll);
    }
}

#[test]
fn such_a_page_outlasts_failed_reads() {
    for read in [Read::Arrivals, Read::Ends, Read::Leases] {
        let mut model = healthy(with_runs_of(8), -8, 1, 1);
        model.watcher.outages = Outages::of(read, 16 * MINUTE..18 * MINUTE);
        model.workers = Workers::Fail("rare");
        watch(&mut model, 7);
        keeps_paging(&mut model, 10);
    }
}

#[test]
fn a_type_that_was_never_seen_only_warns_and_broken_is_not_zero() {
    let mut model = healthy(with_runs_of(0), 0, 3, 1);
    assert_eq!(broken(&mut model), Some(0.0));
    model.workers = Workers::Fail("rare");
    assert_eq!(never_pages(&mut model, 10), Level::Warn);
    assert_eq!(broken(&mut model), None);
    model.fix();
    assert_eq!(never_pages(&mut model, 10), Level::Ok);
    assert_eq!(broken(&mut model), Some(0.0));
}

/// Every 5 s, a rare job fails. Nine jobs of type `quick` succeed between two samples.
fn samples_beside_unseen(quick: &'static str) -> Vec<String> {
    let mut model = Model::new(Setting { reads_sequence: true, ..with_runs_of(0) }, 1);
    model.traffic = Traffic { gap_s: u32::MAX, workers: 30, rare_one_in: 1, rare_extra_s: 0, tries: 1 };
    let mut samples = Vec::new();
    for _ in 0..10 * MINUTE / 5 {
        model.workers = Workers::Work;
        for _ in 0..9 {
            model.add(0);
            model.jobs.last_mut().unwrap().job_type = quick;
        }
        model.pass(1);
        model.workers = Workers::FailAll;
        model.add(0);
        model.step_by(4);
        assert!(!model.watcher.pages());
        samples.push(serde_json::to_string(&model.watcher.sample).unwrap());
    }
    samples
}

#[test]
fn a_type_that_always_fails_and_one_that_fails_once_in_ten_give_the_same_samples_if_no_run_is_seen() {
    assert!(samples_beside_unseen("common") == samples_beside_unseen("rare"));
}

#[test]
fn everyday_failures_do_not_page_however_many_runs_are_seen() {
    for (seed, run_s) in (0..).zip([0, 2, 8]) {
        for (replaces_rows, fails_one_in) in [(false, 10), (false, 3), (true, 10), (true, 3)] {
            let mut model = healthy(Setting { replaces_rows, ..with_runs_of(run_s) }, 0, 1, seed);
            model.fails_one_in = Some(fails_one_in);
            never_pages(&mut model, effort(8, 120));
        }
    }
}

#[test]
fn a_type_that_has_become_too_quick_to_be_seen_does_not_page() {
    for (run_s, minutes_later) in [(2, 0), (2, 20), (8, 0), (8, 20)] {
        let mut model = healthy(with_runs_of(run_s), 0, 1, 1);
        model.setting.run_s = 0;
        never_pages(&mut model, minutes_later);
        model.fails_one_in = Some(10);
        never_pages(&mut model, effort(15, 120));
    }
}

#[test]
fn old_jobs_that_retry_at_night_do_not_page() {
    let mut model = healthy(with_runs_of(3), 0, 25, 1);
    model.traffic.gap_s = u32::MAX;
    watch(&mut model, 1);
    for turn in 0..60 {
        model.add_retried(12, 10 * turn);
    }
    model.workers = Workers::FailAll;
    never_pages(&mut model, 15);
}

/// Five rare jobs wait for their fifth attempt. They were added at these times before now.
fn beside_retried_jobs(setting: Setting, rare_one_in: i64, ages_s: [i64; 5]) -> Model {
    let mut model = Model::new(Setting { reads_sequence: true, ..setting }, 1);
    model.traffic = Traffic { gap_s: 2, workers: 30, rare_one_in, rare_extra_s: 0, tries: 25 };
    model.pass(20 * MINUTE);
    for age_s in ages_s {
        model.add_retried(4, 30 * MINUTE);
        let now = model.now;
        let job = model.jobs.last_mut().unwrap();
        job.job_type = "rare";
        job.failed_at = Some(now - age_s);
    }
    model.watcher = Watcher::new();
    model
}

#[test]
fn a_short_look_does_not_warn_because_it_has_seen_no_job_of_a_type_succeed() {
    let mut model = beside_retried_jobs(with_runs_of(3), 12, [100, 130, 400, 420, 900]);
    for second in 0..2 * MINUTE {
        let verdict = model.step_by(1);
        assert_eq!(verdict.level, Level::Ok, "after {second} s: {verdict:?}");
    }
}

#[test]
fn a_few_jobs_that_keep_failing_warn_unless_their_type_may_have_succeeded_since() {
    let (clockwork, scattered) = ([120, 240, 360, 480, 600], [100, 130, 400, 420, 900]);
    let kept = Setting { keeps_done: true, ..Setting::default() };
    for (case, setting, rare_one_in, ages_s, level) in [
        ("a recurring job", with_runs_of(0), i64::MAX, clockwork, Level::Warn),
        ("only another type is seen to run", with_runs_of(3), i64::MAX, scattered, Level::Warn),
        ("no success on record", kept, i64::MAX, scattered, Level::Warn),
        ("a success on record", kept, 3, clockwork, Level::Ok),
        ("a success was seen", with_runs_of(3), 3, clockwork, Level::Ok),
        ("all jobs are too quick to be seen", with_runs_of(0), 3, scattered, Level::Ok),
    ] {
        assert_eq!(never_pages(&mut beside_retried_jobs(setting, rare_one_in, ages_s), 2), level, "{case}");
    }
}
