//! Slow pass: figures that are too expensive for every second, and details that a person asks for.
//!
//! It has a read-only session of its own, so that a list of thousands of jobs or a large payload never delays the fast pass.
//! The same limits apply: short timeouts, a bounded number of rows, and a longer pause after an expensive pass.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use chrono::{DateTime, Utc};
use futures_util::future::join_all;
use tokio::join;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until, timeout};

use super::attention::Attention;
use super::looking_back::LookingBack;
use super::opened::{Opened, open};
use super::reading::reading;
use super::server_figures::Clock;
use super::setup::Setup;
use super::survey::{Census, Subject, Surveys, look_once};
use super::{server_figures, standby, vacuum_blockers};
use crate::config::Sampling;
use crate::model::{
    Backlog, ByType, ErrorDetails, Event, FEW_QUEUES, Intent, JobDetail, JobList, JobQuery, JobRow,
    JobState, Reading, Sample, Sink, Trouble, VacuumBlocker,
};
use crate::postgres::{Error, Session, Slots, sqlstate};
use crate::queue::{BATCH, Queue, QueueError};

const DEADLINE: Duration = Duration::from_secs(5);
const DEADLINE_PER_QUEUE: Duration = Duration::from_millis(200);
/// Statements of a census that may each run into their time limit.
const CENSUS_STATEMENTS: u32 = 4;
/// Opening a session takes many round trips, and there may be a thousand queues.
const OPEN_DEADLINE: Duration = Duration::from_secs(60);
const MAX_LISTED: i64 = 200;
/// Payloads and errors are large, so a search by payload or by cause reads fewer jobs.
const MAX_PAYLOADS: i64 = 2_000;
const MAX_INCONSISTENT: i64 = 100;
/// Maximum number of failed jobs to group by error.
const MAX_FAILED: i64 = 1_000;
/// Maximum number of done jobs whose timings are read.
const MAX_DONE: i64 = 1_000;
/// How often jobs are counted by type, unless that would use more than 1/[`COUNT_SHARE`] of the time.
pub(super) const COUNT_EVERY: Duration = Duration::from_secs(2);
const COUNT_SHARE: u32 = 200;
/// The share of `sampling.budget` that full passes get while the fast pass has to read pages.
const LARGE_TABLE_SHARE: f64 = 0.05;
/// [`COUNT_SHARE`] for that time.
const LARGE_COUNT_SHARE: u32 = 800;
/// How long a pass waits for the first look at a table whose lists need it.
const FAST_PASS_WITHIN: Duration = Duration::from_secs(5);
/// The queues are searched this often, even if the catalog stays the same.
const REOPEN_AFTER: Duration = Duration::from_secs(600);
/// Longest pause after a failed pass.
const RETRY_AFTER: Duration = Duration::from_secs(5);

pub struct SlowSampler {
    setup: Setup,
    slots: Slots,
    open: Option<Opened>,
    opened_at: Instant,
    last: HashMap<String, Backlog>,
    /// The shortest pause that keeps counting by type within its share.
    counting_rest: Duration,
    /// The shortest pause that keeps full passes within the sampling budget.
    full_rest: Duration,
    looking_back: Option<LookingBack>,
    /// Without a dashboard, no queue is shown and nothing is known of the fast pass.
    attention: Attention,
    /// Whether it runs for long, so that statements are worth preparing.
    is_lasting: bool,
    census: Census,
    /// Whether a fast pass surveys the tables. If not, each full pass takes a look of its own.
    has_fast_pass: bool,
}

/// Whether the failure causes are stale: they cover more jobs than are still failed, as happens after a retry.
fn explains_too_much(backlog: &Backlog) -> bool {
    let (causes, failed) = (backlog.causes.current(), backlog.failed.current());
    causes.zip(failed).is_some_and(|(causes, failed)| !failed.more && failed.seen < causes.seen)
}

impl SlowSampler {
    pub fn new(setup: Setup) -> Self {
        let (counting_rest, full_rest) = (Duration::ZERO, Duration::ZERO);
        Self {
            setup,
            slots: Slots::default(),
            open: None,
            opened_at: Instant::now(),
            last: HashMap::new(),
            counting_rest,
            full_rest,
            looking_back: None,
            attention: Attention::default(),
            is_lasting: false,
            census: Census::default(),
            has_fast_pass: false,
        }
    }

