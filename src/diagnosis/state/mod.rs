//! What the findings may ask about a queue: its sample, its recent past and its limits.

pub(super) mod blind_spot;
pub(super) mod claimed;
pub(super) mod facts;
pub(super) mod failures;
pub(super) mod forecast;
mod ignored;
mod leftovers;
pub(super) mod limits;
pub(super) mod listeners;
pub(super) mod memo;
pub(super) mod presence;
pub(super) mod quantity;
pub(super) mod run_count;
pub mod series;
mod silence;
pub(super) mod standstill;
mod type_flow;
pub(super) mod wake_chain;
pub(super) mod wake_ups;
mod work;
mod workers;
