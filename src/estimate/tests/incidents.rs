//! An incident keeps its level, its cause and its start while people and timers change the rows.

use super::model::{Model, Watcher};
use super::reads::at;
use super::world::{Setting, Workers};
use super::{ANY, run};
use crate::diagnosis::{Level, NextStep};

const MINUTE: i64 = 60;

#[test]
fn jobs_that_are_given_up_do_not_work_off_the_backlog_that_stays() {
    for keeps_done in [true, false] {
        // The worker needs over eight hours for 3,000 jobs, and 13 minutes for 80.
        for (jobs_left, level) in [(3_000, Level::Critical), (80, Level::Warn)] {
            let mut model = Model::new(
                Setting { keeps_done, reads_sequence: true, run_s: 10, ..Setting::default() },
                1,
            );
            model.traffic.gap_s = u32::MAX;
            (0..1_000).for_each(|_| model.add(20 * MINUTE));
            (0..jobs_left).for_each(|_| model.add(15 * MINUTE));
            run(&mut model, 90, ANY);
            run(&mut model, 30, &[Level::Critical]);
            model.give_up(1_000);
            if level == Level::Warn {
                (0..18).for_each(|_| _ = model.step_by(5));
            }
            for _ in 0..4 * MINUTE / 5 {
                let verdict = model.step_by(5);
                assert_eq!(verdict.level, level, "{keeps_done}, at {}: {verdict:?}", model.now);
            }
        }
    }
}

#[test]
fn a_timer_that_deletes_the_waiting_jobs_warns_unless_jobs_succeed() {
    for (workers, level) in [(Workers::Gone, Level::Warn), (Workers::Skip("rare"), Level::Ok)] {
        let mut model =
            Model::new(Setting { keeps_done: true, reads_sequence: true, ..Setting::default() }, 1);
        model.traffic.rare_one_in = 2;
        run(&mut model, 2 * MINUTE, &[Level::Ok]);
        model.workers = workers;
        for step in 0..120 {
            let now = model.now;
            model.jobs.retain(|job| now - job.due < 20);
            let verdict = model.step_by(5);
            if step > 30 {
                assert_eq!(verdict.level, level, "{verdict:?}");
                assert_eq!(verdict.headline == "jobs leave without running", level == Level::Warn);
            }
        }
        model.fix();
        run(&mut model, MINUTE, ANY);
        run(&mut model, MINUTE, &[Level::Ok]);
    }
}

/// Three workers hang, and their leases end after two minutes.
fn hanging() -> Model {
    let mut model =
        Model::new(Setting { keeps_done: true, run_s: 1, lease_s: Some(120), ..Setting::default() }, 1);
    model.traffic.workers = 3;
    model.traffic.rare_one_in = 2;
    model.watcher.session_began = Some(0);
    run(&mut model, 2 * MINUTE, &[Level::Ok]);
    model.workers = Workers::Hang;
    run(&mut model, 90, ANY);
    model
}

#[test]
fn a_hang_keeps_its_cause_when_its_leases_expire() {
    let mut model = hanging();
    let before = model.step();
    assert_eq!(before.name, "nothing-finishes");
    for _ in 0..90 {
        let verdict = model.step_by(5);
        assert_eq!((verdict.name, &verdict.headline), (before.name, &before.headline), "{verdict:?}");
        assert!(!model.watcher.leads_with_release());
    }
    let assessment = model.watcher.assessment();
    let [row] = &assessment.problems[..] else { panic!("{:?}", assessment.problems) };
    assert_eq!(
        (row.level(), row.next_step()),
        (Level::Critical, Some(NextStep::Do("restart the workers".to_owned())))
    );
    assert!(row.consequences.iter().any(|it| it.finding.name == "leases-expired"));
}

#[test]
fn the_expired_leases_of_workers_that_were_replaced_or_have_left_are_no_hang() {
    for is_replaced in [true, false] {
        let mut model = hanging();
        model.watcher.session_began = is_replaced.then_some(model.now);
        run(&mut model, 5 * MINUTE, ANY);
        assert_eq!(run(&mut model, MINUTE, &[Level::Critical]).name, "nothing-starts");
    }
}

#[test]
fn a_standstill_begins_no_earlier_than_the_last_success() {
    let mut model = Model::new(Setting { keeps_done: true, run_s: 5, ..Setting::default() }, 1);
    model.traffic.gap_s = 1;
    run(&mut model, 8 * MINUTE, ANY);
    model.workers = Workers::Gone;
    run(&mut model, 10 * MINUTE, ANY);
    let last_success = at(model.last_success.unwrap());
    for _ in 0..2 {
        let verdict = run(&mut model, 30, &[Level::Critical]);
        assert!((verdict.since.unwrap().at - last_success).num_seconds().abs() <= 10, "{verdict:?}");
        model.watcher = Watcher::new();
    }
}
