//! Reads the figures from the database: a fast pass every second, and a slow pass for the expensive ones.

mod activity;
mod clients;
mod event_buffer;
mod fast;
mod leases;
mod locks;
mod looking_back;
mod low_mark;
mod opened;
mod other_states;
mod pace;
mod queue_changes;
mod rates;
mod run;
pub(crate) mod server_figures;
mod slow;
mod standby;
mod vacuum_blockers;
mod worker_steps;

pub use event_buffer::{EventBuffer, log_note};
pub use opened::Setup;
pub use run::{Sampler, pause};
pub use slow::SlowSampler;
pub use worker_steps::watch;
