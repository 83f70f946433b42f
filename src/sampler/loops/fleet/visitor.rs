//! Looks at one database of a fleet again and again, and remembers between the looks what it has found out.

use std::sync::Arc;
use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use tokio::join;
use tokio::sync::watch;

use super::gate::Gate;
use super::outage::Missed;
use super::rounds::{Reader, Rounds};
use super::setup::{Origin, Shared};
use crate::config::Sampling;
use crate::model::{Cost, FleetEvent, Member, MemberKind, Sample, Trouble, Visit};
use crate::postgres::{Conninfo, Session, sqlstate};
use crate::queue::profile::Profile;
use crate::queue::{BATCH, CatalogStamp, Queue, QueueError};
use crate::sampler::catalog::follower::Catalog;
use crate::sampler::catalog::known::limit_passes;
use crate::sampler::catalog::new_guesses::NewGuesses;
use crate::sampler::catalog::search::Searcher;
use crate::sampler::loops::passes::Passes;
use crate::sampler::pacer::Pacer;
use crate::sampler::reads::audience::Audience;
use crate::sampler::reads::server_figures;
use crate::sampler::reads::site::Site;
use crate::sampler::setup::Setup;

/// Opening the queues may take this many times as long as reading them.
const OPENING_EFFORT: u32 = 3;
/// Seconds after which a ready job counts as waiting.
const WAITS_S: f64 = 3.0;
/// When jobs begin to wait, a second look follows after this long, for the findings that need two.
const SECOND_LOOK: Duration = Duration::from_secs(2);
/// Kinds of queues that the fleet keeps to share their statements.
const SHARED_KINDS: usize = 256;

struct Visitor<'a> {
    shared: &'a Shared<'a>,
    gate: &'a Gate,
    /// Its profiles are only those that may change.
    setup: Setup,
    fixed_profiles: Arc<[Profile]>,
    /// `None` until a search has succeeded.
    catalog: Option<Catalog>,
    pacer: Pacer,
    guesses: NewGuesses,
    left_out: Vec<String>,
    passes: Passes,
    had_waiting: bool,
}

pub(super) async fn follow(shared: &Shared<'_>, gate: &Gate, origin: &Origin, member: Member) {
    let place = |conninfo: &Conninfo| match &member.kind {
        MemberKind::Listed(database) => conninfo.in_database(database),
        _ => conninfo.clone(),
    };
    let mut rounds = Rounds::new(gate, shared.setup.settings.interval, origin.conninfo.clone());
    let mut conninfo = place(&origin.conninfo.borrow());
    let mut visitor = Visitor::new(shared, gate, &origin.profiles, conninfo.clone());
    let is_listed = matches!(member.kind, MemberKind::Listed(_));
    loop {
        if let Some(new) = rounds.new_conninfo().as_ref().map(place) {
            if (&new.user, &new.trusted) != (&conninfo.user, &conninfo.trusted) {
                rounds.start_afresh().await;
                visitor = Visitor::new(shared, gate, &origin.profiles, new.clone());
            }
            conninfo = new;
        }
        let event = match rounds.look(&conninfo, &mut visitor).await {
            Ok(Some(visit)) => FleetEvent::Read(Box::new(visit)),
            Ok(None) => FleetEvent::NoQueue,
            Err(Missed::Failed(error)) if is_listed && is_absent(&error) => FleetEvent::NoQueue,
            Err(error) => {
                let outage = rounds.outage(&error);
                shared.sink.emit(&member.name, FleetEvent::Failed(outage.clone()));
                rounds.pause_after(&outage).await;
                continue;
            }
        };
        let looks_again = matches!(&event, FleetEvent::Read(visit) if visit.looks_again);
        if let (FleetEvent::Read(_), Some(started)) = (&event, visitor.server_started()) {
            shared.sink.emit(&member.name, FleetEvent::ServerStarted(started));
        }
        shared.sink.emit(&member.name, event);
        for note in visitor.catalog.iter_mut().flat_map(|catalog| catalog.notes.drain(..)) {
            shared.sink.emit(&member.name, FleetEvent::Note(note));
        }
        rounds.pause(looks_again.then_some(SECOND_LOOK)).await;
    }
}

