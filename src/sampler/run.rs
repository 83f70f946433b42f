//! Runs the fast pass in a loop on a read-only session, and reconnects when the session is lost.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use futures_util::future::join_all;
use tokio::join;
use tokio::sync::watch;
use tokio::time::{sleep, sleep_until, timeout};

use super::activity::{ActivityWatch, Context};
use super::fast::{Histories, Rewinds, run_pass};
use super::looking_back::read_last_hour;
use super::opened::{Opened, Setup, open};
use super::queue_changes::describe_changes;
use super::slow::read_for_findings;
use super::standby::Lag;
use crate::config::Sampling;
use crate::model::{
    Audited, Backlog, Cost, ErrorDetails, Event, LastHour, Link, Note, Reading, Sample, Server, Sink,
    Trouble, WorkerRow, describe_unlisted,
};
use crate::postgres::{Backoff, Error, sqlstate};
use crate::queue::{self, AuditTrail, BATCH, Queue, QueueError};

/// Maximum number of statements that a pass runs per queue, and for the server-wide figures.
const MAX_STATEMENTS: u32 = 9;
/// Time that a pass may take in addition to the time limits of its statements.
const EXTRA_TIME: Duration = Duration::from_secs(2);
/// Passes between checks of whether the server is read-only. The check costs more than reading a figure.
const READ_ONLY_CHECK_EVERY: u64 = 2;
/// Passes between checks for new grants and channels, and for created or dropped indexes.
const CATALOG_CHECK_EVERY: u64 = 30;
/// After an outage, workers may take this long to reconnect and to report again.
const WORKERS_RETURN: Duration = Duration::from_secs(15);
const MIN_INTERVAL: Duration = Duration::from_millis(100);
const MAX_INTERVAL: Duration = Duration::from_secs(30);

pub struct Sampler {
    setup: Setup,
    open: Opened,
    /// Wake-up channels of the open queues.
    channels: watch::Sender<Vec<String>>,
    /// Name of the queue on the screen.
    shown: watch::Sender<Option<String>>,
    histories: Histories,
    activity: ActivityWatch,
    rewinds: Rewinds,
    passes: u64,
    successful: u64,
    /// The session is lost, and that has been reported.
    is_lost: bool,
    /// End of the last outage, and the server's time at the last sample before it.
    outage: Option<(Instant, DateTime<Utc>)>,
    /// How long the last three passes took. Starts as zeros, so the first two passes, which warm the session's caches,
    /// never stretch the interval.
    recent_ms: [f64; 3],
}

impl Sampler {
    pub async fn connect(setup: Setup) -> Result<Self, QueueError> {
        let open = open_for_passes(&setup, &[]).await?;
        Ok(Self {
            setup,
            channels: watch::Sender::new(queue::channels(&open.queues)),
            shown: watch::Sender::new(None),
            open,
            histories: Histories::default(),
            activity: ActivityWatch::default(),
            rewinds: Rewinds::default(),
            passes: 0,
            successful: 0,
            is_lost: false,
            outage: None,
            recent_ms: [0.0; 3],
        })
    }

    pub fn server(&self) -> &Server {
        &self.open.server
    }

    /// Warnings about queues that aren't read, and about unsupported releases of libraries.
    pub fn left_out(&self) -> Vec<String> {
        let mut lines = self.untrusted();
        lines.extend(describe_unlisted(self.open.server.unlisted));
        lines.extend_from_slice(&self.open.release_warnings);
        lines
    }

    /// Warnings about queues that aren't read because of their owner.
    pub(crate) fn untrusted(&self) -> Vec<String> {
        self.open.session.left_out()
    }

    pub fn queues(&self) -> &[Queue] {
        &self.open.queues
    }

    /// The wake-up channels of the queues, which change when queues come and go.
    pub(crate) fn channels(&self) -> watch::Receiver<Vec<String>> {
        self.channels.subscribe()
    }

