//! Slow pass: figures that are too expensive for every second, and details that a person asks for.
//!
//! It has a read-only session of its own, so that a list of thousands of jobs or a large payload never delays the fast pass.
//! The same limits apply: short timeouts, a bounded number of rows, and a longer pause after an expensive pass.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use chrono::Utc;
use futures_util::future::join_all;
use tokio::join;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until, timeout};

use super::attention::Attention;
use super::fast_loop::Sampler;
use super::listing::Listing;
use super::looking_back::LookingBack;
use crate::config::Sampling;
use crate::model::{
    Backlog, CommonJobs, ErrorDetails, FEW_QUEUES, Intent, JobDetail, JobMatch, JobQuery, JobRow, JobState,
    Message, MessageSink, Payloads, Reading, TableEvent, Trouble, VacuumBlocker,
};
use crate::postgres::{Error, Session, Slots, end_on_tick, sqlstate};
use crate::queue::{BATCH, Fact, LeaseDoubt, Queue, QueueError, SearchLimits};
use crate::sampler::catalog::opened::{Opened, WriteAccess, open};
use crate::sampler::pacer::{Pacer, Read};
use crate::sampler::reads::answers::{only_if, reading};
use crate::sampler::reads::readings::Surveys;
use crate::sampler::reads::server_figures::Clock;
use crate::sampler::reads::{server_figures, standby, vacuum_blockers};
use crate::sampler::setup::Setup;
use crate::text::clean;

const DEADLINE: Duration = Duration::from_secs(5);
const DEADLINE_PER_QUEUE: Duration = Duration::from_millis(200);
/// Statements of a queue's readings that may each run into their time limit.
const READING_STATEMENTS: u32 = 12;
/// Opening a session takes many round trips, and there may be a thousand queues.
const OPEN_DEADLINE: Duration = Duration::from_secs(60);
/// The latest job of a type is looked for in this many rows.
const ROWS_FOR_LATEST: u64 = 2_000_000;
const MAX_INCONSISTENT: i64 = 100;
/// How often a dashboard's last hour and audit tables are checked for being due.
const LOOK_BACK_EVERY: Duration = Duration::from_secs(2);
/// How long a pass waits for the first look at a table whose lists need it.
const FAST_PASS_WITHIN: Duration = Duration::from_secs(5);
/// Longest pause after a failed pass.
const RETRY_AFTER: Duration = Duration::from_secs(5);

pub struct SlowSampler {
    setup: Setup,
    slots: Slots,
    pacer: Pacer,
    open: Option<Opened>,
    last: HashMap<String, Backlog>,
    looking_back: Option<LookingBack>,
    /// Without a dashboard, no queue is shown and nothing is known of the fast pass.
    attention: Attention,
    /// Whether it runs for long, so that statements are worth preparing.
    is_lasting: bool,
    surveys: Surveys,
    is_beside_fast_pass: bool,
    /// The search that's under way. A new one replaces it.
    listing: Option<Box<Listing>>,
}

impl SlowSampler {
    pub fn new(setup: Setup) -> Self {
        Self {
            pacer: Pacer::new(&setup.sampling),
            setup,
            slots: Slots::default(),
            open: None,
            last: HashMap::new(),
            looking_back: None,
            attention: Attention::default(),
            is_lasting: false,
            surveys: Surveys::default(),
            is_beside_fast_pass: false,
            listing: None,
        }
    }

