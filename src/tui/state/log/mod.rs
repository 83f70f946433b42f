//! The entries of the Events screen. It has the kinds of [`events::Kind`], and no others. Logs and recordings keep every message.

pub(super) mod drains;
pub mod events;
mod messages;
pub(super) mod on_record;
mod outages;
pub(super) mod problems;
mod unfinished;
mod workers;
