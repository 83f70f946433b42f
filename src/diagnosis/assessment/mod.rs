//! Puts the findings together: alerts, problems, and the one level of a queue.

pub(super) mod alerts;
pub mod headline;
pub(super) mod health;
mod known_onsets;
pub(super) mod onset;
pub(super) mod problem;
pub(super) mod problem_log;
pub(super) mod ranking;
