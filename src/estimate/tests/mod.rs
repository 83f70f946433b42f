//! Seeded properties of the estimator and the judge together, on a model of a queue.

mod agreement;
mod culprits;
mod days;
mod deleted;
mod generated;
mod incidents;
mod keys;
mod model;
mod named_pages;
mod outages;
mod pairs;
mod reads;
mod restarts;
mod resumed;
mod shared_table;
mod steadiness;
mod story;
mod struggling;
mod suggestions;
mod truth;
mod weeks;
mod world;

use crate::diagnosis::Diagnosis;
use crate::diagnosis::Level;
use crate::screens::effort::effort;
use model::{Model, Watcher};
use reads::at;
use world::{Setting, Workers};

/// Each setting is also its own seed.
fn for_all(test: impl Fn(&mut Model, Setting)) {
    // In the first four, each switch is on and off, both with and without done jobs.
    for seed in effort(vec![0, 1, 14, 15], (0..16).collect()) {
        let setting = Setting {
            keeps_done: seed & 1 > 0,
            reads_sequence: seed & 2 > 0,
            upserts: seed & 4 > 0,
            run_s: i64::from(seed & 8 > 0),
            ..Setting::default()
        };
        println!("{setting:?}");
        test(&mut Model::new(setting, seed), setting);
    }
}

/// Every verdict in this time must have one of these levels. Returns the last.
#[track_caller]
fn run(model: &mut Model, seconds: i64, levels: &[Level]) -> Diagnosis {
    let end = model.now + seconds;
    loop {
        let before = model.now;
        let verdict = model.step();
        let proven = model.watcher.sample.activity.pace.as_ref().unwrap().last_progress;
        assert!(
            proven <= Some(at(before)) || model.last_move > Some(before),
            "invented progress at {}",
            model.now
        );
        assert!(levels.contains(&verdict.level), "at {}: {verdict:?}", model.now);
        if model.now >= end {
            return verdict;
        }
    }
}

const ANY: &[Level] = &[Level::Ok, Level::Warn, Level::Critical];

#[test]
fn deploys_are_pending_and_raise_nothing() {
    for_all(|model, _| {
        for _ in 0..5 {
            model.workers = Workers::Work;
            run(model, 200, &[Level::Ok]);
            model.workers = Workers::Gone;
            model.add(0);
            let verdict = run(model, 35, &[Level::Ok]);
            assert!(verdict.is_pending || model.now > 300, "{verdict:?}");
        }
    });
}

#[test]
fn an_outage_warns_then_pages_and_outlasts_a_purge_until_jobs_start() {
    for_all(|model, _| {
        run(model, 120, &[Level::Ok]);
        model.workers = Workers::Gone;
        model.add(0);
        let began = model.now;
        run(model, 75, &[Level::Ok, Level::Warn]);
        let verdict = run(model, 180, &[Level::Warn]);
        assert_eq!(verdict.name, "nothing-starts");
        assert!((verdict.since.unwrap().at - at(began)).num_seconds().abs() <= 15, "{verdict:?}");
        assert!(model.watcher.sample.flow.done.current() <= Some(&0.0));
        run(model, 80, ANY);
        run(model, 120, &[Level::Critical]);
        model.purge(3);
        assert_eq!(run(model, 600, &[Level::Critical]).name, "nothing-starts");
        model.workers = Workers::Work;
        run(model, 120, ANY);
        run(model, 900, &[Level::Ok, Level::Warn]);
        run(model, 60, &[Level::Ok]);
        let usual = model.watcher.sample.activity.pace.as_ref().unwrap().longest_pause_s;
        assert!(usual <= Some(60.0), "the outage has become usual: {usual:?}");
    });
}

#[test]
fn starting_the_same_job_again_and_again_is_no_work() {
    for workers in [Workers::Crash, Workers::CrashWithNewIds] {
        for_all(|model, _| {
            run(model, 120, &[Level::Ok]);
            model.workers = workers;
            run(model, 360, ANY);
            run(model, 120, &[Level::Critical]);
        });
    }
}

