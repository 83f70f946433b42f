//! Remembers when a session was lost, why, and when it was back.

use std::collections::VecDeque;
use std::time::Instant;

use crate::model::ErrorDetails;

/// Outages that are kept until somebody asks for them.
const KEEP: usize = 100;

#[derive(Clone, Debug)]
pub(crate) struct Outage {
    pub lost_at: Instant,
    pub back_at: Instant,
    pub loss: ErrorDetails,
}

#[derive(Debug, Default)]
pub(crate) struct Outages {
    current: Option<(Instant, ErrorDetails)>,
    ended: VecDeque<Outage>,
}

impl Outages {
    /// Begins an outage, unless one has begun already.
    pub(crate) fn begin(&mut self, loss: ErrorDetails) {
        self.current.get_or_insert_with(|| (Instant::now(), loss));
    }

    pub(crate) fn end(&mut self) {
        let Some((lost_at, loss)) = self.current.take() else { return };
        if self.ended.len() == KEEP {
            self.ended.pop_front();
        }
        self.ended.push_back(Outage { lost_at, back_at: Instant::now(), loss });
    }

    /// Oldest first.
    pub(crate) fn ended_after(&self, moment: Instant) -> Vec<Outage> {
        self.ended.iter().filter(|outage| outage.back_at > moment).cloned().collect()
    }
}
