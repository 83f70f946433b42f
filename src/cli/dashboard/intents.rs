//! Carries out the intents of the screen: actions on queues, the embedded worker and the demo's faults.

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::{FutureExt, StreamExt, stream};
use tokio::sync::{Mutex, mpsc, watch};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::last_action::LastAction;
use crate::cli::handler::{HandlerSource, JobHandler};
use crate::cli::screen::event_loop::SuspendRequest;
use crate::cli::work::REPEAT_STOP;
use crate::cli::worker_status::WorkerStatus;
use crate::config::WorkerSettings;
use crate::demo::Demo;
use crate::model::{
    ActionEvent, DrainEvent, Ended, FailedRuns, Holder, Intent, LeftOut, Message, MessageSink, Operation,
    Preview, TableEvent, TableIntent, UnrecordedFailure, WorkReview, WorkerEvent,
};
use crate::operations::{Operator, Stopper, failed_preview, operator_name};
use crate::postgres::Listener;
use crate::queue::profile::Profile;
use crate::queue::{LocalReports, QueueError};
use crate::sampler::Shown;
use crate::worker::{self, Brake, Ending, Policy, Refuses, Stop};

pub(super) struct IntentRunner {
    pub operator: Operator,
    pub last_action: Arc<LastAction>,
    pub worker: EmbeddedWorker,
    pub demo: Option<Arc<Demo>>,
    /// Sends requests for job lists and job details to the slow sampler.
    pub reads: mpsc::Sender<Intent>,
    /// Sends requests about how tables are read.
    pub tables: mpsc::Sender<TableIntent>,
    pub interval: watch::Sender<Duration>,
    /// What the screen shows, for the samplers.
    pub shown: watch::Sender<Shown>,
    /// Whether workers should report their individual steps.
    pub watching: watch::Sender<bool>,
    pub always_watch: bool,
}

/// The dashboard's own worker. It shares the dashboard's LISTEN session.
pub(super) struct EmbeddedWorker {
    parts: WorkerParts,
    /// `None` while no handler is configured.
    setup: parking_lot::Mutex<Option<(worker::Setup, JobHandler)>>,
    /// Whether a person has typed its command, and so may change it.
    is_typed: AtomicBool,
    listener: Arc<Listener>,
    sink: Arc<dyn MessageSink>,
    running: Mutex<Option<RunningWorker>>,
    /// The queues that it was last started on.
    queues: Mutex<Vec<String>>,
    /// The jobs that a person has skipped since the last preview.
    skipped: parking_lot::Mutex<Vec<UnrecordedFailure>>,
    /// The failures that a person has gone on from since then.
    streaks: parking_lot::Mutex<Vec<FailedRuns>>,
    /// What it has recorded since then.
    tallies: worker::Tallies,
    left_out: parking_lot::Mutex<Vec<LeftOut>>,
    /// By queue, where a person has changed it.
    jobs_at_once: parking_lot::Mutex<BTreeMap<String, usize>>,
}

/// What the dashboard needs to give its worker a handler, at the start or later.
pub(super) struct WorkerParts {
    pub conninfo: crate::postgres::Conninfo,
    pub profiles: watch::Receiver<Vec<Profile>>,
    pub source: Option<HandlerSource>,
    pub status: Arc<WorkerStatus>,
    pub reports: LocalReports,
}

struct RunningWorker {
    stop: Stop,
    task: JoinHandle<()>,
    is_trial: bool,
}

impl RunningWorker {
    async fn stop(self) {
        self.stop.stop();
        let _ = self.task.await;
    }
}