    /// Uses what a fast pass finds out about large tables, its budget, and its connection if no other is free.
    #[must_use]
    pub(super) fn beside(self, fast: &Sampler) -> Self {
        Self {
            surveys: fast.surveys(),
            slots: fast.slots(),
            pacer: fast.pacer(),
            is_beside_fast_pass: true,
            ..self
        }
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
        sink: Arc<dyn MessageSink>,
        mut asks: mpsc::Receiver<Intent>,
        mut stop: watch::Receiver<bool>,
    ) {
        let mut next = Instant::now();
        let mut full_at = next;
        let look_back_every = LOOK_BACK_EVERY.max(self.setup.sampling.interval / 2);
        let (mut asking, mut shown) = (true, self.attention.shown.subscribe());
        let mut shown_queue = shown.borrow().queue.clone();
        self.is_lasting = true;
        loop {
            tokio::select! {
                biased;
                () = wait_for_stop(&mut stop) => return,
                ask = asks.recv(), if asking => match ask {
                    Some(Intent::Recount { outdated }) => {
                        self.surveys.recount(outdated);
                        (next, full_at) = (Instant::now(), Instant::now());
                    }
                    Some(Intent::Jobs { queue, query }) => {
                        self.listing = None;
                        match Box::pin(self.begin_list(&queue, &query)).await {
                            Ok(listing) => self.listing = Some(Box::new(listing)),
                            Err(e) => sink.emit(Message::Jobs(Box::new(Listing::failed(&queue, &query, &e)))),
                        }
                    }
                    Some(Intent::StopSearch) => self.listing = None,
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
                    let read = if is_full { self.pass().await } else { Ok(Vec::new()) };
                    let after = |pause| Instant::from_std(end_on_tick(Instant::now().into_std(), pause));
                    if is_full {
                        let first = read.as_ref().ok().and_then(|all| all.first());
                        // The error is ignored here, because the fast pass reports lost connections.
                        let failed = RETRY_AFTER.min(self.setup.sampling.slow_interval);
                        full_at = after(first.map_or(failed, |b| Duration::from_millis(b.interval_ms)));
                    }
                    next = full_at.min(after(look_back_every));
                    for backlog in read.unwrap_or_default() {
                        sink.emit(Message::Backlog(Box::new(backlog)));
                    }
                    if let (Some(looking_back), Some(open)) = (&mut self.looking_back, &self.open) {
                        Box::pin(looking_back.read(open, &self.surveys, shown_queue.as_deref(), sink.as_ref())).await;
                    }
                }
                () = std::future::ready(()), if self.listing.is_some() => {
                    let Some(mut listing) = self.listing.take() else { continue };
                    Box::pin(self.go_on(&mut listing)).await;
                    if let Some(list) = listing.news() {
                        sink.emit(Message::Jobs(Box::new(list)));
                    }
                    self.listing = Some(listing).filter(|listing| !listing.search.is_over());
                }
            }
        }
    }

    /// Warnings about the queues that the last pass didn't read.
    pub(crate) fn left_out(&self) -> Vec<String> {
        self.open.as_ref().map(|open| open.known().left_out(&open.session)).unwrap_or_default()
    }

    /// The session and its queues, unless it has yet to connect or was lost.
    pub(crate) fn opened(&self) -> Option<(&Session, &[Queue])> {
        self.open.as_ref().map(|open| (&open.session, open.known().queues.as_slice()))
    }

