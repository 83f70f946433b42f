//! Runs the fast pass in a loop on a read-only session, and reconnects when the session is lost.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use futures_util::future::join_all;
use tokio::join;
use tokio::sync::watch;
use tokio::time::{sleep, sleep_until, timeout};

use super::attention::{Attention, Shown};
use super::looking_back::{AuditWatch, read_last_hour};
use super::passes::{BEFORE_RECOUNT, Batch, Passes};
use crate::estimate::Estimator;
use crate::model::{
    Audited, Cost, ErrorDetails, LastHour, Limits, Link, Message, MessageSink, Note, Origin, Sample,
    Server, Trouble,
};
use crate::postgres::{Backoff, Error, Slots, end_on_tick, read_waiting_wake_ups, sqlstate};
use crate::queue::profile::Profile;
use crate::queue::{self, BATCH, CatalogStamp, HistoryPoint, HistoryWatch, Queue, QueueError};
use crate::sampler::catalog::channel_watch::ChannelWatch;
use crate::sampler::catalog::known::Known;
use crate::sampler::catalog::new_guesses::NewGuesses;
use crate::sampler::catalog::opened::{Opened, WriteAccess, open};
use crate::sampler::catalog::queue_changes::describe_changes;
use crate::sampler::catalog::unknown_tables::KnownQueues;
use crate::sampler::pacer::{Pacer, Read};
use crate::sampler::reads::audience::{Audience, Needs};
use crate::sampler::reads::deeds::NewDeeds;
use crate::sampler::reads::readings::Surveys;
use crate::sampler::reads::site::Site;
use crate::sampler::reads::spellings::for_queues;
use crate::sampler::reads::standby::Lag;
use crate::sampler::setup::Setup;

/// Maximum number of statements that a pass runs per queue, and for the server-wide figures.
const MAX_STATEMENTS: u32 = Queue::STATEMENTS_IN_PASS + OTHER_STATEMENTS;
/// Room for the statements beside a queue's own, such as those for its workers and pauses.
const OTHER_STATEMENTS: u32 = 7;
/// Time that a pass may take in addition to the time limits of its statements.
const EXTRA_TIME: Duration = Duration::from_secs(2);
/// The queues that aren't on the screen are read after this long for each of them, but within these bounds.
const PER_UNSEEN_QUEUE: Duration = Duration::from_millis(200);
const UNSEEN_EVERY: (Duration, Duration) = (Duration::from_secs(4), Duration::from_secs(10));
/// After an outage, workers may take this long to reconnect and to report again.
const WORKERS_RETURN: Duration = Duration::from_secs(15);
const MIN_INTERVAL: Duration = Duration::from_millis(100);
const MAX_INTERVAL: Duration = Duration::from_secs(30);
/// The first passes fill the session's caches, and may spend a survey's reserve.
const WARM_UP_PASSES: u64 = 2;

pub struct Sampler {
    setup: Setup,
    slots: Slots,
    pacer: Pacer,
    open: Opened,
    /// Wake-up channels of the open queues.
    channels: watch::Sender<Vec<String>>,
    /// Gets the queues after each change of the catalog.
    searches: watch::Sender<KnownQueues>,
    searched_at: Option<CatalogStamp>,
    channel_watch: ChannelWatch,
    guesses: NewGuesses,
    write_access: WriteAccess,
    /// `None` without a dashboard.
    attention: Option<Attention>,
    needs: Needs,
    is_lasting: bool,
    passes: Passes,
    /// Changes when somebody has changed jobs.
    recounts: watch::Receiver<()>,
    successful: u64,
    /// The session is lost, and that has been reported.
    is_lost: bool,
    /// End of the last outage.
    back_at: Option<Instant>,
    rhythm: Rhythm,
    /// How long the last three passes took. Starts as zeros, so the first two passes, which warm the session's caches,
    /// never stretch the interval.
    recent_ms: [f64; 3],
}

impl Sampler {
    pub async fn connect(setup: Setup) -> Result<Self, QueueError> {
        Self::connect_sharing(setup, Slots::default()).await
    }

