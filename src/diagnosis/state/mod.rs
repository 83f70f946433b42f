//! What the findings may ask about a queue: its sample, its recent past and its limits.

pub(super) mod blind_spot;
pub(super) mod claimed;
pub(super) mod facts;
pub(super) mod forecast;
mod harm;
mod leftovers;
pub(super) mod limits;
pub(super) mod listeners;
pub(super) mod memo;
pub(super) mod quantity;
pub(super) mod run_count;
pub mod series;
pub(super) mod standstill;
mod workers;
