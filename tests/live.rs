//! The tests of pgwake's main job that need a PostgreSQL server. `cargo test` runs them, and `more.rs` has the others.
//! They're one program, so that the support code is compiled once, and no folder waits for the slowest test of another.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "support/exporter.rs"]
mod exporter;
#[path = "support/program.rs"]
mod program;
mod shifts;
mod suite;
mod support;
#[path = "support/work.rs"]
mod work;

mod actions;
mod dashboard;
mod drain;
mod queue;
mod tables;
mod verdict;
mod worker;