    /// On a connection of `slots` if no other is free.
    pub(crate) async fn connect_sharing(setup: Setup, slots: Slots) -> Result<Self, QueueError> {
        let pacer = Pacer::new(&setup.sampling);
        let open = open_for_passes(&setup, &slots, &pacer, &[]).await?;
        let passes = Passes::default();
        Ok(Self {
            slots,
            pacer,
            setup,
            channels: watch::Sender::new(queue::channels(&open.known().queues)),
            searches: watch::Sender::new(open.known().known_queues()),
            searched_at: open.catalog.watch.stamp(),
            channel_watch: ChannelWatch::default(),
            guesses: NewGuesses::default(),
            write_access: WriteAccess::default(),
            attention: None,
            open,
            needs: Needs::default(),
            is_lasting: false,
            recounts: passes.surveys.recounts(),
            passes,
            successful: 0,
            is_lost: false,
            back_at: None,
            rhythm: Rhythm::default(),
            recent_ms: [0.0; 3],
        })
    }

    pub(crate) fn setup(&self) -> &Setup {
        &self.setup
    }

    /// From now on, it replaces the guesses among these profiles when new rows contradict them.
    pub(crate) fn revise_guesses_in(&mut self, profiles: watch::Sender<Vec<Profile>>) {
        self.guesses.profiles = profiles;
    }

    /// For the other sessions of the same watch.
    pub(crate) fn slots(&self) -> Slots {
        self.slots.clone()
    }

    pub(super) fn pacer(&self) -> Pacer {
        self.pacer.clone()
    }

    pub(crate) fn follow_deeds(&mut self, new_deeds: NewDeeds) {
        self.passes.deeds.follow(new_deeds);
    }

    /// For a worker in the same process.
    pub(crate) fn local_reports(&self) -> queue::LocalReports {
        self.passes.rewinds.clients.local.clone()
    }

    pub fn server(&self) -> &Server {
        &self.open.known().server
    }

    /// Warnings about queues that aren't read, and about unsupported releases of libraries.
    pub fn left_out(&self) -> Vec<String> {
        let mut lines = self.open.known().left_out(&self.open.session);
        lines.extend(self.queues().iter().filter_map(Queue::describe_cut_channels));
        lines
    }

    /// Warnings about queues that couldn't be opened.
    pub(crate) fn unopened(&self) -> Vec<String> {
        self.open.known().unopened(&self.open.session)
    }

    pub(crate) fn known_queues(&self) -> KnownQueues {
        self.open.known().known_queues()
    }

    /// The known queues. It changes with the catalog, even if they stay the same.
    pub(crate) fn searches(&self) -> watch::Receiver<KnownQueues> {
        self.searches.subscribe()
    }

    pub fn queues(&self) -> &[Queue] {
        &self.open.known().queues
    }

    /// The wake-up channels of the queues, which change when queues come and go.
    pub(crate) fn channels(&self) -> watch::Receiver<Vec<String>> {
        self.channels.subscribe()
    }

    /// From now on, details are read only for what a dashboard shows.
    pub(crate) fn attention(&mut self) -> Attention {
        self.attention.get_or_insert_default().clone()
    }

    /// From now on, samples have no causes of failures.
    pub(super) fn skip_errors(&mut self) {
        self.needs.skips_errors = true;
    }

    /// From now on, samples have no causes of failures, and nothing about the last minutes.
    pub(crate) fn read_only_leases(&mut self) {
        self.skip_errors();
        self.read_only_counts();
    }

    /// From now on, samples have nothing about the last minutes.
    pub(crate) fn read_only_counts(&mut self) {
        self.needs.only_counts = true;
    }

    /// From now on, samples say whether a table still gets jobs, and have no causes of failures.
    pub(crate) fn read_as_found_tables(&mut self) {
        self.skip_errors();
        self.needs.newest_job = true;
    }

    /// From now on, passes go on through the finished jobs until they have read them all.
    pub(crate) fn read_whole_past(&mut self) {
        self.needs.whole_past = true;
    }

    /// From now on, samples have what a reader of the history needs.
    pub(crate) fn leave_trails(&mut self) {
        self.needs.trail = true;
    }

    /// The server's clock, and by name the origin of each queue whose jobs this role sees. `None` if the server doesn't answer.
    pub(crate) async fn read_origins(&self) -> Option<(DateTime<Utc>, HashMap<String, Origin>)> {
        let (session, queues) = (&self.open.session, self.queues());
        let (point, now, are_hidden) = join!(
            HistoryPoint::read(session, queues, true),
            queue::server_now(session),
            join_all(queues.iter().map(|queue| queue.may_hide_rows(session)))
        );
        let mut watch = HistoryWatch::default();
        watch.update(point, queues);
        let mut origins = HashMap::new();
        for (queue, is_hidden) in queues.iter().zip(are_hidden) {
            if !is_hidden.ok()? {
                origins.insert(queue.name().to_owned(), watch.origin_of(queue));
            }
        }
        Some((now.ok()?, origins))
    }

