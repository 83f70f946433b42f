//! Size changes how exact a figure is, and never the verdict.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "../support/advice.rs"]
mod advice;
#[path = "../support/program.rs"]
mod program;
#[path = "../support/mod.rs"]
mod support;

mod commands;
mod every_profile;
mod library_advice;
mod table;
mod watching;
