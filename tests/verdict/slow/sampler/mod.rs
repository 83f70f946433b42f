//! Sampling the database, and the output for monitoring systems.

mod busy_server;
mod calm;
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
