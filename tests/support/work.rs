//! Shared by the worker's tests: a migrated database, a worker with short timings, and closures as handlers.

#![allow(dead_code, clippy::unwrap_used, clippy::expect_used, missing_docs)]

use std::future::Future;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use pgwake::config;
use pgwake::demo::Server;
use pgwake::model::{Message, MessageSink, WorkerEvent};
use pgwake::postgres::{Conninfo, ListenConfig, ListenState, Listener, Options};
use pgwake::queue::Job;
use pgwake::queue::profile::{Profile, builtin};
use pgwake::worker::{self, AnyHandler, Handler, HandlerError, Setup, Stop, Summary, WorkerError};
use tokio::task::JoinHandle;
use tokio_postgres::Client;

use crate::support::queue::migrated;
use crate::support::{DEADLINE, Db, database_on, wait_until};

/// A lease whose renewal a test can wait for. It's renewed after 5 s, and the renewal may be 7.5 s late.
pub const SHORT_LEASE: Duration = Duration::from_secs(15);

/// Worker settings with short timings. The fallback interval is long, so that no test sees that scan by accident.
/// The grace time is long, so that a stopping worker waits for a slow server. [`Running::stop_at_once`] ends it.
pub fn settings() -> config::WorkerSettings {
    config::WorkerSettings {
        fallback: Duration::from_secs(120),
        debounce: Duration::from_millis(40),
        budget: None,
        grace: DEADLINE,
        heartbeat: Duration::from_millis(50),
        backoff: Duration::from_millis(20),
        backoff_max: Duration::from_millis(80),
        ..config::WorkerSettings::default()
    }
}

pub fn profile(name: &str) -> Profile {
    builtin(name).unwrap().unwrap()
}

/// A database with the queues in it.
pub struct Bench {
    pub db: Db,
    pub sql: Client,
    pub conninfo: Conninfo,
}

impl Bench {
    pub async fn new() -> Self {
        Self::over(migrated().await).await
    }

    /// The server must be [`premigrated`](super::support::premigrated).
    pub async fn on(server: &Server) -> Self {
        Self::over(database_on(server).await).await
    }

    async fn over(db: Db) -> Self {
        let given = Options { conninfo: Some(db.conninfo().to_owned()), ..Options::default() };
        let conninfo = Conninfo::resolve(&given, &|_| None).unwrap();
        Self { sql: db.connect().await, db, conninfo }
    }

    pub async fn run(&self, sql: &str) {
        self.sql.batch_execute(sql).await.unwrap();
    }

    pub async fn number(&self, sql: &str) -> i64 {
        self.sql.query_one(&format!("select ({sql})::bigint"), &[]).await.unwrap().get(0)
    }

    pub async fn text(&self, sql: &str) -> String {
        self.sql.query_one(&format!("select ({sql})::text"), &[]).await.unwrap().get(0)
    }

    pub async fn until(&self, n: i64, what: &str, sql: &str) {
        wait_until(what, DEADLINE, async || (self.number(sql).await == n).then_some(())).await;
    }

    pub async fn until_done(&self, n: i64) {
        self.until(n, "jobs done", "select count(*) from pgwake.jobs where status = 'done'").await;
    }

    /// Adds `n` jobs and sends their wake-up, in one commit.
    pub async fn enqueue(&self, n: usize) {
        self.run(&format!(
            "select count(*) from pgwake.enqueue_many(array_fill('t'::text, array[{n}]), array_fill('{{}}'::jsonb, array[{n}]))"
        ))
        .await;
    }

    /// Adds `n` jobs without a wake-up.
    pub async fn insert(&self, n: usize) {
        self.run(&format!("insert into pgwake.jobs (job_type) select 't' from generate_series(1, {n})"))
            .await;
    }

    /// A counter that the workers on the queue `jobs` report in `pgwake.workers`, summed over all of them.
    pub async fn counter(&self, name: &str) -> i64 {
        self.counter_of("jobs", name).await
    }

