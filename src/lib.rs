//! pgwake: a terminal dashboard for job queues kept in PostgreSQL tables.
//!
//! A Rust service can embed pgwake's worker: implement [`worker::Handler`], and pass it to [`worker::run()`].
//! The other modules hold the types that the worker takes and reports.
//!
//! ```no_run
//! use std::sync::Arc;
//!
//! use pgwake::postgres::{Conninfo, Options};
//! use pgwake::queue::{Job, profile::Profile};
//! use pgwake::worker::{self, Handler, HandlerError, Setup, Stop};
//!
//! struct Mailer;
//!
//! impl Handler for Mailer {
//!     async fn handle(&self, job: Job) -> Result<(), HandlerError> {
//!         println!("sending {}", job.payload);
//!         Ok(())
//!     }
//! }
//!
//! # async fn drain() -> Result<(), Box<dyn std::error::Error>> {
//! let setup = Setup {
//!     name: worker::unique_name(),
//!     conninfo: Conninfo::resolve(&Options::default(), &|name| std::env::var(name).ok())?,
//!     profiles: vec![Profile::find("jobs")?],
//!     settings: Default::default(),
//!     until_empty: true,
//! };
//! let (_stop, stopped) = Stop::new();
//! worker::run(setup, Mailer, None, Arc::new(|_: pgwake::model::Event| {}), stopped).await?;
//! # Ok(())
//! # }
//! ```
//!
//! `examples/embed.rs` is a whole service, which also stops in order.
//!
//! With `default-features = false`, the crate is the worker alone, without the dashboard and the commands.

#![deny(clippy::print_stderr)]
#![cfg_attr(not(feature = "internals"), deny(missing_docs, unnameable_types))]
// The worker alone needs only a part of the modules that it shares with the program.
#![cfg_attr(not(feature = "program"), allow(dead_code, unused_imports, unused_macros))]

// Cargo.toml says why the program depends on it. Without this line, cargo warns that it's unused.
#[cfg(feature = "program")]
use visibility as _;

pub mod config;
pub mod model;
pub mod postgres;
pub mod queue;
pub mod worker;

// It has `main`, for the binary.
#[cfg(feature = "program")]
#[doc(hidden)]
pub mod cli;

#[cfg(feature = "program")]
mod estimate;
#[cfg(feature = "program")]
mod search;

// Only the tests and the benchmarks can reach these.
#[cfg(feature = "program")]
#[cfg_attr(feature = "internals", visibility::make(pub))]
mod demo;
#[cfg(feature = "program")]
#[cfg_attr(feature = "internals", visibility::make(pub))]
mod diagnosis;
#[cfg(feature = "program")]
#[cfg_attr(feature = "internals", visibility::make(pub))]
mod doctor;
#[cfg(feature = "program")]
#[cfg_attr(feature = "internals", visibility::make(pub))]
mod export;
#[cfg(feature = "program")]
#[cfg_attr(feature = "internals", visibility::make(pub))]
mod operations;
#[cfg(feature = "program")]
#[cfg_attr(feature = "internals", visibility::make(pub))]
mod recording;
#[cfg(feature = "program")]
#[cfg_attr(feature = "internals", visibility::make(pub))]
mod sampler;
#[cfg_attr(feature = "internals", visibility::make(pub))]
mod text;
#[cfg(feature = "program")]
#[cfg_attr(feature = "internals", visibility::make(pub))]
mod tui;

// Compiles the manual's example.
#[cfg(doctest)]
#[doc = include_str!("../docs/embedding.md")]
struct Embedding;

#[cfg(test)]
extern crate self as pgwake;
#[cfg(test)]
#[path = "../tests/screens/mod.rs"]
mod screens;
