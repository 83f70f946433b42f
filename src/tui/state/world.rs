//! Everything known about the server, its queues and the worker in this dashboard.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use chrono::{DateTime, Utc};

use super::listing::seen_types::SeenTypes;
use super::log::events::Log;
use super::setup::Setup;
use super::timeline::Steps;
use crate::diagnosis::series::Series;
use crate::diagnosis::{Facts, Memo, QueueAlerts};
use crate::export::happenings::Happening;
use crate::model::{
    Backlog, Embedded, Guide, Holder, LinkState, ListenState, Now, Offer, QueueFacts, Role, Sample, Server,
    Wake,
};

#[derive(Clone, Debug, Default)]
pub struct QueueState {
    pub name: String,
    /// The newest sample and when it arrived (monotonic).
    pub sample: Option<(Arc<Sample>, Duration)>,
    /// The newest job counts by type, and when they arrived (monotonic).
    pub backlog: Option<(Arc<Backlog>, Duration)>,
    pub series: Series,
    pub steps: Steps,
    pub alerts: QueueAlerts,
    /// The 100% value of each worker's expiry bar: the most seconds until its next lease expiry seen so far.
    pub longest_leases: HashMap<String, f64>,
    /// Wake-ups received on this queue's channels since the newest sample.
    pub(super) heard: u64,
    /// The dead workers that the log has already.
    pub(super) deaths: Vec<Happening>,
    pub(super) seen_types: SeenTypes,
    memo: Memo,
}

impl QueueState {
    pub fn new(name: impl Into<String>) -> Self {
        Self { name: name.into(), ..Self::default() }
    }

    /// Stores a sample that arrived at `at`, and returns the previous sample. The wake-up rate between the two samples
    /// is recorded only if pgwake was listening for that whole interval.
    pub(super) fn add_sample(
        &mut self,
        sample: Arc<Sample>,
        at: Duration,
        listens_since: Option<Duration>,
    ) -> Option<Arc<Sample>> {
        let before = self.sample.as_ref().map(|(_, arrived)| *arrived);
        let seconds = before.map_or(0.0, |before| at.saturating_sub(before).as_secs_f64());
        let heard = std::mem::take(&mut self.heard);
        let is_known = seconds > 0.0 && listens_since.is_some_and(|since| Some(since) <= before);
        let wakeups = is_known.then(|| heard as f64 / seconds);
        self.series.push(&sample, wakeups, at);
        let left = |h: &Holder| h.next_expiry.map_or(0.0, |at| (at - sample.taken_at).as_seconds_f64());
        let known = |h: &Holder| self.longest_leases.get(&h.name).copied().unwrap_or(0.0);
        let holders = sample.holders.value().into_iter().flatten();
        self.longest_leases = holders.map(|h| (h.name.clone(), left(h).max(known(h)))).collect();
        self.sample.replace((sample, at)).map(|(before, _)| before)
    }

    /// The input for evaluating findings. `None` before the first sample.
    pub fn facts<'a>(&'a self, setup: &'a Setup, mono: Duration) -> Option<Facts<'a>> {
        let (sample, arrived) = self.sample.as_ref()?;
        let backlog = self.backlog.as_ref().map(|(backlog, _)| backlog);
        Some(Facts {
            age_s: mono.saturating_sub(*arrived).as_secs_f64(),
            heard: self.series.heard(mono),
            trend: self.series.trend(mono),
            memo: Some(self.memo.about(sample, backlog)),
            ..Facts::new(sample, backlog.map(Arc::as_ref), &setup.thresholds, setup.fallback_s)
        })
    }

    /// The server's clock at `mono`, extrapolated from the newest sample. `None` before the first sample.
    pub fn server_time(&self, mono: Duration) -> Option<DateTime<Utc>> {
        let (sample, arrived) = self.sample.as_ref()?;
        Some(sample.taken_at + mono.saturating_sub(*arrived))
    }

    /// Workers that hold leases. Workers with expired leases come first, and each group is sorted by name.
    pub fn holders(&self) -> &[Holder] {
        self.sample.as_ref().and_then(|(s, _)| s.holders.value()).map_or(&[], Vec::as_slice)
    }
}

