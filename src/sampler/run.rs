//! Runs the fast pass in a loop on a read-only session, and reconnects when the session is lost.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use tokio::join;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::fast::{Histories, Rewinds, run_pass};
use super::server_figures::{self, ReadOnlyDefault};
use super::standby;
use crate::config::{Sampling, Thresholds};
use crate::model::{
    ErrorDetails, Event, Link, Note, Reading, Role, Sample, Server, Sink, Trouble, WorkerRow,
};
use crate::postgres::{Backoff, Conninfo, Error, Purpose, Session, sqlstate};
use crate::queue::profile::Profile;
use crate::queue::{self, Queue, QueueError};

/// Maximum number of statements that a pass runs per queue, and for the server-wide figures.
const MAX_STATEMENTS: u32 = 9;
/// Time that a pass may take in addition to the time limits of its statements.
const EXTRA_TIME: Duration = Duration::from_secs(2);
/// Passes between checks of whether the server is read-only. The check costs more than reading a figure.
const READ_ONLY_CHECK_EVERY: u64 = 2;
/// Passes between checks for new queues and for created or dropped indexes.
const CATALOG_CHECK_EVERY: u64 = 30;
/// After an outage, workers may take this long to reconnect and to report again.
const WORKERS_RETURN: Duration = Duration::from_secs(15);
const MIN_INTERVAL: Duration = Duration::from_millis(100);
const MAX_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Clone, Debug)]
pub struct Setup {
    pub conninfo: Conninfo,
    /// Queues to read. Without any, all known queues in the database are read.
    pub profiles: Vec<Profile>,
    pub sampling: Sampling,
    pub thresholds: Thresholds,
    /// Reason why actions are off, from the command line or the configuration file.
    pub read_only: Option<String>,
}

impl Setup {
    /// All known queues, with the default settings.
    pub fn new(conninfo: Conninfo) -> Self {
        let (sampling, thresholds) = (Sampling::default(), Thresholds::default());
        Self { conninfo, profiles: Vec::new(), sampling, thresholds, read_only: None }
    }
}

