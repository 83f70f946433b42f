//! Looks at one database of a fleet again and again, and remembers between the looks what it has found out.

use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use tokio::join;

use super::gate::Gate;
use super::outage::Missed;
use super::rounds::{Reader, Rounds};
use super::setup::{Origin, Shared};
use crate::config::Sampling;
use crate::model::{FleetEvent, Member, MemberKind, Sample, Trouble, Visit};
use crate::postgres::{Conninfo, Error, Session, sqlstate};
use crate::queue::profile::Profile;
use crate::queue::{BATCH, CatalogStamp, Queue, QueueError, Skipped};
use crate::sampler::catalog::catalog_watch::CatalogWatch;
use crate::sampler::catalog::guess_watch::GuessWatch;
use crate::sampler::catalog::known::{Known, limit_passes};
use crate::sampler::catalog::unknown_tables::find_tables;
use crate::sampler::loops::passes::{Extent, Passes, Site};
use crate::sampler::pacer::Pacer;
use crate::sampler::reads::readings::Audience;
use crate::sampler::reads::server_figures;
use crate::sampler::setup::Setup;

/// Opening the queues may take this many times as long as reading them.
const OPENING_EFFORT: u32 = 3;
/// Seconds after which a ready job counts as waiting.
const WAITS_S: f64 = 3.0;
/// When jobs begin to wait, a second look follows after this long, for the findings that need two.
const SECOND_LOOK: Duration = Duration::from_secs(2);
/// Leases that are listed of a queue that has thousands.
const FIRST_LEASES: i64 = 50;
/// Kinds of queues that the fleet keeps to share their statements.
const SHARED_KINDS: usize = 256;

struct Visitor<'a> {
    shared: &'a Shared<'a>,
    gate: &'a Gate,
    profiles: &'a [Profile],
    setup: Setup,
    /// `None` if the database has no queue, or hasn't been searched.
    known: Option<Known>,
    catalog: CatalogWatch,
    pacer: Pacer,
    guesses: GuessWatch,
    /// The catalog at the last look.
    stamp: Option<CatalogStamp>,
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
        rounds.pause(looks_again.then_some(SECOND_LOOK)).await;
    }
}

/// Whether the database lacks the table that was asked for, or was dropped after it was listed.
fn is_absent(error: &QueueError) -> bool {
    match error {
        QueueError::Problem { problem, .. } => problem.is_absent(),
        QueueError::Pg(error) => error.sqlstate() == Some(sqlstate::INVALID_CATALOG),
        QueueError::NoQueue(_) => true,
    }
}

fn has_waiting(sample: &Sample) -> bool {
    let oldest = sample.vitals.oldest_ready.current().copied().flatten();
    oldest.is_some_and(|seconds| seconds >= WAITS_S)
}

impl Reader for Visitor<'_> {
    type Found = Option<Visit>;

    fn effort(&self) -> u32 {
        let batches = self.known.as_ref().map_or(1, |known| known.queues.len().div_ceil(BATCH));
        let opening = if self.catalog.is_due() { OPENING_EFFORT } else { 1 };
        u32::try_from(batches).unwrap_or(1) * opening
    }

    async fn read(&mut self, session: &Session) -> Result<Option<Visit>, QueueError> {
        let was_search_due = self.catalog.is_due();
        self.follow_catalog(session).await?;
        if let Some(known) = self.known.as_ref().filter(|_| !was_search_due)
            && !known.in_other_zones(session, |_| Instant::now()).await?.is_empty()
        {
            self.catalog.search_soon();
            Box::pin(self.follow_catalog(session)).await?;
        }
        let Some(known) = &self.known else { return Ok(None) };
        self.passes.number += 1;
        let site = Site { session, known, setup: &self.setup, pacer: &self.pacer };
        let figures = self.gate.figures.of_server(self.server_started());
        let extent = Extent {
            audience: Audience::Fleet,
            reads_errors: &|_| false,
            checks_history: false,
            first_leases: Some(FIRST_LEASES),
            is_unseen: true,
            shared: Some(&figures),
        };
        let mut samples = Vec::new();
        for batch in known.queues.chunks(BATCH) {
            samples.extend(self.passes.read_batch(site, batch, extent).await?.samples);
        }
        for sample in &mut samples {
            sample.cost.effective_ms = sample.cost.interval_ms;
        }
        let is_missing = |sample: &Sample| sample.counts.ready.trouble() == Some(&Trouble::Missing);
        if samples.iter().any(is_missing) || !self.guesses.suspects(&known.queues, &samples).is_empty() {
            self.catalog.search_soon();
        }
        let waits = samples.iter().any(has_waiting);
        let looks_again = !std::mem::replace(&mut self.had_waiting, waits) && waits;
        let left_out = self.left_out.clone();
        let server = self.known.as_ref().map(|known| known.server.clone());
        Ok(server.map(|server| Visit { server, samples, backlogs: Vec::new(), left_out, looks_again }))
    }
}

