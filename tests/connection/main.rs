//! Connecting to PostgreSQL, and staying connected.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "../support/certs.rs"]
mod certs;
#[path = "../support/pooler.rs"]
mod pooler;
#[path = "../support/program.rs"]
mod program;
#[path = "../support/mod.rs"]
mod support;
#[path = "../support/tls_proxy.rs"]
mod tls_proxy;

mod certificates;
mod connect;
mod conninfo;
mod failover;
mod listen;
mod login_rules;
mod poolers;
mod standby;
mod throwaway;
mod tls;
