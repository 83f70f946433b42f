//! Commands that watch queues without a screen.

pub(super) mod check;
pub(super) mod metrics;
pub(super) mod status;
pub(super) mod watched;
