//! What the findings may ask about a queue: its sample, its recent past and its limits.

pub(super) mod facts;
mod ignored;
pub(super) mod jobs;
pub(super) mod limits;
pub(super) mod memo;
pub(super) mod quantity;
pub mod series;
pub(super) mod wake_ups;
pub(super) mod workers;
