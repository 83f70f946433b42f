//! The real estimator and judge, on what they would read from the made-up queue.

use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::time::Duration;

use super::keys::taken_by_keys;
use super::outages::{Miss, Outages, Read};
use super::reads::at;
use super::world::{Setting, World};
use crate::config::{Settings, Thresholds};
use crate::diagnosis::harm::Harm;
use crate::diagnosis::views::check::{Ranges, check};
use crate::diagnosis::{Assessment, Diagnosis, Problem};
use crate::diagnosis::{FINDINGS, Level, Remedy, Watch};
use crate::estimate::{Estimator, GlimpsePace, Observation, Wanted};
use crate::export::metrics::render;
use crate::model::{Cost, JobState, Limits, LinkState, Reading, Sample, Served, Trouble, WorkerSessions};
use crate::queue::Ends;

/// The pacer lets no such read rest for longer.
const LONGEST_COUNT_REST_S: i64 = 30;
const LONGEST_ENDS_REST_S: i64 = 60;

/// One running pgwake.
pub(super) struct Watcher {
    pub(super) sample: Sample,
    pub(super) interval_s: u64,
    /// A line for each sample, if that's wanted.
    pub(super) transcript: Option<String>,
    pub(super) outages: Outages,
    /// Whether its own worker runs beside the others.
    pub(super) drains: bool,
    /// When the workers' only session began, if they keep one.
    pub(super) session_began: Option<i64>,
    pub(super) keeps_history: bool,
    limits: Vec<Limits>,
    ends_read_at: Option<i64>,
    failed_at_last_read: u64,
    pub(super) estimator: Estimator,
    watch: Watch,
}

impl Watcher {
    pub(super) fn new() -> Self {
        Self {
            sample: Sample::empty("jobs", at(0)),
            interval_s: 5,
            transcript: None,
            outages: Outages::default(),
            drains: false,
            session_began: None,
            keeps_history: false,
            limits: Vec::new(),
            ends_read_at: None,
            failed_at_last_read: 0,
            estimator: Estimator::default(),
            watch: Watch::new(Thresholds::default(), 30.0),
        }
    }

    /// `text` is a configuration file.
    pub(super) fn with_limits(text: &str) -> Self {
        Self { limits: Settings::parse(text, "pgwake.toml").unwrap().limits, ..Self::new() }
    }

