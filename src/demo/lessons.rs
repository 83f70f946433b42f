//! Lessons: each pauses the producers, does one thing, and checks what the workers report about it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use tokio::time::sleep;

use super::workers::Workers;
use super::{Demo, DemoError};
use crate::model::{Event, Expected, Guide, Lesson, Moments, ScanReason, Step, TimedStep, Who};
use crate::postgres::{Purpose, Session};
use crate::queue::{self, StepReader};

/// Number of workers in a lesson. The crashing worker doesn't take part.
const WORKERS: usize = 3;
/// How long to wait before concluding that something won't happen. Worker reports take half a second to arrive.
const QUIET: Duration = Duration::from_secs(2);
/// The workers' fallback interval in the lesson about lost wake-ups.
const SHORT_TIMER: Duration = Duration::from_secs(6);
/// Notifications of 8 kB each, so that the notification queue visibly grows.
const BALLAST: i64 = 100;
const BURST: u64 = 1000;
/// Tolerance for a busy worker's estimate of the server's clock.
const CLOCK_ERROR: Duration = Duration::from_millis(100);

fn expected(lesson: Lesson) -> &'static [&'static str] {
    match lesson {
        Lesson::AtCommit => &[
            "before the COMMIT, no worker hears anything",
            "at the COMMIT, all workers hear the wake-up",
            "one of them does the job",
            "after a ROLLBACK, nobody ever hears anything",
        ],
        Lesson::Folding => &["each worker hears 1 wake-up, not 1,000", "all 1,000 jobs are done"],
        Lesson::Broadcast => &[
            "all workers hear the wake-up",
            "one of them claims the job",
            "the others find nothing, which is normal",
        ],
        Lesson::NobodyListens => &[
            "a starting worker looks into the table first, and finds the job",
            "the job is done",
            "no worker ever hears the old wake-up",
        ],
        Lesson::ListenerInTransaction => &[
            "the workers hear each wake-up immediately",
            "the session in its transaction hears nothing",
            "the server has to keep all notifications for it",
            "at its COMMIT, it hears all 3 wake-ups together",
            "the server's notification queue is empty again",
        ],
        Lesson::WakeUpsLost => &[
            "no worker hears anything, and the jobs wait",
            "a worker's timer goes off after at most 6 s, and it finds the jobs",
            "all 3 jobs are done: late, but not lost",
        ],
    }
}

struct Stage<'a> {
    demo: &'a Demo,
    /// Workers report their steps as long as this session is open.
    session: Session,
    reader: StepReader,
    steps: Vec<Moments>,
    guide: Guide,
    /// Time of the lesson's last action. Worker steps before that time are ignored.
    acted: DateTime<Utc>,
    /// Later steps are ignored, too, while a tick looks for its time.
    until: Option<DateTime<Utc>>,
}

impl Demo {
    /// Runs a lesson. The producers stay paused until [`Demo::end_lesson`], so that people can look at what happened.
    /// Returns the outcome, and every step of producers and workers.
    pub async fn teach(&self, lesson: Lesson) -> Result<(Guide, Vec<Moments>), DemoError> {
        let expected =
            expected(lesson).iter().map(|text| Expected { text: (*text).to_owned(), outcome: None });
        let mut guide = Guide {
            title: lesson.title().to_owned(),
            expected: expected.collect(),
            lesson: Some(lesson),
            advice: lesson.advice().to_owned(),
            ..Guide::default()
        };
        self.emit(Event::Guide(guide.clone()));
        let outcome = self.run_lesson(guide.clone(), lesson).await;
        if let Err(error) = &outcome {
            guide.expected.clear();
            guide.advice = format!("The lesson failed: {error}");
            self.emit(Event::Guide(guide));
        }
        outcome
    }

    async fn run_lesson(&self, guide: Guide, lesson: Lesson) -> Result<(Guide, Vec<Moments>), DemoError> {
        let mut in_lesson = self.in_lesson.lock().await;
        *in_lesson = true;
        self.controls.set_paused(true);
        drop(self.stop_workers().await);
        // Only the lesson's own jobs should be due.
        let session = self.session(Purpose::Command).await?;
        queue::release_all_jobs(&session).await?;
        queue::postpone_jobs(&session, false).await?;
        queue::watch_workers(&session).await?;
        let reader = StepReader::default();
        let mut stage =
            Stage { demo: self, session, reader, steps: Vec::new(), guide, acted: Utc::now(), until: None };
        if lesson != Lesson::NobodyListens {
            stage.start_workers(lesson).await;
            let is_idle = |step: &Step| u64::from(*step == Step::FoundNothing);
            stage.wait_until(|s| s.count(is_idle).len() >= WORKERS).await?;
        }
        stage.steps.clear();
        match lesson {
            Lesson::AtCommit => stage.at_commit().await?,
            Lesson::Folding => stage.folding().await?,
            Lesson::Broadcast => stage.broadcast().await?,
            Lesson::NobodyListens => stage.nobody_listens().await?,
            Lesson::ListenerInTransaction => stage.listener_in_transaction().await?,
            Lesson::WakeUpsLost => stage.wake_ups_lost().await?,
        }
        stage.guide.until = Some(Utc::now());
        self.emit(Event::Guide(stage.guide.clone()));
        Ok((stage.guide, stage.steps))
    }

