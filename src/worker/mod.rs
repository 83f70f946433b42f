//! The worker: claims jobs after each wake-up until none is due, and runs a handler for each.
//!
//! A wake-up is only a hint to check the table. Periodic fallback scans find jobs whose wake-up got lost.
//!
//! ```text
//! connect (back-off with jitter) → LISTEN, committed → scan(startup)
//! loop: wake-up → wait out the debounce → scan(notify)
//!       every 30 s (jittered) → scan(fallback)
//!       lost    → event with SQLSTATE and message → reconnect with back-off → LISTEN, committed → scan(reconnect)
//! ```
//!
//! The first scan waits up to 3 s for LISTEN. A handler stops before its lease ends, even if the worker is stuck waiting for the
//! database. Only a worker that's killed with SIGKILL leaves its commands running.
//!
//! A Rust service embeds it with a [`Handler`] of its own; see `examples/embed.rs`.

// * `waking`: decides when to look for jobs.
// * `claiming`: takes jobs, and fetches their payloads.
// * `running`: handlers, and the commands that they start.
// * `finishing`: keeps the leases of claimed jobs, records their results, and deletes old jobs.
// * `reporting`: heartbeats and their figures.
// * `changes`: notices a migration, a fail-over or a restore.
// * `row_lock`: holds jobs by row locks, on tables without leases.
// * `opening`: chooses the queues, before anything runs.
// * `policy`: the pace and the brake on an application's table.
// * `run`: the main loop, with its `sessions`, a `served_queue` for each queue, and its `shutdown`.

mod changes;
mod claiming;
mod finishing;
mod opening;
mod policy;
mod reporting;
mod row_lock;
mod run;
mod running;
mod served_queue;
mod sessions;
mod shutdown;
mod waking;

use std::sync::Arc;

use futures_util::future::join_all;
use tokio::sync::watch;
use tokio::try_join;

pub(crate) use finishing::drain_tally::Tallies;
pub(crate) use finishing::inflight::time_asleep;
pub(crate) use opening::Scope;
use opening::{Opened, announce, open};
use policy::Concurrency;
pub(crate) use policy::{Brake, Policy, Refuses};
#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) use running::{
    exec::{Exec, ExecError},
    handler::{AnyHandler, Practice},
};

// What an embedder can reach, besides the items below.
pub use running::handler::{Handler, HandlerError};

use crate::config;
use crate::model::{Listen, Message, MessageSink, Note, Sink, WorkReview};
use crate::postgres::{Conninfo, Error, ListenConfig, Listener, Purpose, Session, word_for_table};
use crate::queue::profile::{MAX_EXPIRIES, Profile};
use crate::queue::{self, Queue, QueueError};
use crate::text::{clean, count};

/// Name, database, queues and settings of a worker.
#[derive(Clone, Debug)]
pub struct Setup {
    /// Name of the worker on its leases. It must be unique, see [`unique_name`].
    pub name: String,
    /// Connection to the database.
    pub conninfo: Conninfo,
    /// The queues to work on. There must be at least one.
    pub profiles: Vec<Profile>,
    /// Batch size, lease time, back-off and so on.
    pub settings: config::WorkerSettings,
    /// Stop when no job is due and none is running.
    pub until_empty: bool,
}

/// Job counts over a worker's lifetime, by outcome.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    /// Jobs that were done.
    pub done: i64,
    /// Failed attempts.
    pub failed: i64,
    /// Jobs that have used up their last attempt.
    pub failed_for_good: u64,
    /// Jobs whose lease was lost, for example to another worker after it expired.
    pub lost: i64,
    /// How many times jobs were deferred without counting the attempt.
    pub deferred: i64,
    /// Old jobs that were deleted because their retention time was over.
    pub pruned: u64,
    /// Unfinished jobs that were given back at the end.
    pub given_back: u64,
    /// Finished jobs that could not be recorded. They run again when their leases expire.
    pub unrecorded: u64,
    /// Jobs that ran and lost their lease, and whose rows still said running at the end. Those that another worker
    /// has taken over don't count.
    pub left_running: u64,
    /// Up to this many jobs may still be marked as running for this worker, and it couldn't find out which. That happens
    /// if the answer to a claim gets lost, and after a fail-over or a restore, which may lose recorded results.
    pub unknown: u64,
    /// With [`Setup::until_empty`]: due jobs that are left, because PostgreSQL refuses their claim, the handler doesn't
    /// know their type, they have no attempt left, or the worker was stopped.
    /// `None` if they could not be counted.
    pub left: Option<u64>,
}