pub struct Sampler {
    setup: Setup,
    open: Opened,
    /// Names of all queues that have ever been found. Missing ones are searched for again.
    known: BTreeSet<String>,
    histories: Histories,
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
        let open = open_for_passes(&setup).await?;
        Ok(Self {
            setup,
            known: open.names().collect(),
            open,
            histories: Histories::default(),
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

    pub fn left_out(&self) -> Vec<String> {
        self.open.session.left_out()
    }

    pub fn queues(&self) -> &[Queue] {
        &self.open.queues
    }

    pub async fn sample(&mut self) -> Result<Vec<Sample>, Error> {
        self.passes += 1;
        let (sampling, thresholds) = (self.setup.sampling, self.setup.thresholds);
        let deadline = pass_deadline(self.open.queues.len(), sampling.probe_timeout);
        let checks_access = self.passes.is_multiple_of(READ_ONLY_CHECK_EVERY);
        let run = async {
            join!(
                run_pass(
                    &self.open.session,
                    &self.open.queues,
                    &mut self.histories,
                    &mut self.rewinds,
                    &sampling,
                    &thresholds,
                    self.passes,
                ),
                async { if checks_access { self.open.ensure_same_write_access().await } else { Ok(()) } },
            )
        };
        let (pass, access) = timeout(deadline, run).await.map_err(|_| Error::Deadline(deadline))?;
        let (mut samples, in_recovery) = pass?;
        let took = samples.first().map_or(0.0, |s| s.cost.pass_ms);
        let effective = self.stretch(took);
        for sample in &mut samples {
            sample.evidence.read_only = self.open.is_read_only(sample.taken_at);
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
        self.open.ensure_same_role(in_recovery)?;
        access?;
        if checks_access {
            let is_due = self.passes.is_multiple_of(CATALOG_CHECK_EVERY);
            self.open.ensure_same_queues(self.known.len(), &self.setup.profiles, is_due).await?;
        }
        Ok(samples)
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
        self.open = open_for_passes(&self.setup).await?;
        Ok(())
    }

    async fn reconnect(&mut self, sink: &dyn Sink) -> Result<(), QueueError> {
        self.reopen().await?;
        self.is_lost = false;
        // A second disconnect soon after the first belongs to the same outage.
        let samples = self.histories.values().filter_map(|history| history.last.as_ref());
        let last = self.outage.map(|(_, last)| last).or(samples.map(|sample| sample.taken_at).max());
        self.outage = last.map(|last| (Instant::now(), last));
        self.announce(sink);
        self.known.extend(self.open.names());
        for name in self.known.iter().filter(|name| self.open.names().all(|n| n != **name)) {
            let text = format!("{name}: the table is gone; pgwake keeps looking for it");
            sink.emit(Event::Note(Note { warn: true, text }));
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
            for sample in samples {
                sink.emit(Event::Sample(Box::new(sample)));
            }
            tokio::select! {
                biased;
                loss = self.open.session.wait_ended() => return Err(Error::Statement(loss).into()),
                // the next pass starts at once, so that the screen shows the new interval
                Ok(()) = intervals.changed() => {
                    let interval = *intervals.borrow_and_update();
                    self.setup.sampling.interval = interval.clamp(MIN_INTERVAL, MAX_INTERVAL);
                }
                () = sleep(pause.saturating_sub(began.elapsed())) => {}
            }
        }
    }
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

/// An open session, the server's details, and the queues that were found.
pub(super) struct Opened {
    pub(super) session: Session,
    pub(super) server: Server,
    pub(super) queues: Vec<Queue>,
    read_only_default: Option<ReadOnlyDefault>,
}

impl Opened {
    fn names(&self) -> impl Iterator<Item = String> {
        self.queues.iter().map(|queue| queue.name().to_owned())
    }

    /// Fails if there are more queues than when the session started, or if the set of figures that lack an index has
    /// changed. Only checks if `is_due`, or if fewer than `known` queues are open.
    pub(super) async fn ensure_same_queues(
        &self,
        known: usize,
        profiles: &[Profile],
        is_due: bool,
    ) -> Result<(), Error> {
        if self.queues.len() >= known && !is_due {
            return Ok(());
        }
        let has_changed = |now: &Queue| {
            let same_table = |q: &&Queue| q.profile().relation() == now.profile().relation();
            let before = self.queues.iter().find(same_table);
            before.is_some_and(|before| !now.missing_figures().has_same_indexes(before.missing_figures()))
        };
        match queue::open_all(&self.session, profiles).await {
            Ok(found) if found.len() > self.queues.len() => Err(Error::Changed("found a new queue")),
            Ok(found) if found.iter().any(has_changed) => Err(Error::Changed("the indexes have changed")),
            Err(QueueError::Pg(e)) if e.is_session_lost() => Err(e),
            _ => Ok(()),
        }
    }

    /// Fails if a standby was promoted, or a primary became a standby.
    pub(super) fn ensure_same_role(&self, in_recovery: bool) -> Result<(), Error> {
        match (self.server.role == Role::Standby, in_recovery) {
            (true, false) => Err(Error::Changed("the server was promoted")),
            (false, true) => Err(Error::Changed("the server became a standby")),
            _ => Ok(()),
        }
    }

    /// Whether new sessions are read-only. Stays current, because the sampler reconnects when the setting changes.
    fn is_read_only(&self, at: DateTime<Utc>) -> Reading<bool> {
        match &self.read_only_default {
            _ if self.server.role == Role::Standby => Reading::unknown(standby::only_primary_knows()),
            Some(default) if default.is_only_for_this_role() => Reading::unknown(Trouble::NotApplicable(
                "this role is set to read-only, and others may not be".to_owned(),
            )),
            Some(default) => Reading::exact(default.is_on(), at),
            None => Reading::default(),
        }
    }

    /// Fails if default_transaction_read_only has changed.
    pub(super) async fn ensure_same_write_access(&self) -> Result<(), Error> {
        let now = match server_figures::read_only_default(&self.session).await {
            Ok(now) => now,
            Err(e) if e.is_session_lost() => return Err(e),
            Err(_) => return Ok(()),
        };
        match &self.read_only_default {
            Some(before) if now != *before => {
                Err(Error::Changed("default_transaction_read_only has changed, so pgwake connects again"))
            }
            _ => Ok(()),
        }
    }
}

async fn open_for_passes(setup: &Setup) -> Result<Opened, QueueError> {
    let mut opened = open(setup).await?;
    opened.session.plan_once().await?;
    Ok(opened)
}

pub(super) async fn open(setup: &Setup) -> Result<Opened, QueueError> {
    let session = Session::connect(&setup.conninfo, Purpose::Stats).await?;
    let lock_limit = server_figures::lock_limit(setup.sampling.probe_timeout).as_millis().to_string();
    let limits = [("lock_timeout", lock_limit.as_str())];
    let (server, read_only_default, limited) = join!(
        server_figures::server(&session),
        server_figures::read_only_default(&session),
        session.set(&limits)
    );
    let ((version, _, in_recovery), read_only_default) = (server?, read_only_default.ok());
    limited?;
    let queues = queue::open_all(&session, &setup.profiles).await?;
    if queues.is_empty() {
        return Err(QueueError::NoQueue(crate::text::clean(&setup.conninfo.dbname)));
    }
    // Set the statement timeout only now, because opening the queues may take longer than it allows.
    let probe = setup.sampling.probe_timeout;
    server_figures::set_limits(&session, probe.as_millis(), server_figures::lock_limit(probe).as_millis())
        .await?;
    let read_only = setup.read_only.clone().or_else(|| {
        if in_recovery {
            return Some("this server is a standby".to_owned());
        }
        if read_only_default.as_ref().is_some_and(ReadOnlyDefault::is_on) {
            return Some("default_transaction_read_only is on".to_owned());
        }
        // actions are off only if they are off for every queue
        let mut why = queues.iter().map(Queue::why_read_only).collect::<Option<Vec<_>>>()?;
        (!why.is_empty()).then(|| why.remove(0))
    });
    let server = Server {
        address: match setup.conninfo.hosts.len() {
            1 => setup.conninfo.address(),
            _ => setup.conninfo.address_at(session.place()),
        },
        version,
        role: if in_recovery { Role::Standby } else { Role::Primary },
        read_only,
        pid: session.pid(),
        queues: queues.iter().map(Queue::facts).collect(),
    };
    Ok(Opened { session, server, queues, read_only_default })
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