    /// Leaves a finished lesson: resumes the producers and restarts all workers. Does nothing while a lesson runs.
    pub async fn end_lesson(&self) -> Result<bool, DemoError> {
        let Ok(mut in_lesson) = self.in_lesson.try_lock() else { return Ok(false) };
        if !*in_lesson {
            return Ok(false);
        }
        self.controls.set_paused(false);
        let mut workers = self.stop_workers().await;
        *workers = Some(Workers::start(&self.worker_config, true));
        queue::postpone_jobs(&self.session(Purpose::Command).await?, true).await?;
        *in_lesson = false;
        Ok(true)
    }

    pub(super) fn emit(&self, event: Event) {
        if let Some(sink) = &self.worker_config.options.sink {
            sink.emit(event);
        }
    }
}

impl Stage<'_> {
    async fn start_workers(&self, lesson: Lesson) {
        let mut config = self.demo.worker_config.clone();
        config.is_for_lesson = true;
        if lesson == Lesson::WakeUpsLost {
            config.settings.fallback = SHORT_TIMER;
        }
        let mut workers = self.demo.stop_workers().await;
        *workers = Some(Workers::start(&config, false));
    }

    /// Records an action that the lesson is about to take. The server is local, so it shares our clock.
    fn act(&mut self, who: Who, step: Step) {
        self.acted = Utc::now();
        if self.guide.since.is_none() {
            self.guide.since = Some(self.acted);
            self.demo.emit(Event::Guide(self.guide.clone()));
        }
        let moments = vec![TimedStep { at: self.acted, step }];
        let moments = Moments { queue: "jobs".to_owned(), who, moments };
        self.demo.emit(Event::Moments(moments.clone()));
        self.steps.push(moments);
    }

    fn did(&mut self, text: &str) {
        self.act(Who::Producer, Step::Did(text.to_owned()));
    }

    fn commits(&mut self, jobs: u64, wakeups: u64) {
        self.act(Who::Producer, Step::Committed { jobs, wakeups });
    }

    /// Sums `number` over the steps since the last action, per worker. Omits workers whose sum is 0.
    fn count(&self, number: impl Fn(&Step) -> u64) -> BTreeMap<&Who, u64> {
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

    fn heard(&self) -> BTreeMap<&Who, u64> {
        self.count(|step| if let Step::Heard(n) = step { *n } else { 0 })
    }

    fn done(&self) -> u64 {
        self.count(|step| if let Step::Finished { jobs, .. } = step { *jobs } else { 0 }).values().sum()
    }

    async fn wait_until(&mut self, is_true: impl Fn(&Self) -> bool) -> Result<bool, DemoError> {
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
    fn tick(&mut self, is_true: bool) {
        self.tick_at(is_true, Utc::now());
    }

    /// Like the lesson's steps, it counts from the first action.
    fn tick_at(&mut self, is_true: bool, at: DateTime<Utc>) {
        let seconds = (at - self.guide.since.unwrap_or(at)).as_seconds_f64().max(0.0);
        if let Some(next) = self.guide.expected.iter_mut().find(|e| e.outcome.is_none()) {
            next.outcome = Some((is_true, seconds));
        }
        self.demo.emit(Event::Guide(self.guide.clone()));
    }

    async fn expect(&mut self, is_true: impl Fn(&Self) -> bool) -> Result<(), DemoError> {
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
    async fn expect_silence(&mut self) -> Result<(), DemoError> {
        let began = Instant::now();
        self.wait_until(|s| !s.heard().is_empty() || began.elapsed() > QUIET).await?;
        let outcome = self.heard().is_empty();
        self.tick(outcome);
        Ok(())
    }

    async fn at_commit(&mut self) -> Result<(), DemoError> {
        let session = self.demo.session(Purpose::Command).await?;
        self.did("BEGIN, adds a job, NOTIFY … and doesn't commit yet");
        queue::begin_with_job(&session, PAYLOAD, Duration::ZERO).await?;
        self.expect_silence().await?;
        self.commits(1, 1);
        session.batch("commit", crate::postgres::DEADLINE).await?;
        self.expect(|s| s.heard().len() >= WORKERS).await?;
        self.expect(|s| s.done() == 1).await?;
        self.did("BEGIN, adds a job, NOTIFY, ROLLBACK");
        queue::begin_with_job(&session, PAYLOAD, Duration::ZERO).await?;
        session.batch("rollback", crate::postgres::DEADLINE).await?;
        self.expect_silence().await
    }

    async fn folding(&mut self) -> Result<(), DemoError> {
        let producer = self.demo.producer().await?;
        self.commits(BURST, BURST);
        producer.add_burst(false).await?;
        self.expect(|s| s.heard().len() >= WORKERS && s.heard().values().all(|n| *n == 1)).await?;
        self.expect(|s| s.done() == BURST).await
    }

    async fn broadcast(&mut self) -> Result<(), DemoError> {
        let producer = self.demo.producer().await?;
        self.commits(1, 1);
        producer.add_visible_jobs(1, false).await?;
        self.expect(|s| s.heard().len() >= WORKERS).await?;
        self.expect(|s| s.count(|step| u64::from(matches!(step, Step::Claimed { .. }))).len() == 1).await?;
        self.expect(|s| s.count(|step| u64::from(*step == Step::FoundNothing)).len() >= WORKERS - 1)
            .await?;
        self.wait_until(|s| s.done() == 1).await.map(drop)
    }

    async fn nobody_listens(&mut self) -> Result<(), DemoError> {
        let producer = self.demo.producer().await?;
        let crew = Who::Worker("workers".to_owned());
        self.act(crew.clone(), Step::Did("are stopped, so nobody listens".to_owned()));
        self.commits(1, 1);
        producer.add_visible_jobs(1, false).await?;
        sleep(QUIET).await;
        self.act(crew, Step::Did("are started".to_owned()));
        self.start_workers(Lesson::NobodyListens).await;
        let is_found = |step: &Step| matches!(step, Step::Claimed { reason: ScanReason::Startup, .. });
        self.expect(|s| !s.count(|step| u64::from(is_found(step))).is_empty()).await?;
        self.expect(|s| s.done() == 1).await?;
        self.expect_silence().await
    }

    async fn listener_in_transaction(&mut self) -> Result<(), DemoError> {
        let channel = self.demo.worker_config.profiles[0].channel.clone().unwrap_or_default();
        let producer = self.demo.producer().await?;
        let listener = Who::Worker(Lesson::SESSION.to_owned());
        self.act(listener.clone(), Step::Did("LISTEN, BEGIN … and stays in its transaction".to_owned()));
        let session = Session::connect(self.demo.conninfo(), Purpose::Listen).await?;
        queue::listen_in_transaction(&session, &channel).await?;
        let heard = || session.count_wakeups(&channel);
        queue::fill_queue(&self.session, BALLAST).await?;
        let began = self.acted;
        for _ in 0..3 {
            self.commits(1, 1);
            producer.add_visible_jobs(1, false).await?;
            sleep(Duration::from_millis(400)).await;
        }
        self.acted = began;
        self.expect(|s| s.heard().len() >= WORKERS && s.heard().values().all(|n| *n == 3)).await?;
        self.wait_until(|s| s.done() == 3).await?;
        self.tick(heard() == 0);
        let pages = queue::notification_pages(&self.session).await?;
        // The first and last page may be shared with other notifications.
        self.tick(pages >= BALLAST - 2);
        self.act(listener.clone(), Step::Did("COMMIT".to_owned()));
        session.batch("commit", crate::postgres::DEADLINE).await?;
        self.expect(|_| heard() == 3).await?;
        self.act(listener, Step::Did(format!("hears {} wake-ups together", heard())));
        let pages = queue::notification_pages(&self.session).await?;
        self.tick(pages <= 1);
        Ok(())
    }

    async fn wake_ups_lost(&mut self) -> Result<(), DemoError> {
        let producer = self.demo.producer().await?;
        self.commits(3, 0);
        producer.add_visible_jobs(3, true).await?;
        self.expect_silence().await?;
        let is_found = |step: &Step| matches!(step, Step::Claimed { reason: ScanReason::Fallback, .. });
        self.expect(|s| !s.count(|step| u64::from(is_found(step))).is_empty()).await?;
        self.expect(|s| s.done() == 3).await
    }
}

/// Payload of a job that runs long enough to be seen on the screen.
const PAYLOAD: &str = r#"{"ms": 300}"#;
