//! Each named queue pages by itself, under its name.

use super::model::Watcher;
use super::outages::{Outages, Read};
use super::shared_table::SharedTable;
use super::world::{Setting, Workers, World};
use crate::diagnosis::Level;

const MINUTE: i64 = 60;
const MAIL: usize = 0;
const OTHER: usize = 1;

struct Scene {
    table: SharedTable,
    watcher: Watcher,
}

impl Scene {
    /// Both queues are busy, and have a past.
    fn new(watcher: Watcher) -> Self {
        let setting = Setting { keeps_done: true, reads_sequence: true, ..Setting::default() };
        let table = SharedTable::new([World::new(setting, 1), World::new(setting, 2)]);
        Self { table, watcher }
    }

    fn run(&mut self, seconds: i64) -> Level {
        let mut level = Level::Ok;
        for _ in 0..seconds / 5 {
            for _ in 0..5 {
                self.table.pass_second();
            }
            level = self.watcher.look(&self.table.rows()).level;
        }
        level
    }

    fn set(&mut self, queue: usize, workers: Workers) {
        self.table.queues[queue].workers = workers;
    }

    fn minutes_since_start(&self) -> i64 {
        (self.watcher.sample.taken_at - self.watcher.assessment().headline.since.unwrap().at).num_minutes()
    }

    fn firing(&mut self, named_queue: &str, alert: &str) -> Option<f64> {
        let labels = format!("named_queue=\"{named_queue}\",alert=\"{alert}\",level=\"critical\"");
        self.value(&format!("pgwake_named_queue_alert_firing{{queue=\"jobs\",{labels}}}"))
    }

    fn value(&mut self, series: &str) -> Option<f64> {
        let page = self.watcher.metrics();
        page.lines().find_map(|line| line.strip_prefix(series)?.trim().parse().ok())
    }
}

#[test]
fn a_series_fires_with_the_alert_of_its_table_and_ends_with_a_zero() {
    let mut scene = Scene::new(Watcher::new());
    scene.run(10 * MINUTE);
    scene.set(MAIL, Workers::Gone);
    let of_table = "pgwake_alert_firing{queue=\"jobs\",alert=\"stopped\",level=\"critical\"}";
    let mut values = Vec::new();
    for step in 0..200 {
        if step == 100 {
            scene.set(MAIL, Workers::Work);
        }
        scene.run(5);
        let value = scene.firing("mail", "stopped");
        assert_eq!(value, scene.value(of_table), "at step {step}");
        assert_eq!([scene.firing("other", "stopped"), scene.firing("", "stopped")], [Some(0.0); 2]);
        values.push(value);
    }
    values.dedup();
    assert_eq!(values, [Some(0.0), Some(1.0), Some(0.0)]);
}

#[test]
fn a_second_queue_that_stops_has_its_own_series() {
    let mut scene = Scene::new(Watcher::new());
    scene.table.queues[OTHER].traffic.gap_s = 1;
    scene.run(10 * MINUTE);
    scene.set(MAIL, Workers::Gone);
    scene.run(8 * MINUTE);
    assert_eq!(scene.watcher.paged_queues(), ["mail"]);
    scene.set(OTHER, Workers::Gone);
    scene.run(7 * MINUTE);
    assert_eq!(scene.watcher.paged_queues(), ["mail", "other"]);
    let ready = scene.table.queues[OTHER].ready().len() as f64;
    assert_eq!(
        scene.value("pgwake_named_queue_ready_jobs{queue=\"jobs\",named_queue=\"other\"}"),
        Some(ready)
    );
    let oldest_s = scene.table.queues[OTHER].oldest_s() as f64;
    let age = "pgwake_named_queue_oldest_ready_job_age_seconds{queue=\"jobs\",named_queue=\"other\"}";
    assert_eq!(scene.value(age), Some(oldest_s));
    scene.set(MAIL, Workers::Work);
    assert_eq!(scene.run(10 * MINUTE), Level::Critical);
    assert_eq!(scene.watcher.paged_queues(), ["other"]);
    assert!(scene.minutes_since_start() <= 17);
}