    /// Uses what a fast pass finds out about large tables, and its connection if no other is free.
    #[must_use]
    pub(crate) fn beside(self, surveys: Surveys, slots: Slots) -> Self {
        Self { census: Census::of(surveys), slots, has_fast_pass: true, ..self }
    }

    /// Opens the session ahead of the first pass.
    pub(crate) async fn connect(&mut self) -> Result<(), QueueError> {
        self.open_session().await.map(drop)
    }

    /// Reads mostly the queue on the screen. Also reads its past, and follows the audit tables.
    pub(crate) fn for_dashboard(setup: Setup, attention: Attention) -> Self {
        Self { looking_back: Some(LookingBack::new()), attention, ..Self::new(setup) }
    }

    pub async fn run(
        mut self,
        sink: Arc<dyn Sink>,
        mut asks: mpsc::Receiver<Intent>,
        mut stop: watch::Receiver<bool>,
    ) {
        let mut next = Instant::now();
        let mut full_at = next;
        let count_every = COUNT_EVERY.max(self.setup.sampling.interval / 2);
        let (mut asking, mut shown) = (true, self.attention.shown.subscribe());
        let mut shown_queue = shown.borrow().queue.clone();
        self.is_lasting = true;
        loop {
            tokio::select! {
                biased;
                () = wait_for_stop(&mut stop) => return,
                ask = asks.recv(), if asking => match ask {
                    Some(Intent::Recount { outdated }) => {
                        if let Some(queue) = outdated {
                            self.census.surveys.mark_outdated(queue);
                        }
                        (next, full_at) = (Instant::now(), Instant::now());
                    }
                    Some(intent) => {
                        if let Some(event) = self.answer(&intent).await {
                            sink.emit(event);
                        }
                    }
                    None => asking = false,
                },
                Ok(()) = shown.changed() => {
                    let queue = shown.borrow_and_update().queue.clone();
                    if queue != shown_queue {
                        (shown_queue, next, full_at) = (queue, Instant::now(), Instant::now());
                    }
                }
                () = sleep_until(next) => {
                    let is_full = full_at <= Instant::now();
                    let read = self.read(is_full).await;
                    let now = Instant::now();
                    if !is_full && read.iter().flatten().any(explains_too_much) {
                        full_at = full_at.min(now + self.full_rest);
                    }
                    if is_full {
                        let first = read.as_ref().ok().and_then(|all| all.first());
                        // The error is ignored here, because the fast pass reports lost connections.
                        let failed = RETRY_AFTER.min(self.setup.sampling.slow_interval);
                        full_at = now + first.map_or(failed, |b| Duration::from_millis(b.interval_ms));
                    }
                    next = full_at.min(now + count_every.max(self.counting_rest));
                    for backlog in read.unwrap_or_default() {
                        sink.emit(Event::Backlog(Box::new(backlog)));
                    }
                    if let (Some(looking_back), Some(open)) = (&mut self.looking_back, &self.open) {
                        Box::pin(looking_back.read(open, &self.census.surveys, shown_queue.as_deref(), sink.as_ref())).await;
                    }
                }
            }
        }
    }

    /// Warnings about the queues that the last pass didn't read.
    pub(crate) fn left_out(&self) -> Vec<String> {
        self.open.as_ref().map(|open| open.known.left_out(&open.session)).unwrap_or_default()
    }

    /// A queue that the last pass read.
    pub(crate) fn queue(&self, name: &str) -> Option<&Queue> {
        self.open.as_ref()?.known.queues.iter().find(|queue| queue.name() == name)
    }

    /// Reads the figures of all queues. Fails only if there's no usable session.
    pub async fn pass(&mut self) -> Result<Vec<Backlog>, QueueError> {
        self.read(true).await
    }

