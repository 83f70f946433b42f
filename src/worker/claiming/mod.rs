//! Takes jobs, and fetches their payloads.

mod at_limit;
pub(super) mod budget;
mod claim;
mod claim_suspect;
mod payload;
pub(super) mod suspects;
