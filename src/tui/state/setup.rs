//! Options of the dashboard that don't depend on the server.

use serde::{Deserialize, Serialize};

use crate::config::{Keymap, Thresholds};
use crate::model::{Fault, Place};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum WorkerSetup {
    /// A worker can run with this handler.
    Available { handler: String },
    /// No worker can run. `how` says how to configure one.
    Unavailable { how: String },
}

/// What a screen shows of a fleet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FleetPart {
    /// The table of all members' queues.
    Table,
    /// The dashboard that was opened from a row of that table.
    Member(Place),
}

/// Options of the dashboard. Every recording starts with them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Setup {
    /// Address shown until the connection is up. Never contains a password.
    pub target: String,
    /// Label that's always on the screen, such as `PROD`.
    pub label: Option<String>,
    /// Colour of the status line: a name, `#rrggbb` or an index.
    pub bar: Option<String>,
    /// Faults that can be injected; empty outside the demo.
    pub faults: Vec<Fault>,
    /// The lesson whose question opens the demo.
    #[serde(skip)]
    pub first_lesson: Option<crate::model::Lesson>,
    /// Opens the demo's database.
    #[serde(skip)]
    pub psql_command: Option<String>,
    pub worker: WorkerSetup,
    /// Command that the worker runs for each job. Its arguments may be secret, so recordings leave it out.
    #[serde(skip)]
    pub runs: Option<String>,
    /// Whether the key for the worker asks for its command, because no flag and no file names one.
    #[serde(skip)]
    pub asks_for_command: bool,
    #[serde(skip)]
    pub typed_command: String,
    /// Queues that the worker serves. Empty: the one that's shown when it starts.
    #[serde(skip)]
    pub worker_queues: Vec<String>,
    /// Reason why pgwake itself refuses changes, such as `--read-only`.
    pub read_only: Option<String>,
    /// Key bindings are personal, so recordings leave them out.
    #[serde(skip)]
    pub keys: Keymap,
    #[serde(skip)]
    pub themes: Vec<String>,
    pub thresholds: Thresholds,
    /// The fallback interval of the workers, seconds.
    pub fallback_s: f64,
    pub utc_offset_s: i32,
    /// Show the payload as soon as a job is opened.
    pub show_payloads: bool,
    /// User and host of the person at this dashboard.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub operator: String,
    #[serde(skip)]
    pub fleet: Option<FleetPart>,
}

impl Default for Setup {
    fn default() -> Self {
        Self::new("")
    }
}

impl Setup {
    /// A plain dashboard on `target`: no label, no faults, no worker.
    pub fn new(target: impl Into<String>) -> Self {
        Self {
            target: target.into(),
            label: None,
            bar: None,
            faults: Vec::new(),
            first_lesson: None,
            psql_command: None,
            worker: WorkerSetup::Unavailable { how: "no handler is configured".to_owned() },
            runs: None,
            asks_for_command: false,
            typed_command: String::new(),
            worker_queues: Vec::new(),
            read_only: None,
            keys: Keymap::default(),
            themes: Vec::new(),
            thresholds: Thresholds::default(),
            fallback_s: 30.0,
            utc_offset_s: 0,
            show_payloads: false,
            operator: String::new(),
            fleet: None,
        }
    }
}
