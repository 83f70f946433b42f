//! Reads the figures from the database: a fast pass every second, and a slow pass for the expensive ones.

mod activity;
mod ask_queue;
mod ask_server;
mod attention;
mod clients;
mod event_buffer;
mod fast;
mod fleet;
mod known;
mod leases;
mod locks;
mod long_lists;
mod looking_back;
mod low_mark;
mod opened;
mod other_states;
mod pace;
mod queue_changes;
mod rates;
mod reading;
mod run;
pub(crate) mod server_figures;
mod setup;
mod slow;
mod standby;
pub(crate) mod unknown_tables;
mod vacuum_blockers;
mod worker_steps;

pub(crate) use attention::Shown;
pub use event_buffer::{EventBuffer, log_note};
pub(crate) use fleet::{FleetSetup, Origin, watch_fleet};
pub use run::{Sampler, pause};
pub use setup::Setup;
pub use slow::SlowSampler;
pub use worker_steps::watch;
