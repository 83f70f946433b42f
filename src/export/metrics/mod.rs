//! Metrics for Prometheus, in the text exposition format 0.0.4.
//!
//! Unknown metrics are omitted, never 0. Database metrics are also omitted while the server doesn't respond: old values
//! would look like a stalled queue. To keep cardinality low, workers and pids aren't labels, and types and named
//! queues are limited.

mod families;
mod fleet;
mod named_queues;
mod page;

use std::time::Duration;

pub use families::{FAMILIES, Family};
pub(crate) use fleet::render_fleet;
pub(crate) use page::render;

use crate::config::Thresholds;
use crate::diagnosis::Watch;
use crate::model::Message;

pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// A watch whose output is a page of metrics.
#[derive(Debug, Default)]
pub struct Exporter(Watch);

impl Exporter {
    /// `fallback_s` is the fallback interval of the workers, in seconds.
    pub fn new(limits: Thresholds, fallback_s: f64) -> Self {
        Self(Watch::new(limits, fallback_s))
    }

    pub fn add(&mut self, event: Message, mono: Duration) {
        self.0.add(event, mono);
    }

    /// Whether the database answers and the newest sample is fresh.
    pub fn is_up(&self, mono: Duration) -> bool {
        self.0.is_up(mono)
    }

    pub fn text(&self, mono: Duration) -> String {
        render(&self.0, mono)
    }
}
