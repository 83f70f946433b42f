//! The demo, its faults, and the drills.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "../support/flawed_worker.rs"]
mod flawed_worker;
#[path = "../support/program.rs"]
mod program;
#[path = "../support/mod.rs"]
mod support;

// Tests run in the order of their names, and the longest one should start early.
mod all_faults;
mod causes;
mod dashboard;
mod demo;
mod drill;
mod drill_twins;
mod lessons;
mod light;