/// Whether the database lacks the table that was asked for, or was dropped after it was listed.
fn is_absent(error: &QueueError) -> bool {
    match error {
        QueueError::Problem { problem, .. } => problem.is_absent(),
        QueueError::Pg(error) => error.sqlstate() == Some(sqlstate::INVALID_CATALOG),
        QueueError::NoQueue(_) => true,
        QueueError::Resembles { .. } => false,
    }
}

fn has_waiting(sample: &Sample) -> bool {
    let oldest = sample.vitals.oldest_ready.current().copied().flatten();
    oldest.is_some_and(|seconds| seconds >= WAITS_S)
}

impl Reader for Visitor<'_> {
    type Found = Option<Visit>;

    fn effort(&self) -> u32 {
        let Some(catalog) = &self.catalog else { return OPENING_EFFORT };
        let batches = catalog.known.queues.len().div_ceil(BATCH).max(1);
        let opening = if catalog.needs_search() { OPENING_EFFORT } else { 1 };
        u32::try_from(batches).unwrap_or(1) * opening
    }

    async fn read(&mut self, session: &Session) -> Result<Option<Visit>, QueueError> {
        Box::pin(self.follow_catalog(session)).await?;
        let figures = self.gate.figures.of_server(self.server_started());
        let Some(catalog) = self.catalog.as_mut().filter(|catalog| !catalog.known.queues.is_empty()) else {
            return Ok(None);
        };
        let known = &catalog.known;
        self.passes.number += 1;
        let (setup, audience) = (&self.setup, &Audience::Fleet(figures));
        let site = Site { session, known, setup, pacer: &self.pacer, audience, limits: &setup.limits };
        let interval_ms = u64::try_from(setup.sampling.interval.as_millis()).unwrap_or(u64::MAX);
        let mut samples = Vec::new();
        for queues in known.queues.chunks(BATCH) {
            let batch = Box::pin(self.passes.observe(site, queues)).await;
            let pass_ms = batch.as_ref().map_or(0.0, |batch| batch.took_ms);
            let cost = Cost { pass_ms, interval_ms, effective_ms: interval_ms };
            samples.extend(self.passes.estimate(site, |_| cost).samples);
            batch?;
        }
        let is_missing = |sample: &Sample| sample.counts.ready.trouble() == Some(&Trouble::Missing);
        if samples.iter().any(is_missing) {
            catalog.watch.search_soon();
        }
        let has_new_guess = Box::pin(self.guesses.follow(session, catalog, &self.setup, &samples)).await?;
        let waits = samples.iter().any(has_waiting);
        let is_undecided =
            self.passes.number == 1 && samples.iter().any(|it| it.evidence.old_snapshot.is_unread());
        let looks_again =
            !std::mem::replace(&mut self.had_waiting, waits) && waits || has_new_guess || is_undecided;
        let left_out = self.left_out.clone();
        let server = catalog.known.server.clone();
        Ok(Some(Visit { server, samples, left_out, looks_again }))
    }
}

impl<'a> Visitor<'a> {
    fn new(shared: &'a Shared<'a>, gate: &'a Gate, given: &Arc<[Profile]>, conninfo: Conninfo) -> Self {
        let fleet = shared.setup;
        let longest_sweep = Some(
            fleet.sampling.longest_sweep.unwrap_or(Duration::MAX).min(fleet.sampling.probe_timeout * 2),
        );
        let sampling = Sampling { interval: fleet.settings.interval, longest_sweep, ..fleet.sampling };
        let (mut fixed_profiles, mut profiles) = (given.clone(), Vec::new());
        // Each database revises a guess in its own way.
        if given.iter().any(Profile::is_guessed) {
            (fixed_profiles, profiles) = (Arc::default(), given.to_vec());
        }
        let mut guesses = NewGuesses::default();
        guesses.profiles = watch::Sender::new(profiles.clone());
        Self {
            shared,
            gate,
            setup: Setup {
                profiles,
                live_profiles: Some(guesses.profiles.subscribe()),
                sampling,
                thresholds: fleet.thresholds,
                limits: fleet.limits.clone(),
                ..Setup::new(conninfo)
            },
            fixed_profiles,
            catalog: None,
            pacer: Pacer::new(&sampling),
            guesses,
            left_out: Vec::new(),
            passes: Passes::default(),
            had_waiting: false,
        }
    }

