//! The event log.

pub mod events;
pub(super) mod on_record;
mod repeats;