    /// Reads the figures of all queues. Fails only if there's no usable session.
    pub async fn pass(&mut self) -> Result<Vec<Backlog>, QueueError> {
        let sampling = self.setup.sampling;
        self.follow_tables(false).await;
        let may_get_own = self.open.as_ref().is_some_and(|open| self.slots.may_replace(&open.session));
        if may_get_own {
            self.open = None;
        }
        self.open_session().await?;
        let Some(opened) = &self.open else { return Ok(Vec::new()) };
        if self.is_beside_fast_pass {
            self.surveys.wait_for(&opened.known().queues, FAST_PASS_WITHIN).await;
        }
        let asked = Box::pin(self.read_queues(opened)).await;
        let Pass { blockers, mut backlogs, took_ms: pass_ms } = match asked {
            Ok(done) => done,
            Err(e) => {
                self.open = None;
                return Err(e.into());
            }
        };
        let read = if self.surveys.are_running() { Read::SlowPassBesideSurvey } else { Read::SlowPass };
        let took = Duration::from_secs_f64(pass_ms / 1e3);
        let now = Instant::now().into_std();
        self.pacer.spend(read, took, now);
        let interval = sampling.slow_interval.max(self.pacer.pause(read, took, now));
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

    /// Reads the queues batch by batch. Each batch has its own deadline.
    async fn read_queues(&self, opened: &Opened) -> Result<Pass, Error> {
        let (session, probe_timeout) = (&opened.session, self.setup.sampling.probe_timeout);
        let mut pass = Pass { blockers: None, backlogs: Vec::new(), took_ms: 0.0 };
        for (at, batch) in choose_queues(&opened.known().queues, &self.attention).chunks(BATCH).enumerate()
        {
            let run = async {
                let clock = server_figures::clock(session).await?;
                opened.ensure_same_role(clock.in_recovery)?;
                let read = |queue: &Queue| {
                    read_queue(session, self.surveys.queue(queue), self.last.get(queue.name()), clock)
                };
                let blockers = only_if(at == 0, vacuum_blockers::find_vacuum_blockers(session));
                let ask = async { join!(blockers, join_all(batch.iter().map(read))) };
                let ((blockers, backlogs), took_ms) =
                    server_figures::measure(session, probe_timeout, ask).await;
                if let Some(blockers) = blockers {
                    pass.blockers = Some(reading(blockers, clock.now));
                    WriteAccess::default().ensure_same(opened).await?;
                }
                pass.backlogs.extend(backlogs);
                pass.took_ms += took_ms;
                Ok::<_, Error>(())
            };
            let deadline = DEADLINE + DEADLINE_PER_QUEUE * u32::try_from(batch.len()).unwrap_or(u32::MAX);
            let deadline = deadline + probe_timeout * READING_STATEMENTS;
            timeout(deadline, run).await.map_err(|_| Error::Deadline(deadline))??;
        }
        Ok(pass)
    }

    /// Handles a request for a job list or a job's details. Returns `None` for any other intent.
    pub async fn answer(&mut self, intent: &Intent) -> Option<Message> {
        match intent {
            Intent::Jobs { queue, query } => {
                let mut listing = match Box::pin(self.begin_list(queue, query)).await {
                    Ok(listing) => listing,
                    Err(e) => return Some(Message::Jobs(Box::new(Listing::failed(queue, query, &e)))),
                };
                while !listing.search.is_over() {
                    Box::pin(self.go_on(&mut listing)).await;
                }
                Some(Message::Jobs(Box::new(listing.list())))
            }
            Intent::Job { queue, id, payload } => {
                let detail = self.job(queue, id, *payload).await.unwrap_or_else(|e| JobDetail {
                    queue: queue.clone(),
                    id: id.clone(),
                    taken_at: Utc::now(),
                    found: Reading::unknown(e.trouble()),
                    releases: Reading::unknown(Trouble::NotYet),
                });
                Some(Message::Job(Box::new(detail)))
            }
            Intent::Payloads { queue, ids } => {
                let mut answer = Payloads { queue: queue.clone(), ..Payloads::default() };
                let mut found = Box::pin(self.payloads(queue, ids)).await.unwrap_or_else(|e| {
                    answer.trouble = Some(e.trouble().to_string());
                    HashMap::new()
                });
                for (at, id) in ids.iter().enumerate() {
                    answer
                        .by_id
                        .insert(id.clone(), clean(&found.remove(&at).flatten().unwrap_or_default()));
                }
                Some(Message::Table(TableEvent::Payloads(answer)))
            }
            Intent::Common { queue, query } => {
                let found = Box::pin(self.common(queue, query)).await.unwrap_or_else(|e| CommonJobs {
                    trouble: Some(e.trouble().to_string()),
                    ..CommonJobs::default()
                });
                let found = CommonJobs { queue: queue.clone(), query: query.clone(), ..found };
                Some(Message::Table(TableEvent::Common(Box::new(found))))
            }
            _ => None,
        }
    }

    async fn common(&mut self, name: &str, query: &JobQuery) -> Result<CommonJobs, Error> {
        let deadline = DEADLINE + self.setup.sampling.probe_timeout * READING_STATEMENTS;
        let (session, queue) = self.find_queue(name).await?;
        let found = with_deadline(deadline, queue.common(session, &JobMatch::of_query(query))).await;
        self.drop_if_lost(found)
    }

    async fn payloads(
        &mut self,
        name: &str,
        ids: &[String],
    ) -> Result<HashMap<usize, Option<String>>, Error> {
        let deadline = self.setup.sampling.probe_timeout * READING_STATEMENTS;
        let (session, queue) = self.find_queue(name).await?;
        let found = with_deadline(deadline, queue.payloads(session, ids)).await;
        self.drop_if_lost(found)
    }

    async fn begin_list(&mut self, name: &str, query: &JobQuery) -> Result<Listing, Error> {
        let Sampling { probe_timeout, by_type, .. } = self.setup.sampling;
        let (session, queue) = self.find_queue(name).await?;
        let begun = with_deadline(
            probe_timeout * READING_STATEMENTS,
            Listing::begin(session, queue, query, by_type.unsigned_abs()),
        )
        .await;
        self.drop_if_lost(begun)
    }

    async fn go_on(&mut self, listing: &mut Listing) {
        match self.open.as_ref().filter(|open| open.session.ended().borrow().is_none()) {
            Some(open) => listing.search.step(&open.session).await,
            None => {
                if let Err(e) = self.find_queue(&listing.queue).await {
                    listing.search.give_up(e);
                }
            }
        }
    }

    /// Why a lease of this queue that reads as expired may be live.
    pub(crate) async fn lease_doubt(&mut self, name: &str) -> Result<LeaseDoubt, Error> {
        let (session, queue) = self.find_queue(name).await?;
        let doubt = queue.lease_doubt(session).await;
        self.drop_if_lost(doubt)
    }

    /// Finds a job by its id. Of a type, it finds the first job that waits or runs, or else the latest.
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
        let mut detail = None;
        if let Some(id) = self.drop_if_lost(found)? {
            detail = Some(self.job(name, &id, payload).await?);
        }
        let state = detail.as_ref().and_then(|it| it.found.value()?.as_ref()?.row.state);
        let is_answer =
            detail.as_ref().is_some_and(|it| it.id == wanted || !state.is_some_and(JobState::is_finished));
        if is_answer || wanted.parse::<u64>().is_ok() {
            return Ok(detail);
        }
        match Box::pin(self.latest_of_type(name, wanted)).await {
            Ok(Some(id)) => self.job(name, &id, payload).await.map(Some),
            Err(e) if detail.is_none() => Err(e),
            _ => Ok(detail),
        }
    }