#[test]
fn a_forgotten_job_only_warns_and_hides_no_outage() {
    for_all(|model, _| {
        model.add_forgotten(86_400);
        run(model, 400, ANY);
        assert_eq!(run(model, 900, &[Level::Warn]).name, "leftovers");
        model.workers = Workers::Gone;
        run(model, 240, &[Level::Warn]);
        run(model, 120, ANY);
        run(model, 60, &[Level::Critical]);
    });
}

#[test]
fn an_old_backlog_pages_only_if_it_lasts_for_over_an_hour() {
    // A job a second gets done, and one in three seconds arrives.
    for (jobs, level) in [(600, Level::Warn), (6_000, Level::Critical)] {
        let mut model = Model::new(
            Setting { keeps_done: false, reads_sequence: true, run_s: 1, ..Setting::default() },
            1,
        );
        (0..jobs).for_each(|_| model.add(700));
        run(&mut model, 40, ANY);
        assert_eq!(run(&mut model, 300, &[level]).name, "oldest-ready");
    }
}

#[test]
fn jobs_that_start_and_never_end_are_named_and_page_although_none_waits() {
    let mut model = Model::new(Setting { reads_sequence: true, ..Setting::default() }, 1);
    model.traffic.workers = 10_000;
    run(&mut model, 120, &[Level::Ok]);
    model.workers = Workers::Hang;
    let verdict = run(&mut model, 90, &[Level::Ok]);
    assert_eq!((verdict.name, verdict.is_pending), ("nothing-finishes", true));
    // No run was ever seen to end, so twenty are far too long only after an hour.
    model.traffic.gap_s *= effort(20, 1);
    run(&mut model, 4_000, ANY);
    run(&mut model, 60, &[Level::Critical]);
}

#[test]
fn late_jobs_that_all_fail_page_where_successes_are_deleted() {
    let mut model = Model::new(Setting { reads_sequence: true, run_s: 4, ..Setting::default() }, 1);
    model.traffic.tries = 25;
    (0..100).for_each(|_| model.add(200));
    model.workers = Workers::FailAll;
    run(&mut model, 360, ANY);
    run(&mut model, 300, &[Level::Critical]);
}

#[test]
fn a_sweeper_of_old_jobs_is_no_worker_where_successes_are_kept() {
    let mut model =
        Model::new(Setting { keeps_done: true, lacks_end_index: true, ..Setting::default() }, 1);
    run(&mut model, 120, &[Level::Ok]);
    model.workers = Workers::Gone;
    run(&mut model, 420, ANY);
    for _ in 0..6 {
        model.purge(5);
        run(&mut model, 30, &[Level::Critical]);
    }
}

#[test]
fn slow_jobs_that_will_be_done_within_the_hour_page_for_no_newcomer() {
    for keeps_done in [false, true] {
        for (jobs, level) in [(15, Level::Warn), (2_000, Level::Critical)] {
            let mut model = Model::new(Setting { keeps_done, run_s: 100, ..Setting::default() }, 1);
            model.traffic.gap_s = u32::MAX;
            (0..jobs).for_each(|_| model.add(0));
            model.pass(710);
            run(&mut model, 240, &[level]);
        }
    }
}

/// Every fault here is the workers', so a release would start no job.
#[test]
fn no_fault_offers_a_release_as_the_cure_for_waiting_jobs() {
    for fault in [Workers::Hang, Workers::CrashLoop] {
        for (keeps_done, lease_s) in [(true, Some(30)), (false, Some(30)), (true, None)] {
            let mut model = Model::new(Setting { keeps_done, lease_s, run_s: 1, ..Setting::default() }, 1);
            model.traffic.workers = 3;
            run(&mut model, 120, &[Level::Ok]);
            model.workers = fault;
            run(&mut model, 40, ANY);
            model.workers = Workers::Gone;
            run(&mut model, 360, ANY);
            let verdict = run(&mut model, 120, &[Level::Critical]);
            assert!(verdict.name.starts_with("nothing-"), "{fault:?}, {:?}: {verdict:?}", model.setting);
            assert!(!model.watcher.leads_with_release(), "{fault:?}, {:?}", model.setting);
        }
    }
}