    /// Takes the name of a queue that's also sampled between passes, if passes over all queues are rare.
    pub(crate) fn shown(&self) -> watch::Sender<Option<String>> {
        self.shown.clone()
    }

    /// Fails with [`Error::Changed`] if a queue has come or gone. Call it between passes. It asks only every few seconds.
    pub(crate) async fn ensure_same_tables(&mut self) -> Result<(), Error> {
        self.open.ensure_same_tables(false).await
    }

    /// Samples all queues. Fails with [`Error::Changed`] if it's time for [`Sampler::reopen`].
    pub async fn sample(&mut self) -> Result<Vec<Sample>, Error> {
        self.passes += 1;
        let began = Instant::now();
        let queues = self.open.queues.clone();
        let (mut samples, mut took) = (Vec::with_capacity(queues.len()), 0.0);
        for (at, batch) in queues.chunks(BATCH).enumerate() {
            let checks_access = at == 0 && self.passes.is_multiple_of(READ_ONLY_CHECK_EVERY);
            let read = self.read_batch(batch, checks_access).await?;
            took += read.first().map_or(0.0, |s| s.cost.pass_ms);
            samples.extend(read);
        }
        let mut effective = self.stretch(took);
        if queues.len() > BATCH {
            // The next samples can't arrive sooner, and these must not count as stale until then.
            effective = effective.max(began.elapsed());
        }
        self.complete(&mut samples, took, effective);
        if self.passes > 1 && samples.iter().any(is_missing) {
            self.open.ensure_same_tables(true).await?;
        }
        if self.passes.is_multiple_of(CATALOG_CHECK_EVERY) {
            self.open.ensure_same_queues().await?;
        }
        Ok(samples)
    }

    /// Reads the figures by job type that findings need, for the queues in which jobs wait. It costs much less than a
    /// pass of the slow sampler.
    pub(crate) async fn read_waiting(&self, samples: &[Sample]) -> Vec<Backlog> {
        let waits = |sample: &Sample| !matches!(sample.vitals.oldest_ready.current(), Some(None));
        let waiting: Vec<_> = self.open.queues.iter().zip(samples).filter(|(_, s)| waits(s)).collect();
        let (session, limit) = (&self.open.session, self.setup.sampling.by_type);
        let mut backlogs = Vec::new();
        for batch in waiting.chunks(BATCH) {
            let reads =
                batch.iter().map(|(queue, sample)| read_for_findings(session, queue, sample, limit));
            backlogs.extend(join_all(reads).await);
        }
        backlogs
    }

    /// Rebuilds the last hour of the queue with this name.
    pub(crate) async fn read_last_hour(&self, name: &str) -> Option<LastHour> {
        let queue = self.open.queues.iter().find(|queue| queue.name() == name)?;
        Some(read_last_hour(&self.open.session, queue).await)
    }

    /// What people did in the last hour. `None` if the database has no audit table that this role may read.
    pub(crate) async fn read_audit(&self) -> Option<Vec<Audited>> {
        let session = &self.open.session;
        let mut trail = AuditTrail::find(session).await.ok().filter(|trail| !trail.is_empty())?;
        Some(trail.read_new(session).await)
    }

    async fn read_batch(&mut self, queues: &[Queue], checks_access: bool) -> Result<Vec<Sample>, Error> {
        let (sampling, thresholds) = (self.setup.sampling, self.setup.thresholds);
        let deadline = pass_deadline(queues.len(), sampling.probe_timeout);
        let is_one_of_many = self.open.queues.len() > BATCH;
        let run = async {
            join!(
                // boxed, as the future is too large for the stack of a debug build
                Box::pin(run_pass(
                    &self.open.session,
                    queues,
                    &mut self.histories,
                    &mut self.rewinds,
                    &sampling,
                    &thresholds,
                    self.passes,
                    is_one_of_many,
                )),
                async { if checks_access { self.open.ensure_same_write_access().await } else { Ok(()) } },
            )
        };
        let (pass, access) = timeout(deadline, run).await.map_err(|_| Error::Deadline(deadline))?;
        let (mut samples, in_recovery) = pass?;
        self.open.ensure_same_role(in_recovery)?;
        access?;
        let (session, limits) = (&self.open.session, &self.setup.limits);
        let context =
            Context { session, sampling: &sampling, limits, is_standby: in_recovery, is_one_of_many };
        let complete = Box::pin(self.activity.complete(context, queues, &mut samples));
        timeout(deadline, complete).await.map_err(|_| Error::Deadline(deadline))?;
        Ok(samples)
    }