    pub(crate) fn limits_of(&self, queue: &str) -> Vec<Limits> {
        let mut all = for_queues(&self.setup.limits, self.queues());
        all.retain(|own| own.is_for_queue(queue));
        all
    }

    /// The first pass goes on from these estimators, which are listed by their queues' names.
    pub(crate) fn resume(&mut self, estimators: HashMap<String, Estimator>) {
        for (name, estimator) in estimators {
            self.passes.memories.entry(name).or_default().estimator = estimator;
        }
    }

    /// For the first queue whose finished jobs are still being read.
    pub(crate) fn past_progress(&self) -> Option<crate::sampler::reads::past::PastProgress> {
        self.queues()
            .iter()
            .find_map(|queue| self.passes.memories.get(queue.name())?.activity.past_progress())
    }

    /// For a slow sampler, whose lists need to know where the jobs of a large table are.
    pub(crate) fn surveys(&self) -> Surveys {
        self.passes.surveys.clone()
    }

    fn shown(&self) -> Option<Shown> {
        self.attention.as_ref().map(|attention| attention.shown.borrow().clone())
    }

    fn audience(&self, round: Round) -> Audience {
        match self.shown() {
            Some(shown) => Audience::Dashboard { shown, is_shown_alone: round == Round::Shown },
            None if self.is_lasting => Audience::Exporter(self.needs),
            None => Audience::Look(self.needs),
        }
    }

    /// Fails with [`Error::Changed`] if a queue has come or gone, or got a channel. Call it between passes.
    /// It asks only every few seconds.
    async fn ensure_same_tables(&mut self) -> Result<(), Error> {
        self.open.ensure_same_tables(&self.setup, false).await?;
        if Box::pin(self.channel_watch.has_news(&self.open.session, &self.open.known().queues, &self.pacer))
            .await?
        {
            Box::pin(self.open.ensure_same_queues(&self.setup)).await?;
        }
        Ok(())
    }

    /// Fails with [`Error::Changed`] if these samples went by a guess that their rows refute.
    pub(super) async fn ensure_same_guesses(
        &mut self,
        samples: &[Sample],
        sink: &dyn MessageSink,
    ) -> Result<(), Error> {
        let Opened { session, catalog, .. } = &mut self.open;
        let has_new_guess = Box::pin(self.guesses.follow(session, catalog, &self.setup, samples)).await;
        self.tell_news(sink);
        if has_new_guess? {
            self.open.ensure_same_tables(&self.setup, false).await?;
        }
        Ok(())
    }

    fn tell_news(&mut self, sink: &dyn MessageSink) {
        for note in self.open.catalog.notes.drain(..) {
            sink.emit(Message::Note(note));
        }
    }

    /// Whether `--queue` was taken for a named queue that no library shows, and that the user hasn't tied to one.
    pub(crate) async fn lacks_chosen_name(&mut self) -> bool {
        let (known, audience) = (self.open.known(), self.audience(Round::All));
        let limits = &for_queues(&self.setup.limits, &known.queues);
        let site = Site { limits, ..site(&self.open, &self.setup, &self.pacer, &audience) };
        for queue in &known.queues {
            if self.passes.chosen_name.search(site, queue).await {
                return false;
            }
        }
        true
    }

    /// The queues whose rows now call for another time zone. Waits until `until` for new rows of those that look `late`.
    pub(crate) async fn in_other_zones(
        &self,
        late: &[String],
        until: Instant,
    ) -> Result<Vec<String>, Error> {
        let until = |queue: &Queue| {
            if late.iter().any(|name| name == queue.name()) { until } else { Instant::now() }
        };
        self.open.known().in_other_zones(&self.open.session, until).await
    }

    /// The catalog just before its queues were opened.
    pub(crate) fn stamp_of_queues(&self) -> Option<CatalogStamp> {
        self.open.known().stamp
    }

