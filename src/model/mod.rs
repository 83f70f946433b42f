//! Data types that all modules share. They do no I/O and read no clock.
//!
//! The part that talks to PostgreSQL sends an [`Event`] to the screen, and the screen sends an [`Intent`] back. Nothing
//! else connects the two.

mod backlog;
mod connection_state;
mod doctor;
mod event;
mod evidence;
mod fault;
mod intent;
mod lease;
mod lesson;
mod libpq_keyword;
mod operation;
mod reading;
mod sample;
mod server;
mod session;
mod step;
mod text_enum;
mod worker;

pub use backlog::*;
pub use connection_state::*;
pub use doctor::*;
pub use event::*;
pub use evidence::*;
pub use fault::*;
pub use intent::*;
pub use lease::*;
pub use lesson::*;
pub use libpq_keyword::*;
pub use operation::*;
pub use reading::*;
pub use sample::*;
pub use server::*;
pub use session::*;
pub use step::*;
pub(crate) use text_enum::text_enum;
pub use worker::*;

use std::time::Duration;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Short commit of this build. Empty if unknown.
pub const COMMIT: &str = env!("BUILD_COMMIT");

/// The version with commit and date if they're known: `0.1.0 (abcdef123 2026-12-09)`.
pub const BUILD: &str = env!("BUILD_VERSION");

/// The current time. It's passed as an argument, so that functions return the same result for the same input.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Now {
    /// Time since the program started. Used to measure the age of data.
    pub mono: Duration,
    /// This computer's clock, for display only. Ages and expiries use the server's clock.
    pub wall: DateTime<Utc>,
}