    /// Fills in what only the sampler knows: the cost of the whole pass, and the state of the connection.
    fn complete(&self, samples: &mut [Sample], took_ms: f64, effective: Duration) {
        for sample in samples {
            sample.evidence.read_only = self.open.is_read_only(sample.taken_at);
            sample.cost.pass_ms = took_ms;
            sample.cost.effective_ms = u64::try_from(effective.as_millis()).unwrap_or(u64::MAX);
            // Workers couldn't report during the outage, so don't show them as dead yet.
            let is_silent = |w: &WorkerRow, before| {
                let reported = WorkerRow { connected: None, ..w.clone() };
                !w.is_alive(sample.taken_at) && reported.is_alive(before)
            };
            if let Some((back, before)) = self.outage
                && back.elapsed() < WORKERS_RETURN
                && sample.workers.current().is_some_and(|all| all.iter().any(|w| is_silent(w, before)))
            {
                let text = "they may still be reconnecting".to_owned();
                sample.workers = Reading::unknown(Trouble::Failed { sqlstate: None, text });
            }
        }
    }

    /// Interval to the next pass. It gets longer if the passes take more than their share of the time.
    fn stretch(&mut self, took_ms: f64) -> Duration {
        self.recent_ms.rotate_left(1);
        self.recent_ms[2] = took_ms;
        stretch_interval(self.setup.sampling.interval, self.recent_ms, self.setup.sampling.budget)
    }

    /// Samples until stopped, and reconnects whenever the session is lost. `intervals` delivers the user's changes to
    /// the sampling interval.
    pub async fn run(
        mut self,
        sink: Arc<dyn Sink>,
        mut intervals: watch::Receiver<Duration>,
        mut stop: watch::Receiver<bool>,
    ) {
        self.announce(sink.as_ref());
        let mut backoff = Backoff::default();
        loop {
            let before = self.successful;
            let error = tokio::select! {
                biased;
                _ = stop.wait_for(|stop| *stop) => return,
                Err(error) = self.sample_until_lost(sink.as_ref(), &mut intervals) => error,
            };
            let loss = error_details(&error);
            if !std::mem::replace(&mut self.is_lost, true) {
                self.outage.take_if(|(back, _)| back.elapsed() >= WORKERS_RETURN);
                sink.emit(match error {
                    QueueError::Pg(Error::Changed(what)) => {
                        Event::Note(Note { warn: false, text: what.to_owned() })
                    }
                    _ => Event::Link(Link::Down(loss.clone())),
                });
            }
            if self.successful > before {
                backoff = Backoff::default();
                continue;
            }
            if pause(&mut backoff, loss, sink.as_ref(), &mut stop).await {
                return;
            }
        }
    }

    /// Opens a new session and looks for queues again.
    pub async fn reopen(&mut self) -> Result<(), QueueError> {
        let open = open_for_passes(&self.setup, &self.open.queues).await?;
        let before = std::mem::replace(&mut self.open, open).server.queues;
        let after = &self.open.server.queues;
        for old in before {
            // Another reading of a guessed table has other counts, which aren't jobs that came or went.
            if old.is_guessed
                || !after.iter().any(|new| new.name == old.name && new.relation == old.relation)
            {
                self.histories.remove(&old.name);
                self.rewinds.clients.forget(&old.name);
                self.activity.forget(&old.name);
            }
        }
        self.rewinds.lag = Lag::default();
        self.activity.forget_plans();
        let channels = queue::channels(&self.open.queues);
        if *self.channels.borrow() != channels {
            self.channels.send_replace(channels);
        }
        Ok(())
    }

