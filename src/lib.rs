//! pgwake: a terminal dashboard for job queues kept in PostgreSQL tables.

#![deny(clippy::print_stderr)]

pub mod cli;
pub mod config;
pub mod demo;
pub mod diagnosis;
pub mod doctor;
pub mod export;
pub mod model;
pub mod operations;
pub mod postgres;
pub mod queue;
pub mod recording;
pub mod sampler;
pub mod text;
pub mod tui;
// Other programs can embed the worker, so it's documented in full: this module, and the types with this lint.
#[warn(missing_docs)]
pub mod worker;
