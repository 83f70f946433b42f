//! The state of one watched database: connections, samples, series, alerts and wake-ups. Events go in, and the dashboard,
//! `status`, `check`, `metrics`, the report and a fleet only read it. Times are monotonic.

mod by_sample;
mod kept_assessment;
mod queue;
mod reconnects;
mod totals;
#[cfg(feature = "internals")]
mod without_clock;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use crate::config::Thresholds;
use crate::diagnosis::assessment::alerts::Change;
use crate::model::{
    Backlog, LastHour, Link, LinkState, Listen, ListenState, Message, QueueFacts, Sample, Server, Wake,
};
pub use queue::QueueWatch;
use queue::Rules;
use reconnects::Connection;
pub(crate) use reconnects::Reconnects;
pub(crate) use totals::WorkerTotals;

/// `V` is what a view keeps beside each queue, only to draw it.
#[derive(Clone, Debug, Default)]
pub struct Watch<V = ()> {
    /// It stays during an outage.
    pub server: Option<Server>,
    pub link: LinkState,
    pub listen: ListenState,
    pub queues: Vec<QueueWatch<V>>,
    /// Names of the queues that have disappeared. Their figures may still be on the way.
    pub(crate) gone: HashSet<String>,
    pub(crate) samples_taken: u64,
    pub(crate) connection_losses: u64,
    /// The position of each queue, by its name.
    places: HashMap<String, usize>,
    /// Channels that pgwake listens on.
    channels: HashSet<String>,
    /// All wake-ups so far, by channel.
    wakeups: BTreeMap<String, u64>,
    rules: Rules,
    /// The time of the last [`Watch::pass_time`].
    now: Duration,
}

/// An alert that fired because a queue's samples stopped.
pub(crate) struct Missed {
    pub queue: String,
    pub change: Change,
}

impl<V: Default> Watch<V> {
    /// `fallback_s` is the fallback interval of the workers, in seconds.
    pub fn new(limits: Thresholds, fallback_s: f64) -> Self {
        Self { rules: Rules { limits, fallback_s, is_in_fleet: false }, ..Self::default() }
    }

    /// For one of hundreds of databases. It hears no wake-ups, and keeps only the last minutes of each series.
    pub(crate) fn in_fleet(limits: Thresholds, fallback_s: f64) -> Self {
        Self { rules: Rules { limits, fallback_s, is_in_fleet: true }, ..Self::default() }
    }

    pub(crate) fn add(&mut self, event: Message, mono: Duration) {
        if self.is_about_gone_queue(&event) {
            return;
        }
        match event {
            Message::Link(link) => self.add_link(link, mono),
            Message::Listen(listen) => self.add_listen(listen, mono),
            Message::Wake(wake) => self.add_wake(&wake),
            Message::Sample(sample) => drop(self.add_sample(sample.into(), mono)),
            Message::Backlog(backlog) => self.set_backlog(*backlog),
            Message::LastHour(hour) => self.add_last_hour(*hour, mono),
            _ => {}
        }
    }

    pub(crate) fn is_about_gone_queue(&self, event: &Message) -> bool {
        match event {
            Message::Sample(sample) => self.gone.contains(&sample.queue),
            Message::Backlog(backlog) => self.gone.contains(&backlog.queue),
            _ => false,
        }
    }

    pub(crate) fn add_link(&mut self, link: Link, mono: Duration) {
        let was_up = self.link == LinkState::Up;
        let since = match &self.link {
            LinkState::Down { since, .. } => *since,
            _ => mono,
        };
        if matches!(self.link, LinkState::Down { .. }) && matches!(link, Link::Up(_)) {
            self.add_own_reconnect(Connection::Sampler, since, mono);
        }
        self.link = match link {
            Link::Up(server) => {
                self.set_queues(&server.queues);
                self.server = Some(*server);
                LinkState::Up
            }
            Link::Down(loss) => LinkState::Down { loss, since, retry_at: None },
            Link::Retry { after_ms, loss, .. } => {
                LinkState::Down { loss, since, retry_at: Some(mono + Duration::from_millis(after_ms)) }
            }
        };
        if was_up && self.link != LinkState::Up {
            self.connection_losses += 1;
        }
    }

    pub(crate) fn add_listen(&mut self, listen: Listen, mono: Duration) {
        let since = match &self.listen {
            ListenState::Down { since, .. } => *since,
            _ => mono,
        };
        if matches!(self.listen, ListenState::Down { .. })
            && matches!(listen, Listen::Up { again: true, .. })
        {
            self.add_own_reconnect(Connection::Listener, since, mono);
        }
        self.listen = match listen {
            Listen::Up { channels, .. } => {
                self.channels = HashSet::from_iter(channels);
                ListenState::Up { since: mono }
            }
            Listen::Down { loss, .. } | Listen::Retry { loss, .. } => ListenState::Down { loss, since },
            Listen::Deaf { .. } => ListenState::Deaf,
            Listen::Off => ListenState::Off,
        };
    }

    fn add_own_reconnect(&mut self, connection: Connection, lost: Duration, mono: Duration) {
        for queue in &mut self.queues {
            if let Some(at) = queue.server_time(mono) {
                queue.reconnects.add_own(connection, lost, at, mono);
            }
        }
    }