    /// Counts the jobs by type, and reads the other figures only if `is_full`.
    pub(super) async fn read(&mut self, is_full: bool) -> Result<Vec<Backlog>, QueueError> {
        let sampling = self.setup.sampling;
        self.follow_tables(false).await;
        let may_get_own = self.open.as_ref().is_some_and(|open| self.slots.may_replace(&open.session));
        if is_full && may_get_own {
            self.open = None;
        }
        if let Some(open) = &mut self.open
            && is_full
            && self.opened_at.elapsed() > REOPEN_AFTER
        {
            self.opened_at = Instant::now();
            open.search_soon();
        }
        self.open_session().await?;
        let Some(opened) = &self.open else { return Ok(Vec::new()) };
        let (census, attention) = (&self.census, &self.attention);
        if self.has_fast_pass {
            census.surveys.wait_for(&opened.known.queues, FAST_PASS_WITHIN).await;
        } else if is_full {
            look_once(&opened.session, &opened.known.queues, &sampling, &census.surveys).await;
        }
        let how = How { sampling: &sampling, attention, census, is_full };
        let asked = read_queues(opened, &self.last, how).await;
        let Pass { blockers, mut backlogs, took_ms: pass_ms } = match asked {
            Ok(done) => done,
            Err(e) => {
                self.open = None;
                return Err(e.into());
            }
        };
        let is_large = self.census.surveys.are_running();
        let share = if is_large { LARGE_TABLE_SHARE } else { 1.0 };
        let needed = Duration::from_secs_f64(pass_ms / 1e3 / (sampling.budget.max(1e-3) * share));
        let interval = sampling.slow_interval.max(needed.min(Duration::from_secs(300)));
        if is_full {
            self.full_rest = needed;
        } else {
            let share = if is_large { LARGE_COUNT_SHARE } else { COUNT_SHARE };
            self.counting_rest = Duration::from_secs_f64(pass_ms / 1e3) * share;
        }
        for backlog in &mut backlogs {
            if let Some(blockers) = &blockers {
                backlog.vacuum_blockers = blockers.clone().or_last(&backlog.vacuum_blockers);
                backlog.pass_ms = pass_ms;
                backlog.interval_ms = u64::try_from(interval.as_millis()).unwrap_or(u64::MAX);
            }
            self.last.insert(backlog.queue.clone(), backlog.clone());
        }
        Ok(backlogs)
    }

    /// Handles a request for a job list or a job's details. Returns `None` for any other intent.
    pub async fn answer(&mut self, intent: &Intent) -> Option<Event> {
        match intent {
            Intent::Jobs { queue, query } => {
                let among = self.setup.sampling.by_type;
                let is_costly = query.field().is_some() || query.cause.is_some();
                let among = if is_costly { among.min(MAX_PAYLOADS) } else { among };
                let (jobs, taken_at) = match self.jobs(queue, query, among).await {
                    Ok((jobs, at)) => (Reading::exact(jobs, at), at),
                    // A failed query returns no server time, so use the local clock.
                    Err(e) => (Reading::unknown(e.trouble()), Utc::now()),
                };
                let (limit, searched) = (MAX_LISTED.unsigned_abs(), among.unsigned_abs());
                let (queue, query) = (queue.clone(), query.clone());
                Some(Event::Jobs(Box::new(JobList { queue, query, taken_at, jobs, searched, limit })))
            }
            Intent::Job { queue, id, payload } => {
                let detail = self.job(queue, id, *payload).await.unwrap_or_else(|e| JobDetail {
                    queue: queue.clone(),
                    id: id.clone(),
                    taken_at: Utc::now(),
                    found: Reading::unknown(e.trouble()),
                    releases: Reading::unknown(Trouble::NotYet),
                });
                Some(Event::Job(Box::new(detail)))
            }
            _ => None,
        }
    }

    async fn jobs(
        &mut self,
        queue: &str,
        query: &JobQuery,
        among: i64,
    ) -> Result<(Vec<JobRow>, DateTime<Utc>), Error> {
        let (surveys, sampling, has_fast_pass) =
            (self.census.surveys.clone(), self.setup.sampling, self.has_fast_pass);
        let (session, queue) = self.find_queue(queue).await?;
        if !has_fast_pass && queue.needs_places() {
            look_once(session, std::slice::from_ref(queue), &sampling, &surveys).await;
        }
        let queue = surveys.queue(queue);
        let run = async {
            let (clock, jobs) =
                join!(server_figures::clock(session), queue.jobs(session, query, among, MAX_LISTED));
            let (now, mut jobs) = (clock?.now, jobs?);
            if let Some(id) = query.text.as_ref().filter(|_| query.field().is_none()) {
                // An error means that this text can't be an id in this table.
                let found = queue.job(session, id, false).await.ok().flatten();
                jobs.retain(|job| job.id != *id);
                jobs.splice(0..0, found.map(|job| job.row));
            }
            Ok((jobs, now))
        };
        let done = with_deadline(sampling.probe_timeout, run).await;
        self.drop_if_lost(done)
    }