#[test]
fn a_series_keeps_firing_through_failed_reads() {
    for read in [Read::Waiting, Read::Ends, Read::FirstJobs, Read::Leases] {
        let mut scene = Scene::new(Watcher::new());
        scene.watcher.outages = Outages::of(read, 18 * MINUTE..28 * MINUTE);
        scene.run(10 * MINUTE);
        scene.set(MAIL, Workers::Gone);
        scene.run(7 * MINUTE);
        for _ in 0..24 {
            scene.run(30);
            assert_eq!(scene.firing("mail", "stopped"), Some(1.0), "{read:?}");
            assert_ne!(scene.firing("other", "stopped"), Some(1.0), "{read:?}");
        }
    }
}

#[test]
fn a_broken_type_fires_under_its_named_queue() {
    let mut scene = Scene::new(Watcher::new());
    scene.table.queues[MAIL].traffic.rare_one_in = 3;
    scene.run(10 * MINUTE);
    scene.set(MAIL, Workers::Fail("rare"));
    scene.run(15 * MINUTE);
    let firing = ["mail", "other", ""].map(|name| scene.firing(name, "broken"));
    assert_eq!(firing, [Some(1.0), Some(0.0), Some(0.0)]);
}

/// Three jobs wait in `other`, which has never had a worker.
fn with_dead_letters(watcher: Watcher) -> Scene {
    let mut scene = Scene::new(watcher);
    scene.table.queues[OTHER].traffic.gap_s = u32::MAX;
    scene.set(OTHER, Workers::Gone);
    scene.run(MINUTE);
    scene.table.change(OTHER, |world| (0..3).for_each(|_| world.add(0)));
    scene
}

#[test]
fn the_line_for_dead_letters_silences_them_and_no_other_queue() {
    let mut scene = with_dead_letters(Watcher::new());
    assert_eq!(scene.run(20 * MINUTE), Level::Critical);
    assert_eq!(scene.watcher.paged_queues(), ["other"]);
    let lines = scene.watcher.suggestion(&scene.watcher.assessment().problems[0]).unwrap();
    assert!(lines.starts_with("[limits.jobs.other]\nignore = "), "{lines}");

    let mut scene = with_dead_letters(Watcher::with_limits(&lines));
    for _ in 0..20 {
        assert_eq!(scene.run(MINUTE), Level::Ok);
    }
    assert_eq!(scene.watcher.assessment().problems.len(), 1);
    scene.set(MAIL, Workers::Gone);
    assert_eq!(scene.run(6 * MINUTE), Level::Critical);
    assert_eq!(scene.watcher.paged_queues(), ["mail"]);
    assert!(scene.minutes_since_start() <= 6);
}

#[test]
fn of_too_many_queues_the_harmed_ones_are_exported() {
    let mut world = World::new(Setting { keeps_done: true, reads_sequence: true, ..Setting::default() }, 1);
    let names = Vec::from_iter((0..250).map(|number| Some(&*format!("q{number:03}").leak())));
    world.workers = Workers::Gone;
    world.traffic.gap_s = u32::MAX;
    let mut watcher = Watcher::new();
    for step in 0..90 {
        // Only the last queue has an old job.
        for name in if step == 0 {
            &names[249..]
        } else if step == 88 {
            &names[..249]
        } else {
            &[]
        } {
            world.named_queues = vec![*name];
            world.add(0);
        }
        world.named_queues.clone_from(&names);
        world.pass(5);
        watcher.look(&world);
    }
    let page = watcher.metrics();
    assert_eq!(page.lines().filter(|line| line.starts_with("pgwake_named_queue_ready_jobs{")).count(), 200);
    assert!(page.contains("named_queue=\"q249\",alert=\"stopped\",level=\"critical\"} 1"));
}
