//! Locks, pauses, fail-overs, and what people have done.

pub(super) mod audit_trail;
pub(super) mod evidence;
pub(super) mod history;
pub(super) mod lookups;
pub(super) mod names;
mod pauses;