    /// Finds a job by its id, or the first one of a type.
    pub async fn find_job(
        &mut self,
        name: &str,
        wanted: &str,
        payload: bool,
    ) -> Result<Option<JobDetail>, Error> {
        // The search for a type may run into its own time limit, which is an answer, too.
        let deadline = DEADLINE + self.setup.sampling.probe_timeout;
        let (session, queue) = self.find_queue(name).await?;
        let found = timeout(deadline, queue.find_id(session, wanted)).await;
        let found = found.unwrap_or(Err(Error::Deadline(deadline)));
        let Some(id) = self.drop_if_lost(found)? else { return Ok(None) };
        self.job(name, &id, payload).await.map(Some)
    }

    async fn job(&mut self, name: &str, id: &str, payload: bool) -> Result<JobDetail, Error> {
        let probe_timeout = self.setup.sampling.probe_timeout;
        let (session, queue) = self.find_queue(name).await?;
        let run = async {
            let (clock, mut found, releases) = join!(
                server_figures::clock(session),
                queue.job(session, id, payload),
                queue.releases_of(session, id)
            );
            let now = clock?.now;
            if let Ok(Some(job)) = &mut found
                && job.row.state == Some(JobState::Ready)
            {
                // If the query fails, the job's position in the queue stays unknown.
                job.place = queue.place_in_line(session, &job.row).await.ok();
            }
            if let Ok(Some(job)) = &mut found
                && matches!(job.row.state, Some(JobState::Ready | JobState::Blocked))
            {
                job.held_back = Box::pin(queue.hindrance(session, id)).await.ok().flatten();
            }
            if let Ok(Some(job)) = &mut found
                && let Some(log) = Box::pin(queue.job_log(session, id)).await.transpose()
            {
                job.log = reading(log, now);
            }
            Ok(JobDetail {
                queue: name.to_owned(),
                id: id.to_owned(),
                taken_at: now,
                found: reading(found.map(|f| f.map(Box::new)), now),
                releases: reading(releases, now),
            })
        };
        let done = with_deadline(probe_timeout, run).await;
        self.drop_if_lost(done)
    }

    /// Drops a session that is lost or didn't respond in time. The next request opens a new session.
    fn drop_if_lost<T>(&mut self, done: Result<T, Error>) -> Result<T, Error> {
        if done.as_ref().is_err_and(|e| e.is_session_lost() || matches!(e, Error::Deadline(_))) {
            self.open = None;
        }
        done
    }

    /// Drops the session if that doesn't work.
    async fn follow_tables(&mut self, at_once: bool) {
        let Some(open) = &mut self.open else { return };
        let follow = async {
            open.ensure_same_tables(at_once).await.is_ok()
                || matches!(Box::pin(open.refresh(&self.setup)).await, Ok(Some(_)))
        };
        if timeout(OPEN_DEADLINE, follow).await == Ok(true) {
            self.last.retain(|name, _| open.known.queues.iter().any(|queue| queue.name() == name));
        } else {
            self.open = None;
        }
    }

    async fn open_session(&mut self) -> Result<&Opened, QueueError> {
        if self.open.as_ref().is_some_and(|o| o.session.ended().borrow().is_some()) {
            self.open = None;
        }
        let opened = match self.open.take() {
            Some(there) => there,
            None => {
                self.opened_at = Instant::now();
                let opened = timeout(OPEN_DEADLINE, open(&self.setup, &self.slots, &[])).await;
                let mut opened = opened.unwrap_or(Err(Error::Deadline(OPEN_DEADLINE).into()))?;
                if self.is_lasting {
                    opened.session.send_once().await?;
                }
                self.last.retain(|name, _| opened.known.queues.iter().any(|queue| queue.name() == name));
                opened
            }
        };
        Ok(self.open.insert(opened))
    }

