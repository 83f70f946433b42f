//! Size changes how exact a figure is, and never the verdict.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "../support/program.rs"]
mod program;
#[path = "../support/mod.rs"]
mod support;

mod commands;
mod every_profile;
mod table;
mod watching;