    /// Samples all queues. Fails with [`Error::Changed`] if it's time for [`Sampler::reopen`].
    pub async fn sample(&mut self) -> Result<Vec<Sample>, Error> {
        let queues = self.open.known().queues.clone();
        let samples = Box::pin(self.read(&queues, Round::All)).await?;
        if self.passes.number > 1 && samples.iter().any(is_missing) {
            self.open.ensure_same_tables(&self.setup, true).await?;
        }
        // A lasting watch checks the catalog between its passes.
        let has_changed = !self.is_lasting && self.open.has_catalog_changed().await;
        if has_changed || self.open.catalog.watch.is_due() {
            Box::pin(self.open.ensure_same_queues(&self.setup)).await?;
        }
        let stamp = self.open.catalog.watch.stamp();
        if stamp.is_some() && std::mem::replace(&mut self.searched_at, stamp) != stamp {
            self.searches.send_replace(self.known_queues());
        }
        Ok(samples)
    }

    /// Rebuilds the last hour of the queue with this name.
    pub(crate) async fn read_last_hour(&self, name: &str) -> Option<LastHour> {
        let queue = self.open.known().queues.iter().find(|queue| queue.name() == name)?;
        Some(read_last_hour(&self.open.session, &self.passes.surveys.queue(queue)).await)
    }

    /// What people did in the last hour. `None` if the database has no audit table that this role may read.
    pub(crate) async fn read_audit(&self) -> Option<Vec<Audited>> {
        AuditWatch::default().read_new(&self.open.session).await
    }

    async fn read(&mut self, queues: &[Queue], round: Round) -> Result<Vec<Sample>, Error> {
        self.passes.number += 1;
        if self.back_at.take_if(|at| at.elapsed() >= WORKERS_RETURN).is_some() {
            self.passes.before_outage = None;
        }
        let audience = self.audience(round);
        loop {
            let began = Instant::now();
            let took_ms = self.observe(queues, &audience).await;
            if let Ok(took_ms) = took_ms {
                self.set_rhythm(round, began, took_ms);
            }
            let (rhythm, interval, shown) = (self.rhythm, self.setup.sampling.interval, self.shown());
            let shown = shown.and_then(|shown| shown.queue);
            let site = site(&self.open, &self.setup, &self.pacer, &audience);
            let estimated =
                self.passes.estimate(site, |name| rhythm.cost(interval, shown.as_deref() == Some(name)));
            took_ms?;
            if estimated.are_fit_to_show {
                if let Some(attention) = &self.attention {
                    attention.note(&estimated.samples);
                }
                return Ok(estimated.samples);
            }
            sleep(BEFORE_RECOUNT).await;
        }
    }

    /// Returns the server's time.
    async fn observe(&mut self, queues: &[Queue], audience: &Audience) -> Result<f64, Error> {
        let site = site(&self.open, &self.setup, &self.pacer, audience);
        let mut all_ms = 0.0;
        for queues in queues.chunks(BATCH) {
            read_waiting_wake_ups();
            // The search has just read it.
            let is_first = self.passes.number == 1;
            let access =
                async { if is_first { Ok(()) } else { self.write_access.ensure_same(&self.open).await } };
            let batch = Box::pin(self.passes.observe(site, queues));
            let deadline = pass_deadline(queues.len(), self.setup.sampling.probe_timeout);
            let both = timeout(deadline, async { join!(batch, access) });
            let (batch, access) = both.await.map_err(|_| Error::Deadline(deadline))?;
            let Batch { is_standby, took_ms } = batch?;
            self.open.ensure_same_role(is_standby)?;
            access?;
            if self.passes.number > WARM_UP_PASSES {
                self.pacer.spend(Read::Pass, Duration::from_secs_f64(took_ms / 1e3), Instant::now());
            }
            all_ms += took_ms;
        }
        Ok(all_ms)
    }