impl Summary {
    /// Adds the summary of a later run, after a pause.
    pub(crate) fn add(&mut self, later: &Self) {
        self.done += later.done;
        self.failed += later.failed;
        self.failed_for_good += later.failed_for_good;
        self.lost += later.lost;
        self.deferred += later.deferred;
        self.pruned += later.pruned;
        self.given_back += later.given_back;
        self.unrecorded += later.unrecorded;
        self.left_running += later.left_running;
        self.unknown += later.unknown;
        self.left = later.left;
    }
}

/// How a worker that had started has ended.
#[derive(Debug, Default)]
pub(crate) struct Ending {
    pub summary: Summary,
    /// Why it has stopped by itself.
    pub trouble: Option<WorkerError>,
    /// The first queue in which a job has failed.
    pub failing_queue: Option<String>,
    /// Whether row security may have kept jobs from it, and nobody has said that it should.
    pub may_miss_jobs: bool,
}

impl Ending {
    pub(crate) fn into_result(self) -> Result<Summary, WorkerError> {
        self.trouble.map_or(Ok(self.summary), Err)
    }
}

/// The reason why a worker could not start or go on.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum WorkerError {
    /// The connection failed, or PostgreSQL refused a statement.
    #[error(transparent)]
    Pg(#[from] Error),
    /// A queue is missing or doesn't fit its profile.
    #[error(transparent)]
    Queue(#[from] QueueError),
    /// [`Setup::profiles`] is empty.
    #[error("the worker has no queue: name one in Setup::profiles, as in vec![Profile::find(\"jobs\")?]")]
    NoProfile,
    /// A handler that only pretends to work got a queue with real jobs.
    #[error(
        "queue {0} is not marked as scratch: this handler does no work and would mark real jobs as done; \
         to practise, mark an empty queue with: pgwake migrate --scratch"
    )]
    NotScratch(String),
    /// The worker can't work on this queue. Holds the queue's name, and a message that says why and what to do.
    #[error("queue {0}: {1}")]
    UnfitQueue(String, String),
    /// The name of a channel is longer than PostgreSQL allows.
    #[error("{0}")]
    Channel(String),
}

/// A name that no other worker has: host, process id, and a few random letters.
pub fn unique_name() -> String {
    format!("{}:{}:{}", host_name(), std::process::id(), random_tail())
}

pub(crate) fn random_tail() -> String {
    (0..4).map(|_| fastrand::lowercase()).collect()
}

pub(crate) fn host_name() -> String {
    crate::text::clean(&rustix::system::uname().nodename().to_string_lossy())
}

fn process_id() -> i32 {
    i32::try_from(std::process::id()).unwrap_or(0)
}

/// Stops a worker gracefully. Dropping it does the same.
#[derive(Clone, Debug)]
pub struct Stop(watch::Sender<bool>);

impl Stop {
    /// Creates a stop switch, and the receiver that [`run()`] takes.
    pub fn new() -> (Self, watch::Receiver<bool>) {
        let (sender, receiver) = watch::channel(false);
        (Self(sender), receiver)
    }

    /// Makes the worker stop claiming, finish its jobs within the grace time, and give back the rest. A second call
    /// ends the grace time.
    pub fn stop(&self) {
        self.0.send_replace(true);
    }
}

/// The words for the comment that names a worker's tables.
fn table_words(queues: &[Queue]) -> Vec<String> {
    queues.iter().map(|queue| word_for_table(&queue.profile().schema, &queue.profile().table)).collect()
}

