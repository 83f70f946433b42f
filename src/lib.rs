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

#![deny(clippy::print_stderr)]

// An embedder needs a few types from each of these. Their other items are `#[doc(hidden)]`.
pub mod config;
pub mod model;
pub mod postgres;
pub mod queue;

// Other programs can embed the worker, so it's documented in full: this module, and the types with this lint.
#[warn(missing_docs)]
pub mod worker;

// These are public for the binary and the tests.
#[doc(hidden)]
pub mod cli;
#[doc(hidden)]
pub mod demo;
#[doc(hidden)]
pub mod diagnosis;
#[doc(hidden)]
pub mod doctor;
#[doc(hidden)]
pub mod export;
#[doc(hidden)]
pub mod operations;
#[doc(hidden)]
pub mod recording;
#[doc(hidden)]
pub mod sampler;
#[doc(hidden)]
pub mod text;
#[doc(hidden)]
pub mod tui;

// Compiles the manual's example.
#[cfg(doctest)]
#[doc = include_str!("../docs/embedding.md")]
struct Embedding;

mod estimate;
mod search;

#[cfg(test)]
extern crate self as pgwake;
#[cfg(test)]
#[path = "../tests/screens/mod.rs"]
mod screens;
