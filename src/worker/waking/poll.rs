//! The timer for a table on which no wake-up has been heard. Most hand-written tables never send one.
//!
//! Example: a look that finds nothing takes 2 ms, so the next one follows after 1 s. Without an index it takes 400 ms, and
//! the next one follows after 8 s.

use std::time::{Duration, Instant};

const PAUSE: Duration = Duration::from_secs(1);
/// The pause is at least this many times as long as the statements that found nothing.
const TIMES_THE_COST: u32 = 20;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Poll {
    /// The time that such statements have taken since the last job, or the last pause.
    cost: Duration,
    /// `None` during a scan.
    pub next_at: Option<Instant>,
}

impl Poll {
    pub(crate) fn found_nothing(&mut self, took: Duration) {
        self.cost += took;
    }

    pub(crate) fn found_jobs(&mut self) {
        self.cost = Duration::ZERO;
    }

    pub(crate) fn pause(&mut self, now: Instant) {
        self.next_at = Some(now + PAUSE.max(std::mem::take(&mut self.cost) * TIMES_THE_COST));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_looks_take_at_most_a_twentieth_of_the_time() {
        let (mut poll, now) = (Poll::default(), Instant::now());
        for (claim_ms, check_ms, pause_ms) in [(250, 150, 8_000), (1, 1, 1_000)] {
            poll.found_nothing(Duration::from_millis(claim_ms));
            poll.found_nothing(Duration::from_millis(check_ms));
            poll.pause(now);
            assert_eq!(poll.next_at, Some(now + Duration::from_millis(pause_ms)));
        }
    }
}
