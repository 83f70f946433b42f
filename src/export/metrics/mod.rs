//! Metrics for Prometheus, in the text exposition format 0.0.4.
//!
//! Unknown metrics are omitted, never 0. Database metrics are also omitted while the server doesn't respond: old values
//! would look like a stalled queue. To keep cardinality low, a worker or a pid is a label only while it's a culprit, and
//! types and named queues are limited.

mod families;
mod fleet;
mod named_queues;
mod page;
mod problems;

#[cfg(feature = "internals")]
pub use families::FAMILIES;
pub(crate) use fleet::render_fleet;
#[cfg(test)]
pub(crate) use page::render;
pub(crate) use page::render_database;

pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";
