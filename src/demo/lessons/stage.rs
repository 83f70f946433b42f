//! A running lesson: it runs and records statements, reads the workers' steps, and ticks off what it expects.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chrono::{DateTime, SubsecRound, Utc};
use tokio::time::sleep;

use crate::demo::workers::Workers;
use crate::demo::{Demo, DemoError};
use crate::model::{Guide, Lesson, LessonAction, Message, Moments, SessionStage, Step, TimedStep, Who};
use crate::postgres::{DEADLINE, Purpose, Session};
use crate::queue::lesson_sql as sql;
use crate::queue::{self, StepReader};

/// How long to wait before concluding that something won't happen. Worker reports take half a second to arrive.
pub(super) const QUIET: Duration = Duration::from_secs(2);
/// The workers' fallback interval in the lesson about lost wake-ups.
const SHORT_TIMER: Duration = Duration::from_secs(6);
/// Tolerance for a busy worker's estimate of the server's clock.
const CLOCK_ERROR: Duration = Duration::from_millis(100);

/// A session that has a name in the lesson.
pub(super) struct Actor {
    pub who: Who,
    pub session: Session,
}

impl Actor {
    pub(super) async fn connect(demo: &Demo, who: Who) -> Result<Self, DemoError> {
        // Only a session for LISTEN keeps the wake-ups that arrive.
        let purpose = if who == Who::Producer { Purpose::Command } else { Purpose::Listen };
        let session = demo.session(purpose).await?;
        session.batch(sql::ALLOW_LONG_TRANSACTION, DEADLINE).await?;
        Ok(Self { who, session })
    }

    /// All wake-ups that this session has received.
    pub(super) fn heard(&self) -> u64 {
        self.session.count_wakeups(sql::JOBS_CHANNEL)
    }
}

pub(super) fn did(text: impl Into<String>) -> Step {
    Step::Did(text.into())
}

pub(super) struct Stage<'a> {
    pub demo: &'a Demo,
    pub guide: Guide,
    pub steps: Vec<Moments>,
    /// Time of the lesson's last action. Worker steps before that time are ignored.
    pub acted: DateTime<Utc>,
    /// Workers report their steps as long as this session is open.
    pub session: Session,
    reader: StepReader,
    /// Later steps are ignored, too, while a tick looks for its time.
    until: Option<DateTime<Utc>>,
}

impl<'a> Stage<'a> {
    pub(super) async fn new(demo: &'a Demo, session: Session, guide: Guide) -> Result<Self, DemoError> {
        queue::watch_workers(&session).await?;
        let reader = StepReader::default();
        Ok(Self { demo, guide, steps: Vec::new(), acted: Utc::now(), session, reader, until: None })
    }

    pub(super) async fn start_workers(&self) {
        let mut config = self.demo.worker_config.clone();
        config.lesson = self.guide.lesson;
        if config.lesson == Some(Lesson::WakeUpsLost) {
            config.settings.fallback = SHORT_TIMER;
        }
        let mut workers = self.demo.stop_workers().await;
        *workers = Some(Workers::start(&config, false));
    }

    pub(super) async fn actor(&self, name: &str) -> Result<Actor, DemoError> {
        Actor::connect(self.demo, Who::Worker(name.to_owned())).await
    }

    pub(super) async fn producer(&self) -> Result<Actor, DemoError> {
        Actor::connect(self.demo, Who::Producer).await
    }

    /// Records a step with its statements. The server is local, so it shares our clock.
    pub(super) fn record(
        &mut self,
        who: &Who,
        step: Step,
        statements: &[&str],
        stage: Option<SessionStage>,
    ) {
        // A step's SQL is found by its time, which must be unique in a recording's microseconds.
        let at = Utc::now().max(self.acted + Duration::from_micros(1)).trunc_subsecs(6);
        self.acted = at;
        self.guide.since.get_or_insert(at);
        let action = LessonAction { at, who: who.clone(), sql: sql::for_psql(statements), stage };
        self.guide.script.actions.push(action);
        self.demo.emit(Message::Guide(self.guide.clone()));
        let moments = vec![TimedStep { at, step }];
        let moments = Moments {
            queue: self.guide.lesson.map_or("jobs", Lesson::queue).to_owned(),
            who: who.clone(),
            moments,
        };
        self.demo.emit(Message::Moments(moments.clone()));
        self.steps.push(moments);
    }