    /// Fails if there's none among the rows that it could read.
    async fn latest_of_type(&mut self, name: &str, job_type: &str) -> Result<Option<String>, Error> {
        let (session, queue) = self.find_queue(name).await?;
        if let Some(lack) = queue.lack_of(Fact::Type) {
            return Err(Error::NotApplicable(lack.to_owned()));
        }
        let only = JobMatch { job_type: Some(job_type.to_owned()), ..JobMatch::default() };
        let limits = SearchLimits { rows: ROWS_FOR_LATEST, ..SearchLimits::whole_table(1) };
        let mut search = queue.search(session, &only, limits).await?;
        search.finish(session).await;
        let (jobs, progress) = (search.jobs(), search.progress());
        let mut jobs: Vec<&JobRow> = jobs.iter().collect();
        JobRow::sort_by_recency(&mut jobs);
        match (jobs.first(), progress.unread) {
            (Some(job), _) => Ok(Some(job.id.clone())),
            (None, Some(why)) => Err(Error::Skipped(why.to_string())),
            (None, None) if progress.share.is_some() => Err(Error::Skipped(format!(
                "there's none in {} rows; pgwake job --list --type reads them all",
                crate::text::count(ROWS_FOR_LATEST)
            ))),
            (None, None) if progress.unrecorded.is_empty() => Ok(None),
            (None, None) => Err(Error::NotApplicable(progress.unrecorded.join("; "))),
        }
    }

