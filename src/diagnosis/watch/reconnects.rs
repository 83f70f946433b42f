//! Counts reconnects since the watch began. They're events, and no finding judges them.

use std::collections::VecDeque;
use std::time::Duration;

use chrono::{DateTime, Utc};

use crate::model::{LostConnections, Reconnected, Sample};

const KEEP: usize = 200;
/// pgwake's two connections may notice one outage this far apart.
const SAME_OUTAGE: Duration = Duration::from_secs(3);

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ReconnectOf {
    /// A restart. It includes the reconnect that it forced on pgwake.
    Server,
    Pgwake,
    Worker(Reconnected),
}

impl ReconnectOf {
    fn is_uncertain(&self) -> bool {
        matches!(self, Self::Worker(event) if event.uncertain)
    }
}

impl Sample {
    /// Whether any worker reports its reconnects, or has a session that pgwake follows.
    pub(crate) fn watches_reconnects(&self) -> bool {
        self.vitals.reconnects.value().is_some() || self.clients.followed.value() > Some(&0)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Reconnect {
    pub of: ReconnectOf,
    /// By the server's clock.
    pub at: DateTime<Utc>,
    /// By the monotonic clock.
    pub noticed: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Connection {
    Sampler,
    Listener,
}

/// The reconnects that concern one queue.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reconnects {
    /// The time of the first sample.
    pub since: Option<DateTime<Utc>>,
    pub restarts: u64,
    pub own: u64,
    pub of_workers: u64,
    /// The part of `of_workers` whose sessions may be another program's.
    pub uncertain: u64,
    /// The newest ones, in the order in which they were noticed.
    pub recent: VecDeque<Reconnect>,
    /// The database's lost connections since the first sample. `None` if they're unknown.
    pub lost: Option<u64>,
    last_lost: Option<u64>,
    server_started: Option<DateTime<Utc>>,
    /// The connection that came back first from the last outage, and when. `None` once both are back.
    first_back: Option<(Connection, Duration)>,
}

impl Reconnects {
    pub(crate) fn total(&self) -> u64 {
        self.restarts + self.own + self.of_workers
    }

    pub(crate) fn last_at(&self) -> Option<DateTime<Utc>> {
        self.recent.iter().map(|one| one.at).max()
    }

    /// The newest reconnects of workers. The screen counts no others.
    pub(crate) fn recent_of_workers(&self) -> impl DoubleEndedIterator<Item = (&Reconnect, &Reconnected)> {
        self.recent.iter().filter_map(|one| match &one.of {
            ReconnectOf::Worker(event) => Some((one, event)),
            ReconnectOf::Server | ReconnectOf::Pgwake => None,
        })
    }

    pub(crate) fn forget_after(&mut self, mono: Duration) {
        while self.recent.back().is_some_and(|last| last.noticed > mono) {
            self.remove(self.recent.len() - 1);
        }
        self.lost = None;
    }

    /// One of pgwake's connections is back. Two that were lost together count once.
    pub(super) fn add_own(
        &mut self,
        connection: Connection,
        lost: Duration,
        at: DateTime<Utc>,
        mono: Duration,
    ) {
        if let Some((first, back)) = self.first_back.take()
            && first != connection
            && lost <= back + SAME_OUTAGE
        {
            return;
        }
        self.first_back = Some((connection, mono));
        self.push(ReconnectOf::Pgwake, at, mono);
    }

    pub(super) fn add_sample(&mut self, sample: &Sample, before: Option<&Sample>, mono: Duration) {
        let since = *self.since.get_or_insert(sample.taken_at);
        if let Some(started) = sample.clients.server_started.current() {
            self.add_server_start(*started, mono);
        }
        if let Some(lost) = sample.clients.lost.current().map(LostConnections::total) {
            let earlier = self.last_lost.replace(lost).unwrap_or(lost);
            // A crash resets the server's counters.
            let more = lost.checked_sub(earlier).unwrap_or(lost);
            self.lost = Some(self.lost.unwrap_or(0).saturating_add(more));
        }
        let known = before.map_or(&[][..], |before| &before.clients.reconnects);
        let events = sample.clients.reconnects.iter();
        let new: Vec<_> =
            events.filter(|it| it.at > since && !known.contains(it) && !self.has(it)).collect();
        for event in new {
            self.push(ReconnectOf::Worker(event.clone()), event.at, mono);
        }
    }

    fn add_server_start(&mut self, started: DateTime<Utc>, mono: Duration) {
        // A server that has run all along is only another member of a cluster.
        if started <= *self.server_started.get_or_insert(started) || Some(started) < self.since {
            return;
        }
        self.server_started = Some(started);
        let forced = self
            .recent
            .iter()
            .rposition(|one| one.of == ReconnectOf::Pgwake && one.at + SAME_OUTAGE >= started);
        if let Some(place) = forced {
            self.remove(place);
        }
        self.push(ReconnectOf::Server, started, mono);
    }

    fn has(&self, event: &Reconnected) -> bool {
        let mut then = self.recent.iter().filter(|one| one.at == event.at);
        then.any(|one| matches!(&one.of, ReconnectOf::Worker(known) if known.worker == event.worker))
    }

    fn push(&mut self, of: ReconnectOf, at: DateTime<Utc>, noticed: Duration) {
        *self.counter(&of) += 1;
        self.uncertain += u64::from(of.is_uncertain());
        if self.recent.len() == KEEP {
            self.recent.pop_front();
        }
        self.recent.push_back(Reconnect { of, at, noticed });
    }

    fn remove(&mut self, place: usize) {
        if let Some(one) = self.recent.remove(place) {
            *self.counter(&one.of) -= 1;
            self.uncertain -= u64::from(one.of.is_uncertain());
        }
    }

    fn counter(&mut self, of: &ReconnectOf) -> &mut u64 {
        match of {
            ReconnectOf::Server => &mut self.restarts,
            ReconnectOf::Pgwake => &mut self.own,
            ReconnectOf::Worker(_) => &mut self.of_workers,
        }
    }
}