    pub async fn counter_of(&self, queue: &str, name: &str) -> i64 {
        self.number(&format!(
            "select coalesce((select sum({name}) from pgwake.workers where ledger = '{queue}'), 0)"
        ))
        .await
    }

    pub async fn until_counter(&self, name: &str, n: i64) {
        wait_until(name, DEADLINE, async || (self.counter(name).await == n).then_some(())).await;
    }

    /// The pids of this database's sessions with this purpose. A LISTEN session counts once it has verified LISTEN.
    pub async fn pids(&self, purpose: &str) -> Vec<i32> {
        let proven = if purpose == "listen" {
            "and state = 'idle' and query like 'select %pg_listening_channels%'"
        } else {
            ""
        };
        let rows = self
            .sql
            .query(
                &format!(
                    "select pid from pg_stat_activity where datname = current_database() \
                     and application_name ~ '/{purpose}( |$)' {proven}"
                ),
                &[],
            )
            .await
            .unwrap();
        rows.iter().map(|r| r.get(0)).collect()
    }

    /// Waits until one session listens, and returns its pid.
    pub async fn listener(&self) -> i32 {
        wait_until("one listener", DEADLINE, async || match self.pids("listen").await[..] {
            [pid] => Some(pid),
            _ => None,
        })
        .await
    }

    pub async fn terminate(&self, pid: i32) {
        self.run(&format!("select pg_terminate_backend({pid})")).await;
    }

    pub fn setup(&self, settings: config::WorkerSettings) -> Setup {
        Setup {
            name: "w".to_owned(),
            conninfo: self.conninfo.clone(),
            profiles: vec![profile("jobs")],
            settings,
            until_empty: false,
        }
    }

    /// Starts a worker on the queue `jobs`, and waits until it listens and has scanned the table since.
    pub async fn start<H: AnyHandler + 'static>(
        &self,
        settings: config::WorkerSettings,
        handler: H,
    ) -> Running {
        let running = Running::listening(self.setup(settings), handler).await;
        running.until("the first drain", |e| matches!(e, WorkerEvent::Drained { .. })).await;
        running
    }
}

/// A running worker and the events it has sent.
pub struct Running {
    pub stop: Stop,
    pub events: Arc<Mutex<Vec<Message>>>,
    pub task: JoinHandle<Result<Summary, WorkerError>>,
}

fn sink_into(events: &Arc<Mutex<Vec<Message>>>) -> Arc<dyn MessageSink> {
    let events = events.clone();
    Arc::new(move |event: Message| events.lock().unwrap().push(event))
}