    pub(crate) fn add_wake(&mut self, wake: &Wake) {
        *self.wakeups.entry(wake.channel.clone()).or_default() += wake.count;
    }

    /// Returns the alerts that fired or ended.
    pub(crate) fn add_sample(&mut self, sample: Arc<Sample>, mono: Duration) -> Vec<Change> {
        self.samples_taken += 1;
        let place = self.place_or_insert(&sample.queue);
        let queue = &self.queues[place];
        let total = queue.channels.iter().map(|channel| self.wakeups_on(channel)).sum();
        let listens_since = self.listens_since(queue);
        let queue = &mut self.queues[place];
        let heard = queue.take_wakeups(total, listens_since, mono);
        queue.add_sample(sample, heard, &self.rules, mono)
    }

    pub fn set_backlog(&mut self, backlog: Backlog) {
        let queue = self.queue_or_insert(&backlog.queue);
        queue.backlog = Some(Arc::new(backlog));
    }

    pub(crate) fn add_last_hour(&mut self, hour: LastHour, mono: Duration) {
        if let Some(place) = self.places.get(&hour.queue) {
            self.queues[*place].set_past(hour.rebuilt, mono);
        }
    }

    /// The samples of a history end here. Only the verdicts of these queues go on, with the next sample.
    pub(crate) fn end_history(&mut self, fresh: &HashSet<String>) {
        self.listen = ListenState::Connecting;
        if self.server.is_some() {
            self.link = LinkState::Up;
        }
        for queue in &mut self.queues {
            let is_fresh = fresh.contains(&queue.name);
            queue.end_history(is_fresh);
        }
    }

    /// Lets the samples age. That fires the alert for missing samples, the only one that doesn't need a new sample.
    pub(crate) fn pass_time(&mut self, mono: Duration) -> Vec<Missed> {
        self.now = mono;
        let mut missed = Vec::new();
        for queue in &mut self.queues {
            if let Some(change) = queue.miss(&self.rules, mono) {
                missed.push(Missed { queue: queue.name.clone(), change });
            }
        }
        missed
    }

    /// Keeps exactly these queues, in this order.
    pub(crate) fn set_queues(&mut self, listed: &[QueueFacts]) {
        let mut known: HashMap<String, QueueWatch<V>> =
            self.queues.drain(..).map(|queue| (queue.name.clone(), queue)).collect();
        self.places.clear();
        for facts in listed {
            let mut queue = known.remove(&facts.name).unwrap_or_else(|| QueueWatch::new(&facts.name));
            queue.channels = facts.all_channels().map(str::to_owned).collect();
            self.gone.remove(&facts.name);
            self.places.insert(facts.name.clone(), self.queues.len());
            self.queues.push(queue);
        }
        self.gone.extend(known.into_keys());
    }

    pub fn queue(&self, name: &str) -> Option<&QueueWatch<V>> {
        self.queues.get(*self.places.get(name)?)
    }

    pub fn queue_or_insert(&mut self, name: &str) -> &mut QueueWatch<V> {
        let place = self.place_or_insert(name);
        &mut self.queues[place]
    }

    fn place_or_insert(&mut self, name: &str) -> usize {
        if let Some(place) = self.places.get(name) {
            return *place;
        }
        self.places.insert(name.to_owned(), self.queues.len());
        self.queues.push(QueueWatch::new(name));
        self.queues.len() - 1
    }

    /// The newest sample of each queue that has one.
    pub(crate) fn newest(&self) -> impl Iterator<Item = &Sample> {
        self.queues.iter().filter_map(QueueWatch::newest)
    }

    /// Copies of [`Watch::newest`].
    pub(crate) fn samples(&self) -> Vec<Sample> {
        self.newest().cloned().collect()
    }

    /// The newest samples that aren't stale.
    pub(crate) fn fresh(&self, mono: Duration) -> impl Iterator<Item = &Sample> {
        self.queues
            .iter()
            .filter(move |queue| !queue.is_stale(&self.rules, mono))
            .filter_map(QueueWatch::newest)
    }

    /// Whether the database answers and a sample is fresh.
    pub(crate) fn is_up(&self, mono: Duration) -> bool {
        self.link == LinkState::Up && self.fresh(mono).next().is_some()
    }

    /// Since when pgwake has heard this queue's wake-ups without a break.
    pub(crate) fn listens_since(&self, queue: &QueueWatch<V>) -> Option<Duration> {
        let ListenState::Up { since } = self.listen else { return None };
        queue.channels.iter().any(|channel| self.channels.contains(channel)).then_some(since)
    }

    pub(crate) fn wakeups_on(&self, channel: &str) -> u64 {
        self.wakeups.get(channel).copied().unwrap_or(0)
    }

    /// The wake-ups so far on each channel of a queue. Empty in a fleet, which doesn't listen.
    pub(crate) fn wakeups_by_channel(&self) -> BTreeMap<&str, u64> {
        if self.rules.is_in_fleet {
            return BTreeMap::new();
        }
        let channels = self.queues.iter().flat_map(|queue| &queue.channels);
        channels.map(|channel| (channel.as_str(), self.wakeups_on(channel))).collect()
    }
}
