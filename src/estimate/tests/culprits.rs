//! Generated days on which one type hangs or crawls in all slots, and days on which no type is at fault.

use super::generated::{Day, STEP_S, seeds};
use super::model::{Model, Watcher};
use super::world::{Setting, Traffic, Workers, World};
use crate::diagnosis::Diagnosis;

const MINUTE: i64 = 60;
const HANGS: Workers = Workers::Slow(1_000_000);
const CRAWLS: Workers = Workers::Slow(200);

/// Each has been watched for two healthy minutes.
fn days() -> impl Iterator<Item = Day> {
    seeds().step_by(4).map(|seed| {
        let mut day = Day::draw(seed);
        day.model.traffic.gap_s = 5;
        day.model.traffic.workers = 6;
        day.model.traffic.rare_extra_s = 0;
        day.model.setting.run_s = day.model.setting.run_s.min(4);
        println!("seed {seed}, {:?}, {:?}", day.model.setting, day.model.traffic);
        day.model.pass(10 * MINUTE);
        for _ in 0..2 * MINUTE / STEP_S {
            day.step().unwrap();
        }
        day
    })
}

fn do_rare_jobs_hold_others_up(world: &World) -> bool {
    let running = world.jobs.iter().filter(|job| job.started.is_some());
    let old = running.clone().filter(|job| job.job_type == "rare" && job.started < Some(world.now - 10));
    world.oldest_s() > MINUTE && old.count() * 2 > running.count()
}

#[track_caller]
fn assert_names_rare(watcher: &Watcher, verdict: &Diagnosis) {
    // A retry keeps its place in the line, so it can overtake the first few jobs that are late.
    if verdict.name == "leftovers" {
        return;
    }
    assert!(verdict.brief.starts_with("rare h"), "{verdict:?}");
    assert_eq!(watcher.marked_types(), ["rare"], "{verdict:?}");
    let line = watcher.check_line();
    assert!(line.contains("rare h") && !line.contains("common"), "{line}");
}

#[test]
fn a_type_that_hangs_or_crawls_in_all_slots_is_named_throughout_and_when_opened_late() {
    for fault in [HANGS, CRAWLS] {
        let mut named_late = 0;
        for mut day in days() {
            day.model.workers = fault;
            let mut late = Watcher::new();
            let mut was_true = false;
            for second in (0..14 * MINUTE).step_by(STEP_S as usize) {
                let verdict = day.step().unwrap();
                let is_true = do_rare_jobs_hold_others_up(&day.model);
                if is_true || was_true && day.model.oldest_s() > MINUTE {
                    assert_names_rare(&day.model.watcher, &verdict);
                }
                was_true = is_true;
                if second >= 12 * MINUTE {
                    let verdict = late.look(&day.model);
                    if is_true {
                        assert_names_rare(&late, &verdict);
                        named_late += 1;
                    }
                }
            }
        }
        assert!(named_late > 0, "{fault:?}");
    }
}

/// The last verdict of six minutes, in which no type may be named for its leases.
#[track_caller]
fn watch_without_culprit(model: &mut Model) -> Diagnosis {
    for _ in 0..6 * MINUTE / STEP_S {
        let verdict = model.step_by(STEP_S);
        assert!(!verdict.detail.contains("rare h") && !verdict.detail.contains("common h"), "{verdict:?}");
    }
    assert!(model.oldest_s() > MINUTE);
    model.step_by(STEP_S)
}

#[test]
fn no_type_is_blamed_after_a_kill() {
    for mut day in days() {
        day.model.setting.lease_s = Some(30);
        day.model.workers = Workers::Hang;
        let verdict = watch_without_culprit(&mut day.model);
        assert!(day.model.watcher.marked_types().is_empty(), "{verdict:?}");
    }
}

#[test]
fn long_jobs_are_not_blamed_for_a_type_without_a_worker() {
    for mut day in days() {
        day.model.traffic.rare_extra_s = 30;
        day.model.workers = Workers::Skip("common");
        watch_without_culprit(&mut day.model);
    }
}

#[test]
fn no_type_is_blamed_if_one_worker_has_too_many_short_jobs() {
    for keeps_done in [false, true] {
        let mut model =
            Model::new(Setting { keeps_done, reads_sequence: true, run_s: 4, ..Setting::default() }, 1);
        model.traffic = Traffic { gap_s: 2, workers: 1, rare_one_in: 3, rare_extra_s: 0, tries: 1 };
        let verdict = watch_without_culprit(&mut model);
        assert!(model.watcher.marked_types().is_empty(), "{verdict:?}");
    }
}