/// `tables` are [`table_words`].
async fn connect(setup: &Setup, tables: &[String]) -> Result<Session, Error> {
    let session = Session::connect(&setup.conninfo, Purpose::Work).await?;
    session.name_served_tables(tables);
    let max_expiries = setup.settings.max_expiries.to_string();
    let settings = [(MAX_EXPIRIES, max_expiries.as_str())];
    try_join!(session.add_application_name(&setup.name), session.set(&settings))?;
    Ok(session)
}

/// Cap on the count of due jobs.
const MOST_COUNTED: i64 = 10_000;

/// Counts the jobs that a claim would find. Also returns whether the count was capped.
async fn count_due(session: &Session, queue: &Queue) -> Result<(u64, bool), Error> {
    let counts = queue.counts(session, MOST_COUNTED).await?;
    let (ready, expired) = (counts.ready.unwrap_or_default(), counts.expired.unwrap_or_default());
    Ok((ready.0.saturating_sub(queue.postponed_jobs()) + expired.0, ready.1 || expired.1))
}

/// Names the database, its due jobs and the worker's types, so that nobody works on production by accident.
async fn describe_work(setup: &Setup, session: &Session, queues: &[Queue], types: &[String]) -> String {
    let due = async |queue: &Queue| {
        let name = queue.name();
        match count_due(session, queue).await {
            Ok((n, false)) => format!("{} in {name}", count(n)),
            Ok((n, true)) => format!("more than {} in {name}", count(n)),
            Err(error) => format!("unknown in {name} ({})", error.details()),
        }
    };
    let all = join_all(queues.iter().map(due)).await.join(", ");
    let place = setup.conninfo.address_at(session.place());
    match types {
        [] => format!("working on {place}; jobs due now: {all}"),
        _ => format!(
            "working on {place}; jobs of all types due now: {all}; claiming only type {}",
            clean(&types.join(", "))
        ),
    }
}

/// Runs a worker until it's stopped. With [`Setup::until_empty`] it also ends when no job is due.
///
/// Pass `None` for `listener`, and the worker opens its own listen session. Once it has started, the worker survives
/// restarts of PostgreSQL and lost connections.
///
/// # Errors
/// At the start: if the setup names no queue, if it can't connect, or if a queue doesn't fit. Later, only on a
/// hand-written table: if that no longer fits, if it refuses a result, or if a job fails and the profile doesn't say
/// what becomes of it.
pub async fn run(
    setup: Setup,
    handler: impl Handler,
    listener: Option<Arc<Listener>>,
    sink: Arc<dyn Sink>,
    stop: watch::Receiver<bool>,
) -> Result<Summary, WorkerError> {
    let events = move |message: Message| {
        if let Some(event) = message.into_event() {
            sink.emit(event);
        }
    };
    run_with_messages(setup, handler, listener, Arc::new(events), stop).await
}

/// Like [`run()`], but reports all that a dashboard shows. A shared `listener` must listen on the channels of the queues.
#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) async fn run_with_messages(
    setup: Setup,
    handler: impl AnyHandler + 'static,
    listener: Option<Arc<Listener>>,
    sink: Arc<dyn MessageSink>,
    stop: watch::Receiver<bool>,
) -> Result<Summary, WorkerError> {
    if setup.profiles.is_empty() {
        return Err(WorkerError::NoProfile);
    }
    run_on(setup, Scope::default(), Arc::new(handler), listener, sink, stop).await?.into_result()
}

/// Says what a worker would do on the hand-written ones of these queues. Fails if it wouldn't start.
pub(crate) async fn review(
    setup: &Setup,
    scope: Scope<'_>,
    handler: &dyn AnyHandler,
) -> Result<Vec<WorkReview>, WorkerError> {
    let session = connect(setup, &[]).await?;

    let mut opened = Box::pin(open(&session, setup, scope, handler, &|_: Message| {})).await?;
    for queue in &opened.queues {
        let Some(review) = opened.reviews.iter_mut().find(|review| review.queue == queue.name()) else {
            continue;
        };
        match queue.due_types(&session).await {
            Ok(due) => review.due = due,
            Err(error) => {
                review.warnings.push(format!("The command gets all types. They can't be counted: {error}"))
            }
        }
        let wanted = handler.types();
        if let Some(due) = &mut review.due
            && !wanted.is_empty()
        {
            due.types.retain(|due| wanted.contains(&due.name));
        }
    }
    Ok(opened.reviews)
}

