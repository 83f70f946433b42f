//! A generated day is cut, and a second watcher resumes from the recording of the first. It then says what the first one says.

use std::collections::BTreeSet;

use super::generated::{Day, STEP_S, seeds};
use super::model::Watcher;
use super::world::{Workers, World};
use crate::diagnosis::{Diagnosis, Level};
use crate::estimate::Release;
use crate::model::{Message, Sample, Stamped};
use crate::recording::{Writer, read};

const MINUTE: i64 = 60;
const OPENS_AT: i64 = 20 * MINUTE;
const DEPLOY_AT: i64 = OPENS_AT + 3 * MINUTE;
const FAULT_AT: i64 = OPENS_AT + 8 * MINUTE;
const RELEASE_AT: i64 = FAULT_AT + 16 * MINUTE;
/// For so long, the two are compared. By then, each window of the verdict has only the second one's own samples.
const COMPARED_S: i64 = 6 * MINUTE;

/// What people compare.
#[derive(Debug, PartialEq)]
struct Answer {
    level: Level,
    culprit: Option<(String, BTreeSet<String>)>,
    start: Option<i64>,
}

impl Answer {
    fn of(watcher: &Watcher, verdict: &Diagnosis) -> Self {
        let is_alarm = verdict.level > Level::Ok;
        Self {
            level: verdict.level,
            culprit: is_alarm
                .then(|| (verdict.headline.clone(), watcher.marked_types().into_iter().collect())),
            start: verdict.since.filter(|_| is_alarm).map(|since| since.at.timestamp()),
        }
    }
}

struct Cut {
    at: i64,
    resumed: Watcher,
    fresh: Watcher,
    /// The alerts that fired at the cut, and that the first watcher hasn't ended.
    firing: BTreeSet<&'static str>,
    difference: Option<String>,
    /// The samples with another level than the first watcher's.
    wrong_levels: u32,
    wrong_levels_if_fresh: u32,
}

fn watcher() -> Watcher {
    let mut watcher = Watcher::new();
    watcher.interval_s = STEP_S as u64;
    watcher
}

impl Cut {
    fn new(at: i64, first: &Watcher, history: &[Sample]) -> Self {
        let mut resumed = watcher();
        resumed.resume(history.iter());
        let firing = first.firing();
        Self {
            at,
            resumed,
            fresh: watcher(),
            firing,
            difference: None,
            wrong_levels: 0,
            wrong_levels_if_fresh: 0,
        }
    }

    fn compare(&mut self, world: &World, first: &Watcher, expected: &Answer) -> Result<(), String> {
        let (verdict, if_fresh) = (self.resumed.look(world), self.fresh.look(world));
        let (still_firing, own_firing) = (first.firing(), self.resumed.firing());
        // Once its cause has gone, an alert may end a sample sooner.
        self.firing.retain(|name| still_firing.contains(name) && first.is_bad(name));
        if let Some(name) = self.firing.difference(&own_firing).next() {
            return Err(format!("cut at {} s: {name} ends at {} s", self.at, world.now));
        }
        let answer = Answer::of(&self.resumed, &verdict);
        if world.now > self.at + STEP_S {
            self.wrong_levels += u32::from(answer.level != expected.level);
            self.wrong_levels_if_fresh += u32::from(if_fresh.level != expected.level);
            if answer != *expected && self.difference.is_none() {
                let difference =
                    format!("cut at {} s: at {} s, {answer:?} instead of {expected:?}", self.at, world.now);
                self.difference = Some(difference);
            }
        }
        Ok(())
    }
}

/// Returns the jobs that a person has released.
fn pass(world: &mut World, fault: Option<Workers>) -> Vec<i64> {
    let mut released = Vec::new();
    match world.now {
        DEPLOY_AT => world.workers = Workers::Gone,
        now if now == DEPLOY_AT + 2 * MINUTE => world.workers = Workers::Work,
        FAULT_AT => world.workers = fault.unwrap_or(Workers::Work),
        RELEASE_AT => {
            released.extend(world.jobs.iter().filter(|job| job.is_lost).map(|job| job.id));
            world.fix();
        }
        _ => {}
    }
    world.pass(STEP_S);
    released
}

