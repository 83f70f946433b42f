//! Finds the queues, and follows the catalog and the guesses.
//!
//! Every kind of watch has a `follower::Catalog`. `catalog_watch` says when it searches again, and `search` does that. `guess_watch` says
//! when a table is guessed again, and `new_guesses` does that. A queue that's found and can't be opened is listed in `Server::unread`,
//! which every output shows.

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
