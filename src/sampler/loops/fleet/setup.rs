//! What a fleet reads, and what its members share.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::watch;
use wildmatch::WildMatch;

use super::crowding::Crowdings;
use crate::config::{FleetSettings, Sampling, Thresholds};
use crate::model::{FleetSink, Limits, Member};
use crate::postgres::Conninfo;
use crate::queue::Queue;
use crate::queue::profile::Profile;

/// A target of the configuration file, or the server on the command line.
#[derive(Clone)]
pub(crate) struct Origin {
    pub member: Member,
    /// Changes when a person has typed a password or trusts an owner. Members that are down then try again
    /// at once.
    pub conninfo: watch::Receiver<Conninfo>,
    pub profiles: Arc<[Profile]>,
    /// For a list: what its members' names begin with.
    pub prefix: String,
    /// For a list: the databases that are wanted.
    pub patterns: Patterns,
}

/// Chooses databases by their names.
#[derive(Clone, Default)]
pub(crate) struct Patterns {
    pub wanted: Vec<WildMatch>,
    pub excluded: Vec<WildMatch>,
}

impl Patterns {
    pub(super) fn matches(&self, name: &str) -> bool {
        self.wanted.iter().any(|it| it.matches(name)) && !self.excluded.iter().any(|it| it.matches(name))
    }
}

#[derive(Clone)]
pub(crate) struct FleetSetup {
    pub origins: Vec<Origin>,
    pub settings: FleetSettings,
    pub sampling: Sampling,
    pub thresholds: Thresholds,
    pub limits: Vec<Limits>,
    /// Whether a database without a known queue is searched for tables that look like one.
    pub guesses: bool,
    pub crowdings: Crowdings,
}

/// What all members share.
pub(super) struct Shared<'a> {
    pub setup: &'a FleetSetup,
    pub sink: &'a dyn FleetSink,
    /// One of each kind of queue. Databases that are built alike share its statements.
    pub queues: Mutex<Vec<Queue>>,
}
