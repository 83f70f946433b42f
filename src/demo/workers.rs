//! The demo's workers: two steady ones, a slow one, and one that can be crashed while it runs jobs.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::deploy::Deploy;
use super::producers::{Producer, is_topic};
use super::{DemoError, DemoOptions};
use crate::config;
use crate::model::{LOST_LISTEN, Lesson, Listen, Message, MessageSink, Note};
use crate::postgres::{Conninfo, ListenConfig, ListenState, Listener, Purpose, Session};
use crate::queue::profile::Profile;
use crate::queue::{self, Job, Leased};
use crate::text::counted;
use crate::worker::{self, Handler, HandlerError, Setup, Stop};

/// Before it crashes, a worker waits up to this long for a job, so that it crashes while holding leases.
const LAST_JOBS_WITHIN: Duration = Duration::from_secs(3);
/// How long the server may take to notice that a worker has crashed.
const GONE_WITHIN: Duration = Duration::from_secs(15);
/// How long to wait for a new publisher to publish. It has to connect first, which is slow on a busy machine.
const PUBLISHES_WITHIN: Duration = Duration::from_secs(15);
const SHORT_LEASE: Duration = Duration::from_secs(18);
/// Messages to add per round while waiting for the crashing publisher to claim some.
const MESSAGES: usize = 6;
/// Pause before a worker that stopped or crashed is replaced.
const RESTART_AFTER: Duration = Duration::from_secs(4);
/// Time that workers get to stop, on top of their grace time.
const BEYOND_GRACE: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub(super) struct WorkerConfig {
    pub conninfo: Conninfo,
    pub profiles: [Profile; 2],
    pub settings: config::WorkerSettings,
    pub options: DemoOptions,
    /// The runtime that workers are spawned on, regardless of the caller's runtime.
    pub runtime: Handle,
    /// Backend pid of the LISTEN session of [`SECOND`].
    pub second_listener: Arc<AtomicI32>,
    pub deploy: Deploy,
    pub lesson: Option<Lesson>,
}

impl WorkerConfig {
    /// The lease of a worker that may crash, while it runs. Only a crash of this worker alone leaves its jobs for longer.
    pub(super) fn short_lease(&self) -> Duration {
        self.options.doomed_lease.min(SHORT_LEASE)
    }

    /// Where a lesson brings its own workers for the jobs, these serve only the outbox.
    fn served(&self) -> &[Profile] {
        if self.lesson.is_none_or(Lesson::has_workers) { &self.profiles } else { &self.profiles[1..] }
    }

    fn setup(&self, name: &str) -> Setup {
        Setup {
            name: name.to_owned(),
            conninfo: self.conninfo.clone(),
            profiles: self.served().to_vec(),
            settings: self.settings,
            until_empty: false,
        }
    }

    /// A sink that only reports a lost LISTEN session, as a note. Other events would seem to be the embedded worker's.
    fn worker_sink(&self, name: &str) -> Arc<dyn MessageSink> {
        let (name, config) = (name.to_owned(), self.clone());
        Arc::new(move |event: Message| match event {
            Message::Listen(Listen::Down { loss, .. }) => {
                config.warn(format!("{name} {LOST_LISTEN}: {loss}"))
            }
            Message::Listen(Listen::Up { pid, .. }) if name == SECOND => {
                config.second_listener.store(pid, Ordering::Relaxed);
            }
            _ => {}
        })
    }

    /// In a lesson, a worker listens before its first scan, and waits for a slow server. Otherwise it could miss the
    /// wake-up that the lesson is about. `None` outside of lessons, where a worker opens its own listener.
    async fn lesson_listener(&self, name: &str) -> Option<Arc<Listener>> {
        self.lesson?;
        let channels: Vec<String> =
            self.served().iter().filter_map(|profile| profile.channel.clone()).collect();
        let mut config = ListenConfig::of_valid(self.conninfo.clone(), &channels);
        config.deadline = config.deadline.max(self.options.lesson_patience);
        let listener = Listener::start(config, self.worker_sink(name));
        let _ = listener.state().wait_for(|state| matches!(state, ListenState::Up { .. })).await;
        Some(Arc::new(listener))
    }

    /// Asks the tables what a crashed worker holds, and makes its jobs stay. Its handler doesn't know of claims and results on their way.
    async fn leases_left_by(&self, name: &str) -> Option<Leased> {
        let read = async {
            let session = Session::connect(&self.conninfo, Purpose::Command).await.ok()?;
            loop {
                if let Some(leased) = queue::leases_left_by(&session, name).await.ok()? {
                    queue::extend_leases(&session, name, self.options.doomed_lease - self.short_lease())
                        .await
                        .ok()?;
                    return Some(leased);
                }
                sleep(Duration::from_millis(20)).await;
            }
        };
        timeout(GONE_WITHIN, read).await.ok()?
    }

