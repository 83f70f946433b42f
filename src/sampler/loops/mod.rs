//! The loops that run the reads: the fast pass, the slow pass, and those of a fleet.

pub(super) mod attention;
pub(super) mod event_buffer;
pub(super) mod fast_loop;
pub(super) mod fleet;
mod listing;
mod looking_back;
mod passes;
pub(super) mod runner;
pub(super) mod slow;
pub(super) mod worker_steps;