impl<'a> Visitor<'a> {
    fn new(shared: &'a Shared<'a>, gate: &'a Gate, profiles: &'a [Profile], conninfo: Conninfo) -> Self {
        let fleet = shared.setup;
        let longest_sweep = Some(
            fleet.sampling.longest_sweep.unwrap_or(Duration::MAX).min(fleet.sampling.probe_timeout * 2),
        );
        let sampling = Sampling { interval: fleet.settings.interval, longest_sweep, ..fleet.sampling };
        let pacer = Pacer::new(&sampling);
        Self {
            shared,
            gate,
            profiles,
            setup: Setup {
                sampling,
                thresholds: fleet.thresholds,
                limits: fleet.limits.clone(),
                ..Setup::new(conninfo)
            },
            known: None,
            catalog: CatalogWatch::new(sampling.interval, pacer.clone()),
            pacer,
            guesses: GuessWatch::default(),
            stamp: None,
            left_out: Vec::new(),
            passes: Passes::default(),
            had_waiting: false,
        }
    }

    fn server_started(&self) -> Option<DateTime<Utc>> {
        Some(self.stamp?.server_started)
    }

    /// Opens the queues again if the catalog has changed. Otherwise it costs one round trip.
    async fn follow_catalog(&mut self, session: &Session) -> Result<(), QueueError> {
        let (limited, stamp, read_only) = join!(
            limit_passes(session, self.setup.sampling.probe_timeout),
            CatalogStamp::read(session),
            server_figures::read_only_default(session)
        );
        limited?;
        let (stamp, before) = (stamp.ok(), self.stamp);
        let is_same_place = stamp.zip(before).map(|(stamp, before)| stamp.is_same_place(&before));
        if is_same_place != Some(true) {
            session.forget_approvals();
        }
        if is_same_place == Some(false) {
            self.passes = Passes::default();
        }
        if let Some(known) = &mut self.known {
            known.read_only_default = read_only.ok();
        }
        if stamp == before && !self.catalog.needs_search(stamp) {
            return Ok(());
        }
        // Until a search succeeds, each look starts with one.
        self.catalog.search_soon();
        self.stamp = None;
        let began = Instant::now();
        session.forget_refusals();
        if stamp != before {
            session.forget_plans();
        }
        self.known = Box::pin(self.search(session)).await?;
        let of_search = self.known.as_ref().map_or(stamp, |known| known.stamp.and(stamp));
        let queues = self.known.as_ref().map_or(&[][..], |known| &known.queues);
        self.catalog.note_search(of_search, queues, began.elapsed());
        self.stamp = stamp;
        Ok(())
    }

    async fn search(&mut self, session: &Session) -> Result<Option<Known>, QueueError> {
        let before = self.known.as_ref().map_or(&[][..], |known| &known.queues);
        let before: Vec<Queue> = before.iter().filter(|it| !it.profile().is_guessed()).cloned().collect();
        let found = match Known::find(session, &self.setup, self.profiles, &before).await {
            Err(QueueError::NoQueue(_)) if self.shared.setup.guesses => self.guess(session).await,
            Err(error)
                if error.lacks_column()
                    && self.shared.setup.guesses
                    && self.profiles.iter().all(|it| it.optional) =>
            {
                self.guess(session).await.or(Err(error))
            }
            found => found,
        };
        let mut known = match found {
            Err(QueueError::NoQueue(_)) => return Ok(None),
            found => found?,
        };
        known.queues.iter_mut().for_each(|queue| self.share(queue));
        self.passes.follow_queues(self.known.as_ref().map_or(&[], |known| &known.queues), &known.queues);
        self.left_out = known.left_out(session);
        Ok(Some(known))
    }

    async fn guess(&self, session: &Session) -> Result<Known, QueueError> {
        let found = find_tables(session, &[], self.profiles).await?;
        let guessed: Vec<Profile> = found.sure().map(|draft| draft.profile()).collect();
        if guessed.is_empty() {
            let unread =
                found.unread.into_iter().min_by_key(|(_, error)| !matches!(error, Error::Untrusted(_)));
            return Err(unread.map_or(QueueError::NoQueue(String::new()), |(_, error)| error.into()));
        }
        let mut known = Known::find(session, &self.setup, &guessed, &[]).await?;
        for (table, error) in found.unread {
            known.add_skipped(Skipped::of_table(table, error));
        }
        Ok(known)
    }

    fn share(&self, queue: &mut Queue) {
        let mut kinds = self.shared.queues.lock();
        match kinds.iter().find(|kind| kind.name() == queue.name() && kind.reads_like(queue)) {
            Some(kind) => *queue = kind.clone(),
            None if kinds.len() < SHARED_KINDS => kinds.push(queue.clone()),
            None => {}
        }
    }
}