    async fn find_queue(&mut self, name: &str) -> Result<(&Session, &Queue), Error> {
        let missing = || {
            let message = format!("there is no queue {} here", crate::text::clean(name));
            Error::Statement(ErrorDetails::new(Some(sqlstate::UNDEFINED_TABLE), message))
        };
        let is_new =
            self.open.as_ref().is_some_and(|open| open.known.queues.iter().all(|q| q.name() != name));
        self.follow_tables(is_new).await;
        let Opened { session, known, .. } = self.open_session().await.map_err(|e| match e {
            QueueError::Pg(e) => e,
            other => Error::Statement(ErrorDetails::new(None, other)),
        })?;
        let queue = known.queues.iter().find(|l| l.name() == name).ok_or_else(missing)?;
        Ok((session, queue))
    }
}

async fn with_deadline<T>(
    probe_timeout: Duration,
    run: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    let deadline = DEADLINE.max(probe_timeout);
    timeout(deadline, run).await.unwrap_or(Err(Error::Deadline(deadline)))
}

async fn wait_for_stop(stop: &mut watch::Receiver<bool>) {
    // `wait_for` returns a lock guard, which must be dropped right away.
    let _ = stop.wait_for(|stop| *stop).await;
}

struct Pass {
    /// Read only in a full pass.
    blockers: Option<Reading<Vec<VacuumBlocker>>>,
    backlogs: Vec<Backlog>,
    took_ms: f64,
}

/// What all queues of a pass share.
#[derive(Clone, Copy)]
struct How<'a> {
    sampling: &'a Sampling,
    attention: &'a Attention,
    census: &'a Census,
    is_full: bool,
}

/// The queue on the screen. A full pass adds the others if there are few, or else those in which jobs wait.
fn choose_queues(all: &[Queue], attention: &Attention, is_full: bool) -> Vec<Queue> {
    let shown = attention.shown.borrow().queue.clone();
    let is_wanted = |queue: &&Queue| {
        shown.as_ref().is_none_or(|shown| shown == queue.name())
            || is_full && (all.len() <= FEW_QUEUES || attention.has_waiting(queue.name()))
    };
    all.iter().filter(is_wanted).cloned().collect()
}

/// Reads the queues batch by batch. Each batch has its own deadline.
async fn read_queues(
    opened: &Opened,
    last: &HashMap<String, Backlog>,
    how: How<'_>,
) -> Result<Pass, Error> {
    let How { sampling, attention, is_full, .. } = how;
    let session = &opened.session;
    let mut pass = Pass { blockers: None, backlogs: Vec::new(), took_ms: 0.0 };
    for (at, batch) in choose_queues(&opened.known.queues, attention, is_full).chunks(BATCH).enumerate() {
        let reads_server = is_full && at == 0;
        let run = async {
            let clock = server_figures::clock(session).await?;
            opened.ensure_same_role(clock.in_recovery)?;
            let read = |queue: &Queue| {
                let last = last.get(queue.name()).cloned();
                read_queue(session, how.census.surveys.queue(queue), last, clock, how)
            };
            let blockers = async {
                if reads_server { Some(vacuum_blockers::find_vacuum_blockers(session).await) } else { None }
            };
            let ask = async { join!(blockers, join_all(batch.iter().map(read))) };
            let ((blockers, backlogs), took_ms) =
                server_figures::measure(session, sampling.probe_timeout, ask).await;
            if let Some(blockers) = blockers {
                pass.blockers = Some(reading(blockers, clock.now));
                opened.ensure_same_write_access().await?;
            }
            pass.backlogs.extend(backlogs);
            pass.took_ms += took_ms;
            Ok::<_, Error>(())
        };
        let deadline = DEADLINE + DEADLINE_PER_QUEUE * u32::try_from(batch.len()).unwrap_or(u32::MAX);
        let deadline = deadline + sampling.probe_timeout * CENSUS_STATEMENTS;
        timeout(deadline, run).await.map_err(|_| Error::Deadline(deadline))??;
    }
    Ok(pass)
}