impl IntentRunner {
    /// Carries out intents in order until the screen closes, then stops the embedded worker gracefully. Operations wait
    /// only for each other, and so do the intents for the worker and the demo. Careful retries and the rest don't wait.
    pub(super) async fn run(
        self,
        mut intents: mpsc::Receiver<Intent>,
        mut suspends: mpsc::UnboundedReceiver<SuspendRequest>,
    ) {
        let Self {
            mut operator,
            last_action,
            worker,
            demo,
            reads,
            tables,
            interval,
            shown,
            watching,
            always_watch,
        } = self;
        let stopper = operator.stopper();
        let (actions, mut next_action) = mpsc::channel::<Intent>(16);
        let (others, mut next_other) = mpsc::channel::<Intent>(16);
        let (retries, mut next_retry) = mpsc::channel::<Intent>(16);
        let template = operator.fork();
        let recounts = reads.clone();
        let stop_current = stopper.clone();
        let refusals = worker.sink.clone();
        let reports = worker.parts.reports.clone();
        let listener = worker.listener.clone();
        let status = worker.parts.status.clone();
        listener.gather_wakeups(!always_watch);
        let dispatch = async move {
            while let Some(intent) = intents.recv().await {
                let channel = match intent {
                    Intent::Quit => break,
                    Intent::Stop => {
                        stop_current.stop();
                        continue;
                    }
                    // It mustn't wait behind the stop that it cuts short.
                    Intent::EndGrace => {
                        status.hurry();
                        continue;
                    }
                    Intent::Pace { interval_ms } => {
                        interval.send_replace(Duration::from_millis(interval_ms));
                        continue;
                    }
                    Intent::Show { queue } => {
                        shown.send_modify(|shown| shown.queue = queue);
                        continue;
                    }
                    Intent::Leases(detail) => {
                        shown.send_modify(|shown| shown.leases = detail);
                        continue;
                    }
                    Intent::Watch { on } => {
                        watching.send_replace(on || always_watch);
                        reports.set_watched(on || always_watch);
                        listener.gather_wakeups(!on && !always_watch);
                        continue;
                    }
                    Intent::Table(intent) => {
                        if tables.try_send(intent).is_err() {
                            refuse(refusals.as_ref(), "this", "earlier requests are still running");
                        }
                        continue;
                    }
                    Intent::Jobs { .. }
                    | Intent::StopSearch
                    | Intent::Job { .. }
                    | Intent::Common { .. }
                    | Intent::Payloads { .. } => &reads,
                    Intent::Run(ref preview) if preview.is_careful() => &retries,
                    Intent::Preview(_) | Intent::Run(_) => &actions,
                    _ => &others,
                };
                if channel.try_send(intent).is_err() {
                    refuse(refusals.as_ref(), "this", "earlier requests are still running");
                }
            }
            stop_current.stop_for_good();
        };
        let run_actions = async {
            loop {
                let intent = tokio::select! {
                    biased;
                    intent = next_action.recv() => intent,
                    never = operator.stay_connected() => match never {},
                };
                let Some(intent) = intent else { break };
                let operate =
                    async |intent| operate(&mut operator, &last_action, &worker, &recounts, intent).await;
                in_turn(intent, &mut next_action, operate).await;
            }
        };
        // A careful retry may wait minutes for its jobs, so each has a session of its own.
        let run_retries =
            stream::poll_fn(|cx| next_retry.poll_recv(cx)).for_each_concurrent(None, |intent| async {
                let mut own = template.fork();
                own.set_profiles(worker.parts.profiles.borrow().clone());
                operate(&mut own, &last_action, &worker, &recounts, intent).await;
            });
        // A careful retry may wait for the very worker that these start.
        let run_others = async {
            while let Some(intent) = next_other.recv().await {
                in_turn(intent, &mut next_other, async |intent| {
                    carry_out(&worker, demo.as_ref(), intent).await
                })
                .await;
            }
        };
        let work = async {
            tokio::select! {
                _ = async { tokio::join!(dispatch, run_actions, run_retries, run_others) } => {}
                () = worker.follow_suspends(&mut suspends, &stopper) => {}
            }
        };
        // Stop the worker even after a panic (already reported): it still holds leases and runs commands.
        let _ = AssertUnwindSafe(work).catch_unwind().await;
        worker.stop().await;
    }
}

/// What the sampler has to read again once this operation was carried out.
fn recount_after(preview: &Preview) -> Intent {
    match &preview.operation {
        Operation::Jobs { queue, .. } => recount(queue, preview.jobs.len() as u64),
        _ => Intent::Recount { outdated: None },
    }
}

/// The same once an action has changed this many jobs of a queue.
pub(super) fn recount(queue: &str, jobs: u64) -> Intent {
    const MANY_JOBS: u64 = 100;
    Intent::Recount { outdated: (jobs >= MANY_JOBS).then(|| queue.to_owned()) }
}