/// Everything that the screens show. Freezing the screen clones it.
#[derive(Clone, Debug, Default)]
pub struct World {
    pub server: Option<Server>,
    pub link: LinkState,
    pub listen: ListenState,
    /// Channels that pgwake listens on.
    pub(super) channels: Vec<String>,
    pub worker: Embedded,
    /// The queues that were confirmed when the worker was last started.
    pub(super) worker_queues: Vec<String>,
    pub queues: Vec<QueueState>,
    /// Names of the queues that have disappeared. Their figures may still be on the way.
    pub(super) gone: HashSet<String>,
    /// Tables that look like queues, and aren't shown.
    pub offers: Vec<Offer>,
    /// Channels on which a wake-up has arrived.
    heard_on: HashSet<String>,
    pub log: Log,
    /// Whether the log gets other people's releases and retries.
    pub(super) has_audit: bool,
    /// Demo only: the panel that explains the current lesson or injected fault, and when it opened (monotonic).
    pub guide: Option<(Guide, Duration)>,
}

impl World {
    pub fn queue(&self, name: &str) -> Option<&QueueState> {
        self.queues.iter().find(|q| q.name == name)
    }

    pub fn queue_or_insert(&mut self, name: &str) -> &mut QueueState {
        let at = match self.queues.iter().position(|q| q.name == name) {
            Some(at) => at,
            None => {
                self.queues.push(QueueState::new(name));
                self.queues.len() - 1
            }
        };
        &mut self.queues[at]
    }

    /// Keeps exactly these queues, in this order.
    pub(super) fn set_queues(&mut self, listed: &[QueueFacts]) {
        let mut known: HashMap<String, QueueState> =
            self.queues.drain(..).map(|q| (q.name.clone(), q)).collect();
        let state =
            |facts: &QueueFacts| known.remove(&facts.name).unwrap_or_else(|| QueueState::new(&facts.name));
        self.queues = listed.iter().map(state).collect();
        self.gone.extend(known.into_keys());
        listed.iter().for_each(|facts| _ = self.gone.remove(&facts.name));
    }

    pub(super) fn listens_to(&self, queue: &str) -> bool {
        let facts = self.server.iter().flat_map(|server| &server.queues).find(|facts| facts.name == queue);
        facts.is_none_or(|facts| facts.all_channels().any(|name| self.channels.iter().any(|c| c == name)))
    }

    /// Whether the queue has a channel, and something shows that it's in use.
    pub(crate) fn knows_channel(&self, facts: &QueueFacts) -> bool {
        facts.all_channels().any(|channel| !facts.is_channel_assumed || self.heard_on.contains(channel))
    }

    pub(super) fn count_wakeups(&mut self, wake: &Wake, now: Now) {
        if !self.heard_on.contains(&wake.channel) {
            self.heard_on.insert(wake.channel.clone());
        }
        let facts = self.server.as_ref().map_or(&[][..], |s| s.queues.as_slice());
        let of = facts.iter().filter(|f| f.all_channels().any(|c| c == wake.channel));
        for name in of.map(|f| f.name.as_str()) {
            if let Some(queue) = self.queues.iter_mut().find(|q| q.name == name) {
                queue.heard += wake.count;
                // before the first sample, only this machine's clock is known
                queue.steps.add_heard(queue.server_time(now.mono).unwrap_or(now.wall), wake);
            }
        }
    }

    /// Reason why nothing can be sent to the server, if there is one.
    pub(super) fn link_refusal(&self) -> Option<String> {
        match &self.link {
            LinkState::Down { loss, .. } => Some(format!("not connected: {loss}")),
            LinkState::Connecting => Some("not connected yet".to_owned()),
            LinkState::Up => None,
        }
    }

    pub fn read_only_reason(&self) -> Option<String> {
        let server = self.server.as_ref()?;
        server.read_only.clone().or_else(|| {
            (server.role == Role::Standby)
                .then(|| "the server is a standby and accepts no writes".to_owned())
        })
    }
}