/// The samples as a reader gets them.
fn through_recording(samples: &[Sample]) -> Vec<Sample> {
    let mut file = Vec::new();
    let mut writer = Writer::new(&mut file, &()).unwrap();
    for sample in samples {
        let event = Message::Sample(Box::new(sample.clone()));
        writer.write(&Stamped { mono_ms: 0, wall: sample.taken_at, event }).unwrap();
    }
    let sample_of = |it: Stamped| if let Message::Sample(sample) = it.event { Some(*sample) } else { None };
    read(file.as_slice()).unwrap().events.into_iter().filter_map(sample_of).collect()
}

impl Watcher {
    fn hear_of_release(&mut self, jobs: &[i64], second: i64) {
        if !jobs.is_empty() {
            let (at, ids) = (super::reads::at(second), Vec::from_iter(jobs.iter().map(i64::to_string)));
            self.estimator
                .add_release(Release { began: at, ended: at, jobs: jobs.iter().copied().collect() }, &ids);
        }
    }
}

#[test]
fn a_watcher_that_resumes_says_what_the_one_says_that_went_on() {
    let (mut all_cuts, mut differences, mut faults) = (0, Vec::new(), Vec::new());
    for seed in seeds() {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut draw = |from: i64, until: i64| random.i64(from / STEP_S + 1..=until / STEP_S) * STEP_S;
        // Anywhere, during the fault, and either just after the release or while the backlog is worked off.
        let last_s = if seed % 2 == 0 { STEP_S } else { 4 * MINUTE };
        let times =
            [draw(OPENS_AT, RELEASE_AT), draw(FAULT_AT, RELEASE_AT), draw(RELEASE_AT, RELEASE_AT + last_s)];
        let mut day = Day::draw(seed);
        let (world, mut first) = (&mut day.model.world, watcher());
        let (mut history, mut cuts) = (Vec::new(), Vec::<Cut>::new());
        first.keeps_history = true;
        world.pass(OPENS_AT - world.now);
        while world.now < times[2] + COMPARED_S {
            let released = pass(world, day.fault);
            first.hear_of_release(&released, world.now - STEP_S);
            let verdict = first.look(world);
            let expected = Answer::of(&first, &verdict);
            for cut in cuts.iter_mut().filter(|cut| world.now <= cut.at + COMPARED_S) {
                cut.resumed.hear_of_release(&released, world.now - STEP_S);
                cut.fresh.hear_of_release(&released, world.now - STEP_S);
                if let Err(fault) = cut.compare(world, &first, &expected) {
                    faults.push(format!("seed {seed}, {:?}, {:?}, {fault}", world.workers, world.setting));
                    cut.firing.clear();
                }
            }
            history.push(first.sample.clone());
            for at in times.into_iter().filter(|at| *at == world.now) {
                // That costs more than the whole day.
                if seed % 8 == 1 {
                    history = through_recording(&history);
                }
                cuts.push(Cut::new(at, &first, &history));
            }
        }
        all_cuts += cuts.len();
        for cut in cuts {
            let Some(difference) = cut.difference else { continue };
            differences
                .push(format!("seed {seed}, {:?}, {:?}, {difference}", day.fault, day.model.setting));
            if cut.wrong_levels > cut.wrong_levels_if_fresh {
                faults.push(format!(
                    "seed {seed}, cut at {} s: a fresh start has the right level more often",
                    cut.at
                ));
            }
        }
    }
    println!("{} of {all_cuts} cuts differ:\n{}", differences.len(), differences.join("\n"));
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert!(differences.len() * 50 <= all_cuts);
}