impl EmbeddedWorker {
    pub(super) fn new(parts: WorkerParts, listener: Arc<Listener>, sink: Arc<dyn MessageSink>) -> Self {
        let (setup, is_typed, running, queues, skipped, streaks, left_out, jobs_at_once) =
            Default::default();
        Self {
            parts,
            setup,
            is_typed,
            listener,
            sink,
            running,
            queues,
            skipped,
            streaks,
            tallies: worker::Tallies::default(),
            left_out,
            jobs_at_once,
        }
    }

    pub(super) fn set_watched(&self, is_watched: bool) {
        self.parts.reports.set_watched(is_watched);
    }

    fn use_command(&self, line: &str) {
        let may_change = self.setup.lock().is_none() || self.is_typed.load(Ordering::Relaxed);
        let source = if may_change { self.parts.source.as_ref() } else { None };
        match source.map(|source| source.typed(line)) {
            Some(Ok((handler, settings, found))) => {
                self.set_handler(handler, settings);
                self.is_typed.store(true, Ordering::Relaxed);
                self.sink.emit(Message::Handler(found));
            }
            Some(Err(failure)) => refuse(self.sink.as_ref(), "start the worker", &failure.line),
            None => refuse(
                self.sink.as_ref(),
                "change the command",
                "it comes from a flag or the configuration",
            ),
        }
    }

    pub(super) fn set_handler(&self, handler: JobHandler, settings: WorkerSettings) {
        *self.parts.status.commands.lock() = handler.exec().cloned();
        *self.setup.lock() = Some((self.new_setup(settings), handler));
    }

    fn new_setup(&self, settings: WorkerSettings) -> worker::Setup {
        worker::Setup {
            name: Holder::name_of_drain(&operator_name(), &worker::random_tail()),
            conninfo: self.parts.conninfo.clone(),
            profiles: Vec::new(),
            settings,
            until_empty: false,
        }
    }

    /// Reads the configuration file again, unless there's a handler already.
    fn find_handler(&self) {
        let source = self.parts.source.as_ref().filter(|_| self.setup.lock().is_none());
        match source.map(HandlerSource::read) {
            Some(Ok(Some((handler, settings, found)))) => {
                self.set_handler(handler, settings);
                self.sink.emit(Message::Handler(found));
            }
            Some(Err(failure)) => refuse(self.sink.as_ref(), "start the worker", &failure.line),
            Some(Ok(None)) | None => {}
        }
    }

    /// Closes the LISTEN session and stops the worker while the program is suspended: nobody would read the session's
    /// notifications or renew the worker's leases.
    async fn follow_suspends(
        &self,
        suspends: &mut mpsc::UnboundedReceiver<SuspendRequest>,
        stopper: &Stopper,
    ) {
        let mut was_running = false;
        while let Some(request) = suspends.recv().await {
            if let Some(begun) = request {
                stopper.stop();
                self.listener.pause().await;
                was_running |= self.stop().await;
                let _ = begun.send(());
            } else {
                self.listener.resume();
                if std::mem::take(&mut was_running) {
                    self.start_again().await;
                }
            }
        }
        // The screen has closed. Never return, because that would cancel the intents that are still running.
        std::future::pending().await
    }

    /// Stops the worker gracefully. Returns whether one was running that may start again.
    async fn stop(&self) -> bool {
        // Keep the lock, so that a second caller also waits until the worker has stopped.
        let mut running = self.running.lock().await;
        let Some(old) = running.take() else { return false };
        let was_running = !old.task.is_finished() && !old.is_trial;
        old.stop().await;
        was_running
    }

    async fn start_again(&self) {
        let queues = self.queues.lock().await.clone();
        self.start(queues, false).await;
    }

    async fn review(&self, queues: Vec<String>, proposal: Option<&str>) {
        self.skipped.lock().clear();
        self.streaks.lock().clear();
        self.tallies.clear();
        self.find_handler();
        let reviews = self.reviews(&queues, proposal).await;
        self.sink.emit(Message::Table(TableEvent::Drain(DrainEvent::Reviewed { queues, reviews })));
    }

