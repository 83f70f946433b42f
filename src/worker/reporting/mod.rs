//! Heartbeats and their figures.

pub(super) mod heartbeat;
pub(super) mod reconnects;
mod report;
pub(super) mod stats;
pub(super) mod steps;