#[test]
fn a_crash_loop_pages_although_a_quick_reaper_lets_no_job_wait() {
    let mut model = Model::new(Setting { keeps_done: true, run_s: 1, ..Setting::default() }, 1);
    model.traffic.gap_s = 12;
    run(&mut model, 300, &[Level::Ok]);
    model.workers = Workers::CrashLoopWithReaper;
    run(&mut model, 600, ANY);
    run(&mut model, 600, &[Level::Critical]);
    model.watcher = Watcher::new();
    run(&mut model, 30, &[Level::Critical]);
    model.fix();
    run(&mut model, 300, ANY);
    assert!(!model.watcher.pages());
}

#[test]
fn jobs_that_are_dropped_do_not_work_off_the_backlog() {
    let mut model = Model::new(Setting { keeps_done: true, run_s: 10, ..Setting::default() }, 1);
    (0..3_000).for_each(|_| model.add(700));
    run(&mut model, 60, ANY);
    for _ in 0..5 {
        model.purge(200);
        for _ in 0..13 {
            assert_eq!(model.step_by(5).level, Level::Critical, "at {}", model.now);
        }
    }
}

#[test]
fn unbroken_ids_prove_that_every_job_fails_where_successes_are_deleted() {
    for reads_sequence in [true, false] {
        let mut model = Model::new(Setting { reads_sequence, ..Setting::default() }, 1);
        model.traffic.tries = 25;
        model.traffic.workers = 20;
        run(&mut model, 120, &[Level::Ok]);
        model.workers = Workers::FailAll;
        run(&mut model, 420, ANY);
        run(&mut model, 600, &[Level::Critical]);
        model.fix();
        run(&mut model, 180, ANY);
        assert!(!model.watcher.pages(), "{reads_sequence}");
    }
}

#[test]
fn an_overload_falls_behind_until_its_backlog_has_shrunk_by_ten_jobs() {
    let mut model =
        Model::new(Setting { keeps_done: true, reads_sequence: true, run_s: 1, ..Setting::default() }, 1);
    model.watcher.interval_s = 1;
    run(&mut model, 60, &[Level::Ok]);
    let mut titles = Vec::new();
    // Two more jobs come in each second, with short breaks in which the backlog shrinks.
    for second in 0..100 {
        for _ in 0..if second % 20 < 16 { 2 } else { 0 } {
            model.add(0);
        }
        titles.push(model.step_by(1).headline);
    }
    titles.dedup();
    assert_eq!(titles, ["healthy", "falling behind"]);
    let most = model.ready().len();
    for _ in 0..45 {
        let verdict = model.step_by(1);
        assert!(verdict.headline != "falling behind" || model.ready().len() + 10 > most, "{verdict:?}");
    }
    assert!(model.ready().len() + 10 <= most);
}

#[test]
fn idle_holders_of_locks_are_looked_for_only_while_no_job_starts() {
    let setting = Setting { keeps_done: true, reads_sequence: true, run_s: 1, ..Setting::default() };
    let model = &mut Model::new(setting, 1);
    run(model, 60, ANY);
    model.workers = Workers::Gone;
    run(model, 200, ANY);
    assert!(model.watcher.wanted().idle_lock_holders);
    model.workers = Workers::Work;
    model.step_by(3);
    model.step_by(3);
    let waited_s = model.watcher.sample.vitals.oldest_ready.current().copied().flatten();
    assert!(waited_s > Some(60.0), "the backlog is still there: {waited_s:?}");
    assert!(!model.watcher.wanted().idle_lock_holders);
}
