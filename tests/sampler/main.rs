//! Sampling the database, and the output for monitoring systems.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "../support/exporter.rs"]
mod exporter;
#[path = "../support/program.rs"]
mod program;
#[path = "../support/mod.rs"]
mod support;

mod check;
mod evidence;
mod intervals;
mod many_queues;
mod metrics;
mod queue_changes;
mod slow;
mod unknown;