    /// Decides when the next samples come, after a round that `began` then and has taken the server this long.
    fn set_rhythm(&mut self, round: Round, began: Instant, took_ms: f64) {
        let interval = self.setup.sampling.interval;
        if round == Round::Shown {
            self.rhythm.shown =
                stretch_interval(interval, [took_ms; 3], &self.pacer).max(self.pause_of_shown());
            return;
        }
        let queues = self.queues().len();
        let pause = self.passes.memories.values().map(|memory| memory.readings.pause()).max();
        let mut all = self.stretch(took_ms).max(pause.unwrap_or_default());
        if queues > BATCH {
            // The next samples can't arrive sooner, and these must not count as stale until then.
            all = all.max(began.elapsed());
        }
        if self.shown().is_some_and(|shown| shown.queue.is_some()) {
            let queues = u32::try_from(queues).unwrap_or(u32::MAX);
            all = all.max((PER_UNSEEN_QUEUE * queues).clamp(UNSEEN_EVERY.0, UNSEEN_EVERY.1));
        }
        let shown = interval.max(self.pause_of_shown());
        self.rhythm = Rhythm { all, shown, pass_took: began.elapsed(), pass_ms: took_ms };
    }

    /// Interval to the next pass. It gets longer if the passes take more than their share of the time.
    fn stretch(&mut self, took_ms: f64) -> Duration {
        self.recent_ms.rotate_left(1);
        self.recent_ms[2] = took_ms;
        stretch_interval(self.setup.sampling.interval, self.recent_ms, &self.pacer)
    }

    /// Announces the server, and keeps sampling.
    #[cfg(feature = "internals")]
    pub async fn run(
        self,
        sink: Arc<dyn MessageSink>,
        intervals: watch::Receiver<Duration>,
        stop: watch::Receiver<bool>,
    ) {
        self.announce(sink.as_ref());
        Box::pin(self.keep_sampling(sink, intervals, stop)).await;
    }

