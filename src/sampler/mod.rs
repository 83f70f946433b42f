//! Reads the figures from the database: a fast pass every second, and a slow pass for the expensive ones.
//!
//! | folder | job |
//! |---|---|
//! | `loops` | runs the passes: on a watch's own sessions, or on those that a fleet shares |
//! | `reads` | what a pass reads |
//! | `catalog` | finds the queues, and follows changes and guesses |
//! | `pacer` | says when a read is due |

mod catalog;
mod loops;
mod pacer;
mod reads;
mod setup;

pub(crate) use catalog::unknown_tables;
pub(crate) use loops::attention::Shown;
pub use loops::event_buffer::EventBuffer;
pub use loops::fast_loop::{Sampler, pause};
pub(crate) use loops::fleet::{Crowdings, FleetSetup, Origin, Patterns, watch_fleet};
pub(crate) use loops::runner::{Controls, Depth, LoneRunner, Progress, Runner};
pub use loops::slow::SlowSampler;
pub use loops::worker_steps::watch;
pub(crate) use reads::locks::{LockedTable, locked_tables};
pub(crate) use reads::server_figures;
pub use setup::Setup;