    async fn job(&mut self, name: &str, id: &str, payload: bool) -> Result<JobDetail, Error> {
        let probe_timeout = self.setup.sampling.probe_timeout;
        let (session, queue) = self.find_queue(name).await?;
        let run = async {
            let (clock, mut found, releases, log) = join!(
                server_figures::clock(session),
                queue.job(session, id, payload),
                queue.releases_of(session, id),
                Box::pin(queue.job_log(session, id))
            );
            let now = clock?.now;
            if let Ok(Some(job)) = &mut found
                && job.row.state == Some(JobState::Ready)
            {
                match queue.place_in_line(session, &job.row).await {
                    Ok(place) => job.place = Some(place),
                    Err(e) => job.unseen.extend(describe_unseen("its place in line", &e)),
                }
            }
            if let Ok(Some(job)) = &mut found
                && matches!(job.row.state, Some(JobState::Ready | JobState::Blocked))
            {
                match Box::pin(queue.hindrance(session, id)).await {
                    Ok(hindrance) => job.held_back = hindrance,
                    Err(e) => job.unseen.extend(describe_unseen("what holds it back", &e)),
                }
            }
            if let Ok(Some(job)) = &mut found
                && let Some(log) = log.transpose()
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
            open.ensure_same_tables(&self.setup, at_once).await.is_ok()
                || matches!(Box::pin(open.refresh(&self.setup)).await, Ok(Some(_)))
        };
        if timeout(OPEN_DEADLINE, follow).await == Ok(true) {
            // The fast pass tells the same news.
            open.catalog.notes.clear();
            self.last.retain(|name, _| open.known().queues.iter().any(|queue| queue.name() == name));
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
                let opened = timeout(
                    OPEN_DEADLINE,
                    open(&self.setup, &self.slots, &self.pacer, &[], self.setup.sampling.slow_interval),
                )
                .await;
                let mut opened = opened.unwrap_or(Err(Error::Deadline(OPEN_DEADLINE).into()))?;
                if self.is_lasting {
                    opened.session.send_once();
                }
                self.last.retain(|name, _| opened.known().queues.iter().any(|queue| queue.name() == name));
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
            self.open.as_ref().is_some_and(|open| open.known().queues.iter().all(|q| q.name() != name));
        self.follow_tables(is_new).await;
        let Opened { session, catalog, .. } = self.open_session().await.map_err(|e| match e {
            QueueError::Pg(e) => e,
            other => Error::Statement(ErrorDetails::new(None, other)),
        })?;
        let queue = catalog.known.queues.iter().find(|l| l.name() == name).ok_or_else(missing)?;
        Ok((session, queue))
    }
}

/// `None` if the table has no such thing to read.
fn describe_unseen(what: &str, error: &Error) -> Option<String> {
    let why = error.trouble();
    (!why.is_unasked() && why != Trouble::Missing).then(|| format!("can't see {what}: {why}"))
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
    /// `None` without any queue.
    blockers: Option<Reading<Vec<VacuumBlocker>>>,
    backlogs: Vec<Backlog>,
    took_ms: f64,
}

/// The queue on the screen, and the others if there are few, or else those in which jobs wait.
fn choose_queues(all: &[Queue], attention: &Attention) -> Vec<Queue> {
    let shown = attention.shown.borrow().queue.clone();
    let is_wanted = |queue: &&Queue| {
        shown.as_ref().is_none_or(|shown| shown == queue.name())
            || all.len() <= FEW_QUEUES
            || attention.has_waiting(queue.name())
    };
    all.iter().filter(is_wanted).cloned().collect()
}

/// Figures that fail keep their last value.
async fn read_queue(session: &Session, queue: Queue, last: Option<&Backlog>, clock: Clock) -> Backlog {
    let last = last.cloned().unwrap_or_else(|| Backlog::empty(queue.name(), clock.now));
    let now = clock.now;
    let (table, inconsistent, triggers) = join!(
        queue.table_facts(session),
        queue.inconsistent(session, MAX_INCONSISTENT),
        queue.notify_triggers(session),
    );
    let table = table.and_then(|t| t.ok_or_else(|| Error::NotApplicable("not a plain table".to_owned())));
    let mut backlog = Backlog {
        taken_at: now,
        table: reading(table, now).or_last(&last.table),
        inconsistent: reading(inconsistent, now).or_last(&last.inconsistent),
        triggers: reading(triggers, now).or_last(&last.triggers),
        ..last
    };
    if clock.in_recovery {
        standby::clear_unknown_in_backlog(&mut backlog);
    }
    backlog
}
