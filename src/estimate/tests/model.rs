//! The real estimator and judge, on what they would read from the made-up queue.

use std::fmt::Write;
use std::ops::{Deref, DerefMut};

use super::reads::at;
use super::world::{Setting, World};
use crate::config::Thresholds;
use crate::diagnosis::Diagnosis;
use crate::diagnosis::{Level, Remedy, Watch};
use crate::estimate::{Counted, Estimator, Followed};
use crate::model::{Reading, Sample, Trouble};

/// One running pgwake.
pub(super) struct Watcher {
    pub(super) sample: Sample,
    pub(super) interval_s: u64,
    /// A line for each sample, if that's wanted.
    pub(super) transcript: Option<String>,
    ends_read_at: Option<i64>,
    estimator: Estimator,
    watch: Watch,
}

impl Watcher {
    pub(super) fn new() -> Self {
        Self {
            sample: Sample::empty("jobs", at(0)),
            interval_s: 5,
            transcript: None,
            ends_read_at: None,
            estimator: Estimator::default(),
            watch: Watch::new(Thresholds::default(), 30.0),
        }
    }

    /// Takes a sample. Its statement for the oldest job may run `delay_s` late.
    pub(super) fn look(&mut self, world: &World, delay_s: f64) -> Diagnosis {
        let mut figures = world.figures(delay_s);
        figures.cost.interval_ms = self.interval_s * 1_000;
        figures.cost.effective_ms = figures.cost.interval_ms;
        let counted = Counted {
            figures,
            holders: None,
            counts_unmarked: false,
            arrived: if world.setting.reads_sequence {
                Ok(Some(world.last_id))
            } else if world.setting.counts_inserts {
                Ok(Some(world.reported_inserts))
            } else {
                Err(Trouble::NoPrivilege)
            },
            arrivals_lag: world.setting.counts_inserts,
            surveyed_done: world.surveyed_done(),
            backends: &[],
            has_all_backends: true,
            is_standby: false,
        };
        let mut sample = self.estimator.count(counted, &self.sample);
        let first_jobs = Some(world.first_jobs(self.estimator.followed_ids()));
        let mut followed = Followed { first_jobs, ..Followed::default() };
        let is_new = |job: &&&super::world::Job| job.due > world.now - 10;
        let became_due = world.ready().iter().filter(is_new).count() as f64 / 10.0;
        followed.activity.became_due = Reading::exact(became_due, at(world.now));
        followed.ways.is_foreign = true;
        followed.ways.may_disconnect = true;
        let is_whole = self.ends_read_at.is_none_or(|then| then / 60 < world.now / 60)
            || self.sample.counts.failed.value() != Some(&world.failed);
        let known_until = self.ends_read_at.replace(world.now).filter(|_| !is_whole).map(|then| then - 10);
        followed.ends = Some(Ok(Some(world.ends(known_until))));
        self.estimator.follow(&mut sample, followed, &Thresholds::default());
        self.watch.observe(&sample, None);
        self.sample = sample;
        let verdict = self.watch.diagnose(&self.sample);
        if let Some(transcript) = &mut self.transcript {
            let pace = self.sample.activity.pace.as_ref().unwrap();
            let times = [pace.last_progress, pace.only_restarts_since, pace.known_since]
                .map(|at| Some(at?.timestamp_millis()));
            let done = &self.sample.flow.done;
            writeln!(
                transcript,
                "{} {verdict:?} {times:?} {:?} {:?}",
                world.now,
                done.current(),
                done.quality()
            )
            .unwrap();
        }
        verdict
    }

    /// Whether the key of the first problem is a release.
    pub(super) fn leads_with_release(&self) -> bool {
        self.watch.problem_rows(&self.sample).first().is_some_and(|row| {
            row.summary.remedies.first() == Some(&Remedy::Release) && row.summary.is_safe(Remedy::Release)
        })
    }

    pub(super) fn pages(&self) -> bool {
        self.watch
            .alerts("jobs")
            .any(|(alert, state)| alert.level == Level::Critical && state.phase.is_firing())
    }
}

/// A queue with its watcher. The queue's fields read like its own.
pub(super) struct Model {
    pub(super) world: World,
    pub(super) watcher: Watcher,
}

impl Deref for Model {
    type Target = World;

    fn deref(&self) -> &World {
        &self.world
    }
}

impl DerefMut for Model {
    fn deref_mut(&mut self) -> &mut World {
        &mut self.world
    }
}

impl Model {
    pub(super) fn new(setting: Setting, seed: u64) -> Self {
        Self { world: World::new(setting, seed), watcher: Watcher::new() }
    }

    /// Lets time pass until the next sample, which may be late or follow some missing ones.
    pub(super) fn step(&mut self) -> Diagnosis {
        let seconds = if self.random.u8(..20) == 0 { 12 } else { self.random.i64(3..=6) };
        self.step_by(seconds)
    }

    pub(super) fn step_by(&mut self, seconds: i64) -> Diagnosis {
        self.world.pass(seconds);
        let delay_s = if self.random.u8(..10) == 0 { 2.5 } else { 0.0 };
        self.watcher.look(&self.world, delay_s)
    }
}
