//! Is work getting done, and if not, why? Everything that judges figures is here, and none of it does I/O.

mod alerts;
mod blind_spot;
pub mod check;
mod claimed;
mod connections;
mod culprit;
mod facts;
mod failed_jobs;
pub mod figures;
mod finding;
mod findings;
pub(crate) mod fleet;
pub(crate) mod fleet_check;
pub(crate) mod fleet_pattern;
mod fleet_servers;
mod forecast;
pub mod headline;
mod health;
mod limits;
mod listeners;
mod memo;
mod onset;
mod orphans;
mod problem;
mod problem_log;
mod quantity;
pub(crate) mod queue_row;
mod range;
mod run_count;
pub mod runbook;
mod second_run;
pub mod series;
pub(crate) mod sick;
mod since;
mod standstill;
pub(crate) mod stuck;
mod stuck_jobs;
pub(crate) mod stuck_leases;
mod summary;
mod watch;
pub mod why_job_waits;

pub use alerts::{Change, Phase, QueueAlerts, State};
pub(crate) use culprit::{Culprit, fits_pattern};
pub use facts::Facts;
pub use finding::{Finding, Judged, Level, Verdict};
pub(crate) use findings::is_of_all_databases;
pub use findings::{FINDINGS, describe_notify_lock, find, is_server_wide};
#[doc(hidden)]
pub use fleet::{Fleet, FleetView};
pub(crate) use problem::{Problem, Stage};
pub use range::Range;
pub use since::Since;
pub(crate) use summary::{Step, StuckJobs};
pub use watch::{QueueWatch, Watch};
pub(crate) use watch::{ReconnectOf, Reconnects, WorkerTotals};

/// The earlier name of [`Watch`].
pub type Tracker = Watch;
