//! Finds the queues, and follows the catalog and the guesses.

mod catalog_watch;
pub(super) mod channel_watch;
pub(super) mod follower;
mod guess_watch;
pub(super) mod known;
pub(super) mod new_guesses;
pub(super) mod opened;
pub(super) mod queue_changes;
pub(super) mod search;
pub(crate) mod unknown_tables;