    pub(super) fn resume<'a>(&mut self, history: impl Iterator<Item = &'a Sample>) {
        for sample in history {
            self.estimator.resume(sample, sample.trail.as_ref().unwrap(), &Thresholds::default());
            self.watch.observe(sample, None);
        }
        self.watch.end_history(&["jobs".to_owned()].into());
    }

    pub(super) fn firing(&self) -> std::collections::BTreeSet<&'static str> {
        self.watch
            .alerts("jobs")
            .filter(|(_, state)| state.phase.is_firing())
            .map(|(alert, _)| alert.name)
            .collect()
    }

    /// Whether the newest sample has this finding.
    pub(super) fn is_bad(&self, name: &str) -> bool {
        let assessment = self.assessment();
        let is_it = |finding: &&crate::diagnosis::Finding| finding.name == name;
        FINDINGS
            .iter()
            .find(is_it)
            .is_some_and(|it| assessment.verdicts.of(it).verdict == crate::diagnosis::Verdict::Bad)
    }

    pub(super) fn look(&mut self, world: &World) -> Diagnosis {
        let now = world.now;
        let mut read = world.observation();
        if self.drains {
            read.workers = Reading::exact(Vec::from_iter(world.report()), at(now));
        }
        self.spoil(&mut read, now);
        let interval_ms = self.interval_s * 1_000;
        read.cost = Cost { pass_ms: read.batch_ms, interval_ms, effective_ms: interval_ms };
        read.inserts.counter = self.read_arrivals(world);
        read.server.has_all_backends = true;
        let is_line_read =
            [Read::Waiting, Read::FirstJobs].iter().all(|read| self.outages.miss(*read, now).is_none());
        read.origin = self.keeps_history.then(Default::default);
        read.first_jobs = is_line_read.then(|| world.first_jobs(self.estimator.followed_ids()));
        read.periodic.inflow = Reading::exact(world.inflow(), at(now));
        read.ways.limits = self.limits.clone();
        read.ways.is_foreign = true;
        read.ways.may_disconnect = true;
        read.ways.arrivals_lag = world.setting.counts_inserts;
        if world.named_queues != [None] {
            read.ways.workers_serve = Served::Queue;
        }
        if world.setting.replaces_rows {
            read.ways.retry_adds_row = true;
            read.ways.rescue = toml::from_str("by = 'claim'\non_failure = 'replaces'").map(Some).unwrap();
        }
        if let Some(began) = self.session_began {
            let sessions =
                WorkerSessions { workers: 1, first_started: Some(at(began)), ..WorkerSessions::default() };
            read.periodic.activity.sessions = Reading::exact(sessions, at(now));
        }
        if let Some(then) = world.log.give_up {
            read.periodic.last_give_up_s = Reading::exact((now - then) as f64, at(now));
        }
        read.ends = self.read_ends(world);
        read.table.may_date_successes = world.setting.keeps_done && !world.setting.lacks_end_times;
        let sample = self.estimator.step(read, &Thresholds::default());
        self.watch.observe(&sample, None);
        self.sample = sample;
        let verdict = self.watch.diagnose(&self.sample);
        if self.transcript.is_some() {
            let line = self.describe(world, &verdict);
            self.transcript.get_or_insert_default().push_str(&line);
        }
        verdict
    }

    /// The time, the level, the firing alerts, the title, the jobs of the first row's keys, and the figures, with tabs between them.
    fn describe(&self, world: &World, verdict: &Diagnosis) -> String {
        let firing = self.watch.alerts("jobs").filter(|(_, state)| state.phase.is_firing());
        let firing = Vec::from_iter(firing.map(|(alert, _)| alert.name));
        let assessment = self.assessment();
        let mut keys = Vec::new();
        for taken in taken_by_keys(&assessment, world) {
            if taken.row.is_same(&assessment.problems[0]) && !taken.jobs.is_empty() {
                keys.push((taken.action, Vec::from_iter(taken.jobs.iter().map(|job| job.id))));
            }
        }
        let pace = self.sample.activity.pace.as_ref().unwrap();
        let times = [pace.last_progress, pace.only_restarts_since, pace.known_since]
            .map(|at| Some(at?.timestamp_millis()));
        let Diagnosis { level, headline, detail, .. } = verdict;
        let done = &self.sample.flow.done;
        let figures = format!("{detail} {times:?} {:?} {:?}", done.current(), done.quality());
        format!("{}\t{level:?}\t{firing:?}\t{headline}\t{keys:?}\t{figures}\n", world.now)
    }

    fn spoil(&self, read: &mut Observation, now: i64) {
        let (jobs, last) = (&mut read.jobs, &self.sample.counts);
        if let Some(why) = self.outages.trouble(Read::Waiting, now) {
            jobs.counts.ready = Reading::unknown(why.clone());
            jobs.counts.scheduled = Reading::unknown(why.clone());
            jobs.oldest = Reading::unknown(why.clone());
            jobs.groups.by_type.insert(JobState::Ready, Reading::unknown(why));
        }
        if let Some(why) = self.outages.trouble(Read::FailedCount, now) {
            jobs.counts.failed = Reading::unknown(why);
        } else if self.outages.miss(Read::FailedCount, now).is_some()
            && last.failed.at() >= Some(at(now - LONGEST_COUNT_REST_S))
        {
            jobs.counts.failed = last.failed.clone();
        }
        if let Some(why) = self.outages.trouble(Read::Leases, now) {
            jobs.counts.running = Reading::unknown(why.clone());
            jobs.counts.expired = Reading::unknown(why.clone());
            jobs.leases = Reading::unknown(why);
        }
        if let Some(why) = self.outages.trouble(Read::Reports, now) {
            read.workers = Reading::unknown(why);
        }
    }

    fn read_arrivals(&self, world: &World) -> Result<Option<i64>, Trouble> {
        let setting = world.setting;
        if !setting.reads_sequence && !setting.counts_inserts {
            return Err(Trouble::NoPrivilege);
        }
        match self.outages.trouble(Read::Arrivals, world.now) {
            Some(why) => Err(why),
            None if setting.reads_sequence => Ok(Some(world.last_id)),
            None => Ok(Some(world.reported_inserts)),
        }
    }

    fn read_ends(&mut self, world: &World) -> Option<Result<Option<Ends>, Trouble>> {
        let now = world.now;
        if let Some(why) =
            self.outages.trouble(Read::Waiting, now).or(self.outages.trouble(Read::Ends, now))
        {
            self.ends_read_at = None;
            return Some(Err(why));
        }
        let may_rest = self.ends_read_at.is_some_and(|then| now - then < LONGEST_ENDS_REST_S);
        if may_rest && self.outages.miss(Read::Ends, now) == Some(Miss::IsLate) {
            return None;
        }
        let is_whole = self.ends_read_at.is_none_or(|then| then / 60 < now / 60)
            || self.failed_at_last_read != world.failed;
        self.failed_at_last_read = world.failed;
        let known_until = self.ends_read_at.replace(now).filter(|_| !is_whole).map(|then| then - 10);
        Some(Ok(Some(world.ends(known_until))))
    }

    pub(super) fn wanted(&self) -> &Wanted {
        self.estimator.wanted().unwrap()
    }

    /// Whether the key of the first problem is a release.
    pub(super) fn leads_with_release(&self) -> bool {
        self.watch.problem_rows(&self.sample).first().is_some_and(|row| {
            row.summary.remedies.first() == Some(&Remedy::Release) && row.summary.is_safe(Remedy::Release)
        })
    }

    pub(super) fn marked_types(&self) -> Vec<String> {
        self.watch.assessment(&self.sample).blamed.types.keys().cloned().collect()
    }

    pub(super) fn assessment(&self) -> Arc<Assessment> {
        self.watch.assessment(&self.sample)
    }

    /// The lines of configuration that `i` prints for this row.
    pub(super) fn suggestion(&self, row: &Problem) -> Option<String> {
        Some(row.quieting(self.watch.facts(&self.sample))?.lines.join("\n"))
    }

    pub(super) fn metrics(&mut self) -> String {
        self.watch.link = LinkState::Up;
        let server = r#"{"address": "", "version": "15", "role": "primary", "pid": 1, "queues": []}"#;
        self.watch.server = serde_json::from_str(server).map(Some).unwrap();
        render(&self.watch, Duration::from_secs(self.sample.taken_at.timestamp() as u64))
    }

    /// The named queues for which a harm's alert fires.
    pub(super) fn paged_queues(&self) -> Vec<&str> {
        let alerts = &self.watch.queue("jobs").unwrap().alerts.of_named_queues;
        let mut names = alerts.names();
        names.retain(|name| FINDINGS.iter().any(|alert| alerts.phase(name, alert).is_firing()));
        names.sort_unstable();
        names
    }

    pub(super) fn check_line(&self) -> String {
        check(std::slice::from_ref(&self.sample), &self.watch, &Ranges::default()).1
    }

    pub(super) fn pages_only_for_stop(&self) -> bool {
        let assessment = self.assessment();
        !assessment.harms.has(Harm::VeryLate) && !assessment.harms.has(Harm::Broken)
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
        let glimpses = self.watcher.estimator.wanted().and_then(|wanted| wanted.glimpses);
        if glimpses == Some(GlimpsePace::Spread) {
            for _ in 1..seconds {
                self.world.pass(1);
                if self.watcher.outages.miss(Read::Leases, self.world.now).is_none() {
                    self.watcher.estimator.add_glimpse(self.world.leases(), at(self.world.now));
                }
            }
            self.world.pass(seconds.min(1));
        } else {
            self.world.pass(seconds);
        }
        self.world.delay_s = if self.random.u8(..10) == 0 { 2.5 } else { 0.0 };
        self.watcher.look(&self.world)
    }
}
