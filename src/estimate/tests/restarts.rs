//! A watch that begins in the middle of an outage reports no open page as over, and one that begins after it does.

use std::collections::BTreeSet;

use super::generated::{STEP_S, seeds};
use super::model::Watcher;
use super::pairs::{ENDS_AT, OPENS_AT, Pair};
use super::shared_table::SharedTable;
use super::world::{Setting, Workers, World};

const MINUTE: i64 = 60;

fn open() -> Watcher {
    let mut watcher = Watcher::new();
    watcher.interval_s = STEP_S as u64;
    watcher
}

/// The series of critical alerts that have this value.
fn series(watcher: &mut Watcher, value: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for line in watcher.metrics().lines().filter(|line| line.contains("alert_firing{")) {
        let (name, own) = line.rsplit_once(' ').unwrap();
        if own == value && name.contains("level=\"critical\"") {
            found.insert(name.to_owned());
        }
    }
    found
}

#[test]
fn a_fresh_start_has_no_zero_for_an_alert_that_a_watcher_keeps_firing() {
    let mut wrong = Vec::new();
    for seed in seeds() {
        let mut pair = Pair::draw(seed);
        let (mut steady, mut fresh) = (open(), open());
        let (mut always_firing, mut ended) = (BTreeSet::new(), BTreeSet::new());
        for now in (OPENS_AT..=ENDS_AT).step_by(STEP_S as usize) {
            pair.pass_until(now);
            let rows = if seed % 5 < 2 { pair.alone[0].clone() } else { pair.table.rows() };
            steady.look(&rows);
            if now == ENDS_AT - 6 * MINUTE {
                always_firing = series(&mut steady, "1");
            }
            if always_firing.is_empty() {
                continue;
            }
            if now == ENDS_AT - 2 * MINUTE {
                fresh = open();
            }
            fresh.look(&rows);
            always_firing = &always_firing & &series(&mut steady, "1");
            ended.extend(series(&mut fresh, "0"));
        }
        for name in ended.intersection(&always_firing) {
            wrong.push(format!("seed {seed}, {:?}, {:?}: {name}", pair.fault, pair.alone[0].setting));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

fn watch(table: &mut SharedTable, watcher: &mut Watcher, seconds: i64, mut each: impl FnMut(&mut Watcher)) {
    for _ in 0..seconds / STEP_S {
        (0..STEP_S).for_each(|_| table.pass_second());
        watcher.look(&table.rows());
        each(watcher);
    }
}

/// Both named queues have stood for 7 minutes. Also returns the series that fire for that.
fn two_stopped_queues(keeps_done: bool) -> (SharedTable, BTreeSet<String>) {
    let setting = Setting { keeps_done, reads_sequence: true, run_s: 1, ..Setting::default() };
    let mut table = SharedTable::new([World::new(setting, 1), World::new(setting, 2)]);
    let mut watcher = open();
    watch(&mut table, &mut watcher, 2 * MINUTE, |_| {});
    table.queues.iter_mut().for_each(|queue| queue.workers = Workers::Gone);
    watch(&mut table, &mut watcher, 7 * MINUTE, |_| {});
    let firing = series(&mut watcher, "1");
    for name in ["mail", "other"] {
        assert!(
            firing.iter().any(|it| it.contains(&format!("\"{name}\",alert=\"stopped\""))),
            "{firing:?}"
        );
    }
    (table, firing)
}

#[test]
fn two_stopped_queues_get_no_zero_in_ten_restarts_and_fire_again_before_the_rules_forget_them() {
    for keeps_done in [false, true] {
        let (mut table, firing) = two_stopped_queues(keeps_done);
        let mut watcher = open();
        for seconds in [[30; 10].as_slice(), &[7 * MINUTE]].concat() {
            watcher = open();
            watch(&mut table, &mut watcher, seconds, |watcher| {
                assert_eq!(&series(watcher, "0") & &firing, BTreeSet::new(), "{keeps_done}");
            });
        }
        assert!(series(&mut watcher, "1").is_superset(&firing), "{keeps_done}");
    }
}

#[test]
fn a_queue_that_recovers_during_a_restart_gets_its_zero_although_the_other_still_stands() {
    for keeps_done in [false, true] {
        let (mut table, firing) = two_stopped_queues(keeps_done);
        table.queues[0].workers = Workers::Work;
        let mut watcher = open();
        watch(&mut table, &mut watcher, MINUTE, |_| {});
        let ended = Vec::from_iter(&series(&mut watcher, "0") & &firing);
        assert!(matches!(ended.as_slice(), [only] if only.contains("\"mail\"")), "{keeps_done}: {ended:?}");
        table.queues[1].workers = Workers::Work;
        let mut watcher = open();
        watch(&mut table, &mut watcher, MINUTE, |_| {});
        let left = Vec::from_iter(&firing - &series(&mut watcher, "0"));
        // A table that deletes its jobs may have no row left with that name.
        assert!(left.iter().all(|it| !keeps_done && it.contains("\"mail\"")), "{keeps_done}: {left:?}");
    }
}

#[test]
fn a_healthy_queue_has_its_zeros_from_the_first_sample() {
    for keeps_done in [false, true] {
        let mut world = World::new(Setting { keeps_done, reads_sequence: true, ..Setting::default() }, 1);
        world.pass(10 * MINUTE);
        let mut watcher = open();
        watcher.look(&world);
        let clear = series(&mut watcher, "0");
        for alert in ["stopped", "very-late", "no-worker", "table-locked"] {
            assert!(clear.iter().any(|it| it.contains(alert)), "{keeps_done}, {alert}: {clear:?}");
        }
    }
}