    async fn reconnect(&mut self, sink: &dyn Sink) -> Result<(), QueueError> {
        let before = self.open.server.queues.clone();
        self.reopen().await?;
        self.is_lost = false;
        // A second disconnect soon after the first belongs to the same outage.
        let samples = self.histories.values().filter_map(|history| history.last.as_ref());
        let last = self.outage.map(|(_, last)| last).or(samples.map(|sample| sample.taken_at).max());
        self.outage = last.map(|last| (Instant::now(), last));
        self.announce(sink);
        for note in describe_changes(&before, &self.open.server.queues) {
            sink.emit(Event::Note(note));
        }
        Ok(())
    }

    fn announce(&self, sink: &dyn Sink) {
        sink.emit(Event::Link(Link::Up(Box::new(self.open.server.clone()))));
        for text in self.left_out() {
            sink.emit(Event::Note(Note { warn: true, text }));
        }
    }

    async fn sample_until_lost(
        &mut self,
        sink: &dyn Sink,
        intervals: &mut watch::Receiver<Duration>,
    ) -> Result<Infallible, QueueError> {
        if self.is_lost {
            self.reconnect(sink).await?;
        }
        loop {
            let began = Instant::now();
            let (samples, pause) = match self.sample().await {
                // Even the clock query timed out. The figures go stale, but a new session wouldn't help a busy server.
                Err(e) if e.sqlstate() == Some(sqlstate::QUERY_CANCELED) && self.successful > 0 => {
                    (Vec::new(), self.stretch(began.elapsed().as_secs_f64() * 1e3))
                }
                samples => {
                    let samples = samples?;
                    self.successful += 1;
                    let pause = samples.first().map(|s| Duration::from_millis(s.cost.effective_ms));
                    (samples, pause.unwrap_or(self.setup.sampling.interval))
                }
            };
            for text in self.rewinds.notes.drain(..) {
                sink.emit(Event::Note(Note { warn: true, text }));
            }
            let cost = samples.first().map(|s| s.cost).unwrap_or_default();
            for sample in samples {
                sink.emit(Event::Sample(Box::new(sample)));
            }
            self.wait_for_pass(began + pause, cost, sink, intervals).await?;
        }
    }

    /// Waits until the next pass is due. Meanwhile, the shown queue is sampled alone, so that hundreds of other queues
    /// don't slow down the screen. `cost` is that of the last pass.
    async fn wait_for_pass(
        &mut self,
        due: Instant,
        cost: Cost,
        sink: &dyn Sink,
        intervals: &mut watch::Receiver<Duration>,
    ) -> Result<(), Error> {
        let mut shown = self.shown.subscribe();
        let mut pause = self.setup.sampling.interval;
        loop {
            self.ensure_same_tables().await?;
            let left = due.saturating_duration_since(Instant::now());
            let has_room = shown.borrow_and_update().is_some() && pause * 2 <= left;
            tokio::select! {
                biased;
                loss = self.open.session.wait_ended() => return Err(Error::Statement(loss)),
                // the next pass starts at once, so that the screen shows the new interval
                Ok(()) = intervals.changed() => {
                    let interval = *intervals.borrow_and_update();
                    self.setup.sampling.interval = interval.clamp(MIN_INTERVAL, MAX_INTERVAL);
                    return Ok(());
                }
                () = self.open.profiles_changed() => continue,
                () = sleep(left) => return Ok(()),
                () = sleep(pause), if has_room => {}
                () = sleep_until(self.open.list_again_at.into()) => {}
                Ok(()) = shown.changed() => {}
            }
            let name = shown.borrow().clone();
            let queue = self.open.queues.iter().find(|queue| Some(queue.name()) == name.as_deref());
            let Some(queue) = queue.cloned() else { continue };
            let mut samples = match self.read_batch(&[queue], false).await {
                Err(e) if e.sqlstate() == Some(sqlstate::QUERY_CANCELED) => Vec::new(),
                samples => samples?,
            };
            if samples.iter().any(is_missing) {
                self.open.ensure_same_tables(true).await?;
            }
            let took_ms = samples.first().map_or(cost.pass_ms, |sample| sample.cost.pass_ms);
            let Sampling { interval, budget, .. } = self.setup.sampling;
            pause = stretch_interval(interval, [took_ms; 3], budget);
            self.complete(&mut samples, cost.pass_ms, Duration::from_millis(cost.effective_ms));
            samples.into_iter().for_each(|sample| sink.emit(Event::Sample(Box::new(sample))));
        }
    }
}

