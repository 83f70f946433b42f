//! Takes jobs, and fetches their payloads.

mod at_limit;
pub(super) mod budget;
mod claim;
mod claim_suspect;
pub(super) mod outage;
mod payload;
pub(super) mod suspects;