    fn warn(&self, text: String) {
        if let Some(sink) = &self.options.sink {
            sink.emit(Message::Note(Note { warn: true, text }));
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Crash {
    pub name: String,
    /// `None` if the server couldn't say.
    pub held: Option<Leased>,
}

impl Crash {
    pub(super) fn describe(&self) -> String {
        let running = match self.held {
            None => return format!("{} crashed", self.name),
            Some(Leased { jobs: 0, messages: 0 }) => {
                return format!("{} crashed while it was idle", self.name);
            }
            Some(Leased { jobs, messages: 0 }) => counted(jobs, "job"),
            Some(Leased { jobs: 0, messages }) => counted(messages, "message"),
            Some(Leased { jobs, messages }) => {
                format!("{} and {}", counted(jobs, "job"), counted(messages, "message"))
            }
        };
        format!("{} crashed while running {running}", self.name)
    }
}

/// Name of the only worker that can be stopped individually.
pub(super) const FIRST: &str = "steady-1";
/// Name of the worker whose LISTEN session can be frozen.
pub(super) const SECOND: &str = "steady-2";
const SLOW: &str = "slow-1";
/// The workers with which the demo begins.
pub(super) const AT_START: [&str; 4] = [FIRST, SECOND, SLOW, "doomed-1"];

/// The running workers. Dropping this crashes them all: no job is finished or given back.
pub(super) struct Workers {
    config: WorkerConfig,
    stop: Stop,
    tasks: JoinSet<()>,
    first: (Stop, JoinSet<Option<u64>>),
    crash: mpsc::Sender<oneshot::Sender<Crash>>,
}

impl Workers {
    /// Starts the steady workers and, with `crashes`, the one that can be crashed.
    pub(super) fn start(config: &WorkerConfig, crashes: bool) -> Self {
        let (stop, stopped) = Stop::new();
        let mut tasks = JoinSet::new();
        for (name, pace) in [(SECOND, 100), (SLOW, 400)] {
            let run = keep_running(config.clone(), name, pace, Duration::ZERO, stopped.clone());
            tasks.spawn_on(async { _ = run.await }, &config.runtime);
        }
        let (crash, requests) = mpsc::channel(1);
        if crashes {
            tasks.spawn_on(keep_crashing(config.clone(), requests, stopped), &config.runtime);
        }
        let first = start_first(config, Duration::ZERO);
        Self { config: config.clone(), stop, tasks, first, crash }
    }

    /// Stops the first worker, which comes back after a while. Returns how many jobs it gave back, or `None` if it wasn't
    /// running.
    pub(super) async fn stop_first(&mut self) -> Option<u64> {
        let (stop, task) = &mut self.first;
        stop.stop();
        let given_back = task.join_next().await.and_then(Result::ok).flatten();
        self.first = start_first(&self.config, RESTART_AFTER);
        given_back
    }

    /// Crashes a worker while it runs jobs. `None` if there is none to crash.
    pub(super) async fn crash_one(&self) -> Option<Crash> {
        let (reply, answer) = oneshot::channel();
        self.crash.send(reply).await.ok()?;
        answer.await.ok()
    }

    /// Stops all workers gracefully: they finish their jobs or give them back.
    pub(super) async fn stop(mut self) {
        self.stop.stop();
        self.first.0.stop();
        let all = async {
            while self.tasks.join_next().await.is_some() {}
            self.first.1.join_next().await
        };
        let _ = timeout(self.config.settings.grace + BEYOND_GRACE, all).await;
    }
}

fn start_first(config: &WorkerConfig, pause: Duration) -> (Stop, JoinSet<Option<u64>>) {
    let (stop, stopped) = Stop::new();
    let mut task = JoinSet::new();
    task.spawn_on(keep_running(config.clone(), FIRST, 100, pause, stopped), &config.runtime);
    (stop, task)
}

/// Runs a worker after `pause`, and retries if it fails to start. Returns how many jobs it gave back when stopped, or
/// `None` if it was stopped during a pause.
async fn keep_running(
    config: WorkerConfig,
    name: &'static str,
    pace: u32,
    mut pause: Duration,
    mut stopped: watch::Receiver<bool>,
) -> Option<u64> {
    loop {
        let ready = async {
            sleep(pause).await;
            config.lesson_listener(name).await
        };
        let listener = tokio::select! {
            listener = ready => listener,
            _ = stopped.wait_for(|stop| *stop) => return None,
        };
        let handler = config.deploy.handler(pace);
        let run = worker::run_with_messages(
            config.setup(name),
            handler,
            listener,
            config.worker_sink(name),
            stopped.clone(),
        );
        match run.await {
            Ok(summary) => return Some(summary.given_back),
            Err(error) => config.warn(format!("{name} could not start: {error}")),
        }
        pause = RESTART_AFTER;
    }
}

/// Runs one worker after another. Each crashes after a while, or on request.
async fn keep_crashing(
    config: WorkerConfig,
    mut requests: mpsc::Receiver<oneshot::Sender<Crash>>,
    mut stopped: watch::Receiver<bool>,
) {
    for number in 1_u64.. {
        let name = format!("doomed-{number}");
        let handler = Arc::new(CrashHandler { deploy: config.deploy.clone(), ..CrashHandler::default() });
        let mut setup = config.setup(&name);
        setup.settings.lease = config.short_lease();
        // Run the worker in its own task: aborting the task simulates kill -9.
        let mut task = JoinSet::new();
        task.spawn(worker::run_with_messages(
            setup,
            handler.clone(),
            None,
            config.worker_sink(&name),
            stopped.clone(),
        ));
        let mut request = None;
        tokio::select! {
            reply = requests.recv() => match reply {
                Some(reply) => request = Some(reply),
                None => return,
            },
            () = sleep(config.options.doomed_life) => {}
            ended = task.join_next() => {
                if *stopped.borrow() || stopped.has_changed().is_err() {
                    return;
                }
                if let Some(Ok(Err(error))) = ended {
                    config.warn(format!("{name} could not start: {error}"));
                }
                sleep(RESTART_AFTER).await;
                continue;
            }
        }
        handler.catch_a_job().await;
        task.shutdown().await;
        let crash = Crash { held: config.leases_left_by(&name).await, name };
        match request {
            // whoever asked for the crash reports it
            Some(reply) => drop(reply.send(crash)),
            None => config.warn(crash.describe()),
        }
        tokio::select! {
            () = sleep(RESTART_AFTER) => {}
            _ = stopped.changed() => return,
        }
    }
}

/// Runs an outbox worker that crashes after publishing messages, but before marking any as SENT. Keeps adding messages
/// until this worker gets some, because other workers may claim them first. Returns how many it published.
pub(super) async fn crash_publisher(
    config: &WorkerConfig,
    name: &str,
    producer: &Producer,
) -> Result<usize, DemoError> {
    let handler = Arc::<CrashHandler>::default();
    handler.is_crashing.store(true, Ordering::Relaxed);
    let published = || handler.finished.load(Ordering::Relaxed);
    let mut setup = config.setup(name);
    setup.profiles = config.profiles[1..].to_vec();
    setup.settings.lease = config.short_lease();
    setup.settings.eager = true;
    let (_stop, stopped) = Stop::new();
    let mut task = JoinSet::new();
    task.spawn(worker::run_with_messages(setup, handler.clone(), None, config.worker_sink(name), stopped));
    let end = Instant::now() + PUBLISHES_WITHIN;
    while published() == 0 && Instant::now() < end {
        producer.add_messages(MESSAGES).await?;
        let full = async {
            while published() < config.settings.concurrency {
                sleep(Duration::from_millis(20)).await;
            }
        };
        let _ = timeout(Duration::from_millis(500), full).await;
    }
    let jobs = published();
    task.shutdown().await;
    if jobs == 0 { Err(DemoError::NoWorker) } else { Ok(jobs) }
}

/// Simulates work. Once `is_crashing` is set, `handle` does the work but never returns.
#[derive(Debug, Default)]
struct CrashHandler {
    deploy: Deploy,
    is_crashing: AtomicBool,
    /// Each running job holds a clone, so the reference count shows whether one runs. Messages don't.
    running: Arc<()>,
    /// Jobs whose work is done, but not recorded in the queue.
    finished: AtomicUsize,
}

impl CrashHandler {
    /// Waits briefly for a job to be running, and keeps it from finishing.
    async fn catch_a_job(&self) {
        let runs = async {
            while Arc::strong_count(&self.running) == 1 {
                sleep(Duration::from_millis(5)).await;
            }
        };
        let _ = timeout(LAST_JOBS_WITHIN, runs).await;
        self.is_crashing.store(true, Ordering::Relaxed);
    }
}

impl Handler for Arc<CrashHandler> {
    async fn handle(&self, job: Job) -> Result<(), HandlerError> {
        let _running = (!is_topic(&job.job_type)).then(|| self.running.clone());
        let outcome = self.deploy.handler(100).handle(job).await;
        if self.is_crashing.load(Ordering::Relaxed) {
            self.finished.fetch_add(1, Ordering::Relaxed);
            std::future::pending::<()>().await;
        }
        outcome
    }

    fn is_practice(&self) -> bool {
        true
    }
}
