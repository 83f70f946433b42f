//! Output for people and programs outside the screen: text, JSON, the worker's log, and metrics over HTTP.

pub(crate) mod common;
pub mod doctor;
mod figure;
pub(crate) mod fleet;
pub(crate) mod happenings;
pub mod http;
pub(crate) mod job_list;
mod json;
mod log;
pub mod metrics;
pub(crate) mod report;
mod roster;
mod status_figures;
mod text;
pub(crate) mod types;

pub use json::{lease, status};
pub(crate) use log::reconnect_text;
pub use log::{Log, event_text};
pub use text::{leases, status as status_text};
