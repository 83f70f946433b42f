//! Decides when to look for jobs.

pub(super) mod debounce;
pub(super) mod listening;
pub(super) mod lookbacks;
pub(super) mod poll;
mod wakeups;
