//! What a sampler reads, and how.

use tokio::sync::watch;

use crate::config::{Sampling, Thresholds};
use crate::model::Limits;
use crate::postgres::Conninfo;
use crate::queue::profile::Profile;

#[derive(Clone, Debug)]
pub struct Setup {
    pub conninfo: Conninfo,
    /// Queues to read. Without any, all known queues in the database are read.
    pub profiles: Vec<Profile>,
    pub sampling: Sampling,
    pub thresholds: Thresholds,
    /// Limits of single queues and types.
    pub limits: Vec<Limits>,
    /// Reason why actions are off, from the command line or the configuration file.
    pub read_only: Option<String>,
    /// Replaces `profiles`, if a person may change them while pgwake runs.
    pub live_profiles: Option<watch::Receiver<Vec<Profile>>>,
    /// A list leaves out times whose zone is contradicted. A verdict needs them as lower bounds.
    pub is_for_list: bool,
}

impl Setup {
    /// All known queues, with the default settings.
    pub fn new(conninfo: Conninfo) -> Self {
        let (sampling, thresholds) = (Sampling::default(), Thresholds::default());
        let (profiles, limits) = (Vec::new(), Vec::new());
        Self {
            conninfo,
            profiles,
            sampling,
            thresholds,
            limits,
            read_only: None,
            live_profiles: None,
            is_for_list: false,
        }
    }
}
