//! The worker: claims, leases, commands, slow links, and what it survives.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "../support/program.rs"]
mod program;
#[path = "../support/mod.rs"]
mod support;
#[path = "../support/work.rs"]
mod work;

mod basics;
mod commands;
mod crashes;
mod creation_time;
mod far_away;
mod faults;
mod leases;
mod locks;
mod results;
mod rewinds;
mod slow_links;
mod speed;
mod steps;
mod tables;
mod types;