    async fn reviews(&self, queues: &[String], proposal: Option<&str>) -> Result<Vec<WorkReview>, String> {
        let configured = self.setup.lock().clone();
        let (mut setup, handler) = match (configured, &self.parts.source) {
            (Some(configured), _) => configured,
            // A review runs nothing, and is the same for every command.
            (None, Some(source)) => {
                let (handler, settings, _) = source.typed("/bin/sh").map_err(|failure| failure.line)?;
                (self.new_setup(settings), handler)
            }
            (None, None) => return Err("no handler is configured".to_owned()),
        };
        setup.profiles = match (proposal, queues) {
            (Some(text), [name]) => {
                let proposed =
                    Profile::parse(text, "the proposed profile").map_err(|error| error.to_string())?;
                vec![Profile { name: name.clone(), ..proposed }]
            }
            _ => self.parts.profiles.borrow().clone(),
        };
        let policy = self.policy(queues, &handler, &mut setup.settings);
        let scope = worker::Scope { names: queues, policy, ..worker::Scope::default() };
        worker::review(&setup, scope, &handler).await.map_err(|error| error.to_string())
    }

    fn policy(&self, queues: &[String], handler: &JobHandler, settings: &mut WorkerSettings) -> Policy {
        let jobs_at_once = queues.first().and_then(|queue| self.jobs_at_once.lock().get(queue).copied());
        Policy {
            refuses: Refuses::Nothing,
            ..Policy::of_guest(Brake::Drain, &handler.handling, jobs_at_once, settings)
        }
    }

    async fn start(&self, queues: Vec<String>, is_trial: bool) {
        let mut running = self.running.lock().await;
        // A trial reports its job before it has closed its sessions.
        if let Some(trial) = running.take_if(|worker| worker.is_trial) {
            trial.stop().await;
        }
        if running.as_ref().is_some_and(|r| !r.task.is_finished()) {
            return;
        }
        let configured = self.setup.lock().clone();
        let Some((mut setup, handler)) = configured else {
            refuse(self.sink.as_ref(), "start the worker", "no handler is configured");
            return;
        };
        if let Err(error) = handler.check() {
            refuse(self.sink.as_ref(), "start the worker", &error.to_string());
            return;
        }
        // A worker without named queues would serve them all.
        if queues.is_empty() {
            refuse(self.sink.as_ref(), "start the worker", "no queue was chosen");
            return;
        }
        self.queues.lock().await.clone_from(&queues);
        setup.profiles = self.parts.profiles.borrow().clone();
        let (stop, stopped) = Stop::new();
        let (listener, sink) = (Some(self.listener.clone()), self.sink.clone());
        let (status, reports) = (self.parts.status.clone(), self.parts.reports.clone());
        status.set_started(setup.settings.grace);
        let policy = self.policy(&queues, &handler, &mut setup.settings);
        let skipped = self.skipped.lock().clone();
        let streaks = self.streaks.lock().clone();
        let left_out = self.left_out.lock().clone();
        let tallies = self.tallies.clone();
        let stop_at_once = stop.clone();
        let task = tokio::spawn(async move {
            let scope = worker::Scope {
                names: &queues,
                is_trial,
                local: Some(&reports),
                skipped: &skipped,
                left_out: &left_out,
                streaks: &streaks,
                tallies: Some(&tallies),
                policy,
            };
            let work = worker::run_on(setup, scope, Arc::new(handler), listener, sink.clone(), stopped);
            let end_grace = async {
                status.until_hurried().await;
                loop {
                    stop_at_once.stop();
                    sleep(REPEAT_STOP).await;
                }
            };
            // The panic hook has reported a panic already.
            let ended = tokio::select! {
                ended = AssertUnwindSafe(work).catch_unwind() => ended,
                never = end_grace => never,
            };
            status.set_stopped();
            if let Ok(Err(error)) = ended.map(|ended| ended.and_then(Ending::into_result)) {
                let trouble = Some(error.to_string());
                sink.emit(Message::Worker(WorkerEvent::Stopped { given_back: 0, trouble }));
            }
        });
        *running = Some(RunningWorker { stop, task, is_trial });
    }
}