    /// Records a step, and runs its statements one by one, as psql does.
    pub(super) async fn run(
        &mut self,
        actor: &Actor,
        step: Step,
        statements: &[&str],
        stage: Option<SessionStage>,
    ) -> Result<(), DemoError> {
        self.record(&actor.who, step, statements, stage);
        for statement in statements {
            actor.session.batch(statement, DEADLINE).await?;
        }
        Ok(())
    }

    pub(super) async fn commit_job(&mut self, producer: &Actor) -> Result<(), DemoError> {
        let statements = [sql::BEGIN, sql::ADD_JOB, sql::NOTIFY, sql::COMMIT];
        self.run(producer, Step::Committed { jobs: 1, wakeups: 1 }, &statements, None).await
    }

    /// Sums `number` over the steps since the last action, per worker. Omits workers whose sum is 0.
    pub(super) fn count(&self, number: impl Fn(&Step) -> u64) -> BTreeMap<&Who, u64> {
        let mut counts = BTreeMap::new();
        let since = self.acted - CLOCK_ERROR;
        for moments in self.steps.iter().filter(|m| m.who != Who::Producer) {
            let recent = moments
                .moments
                .iter()
                .filter(|m| m.at >= since && self.until.is_none_or(|until| m.at <= until));
            let n: u64 = recent.map(|m| number(&m.step)).sum();
            if n > 0 {
                *counts.entry(&moments.who).or_default() += n;
            }
        }
        counts
    }

    pub(super) fn heard(&self) -> BTreeMap<&Who, u64> {
        self.count(|step| if let Step::Heard(n) = step { *n } else { 0 })
    }

    pub(super) fn done(&self) -> u64 {
        self.count(|step| if let Step::Finished { jobs, .. } = step { *jobs } else { 0 }).values().sum()
    }

    pub(super) async fn wait_until(&mut self, is_true: impl Fn(&Self) -> bool) -> Result<bool, DemoError> {
        let began = Instant::now();
        while began.elapsed() < self.demo.worker_config.options.lesson_patience {
            let new = self.reader.read(&self.session).await?;
            self.steps.extend(new.into_iter().filter(|m| m.queue == "jobs"));
            if is_true(self) {
                return Ok(true);
            }
            sleep(Duration::from_millis(100)).await;
        }
        Ok(false)
    }

    /// Records the outcome of the next open expectation.
    pub(super) fn tick(&mut self, is_true: bool) {
        self.tick_at(is_true, Utc::now());
    }

    /// Like the lesson's steps, it counts from the first action.
    fn tick_at(&mut self, is_true: bool, at: DateTime<Utc>) {
        let seconds = (at - self.guide.since.unwrap_or(at)).as_seconds_f64().max(0.0);
        if let Some(next) = self.guide.expected.iter_mut().find(|e| e.outcome.is_none()) {
            next.outcome = Some((is_true, seconds));
        }
        self.demo.emit(Message::Guide(self.guide.clone()));
    }

    pub(super) async fn expect(&mut self, is_true: impl Fn(&Self) -> bool) -> Result<(), DemoError> {
        let outcome = self.wait_until(&is_true).await?;
        let at = if outcome { self.true_since(is_true) } else { Utc::now() };
        self.tick_at(outcome, at);
        Ok(())
    }

    /// The time of the step that made it true. Its report arrived later.
    fn true_since(&mut self, is_true: impl Fn(&Self) -> bool) -> DateTime<Utc> {
        let moments = self.steps.iter().flat_map(|steps| &steps.moments);
        let mut times: Vec<DateTime<Utc>> = moments.map(|moment| moment.at.max(self.acted)).collect();
        times.sort();
        let first = times.partition_point(|at| {
            self.until = Some(*at);
            !is_true(self)
        });
        self.until = None;
        times.get(first).copied().unwrap_or_else(Utc::now)
    }

    /// Expects that no worker hears a wake-up for a while.
    pub(super) async fn expect_silence(&mut self) -> Result<(), DemoError> {
        let began = Instant::now();
        self.wait_until(|s| !s.heard().is_empty() || began.elapsed() > QUIET).await?;
        let outcome = self.heard().is_empty();
        self.tick(outcome);
        Ok(())
    }
}