fn is_missing(sample: &Sample) -> bool {
    sample.counts.ready.trouble() == Some(&Trouble::Missing)
}

/// Reports the error and waits before the next attempt. Returns `true` if `stop` was requested.
pub async fn pause(
    backoff: &mut Backoff,
    loss: ErrorDetails,
    sink: &dyn Sink,
    stop: &mut watch::Receiver<bool>,
) -> bool {
    let pause = backoff.next_pause();
    sink.emit(Event::Link(Link::Retry {
        attempt: backoff.attempts(),
        after_ms: u64::try_from(pause.as_millis()).unwrap_or(u64::MAX),
        loss,
    }));
    tokio::select! {
        biased;
        _ = stop.wait_for(|stop| *stop) => true,
        () = sleep(pause) => false,
    }
}

/// Time limit for a whole pass. It's long enough for a pass in which every statement reaches its own limit.
fn pass_deadline(queues: usize, statement_limit: Duration) -> Duration {
    let parts = u32::try_from(queues + 1).unwrap_or(u32::MAX);
    statement_limit.saturating_mul(MAX_STATEMENTS.saturating_mul(parts)).saturating_add(EXTRA_TIME)
}

fn error_details(error: &QueueError) -> ErrorDetails {
    match error {
        QueueError::Pg(e) => e.details(),
        other => ErrorDetails::new(None, other),
    }
}

/// Lengthens the interval to keep passes within `budget`. It goes by the fastest recent pass, so that a single slow
/// pass doesn't slow down the screen, and a single fast pass restores the interval.
fn stretch_interval(interval: Duration, recent_ms: [f64; 3], budget: f64) -> Duration {
    let took_ms = recent_ms.into_iter().fold(f64::MAX, f64::min);
    let needed = Duration::from_secs_f64((took_ms / 1000.0 / budget).max(0.0));
    interval.max(needed.min(MAX_INTERVAL))
}

async fn open_for_passes(setup: &Setup, before: &[Queue]) -> Result<Opened, QueueError> {
    let mut opened = open(setup, before).await?;
    opened.session.plan_once().await?;
    Ok(opened)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pass_may_reach_the_time_limit_of_every_statement() {
        let limit = Duration::from_millis(500);
        assert!(pass_deadline(20, limit) >= limit * (20 * 6 + 6));
    }

    #[test]
    fn the_interval_grows_only_as_much_as_three_slow_passes_need() {
        let second = Duration::from_secs(1);
        for (recent_ms, interval) in [
            ([2.0; 3], second),
            ([50.0; 3], second),
            ([100.0; 3], second * 2),
            ([60_000.0; 3], MAX_INTERVAL),
            ([8000.0, 8000.0, 3.0], second),
            ([3.0, 8000.0, 100.0], second),
            ([8000.0, 100.0, 8000.0], second * 2),
        ] {
            assert_eq!(stretch_interval(second, recent_ms, 0.05), interval, "{recent_ms:?}");
        }
    }
}
