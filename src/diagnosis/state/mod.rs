//! What the findings may ask about a queue: its sample, its recent past and its limits.
//!
//! No finding asks which kind of queue it has, or picks between sources. That happens here, so it works on recorded samples, too. What
//! takes a memory of earlier passes is in `estimate`.

pub(super) mod facts;
pub(super) mod ignored;
pub(super) mod jobs;
pub(super) mod limits;
pub(super) mod memo;
pub(super) mod quantity;
pub mod series;
pub(super) mod wake_ups;
pub(super) mod workers;