    /// Samples until stopped, and reconnects whenever the session is lost. `intervals` delivers the user's changes to
    /// the sampling interval. The sink knows the server already.
    pub(super) async fn keep_sampling(
        mut self,
        sink: Arc<dyn MessageSink>,
        mut intervals: watch::Receiver<Duration>,
        mut stop: watch::Receiver<bool>,
    ) {
        self.is_lasting = true;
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
                sink.emit(match error {
                    QueueError::Pg(Error::Changed(what)) => {
                        Message::Note(Note { warn: false, text: what.to_owned() })
                    }
                    _ => Message::Link(Link::Down(loss.clone())),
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

    /// Looks for queues again. Opens a new session, unless only they have changed.
    pub async fn reopen(&mut self) -> Result<(), QueueError> {
        let before = match Box::pin(self.open.refresh(&self.setup)).await? {
            Some(before) => before,
            None => self.replace_session().await?,
        };
        self.passes.follow_queues(&before.queues, &self.open.known().queues);
        self.passes.rewinds.lag = Lag::default();
        self.passes.rewinds.clients.forget_server();
        self.attention.iter().for_each(Attention::forget_queues);
        let channels = queue::channels(&self.open.known().queues);
        if *self.channels.borrow() != channels {
            self.channels.send_replace(channels);
        }
        Ok(())
    }

    /// Returns what was known before.
    async fn replace_session(&mut self) -> Result<Known, QueueError> {
        let mut open =
            open_for_passes(&self.setup, &self.slots, &self.pacer, &self.open.known().queues).await?;
        if open.session.is_guest() && open.known().read_only_default != self.open.known().read_only_default
        {
            // Only a new login gets the new default.
            open.session.hang_up().await;
            open =
                open_for_passes(&self.setup, &self.slots, &self.pacer, &self.open.known().queues).await?;
        }
        if open.catalog.searcher.profiles != self.open.catalog.searcher.profiles {
            // Whoever changes a profile has said so already.
            open.catalog.notes.clear();
        }
        Ok(std::mem::replace(&mut self.open, open).catalog.known)
    }

    async fn reconnect(&mut self, sink: &dyn MessageSink) -> Result<(), QueueError> {
        let before = self.open.known().server.queues.clone();
        self.reopen().await?;
        self.tell_news(sink);
        self.is_lost = false;
        // A second disconnect soon after the first belongs to the same outage.
        self.passes.before_outage = self.passes.before_outage.or(self.passes.last_at);
        self.back_at = Some(Instant::now());
        self.announce(sink);
        for note in describe_changes(&before, &self.open.known().server) {
            sink.emit(Message::Note(note));
        }
        Ok(())
    }

    pub(super) fn announce(&self, sink: &dyn MessageSink) {
        sink.emit(Message::Link(Link::Up(Box::new(self.open.known().server.clone()))));
        for text in self.left_out() {
            sink.emit(Message::Note(Note { warn: true, text }));
        }
    }

    async fn sample_until_lost(
        &mut self,
        sink: &dyn MessageSink,
        intervals: &mut watch::Receiver<Duration>,
    ) -> Result<Infallible, QueueError> {
        if self.is_lost {
            self.reconnect(sink).await?;
        }
        loop {
            let began = Instant::now();
            let samples = match self.sample().await {
                // Even the clock query timed out. The figures go stale, but a new session wouldn't help a busy server.
                Err(e) if e.sqlstate() == Some(sqlstate::QUERY_CANCELED) && self.successful > 0 => {
                    self.rhythm.pass_took = began.elapsed();
                    self.rhythm.all = self.stretch(began.elapsed().as_secs_f64() * 1e3);
                    Vec::new()
                }
                samples => {
                    let samples = samples?;
                    self.successful += 1;
                    samples
                }
            };
            for text in self.passes.rewinds.notes.drain(..) {
                sink.emit(Message::Note(Note { warn: true, text }));
            }
            self.ensure_same_guesses(&samples, sink).await?;
            for sample in samples {
                sink.emit(Message::Sample(Box::new(sample)));
            }
            self.wait_for_pass(began, sink, intervals).await?;
        }
    }

    /// Waits until the next pass over all queues is due. Meanwhile, the shown queue is sampled alone.
    async fn wait_for_pass(
        &mut self,
        began: Instant,
        sink: &dyn MessageSink,
        intervals: &mut watch::Receiver<Duration>,
    ) -> Result<(), Error> {
        let attention = self.attention.clone().unwrap_or_default();
        let mut shown = attention.shown.subscribe();
        let mut before = shown.borrow_and_update().queue.clone();
        let due = end_on_tick(began, self.rhythm.all);
        let mut pause = self.setup.sampling.interval.max(self.pause_of_shown());
        let mut next = end_on_tick(began, pause);
        loop {
            self.ensure_same_tables().await?;
            let glimpse_at = self.passes.memories.values().filter_map(|it| it.glimpses.next_at()).min();
            let has_room = before.is_some() && next + pause / 2 <= due;
            tokio::select! {
                biased;
                loss = self.open.session.wait_ended() => return Err(Error::Statement(loss)),
                // the next pass starts at once, so that the screen shows the new interval
                Ok(()) = intervals.changed() => {
                    let interval = *intervals.borrow_and_update();
                    self.setup.sampling.interval = interval.clamp(MIN_INTERVAL, MAX_INTERVAL);
                    return Ok(());
                }
                Ok(()) = self.recounts.changed() => {
                    self.passes.end_rests();
                    sleep_until((began + BEFORE_RECOUNT).into()).await;
                    return Ok(());
                }
                () = self.open.catalog.searcher.profiles_changed() => continue,
                () = sleep_until(due.into()) => return Ok(()),
                () = sleep_until(next.into()), if has_room => {}
                () = sleep_until(self.open.next_check_at().into()) => continue,
                () = sleep_until(glimpse_at.unwrap_or(due).into()), if glimpse_at.is_some() => {
                    Box::pin(self.glimpse()).await?;
                    continue;
                }
                Ok(()) = shown.changed() => {}
            }
            let (name, started) = (shown.borrow_and_update().queue.clone(), Instant::now());
            // The queue that has left the screen must say that its next sample comes later, or it would seem stale.
            let left =
                std::mem::replace(&mut before, name.clone()).filter(|left| Some(left) != name.as_ref());
            let is_wanted =
                |queue: &&Queue| [&name, &left].iter().any(|it| it.as_deref() == Some(queue.name()));
            let queues: Vec<Queue> = self.open.known().queues.iter().filter(is_wanted).cloned().collect();
            let samples = self.read_shown(&queues).await?;
            pause = self.rhythm.shown.max(self.setup.sampling.interval);
            next = end_on_tick(started, pause);
            for sample in samples {
                sink.emit(Message::Sample(Box::new(sample)));
            }
        }
    }

    /// Reads the leases of the queues for which that's due between two passes.
    async fn glimpse(&mut self) -> Result<(), Error> {
        let deadline = pass_deadline(1, self.setup.sampling.probe_timeout);
        for queue in &self.open.known().queues {
            if let Some(memory) = self.passes.memories.get_mut(queue.name())
                && memory.glimpses.next_at().is_some_and(|at| at <= Instant::now())
            {
                let queue = self.passes.surveys.queue(queue);
                let read = memory.glimpses.read(
                    &self.open.session,
                    &queue,
                    &mut memory.estimator,
                    &self.setup.sampling,
                    &self.pacer,
                );
                timeout(deadline, read).await.map_err(|_| Error::Deadline(deadline))?;
            }
        }
        Ok(())
    }

    /// The shortest time between two samples of the queue on the screen.
    fn pause_of_shown(&self) -> Duration {
        let memory = self.shown().and_then(|shown| self.passes.memories.get(&shown.queue?));
        memory.map(|memory| memory.readings.pause()).unwrap_or_default()
    }

    async fn read_shown(&mut self, queues: &[Queue]) -> Result<Vec<Sample>, Error> {
        if queues.is_empty() {
            return Ok(Vec::new());
        }
        let samples = match Box::pin(self.read(queues, Round::Shown)).await {
            Err(e) if e.sqlstate() == Some(sqlstate::QUERY_CANCELED) => Vec::new(),
            samples => samples?,
        };
        if samples.iter().any(is_missing) {
            self.open.ensure_same_tables(&self.setup, true).await?;
        }
        Ok(samples)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Round {
    All,
    /// Only the queue on the screen.
    Shown,
}

/// When the next samples come.
#[derive(Clone, Copy, Default)]
struct Rhythm {
    /// The time from the start of the last pass over all queues to that of the next.
    all: Duration,
    /// The same for the queue on the screen.
    shown: Duration,
    /// How long that pass over all queues took.
    pass_took: Duration,
    /// The server's share of that.
    pass_ms: f64,
}

impl Rhythm {
    fn cost(self, interval: Duration, is_shown: bool) -> Cost {
        // The shown queue has to wait for a pass over all.
        let effective = if is_shown { self.shown.max(self.pass_took).min(self.all) } else { self.all };
        Cost { pass_ms: self.pass_ms, interval_ms: millis(interval), effective_ms: millis(effective) }
    }
}

fn site<'a>(open: &'a Opened, setup: &'a Setup, pacer: &'a Pacer, audience: &'a Audience) -> Site<'a> {
    Site { session: &open.session, known: open.known(), setup, pacer, audience, limits: &setup.limits }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

fn is_missing(sample: &Sample) -> bool {
    sample.counts.ready.trouble() == Some(&Trouble::Missing)
}

/// Reports the error and waits before the next attempt. Returns `true` if `stop` was requested.
pub async fn pause(
    backoff: &mut Backoff,
    loss: ErrorDetails,
    sink: &dyn MessageSink,
    stop: &mut watch::Receiver<bool>,
) -> bool {
    let pause = backoff.next_pause();
    sink.emit(Message::Link(Link::Retry {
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
        // The hint may be all that says why, as with a password file that others can read.
        QueueError::Pg(Error::Connect { loss, hint, needs_password: true, .. }) => {
            ErrorDetails { message: format!("{}{hint}", loss.message), ..loss.clone() }
        }
        QueueError::Pg(e) => e.details(),
        other => ErrorDetails::new(None, other),
    }
}

/// Lengthens the interval to keep passes within their share. It goes by the fastest recent pass, so that a single slow
/// pass doesn't slow down the screen, and a single fast pass restores the interval.
fn stretch_interval(interval: Duration, recent_ms: [f64; 3], pacer: &Pacer) -> Duration {
    let took_ms = recent_ms.into_iter().fold(f64::MAX, f64::min);
    interval.max(pacer.pause(Read::Pass, Duration::from_secs_f64(took_ms / 1e3), Instant::now()))
}

async fn open_for_passes(
    setup: &Setup,
    slots: &Slots,
    pacer: &Pacer,
    before: &[Queue],
) -> Result<Opened, QueueError> {
    let mut opened = Box::pin(open(setup, slots, pacer, before, setup.sampling.interval)).await?;
    opened.session.plan_once();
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
            ([40.0; 3], second),
            ([80.0; 3], second * 2),
            ([60_000.0; 3], MAX_INTERVAL),
            ([8000.0, 8000.0, 3.0], second),
            ([3.0, 8000.0, 100.0], second),
            ([8000.0, 80.0, 8000.0], second * 2),
        ] {
            assert_eq!(
                stretch_interval(second, recent_ms, &Pacer::new(&Default::default())),
                interval,
                "{recent_ms:?}"
            );
        }
    }
}