    fn server_started(&self) -> Option<DateTime<Utc>> {
        Some(self.catalog.as_ref()?.searcher.stamp()?.server_started)
    }

    /// Opens the queues again if the catalog has changed. Otherwise it costs one round trip.
    async fn follow_catalog(&mut self, session: &Session) -> Result<(), QueueError> {
        let Some(catalog) = &mut self.catalog else { return self.open_catalog(session).await };
        limit_passes(session, self.setup.sampling.probe_timeout, &catalog.known.queues);
        let (stamp, read_only) =
            join!(CatalogStamp::read(session), server_figures::read_only_default(session, None));
        catalog.known.read_only_default = read_only.map_err(|e| e.trouble());
        let before = catalog.searcher.stamp();
        _ = catalog.searcher.stamp.keep(stamp);
        let stamp = catalog.searcher.stamp();
        let is_same_place = stamp.zip(before).map(|(stamp, before)| stamp.is_same_place(&before));
        if is_same_place != Some(true) {
            session.forget_approvals();
        }
        if is_same_place == Some(false) {
            self.passes = Passes::default();
        }
        if !catalog.needs_search()
            && catalog.known.in_other_zones(session, |_| Instant::now()).await?.is_empty()
        {
            return Ok(());
        }
        let has_new_guess = catalog.searcher.take_new_profiles();
        if stamp != before {
            session.forget_plans();
            // A fresh start would guess from this catalog, or find a queue that needs no guess.
            self.guesses.profiles.send_replace(self.setup.profiles.clone());
            catalog.searcher.take_new_profiles();
        }
        session.forget_refusals();
        // A guessed table that's gone isn't missed.
        let mut open = catalog.known.queues.clone();
        open.retain(|queue| !queue.profile().is_guessed());
        let found = catalog.search(session, &self.setup, &open).await;
        // Until a search succeeds, each look starts with one.
        let found = found.inspect_err(|_| catalog.watch.search_soon())?;
        let before = catalog.replace(found, !has_new_guess);
        self.begin_queues(session, &before.queues);
        Ok(())
    }

    async fn open_catalog(&mut self, session: &Session) -> Result<(), QueueError> {
        session.forget_approvals();
        session.forget_refusals();
        session.forget_plans();
        self.guesses.profiles.send_replace(self.setup.profiles.clone());
        let guesses_to = self.shared.setup.guesses.then(|| self.guesses.profiles.clone());
        let searcher = Searcher::new(&self.setup, guesses_to).sharing(self.fixed_profiles.clone());
        let interval = self.setup.sampling.interval;
        self.catalog =
            Some(Catalog::open(session, &self.setup, searcher, &self.pacer, &[], interval).await?);
        self.begin_queues(session, &[]);
        Ok(())
    }

    /// Follows a search.
    fn begin_queues(&mut self, session: &Session, before: &[Queue]) {
        let Some(Catalog { known, .. }) = &mut self.catalog else { return };
        for queue in &mut known.queues {
            share(self.shared, queue);
        }
        self.passes.follow_queues(before, &known.queues);
        self.left_out = known.left_out(session);
    }
}

fn share(shared: &Shared<'_>, queue: &mut Queue) {
    let mut kinds = shared.queues.lock();
    match kinds.iter().find(|kind| kind.name() == queue.name() && kind.reads_like(queue)) {
        Some(kind) => *queue = kind.clone(),
        None if kinds.len() < SHARED_KINDS => kinds.push(queue.clone()),
        None => {}
    }
}