impl Running {
    /// Starts a worker that opens its own listener. On a slow machine, that may come late or reconnect.
    pub fn start<H: AnyHandler + 'static>(setup: Setup, handler: H) -> Self {
        Self::spawn(setup, handler, None, Arc::default())
    }

    /// Starts a worker whose listener is up before the first scan, and doesn't take a slow server for a lost one.
    /// Tests that count wake-ups, reconnects or scan reasons need that.
    pub async fn listening<H: AnyHandler + 'static>(setup: Setup, handler: H) -> Self {
        let channels = setup.profiles.iter().filter_map(|profile| profile.channel.clone()).collect();
        let mut config = ListenConfig::new(setup.conninfo.clone(), channels).unwrap();
        config.deadline = DEADLINE;
        let events = Arc::default();
        let listener = Listener::start(config, sink_into(&events));
        let is_up = async || matches!(*listener.state().borrow(), ListenState::Up { .. }).then_some(());
        wait_until("it listens", DEADLINE, is_up).await;
        Self::spawn(setup, handler, Some(Arc::new(listener)), events)
    }

    fn spawn<H: AnyHandler + 'static>(
        setup: Setup,
        handler: H,
        listener: Option<Arc<Listener>>,
        events: Arc<Mutex<Vec<Message>>>,
    ) -> Self {
        let (stop, ear) = Stop::new();
        let task =
            tokio::spawn(worker::run_with_messages(setup, handler, listener, sink_into(&events), ear));
        Self { stop, events, task }
    }

    pub fn worker_events(&self) -> Vec<WorkerEvent> {
        let events = self.events.lock().unwrap();
        events
            .iter()
            .filter_map(|e| if let Message::Worker(w) = e { Some(w.clone()) } else { None })
            .collect()
    }

    pub fn count(&self, what: impl Fn(&WorkerEvent) -> bool) -> usize {
        self.worker_events().iter().filter(|e| what(e)).count()
    }

    /// How many jobs the worker has claimed.
    pub fn claimed(&self) -> u64 {
        let jobs = |event| if let WorkerEvent::Claim { jobs, .. } = event { jobs } else { 0 };
        self.worker_events().into_iter().map(jobs).sum()
    }

    pub async fn until(&self, what: &str, which: impl Fn(&WorkerEvent) -> bool) -> WorkerEvent {
        wait_until(what, DEADLINE, async || {
            assert!(!self.task.is_finished(), "the worker has ended, waiting for {what}");
            self.worker_events().into_iter().find(|e| which(e))
        })
        .await
    }

    pub async fn stop(self) -> Summary {
        self.stop.stop();
        self.wait_for_exit().await
    }

    /// Stops the worker and ends its grace time. Requests in quick succession count as one, so this keeps asking.
    pub async fn stop_at_once(self) -> Summary {
        wait_until("the worker's exit", DEADLINE, async || {
            self.stop.stop();
            self.task.is_finished().then_some(())
        })
        .await;
        self.wait_for_exit().await
    }

    /// Waits for a worker that was already asked to stop. Asking again would cut its grace period short.
    pub async fn wait_for_exit(self) -> Summary {
        self.task.await.unwrap().unwrap()
    }
}

/// A handler made of a closure.
pub struct Do<F>(pub F);

impl<F, R> Handler for Do<F>
where
    F: Fn(Job) -> R + Send + Sync + 'static,
    R: Future<Output = Result<(), HandlerError>> + Send,
{
    async fn handle(&self, job: Job) -> Result<(), HandlerError> {
        (self.0)(job).await
    }
}

/// A log of handler runs, with one entry per run.
#[derive(Clone, Default)]
pub struct Effects(Arc<Mutex<Vec<String>>>);

impl Effects {
    pub fn add(&self, what: impl Into<String>) {
        self.0.lock().unwrap().push(what.into());
    }

    pub fn all(&self) -> Vec<String> {
        let mut all = self.0.lock().unwrap().clone();
        all.sort();
        all
    }

    pub fn len(&self) -> usize {
        self.0.lock().unwrap().len()
    }

    /// A handler that records the job's id and succeeds.
    pub fn handler(&self) -> impl Handler {
        let effects = self.clone();
        Do(move |job: Job| {
            effects.add(job.id);
            std::future::ready(Ok(()))
        })
    }

    /// Checks that each job from 1 to `n` ran exactly once.
    pub fn assert_each_once(&self, n: usize) {
        let mut ids: Vec<usize> = self.0.lock().unwrap().iter().map(|id| id.parse().unwrap()).collect();
        ids.sort_unstable();
        assert_eq!(ids, (1..=n).collect::<Vec<_>>());
    }
}

/// The CPU time that this thread has used so far. A test's runtime has one thread, so this includes the worker.
pub fn busy() -> Duration {
    rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime).try_into().unwrap()
}

/// A handler that finishes jobs with ids up to `quick` immediately. Later jobs wait for a permit from `gate`.
pub fn gated(effects: &Effects, quick: i64, gate: &Arc<tokio::sync::Semaphore>) -> impl Handler + use<> {
    let (effects, gate) = (effects.clone(), gate.clone());
    Do(move |job: Job| {
        effects.add(job.id.clone());
        let gate = gate.clone();
        async move {
            if job.id.parse::<i64>().unwrap() > quick {
                gate.acquire().await.unwrap().forget();
            }
            Ok(())
        }
    })
}