/// Reads only what findings need: the ready jobs by type, and, while jobs run, how long done jobs took.
pub(super) async fn read_for_findings(
    session: &Session,
    queue: &Queue,
    sample: &Sample,
    sampling: &Sampling,
    census: &Census,
) -> Backlog {
    let now = sample.taken_at;
    let queue = &census.surveys.queue(queue);
    let done = async {
        match sample.counts.running.current() {
            Some(0) => Reading::default(),
            _ => reading(queue.by_type(session, JobState::Done, MAX_DONE).await, now),
        }
    };
    let (ready, done) =
        join!(census.by_type(Subject { session, sampling, queue, state: JobState::Ready }), done);
    Backlog { ready: reading(ready, now), done, ..Backlog::empty(queue.name(), now) }
}

/// Reads the figures of a queue: its jobs by type, and the others only if `is_full`. Figures that fail keep their last value.
async fn read_queue(
    session: &Session,
    queue: Queue,
    last: Option<Backlog>,
    clock: Clock,
    how: How<'_>,
) -> Backlog {
    let How { sampling, attention, census, is_full } = how;
    let subject = |state| Subject { session, sampling, queue: &queue, state };
    let now = clock.now;
    let last = last.unwrap_or_else(|| Backlog::empty(queue.name(), now));
    let others = async {
        if !is_full {
            return last.clone();
        }
        let (done, causes, table, inconsistent, triggers) = join!(
            queue.by_type(session, JobState::Done, MAX_DONE),
            Box::pin(census.causes(subject(JobState::Failed), MAX_FAILED)),
            queue.table_facts(session),
            queue.inconsistent(session, MAX_INCONSISTENT),
            queue.notify_triggers(session),
        );
        let table =
            table.and_then(|t| t.ok_or_else(|| Error::NotApplicable("not a plain table".to_owned())));
        Backlog {
            done: reading(done, now).or_last(&last.done),
            causes: reading(causes, now).or_last(&last.causes),
            table: reading(table, now).or_last(&last.table),
            inconsistent: reading(inconsistent, now).or_last(&last.inconsistent),
            triggers: reading(triggers, now).or_last(&last.triggers),
            ..last.clone()
        }
    };
    let by_type = async |state| {
        let was_empty = last.jobs_in(state).current().is_some_and(|jobs| jobs.seen == 0);
        match was_empty && attention.has_none(queue.name(), state) {
            true => Ok(ByType::default()),
            false => Box::pin(census.by_type(subject(state))).await,
        }
    };
    let optional = async |state| match queue.has_state(state) {
        true => reading(by_type(state).await, now).or_last(last.jobs_in(state)),
        false => Reading::default(),
    };
    let ready = async {
        let mut ready = Box::pin(census.by_type(subject(JobState::Ready))).await?;
        // If this fails, the types beyond the limit stay unknown.
        let _ = Box::pin(queue.add_later_types(session, &mut ready)).await;
        Ok(ready)
    };
    let (running, ready, scheduled, failed, cancelled, blocked, others) = join!(
        by_type(JobState::Running),
        ready,
        by_type(JobState::Scheduled),
        by_type(JobState::Failed),
        optional(JobState::Cancelled),
        optional(JobState::Blocked),
        others,
    );
    let mut backlog = Backlog {
        taken_at: now,
        ready: reading(ready, now).or_last(&last.ready),
        scheduled: reading(scheduled, now).or_last(&last.scheduled),
        running: reading(running, now).or_last(&last.running),
        failed: reading(failed, now).or_last(&last.failed),
        cancelled,
        blocked,
        ..others
    };
    // The causes stand below the total of failed jobs, so they follow it as long as that's cheap.
    if !is_full
        && let Some((failed, causes)) = backlog.failed.current().zip(backlog.causes.current())
        && !failed.more
        && failed.seen <= MAX_FAILED.unsigned_abs()
        && failed.seen != causes.seen
    {
        let causes = Box::pin(census.causes(subject(JobState::Failed), MAX_FAILED)).await;
        backlog.causes = reading(causes, now).or_last(&backlog.causes);
    }
    if clock.in_recovery {
        standby::clear_unknown_in_backlog(&mut backlog);
    }
    backlog
}
