//! The dashboard in a pseudo-terminal.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "../support/exporter.rs"]
mod exporter;
#[path = "../support/fixtures.rs"]
mod fixtures;
#[path = "../support/fleet.rs"]
mod fleets;
#[path = "../support/program.rs"]
mod program;
#[path = "../support/mod.rs"]
mod support;

mod bulk_actions;
mod fleet;
mod guessed;
mod jobs;
mod on_call;
mod one_connection;
mod one_watch;
mod replay;
mod screen;
mod shell;
mod signals;
mod slow_previews;
mod terminal;
mod work;
