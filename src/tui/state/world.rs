//! Everything known about the server, its queues and the worker in this dashboard.

use std::collections::{HashMap, HashSet};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::time::Duration;

use super::listing::figure_marks::MarkHistory;
use super::listing::seen_causes::SeenCauses;

use super::listing::row_history::RowHistory;
use super::listing::seen_states::SeenStates;
use super::listing::seen_types::SeenTypes;
use super::log::events::Log;
use super::setup::Setup;
use super::timeline::Steps;
use super::timeline::seen_waits::SeenWaits;
use crate::diagnosis::{Assessment, Facts, QueueWatch, Watch};

use crate::model::{DrainProgress, Embedded, Guide, LinkState, Offer, QueueFacts, Role, Sample};

pub type QueueState = QueueWatch<QueueView>;

/// What only the screens keep of a queue.
#[derive(Clone, Debug, Default)]
pub struct QueueView {
    pub steps: Steps,
    /// The length of each worker's leases: the most seconds until its next expiry that were seen.
    pub longest_leases: HashMap<String, f64>,

    pub(super) seen_causes: SeenCauses,

    pub(crate) row_history: RowHistory,
    pub(crate) seen_waits: SeenWaits,
    pub(super) seen_types: SeenTypes,
    pub(super) seen_states: SeenStates,
    pub(crate) mark_history: MarkHistory,
}

impl QueueView {
    pub(super) fn note_lease_lengths(&mut self, sample: &Sample) {
        let before = std::mem::take(&mut self.longest_leases);
        for holder in sample.holders.value().into_iter().flatten() {
            let left = holder.next_expiry.map_or(0.0, |at| (at - sample.taken_at).as_seconds_f64());
            let known = before.get(&holder.name).copied().unwrap_or(0.0);
            self.longest_leases.insert(holder.name.clone(), left.max(known));
        }
    }
}

impl QueueState {
    /// The input for evaluating findings. `None` before the first sample.
    pub fn facts<'a>(&'a self, setup: &'a Setup, mono: Duration) -> Option<Facts<'a>> {
        let (sample, _) = self.sample.as_ref()?;
        Some(self.facts_of(sample, &setup.thresholds, setup.fallback_s, mono))
    }

    /// `None` before the first sample.
    pub(crate) fn assessment(&self, setup: &Setup, mono: Duration) -> Option<Arc<Assessment>> {
        Some(self.assess(self.facts(setup, mono)?, mono))
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Awaited {
    pub jobs: crate::model::AwaitedJobs,
    /// When the grace time ends (monotonic).
    pub until: Duration,
}

/// Everything that the screens show. The fields of the watch read like its own. Freezing the screen clones it.
#[derive(Clone, Debug, Default)]
pub struct World {
    pub(super) watch: Watch<QueueView>,
    pub worker: Embedded,
    /// The queues that were confirmed when the worker was last started.
    pub(super) worker_queues: Vec<String>,
    /// The names that the worker has had on its leases.
    pub(super) drain_names: HashSet<String>,
    /// Whether it was started for one job only.
    pub(super) is_worker_on_trial: bool,
    /// What the running worker has recorded, by queue.
    pub(crate) drains: HashMap<String, DrainProgress>,
    /// The jobs that a stopping worker waits for.
    pub(crate) awaited: Option<Awaited>,

    /// Tables that look like queues, and aren't shown.
    pub offers: Vec<Offer>,
    pub log: Log,
    /// Whether the log gets other people's releases and retries.
    pub(super) has_audit: bool,
    /// Demo only: the panel that explains the current lesson or injected fault, and when it opened (monotonic).
    pub guide: Option<(Guide, Duration)>,
}

impl Deref for World {
    type Target = Watch<QueueView>;

    fn deref(&self) -> &Self::Target {
        &self.watch
    }
}

impl DerefMut for World {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.watch
    }
}

impl World {
    pub(super) fn new(setup: &Setup) -> Self {
        Self { watch: Watch::new(setup.thresholds, setup.fallback_s), ..Self::default() }
    }

    pub fn queue(&self, name: &str) -> Option<&QueueState> {
        self.watch.queue(name)
    }

    pub fn queue_or_insert(&mut self, name: &str) -> &mut QueueState {
        self.watch.queue_or_insert(name)
    }

    /// Whether the queue has a channel, and something shows that it's in use.
    pub(crate) fn knows_channel(&self, facts: &QueueFacts) -> bool {
        facts.all_channels().any(|channel| !facts.is_channel_assumed || self.wakeups_on(channel) > 0)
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