/// Carries out an intent. A slow preview must hold up neither the next key nor quitting, so the next intent replaces it.
/// Its popup is closed by then.
async fn in_turn(
    mut intent: Intent,
    later: &mut mpsc::Receiver<Intent>,
    mut carry_out: impl AsyncFnMut(Intent),
) {
    loop {
        let is_preview = matches!(intent, Intent::Preview(_) | Intent::ReviewWork { .. });
        let next = tokio::select! {
            biased;
            () = carry_out(intent) => None,
            next = later.recv(), if is_preview => next,
        };
        let Some(next) = next else { return };
        intent = next;
    }
}

async fn operate(
    operator: &mut Operator,
    last_action: &LastAction,
    worker: &EmbeddedWorker,
    recounts: &mpsc::Sender<Intent>,
    intent: Intent,
) {
    let sink = worker.sink.as_ref();
    match &intent {
        // Errors name their operation, because another popup may have been opened since.
        Intent::Preview(operation) => {
            operator.set_profiles(worker.parts.profiles.borrow().clone());
            let preview =
                operator.preview(operation).await.unwrap_or_else(|e| failed_preview(operation, &e));
            sink.emit(Message::Action(ActionEvent::Preview(Box::new(preview))));
        }
        Intent::Run(preview) => {
            last_action.begin(preview);
            let ended = operator.run(preview).await.unwrap_or_else(|e| Ended {
                queue: String::new(),
                target: preview.target.clone(),
                ok: false,
                text: match &e {
                    QueueError::Pg(e) => format!("{}: {e}", e.outcome("changed")),
                    _ => format!("nothing was changed: {e}"),
                },
                ..Ended::default()
            });
            last_action.end(&ended);
            sink.emit(Message::Action(ActionEvent::Ended(ended)));
            let _ = recounts.try_send(recount_after(preview));
        }
        _ => {}
    }
}

async fn carry_out(worker: &EmbeddedWorker, demo: Option<&Arc<Demo>>, intent: Intent) {
    let sink = worker.sink.as_ref();
    match &intent {
        Intent::FindHandler => worker.find_handler(),
        Intent::UseCommand(line) => worker.use_command(line),
        Intent::StartWorker { queues } => worker.start(queues.clone(), false).await,
        Intent::TryOneJob { queues } => {
            // A worker reports a failure before it has stopped.
            worker.stop().await;
            worker.start(queues.clone(), true).await;
        }
        Intent::LeaveOut(types) => worker.left_out.lock().clone_from(types),
        Intent::TryOnceMore(runs) => worker.streaks.lock().push(runs.clone()),
        Intent::JobsAtOnce { queues, jobs } => {
            worker.jobs_at_once.lock().extend(queues.iter().map(|queue| (queue.clone(), *jobs)));
        }
        Intent::SkipJob { job, queues, is_trial } => {
            worker.skipped.lock().push(job.clone());
            worker.stop().await;
            worker.start(queues.clone(), *is_trial).await;
        }
        Intent::ReviewWork { queues, proposal } => worker.review(queues.clone(), proposal.as_deref()).await,
        Intent::Worker { on: true } => worker.start_again().await,
        Intent::Worker { on: false } => {
            worker.stop().await;
        }
        Intent::Lesson(lesson) => {
            let Some(demo) = demo else { return };
            let outcome = match lesson {
                Some(lesson) => demo.teach(*lesson).await.map(drop),
                None => demo.end_lesson().await.map(drop),
            };
            if let Err(e) = outcome {
                refuse(sink, "run the lesson", &e.to_string());
            }
        }
        Intent::Fault(fault) => {
            let Some(demo) = demo else { return };
            match demo.inject(*fault).await {
                Ok(text) => sink.emit(Message::Action(ActionEvent::FaultDone { text })),
                Err(e) => refuse(sink, "inject a fault", &e.to_string()),
            }
        }
        // Handled elsewhere: by `IntentRunner::run`, the slow sampler, the player or the event loop.
        _ => {}
    }
}

fn refuse(sink: &dyn MessageSink, what: &str, why: &str) {
    sink.emit(Message::Action(ActionEvent::Refused { what: what.to_owned(), why: why.to_owned() }));
}