/// Like [`run()`], for some of the setup's queues.
pub(crate) async fn run_on(
    setup: Setup,
    scope: Scope<'_>,
    handler: Arc<dyn AnyHandler>,
    listener: Option<Arc<Listener>>,
    sink: Arc<dyn MessageSink>,
    stop: watch::Receiver<bool>,
) -> Result<Ending, WorkerError> {
    let mut stopped = stop.clone();
    let session = tokio::select! {
        session = connect(&setup, &[]) => session?,
        _ = stopped.wait_for(|stop| *stop) => {
            sink.emit(Message::Worker(crate::model::WorkerEvent::Stopped { given_back: 0, trouble: None }));
            return Ok(Ending::default());
        }
    };
    let changes = changes::catalog_check::CatalogCheck::before_opening(&session).await;
    let Opened { queues, reviews, may_miss_jobs } =
        Box::pin(open(&session, &setup, scope, handler.as_ref(), sink.as_ref())).await?;
    session.name_served_tables(&table_words(&queues));
    let text = describe_work(&setup, &session, &queues, handler.types()).await;
    sink.emit(Message::Note(Note { warn: false, text }));
    // A dashboard shares its listener, and has shown these in its dialog.
    if listener.is_none() {
        announce(&reviews, queues.len(), sink.as_ref());
    }
    let listener = match listener {
        Some(shared) => shared,
        None => {
            let channels = queue::channels(&queues);
            let config =
                ListenConfig::new(setup.conninfo.clone(), channels).map_err(WorkerError::Channel)?;
            let sink = sink.clone();
            // Reports disconnects and reconnects of the listen session, but not individual wake-ups.
            let filtered = move |event: Message| match event {
                Message::Listen(Listen::Off) | Message::Wake(_) => {}
                other => sink.emit(other),
            };
            Arc::new(Listener::start(config, Arc::new(filtered)))
        }
    };
    let pruner = finishing::prune::Pruner::start(&setup, if scope.is_trial { &[] } else { &queues }, &sink);
    let setup = Setup { until_empty: setup.until_empty || scope.is_trial, ..setup };
    let mut run = run::Run::prepare(setup, handler, session, queues, listener, sink, stop).await;
    run.trial = scope.is_trial.then(running::trial::Trial::default);
    run.changes = changes;
    run.brake = scope.policy.brake;
    if reviews.iter().any(|review| review.harms.iter().any(|harm| harm.is_cancel_mark)) {
        // A person has accepted it.
        run.refuses = Refuses::Nothing;
    }
    let tallies = scope.tallies.cloned().unwrap_or_default();
    for served in &mut run.served {
        if served.queue.profile().is_hand_written() {
            served.is_serial = scope.policy.concurrency == Concurrency::Nowhere;
            served.poll = scope.policy.polls.then(waking::poll::Poll::default);
            served.tally = (scope.policy.brake == Brake::Drain).then(|| tallies.of(served.queue.name()));
        }
        let skipped = scope.skipped.iter().filter(|job| job.queue == served.queue.name());
        served.skipped = skipped.map(|job| job.id.clone()).collect();
        for runs in scope.streaks.iter().filter(|runs| runs.queue == served.queue.name()) {
            served.on_last_try.extend_from_slice(&runs.jobs);
            served.skipped.extend_from_slice(&runs.skipped);
        }
        served.skipped.sort_unstable();
        served.skipped.dedup();
        let left_out = scope.left_out.iter().filter(|left| left.queue == served.queue.name());
        served.left_out = left_out.map(|left| left.job_type.clone()).collect();
    }
    run.heartbeat.report_locally(scope.local);
    let mut ending = run.run().await;
    ending.may_miss_jobs = may_miss_jobs;
    ending.summary.pruned = pruner.stop().await;
    Ok(ending)
}
