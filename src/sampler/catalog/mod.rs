//! Finds the queues, and follows the catalog and the guesses.

pub(super) mod catalog_watch;
pub(super) mod channel_watch;
pub(super) mod guess_watch;
pub(super) mod known;
pub(super) mod new_guesses;
pub(super) mod opened;
pub(super) mod queue_changes;
pub(crate) mod unknown_tables;
