//! Starts a watch, and has the commands that print one without a screen.

pub(super) mod check;
mod found_tables;
mod look;
pub(super) mod metrics;
mod resume;
mod start;
mod state;
pub(super) mod status;

pub(super) use look::Look;
pub(super) use start::{Guesses, Start, Started, Waits};
pub(super) use state::State;
