//! Sampling the database, and the output for monitoring systems.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "../support/exporter.rs"]
mod exporter;
#[path = "../support/pooler.rs"]
mod pooler;
#[path = "../support/program.rs"]
mod program;
#[path = "../support/mod.rs"]
mod support;

mod check;
mod claim_success;
mod connection_limits;
mod evidence;
mod hosted;
mod intervals;
mod listeners;
mod many_queues;
mod metrics;
mod queue_changes;
mod reconnects;
mod slow;
mod unknown;
mod watch;

/// The sampler's default setup, except that a busy machine doesn't make its statements time out.
fn patient(conninfo: &str) -> pgwake::sampler::Setup {
    let mut setup = pgwake::sampler::Setup::new(support::queue::conninfo(conninfo));
    if !support::figures::is_benchmark() {
        setup.sampling.probe_timeout = std::time::Duration::from_secs(5);
    }
    setup
}
