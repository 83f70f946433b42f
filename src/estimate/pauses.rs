//! For how long does a due job usually wait while none starts?
//!
//! Workers that poll leave such pauses all day, and only a longer one is a reason to suspect them.
//!
//! 1. Each start ends a pause. It lasted since the move before, or since the oldest job became due.
//! 2. The longest pause of the last 30 minutes is the usual one. One beyond the queue's limit was an incident, and is left out.
//! 3. That's known once work has moved five times, or once a pause took five seconds.
//!
//! Example: after pauses of 1, 2, 1 and 1 s, nothing is known. After one more, 2 s are usual. An outage of 400 s, with a
//! limit of 60 s, doesn't change that.

use std::collections::VecDeque;

use chrono::{DateTime, TimeDelta, Utc};

const MEMORY: TimeDelta = TimeDelta::minutes(30);
const ENOUGH_MOVES: u64 = 5;
const TELLING_PAUSE_S: f64 = 5.0;
/// Samples that are this many seconds apart count as two moves.
const FAR_APART_S: f64 = 4.0;

struct Pause {
    ended_at: DateTime<Utc>,
    seconds: f64,
}

#[derive(Default)]
pub(super) struct Pauses {
    /// Only those that no later one has exceeded, so the first is the longest.
    longest: VecDeque<Pause>,
    moves: u64,
}

impl Pauses {
    pub(super) fn add(&mut self, seconds: f64, limit_s: f64, ended_at: DateTime<Utc>) {
        if seconds <= limit_s {
            self.longest
                .retain(|earlier| earlier.seconds > seconds && ended_at - earlier.ended_at < MEMORY);
            self.longest.push_back(Pause { ended_at, seconds });
        }
    }

    /// Something has moved in the `gap_s` seconds since the sample before.
    pub(super) fn count_move(&mut self, gap_s: f64, at: DateTime<Utc>) {
        self.add(0.0, 0.0, at);
        self.moves += if gap_s >= FAR_APART_S { 2 } else { 1 };
    }

    pub(super) fn usual_s(&self, now: DateTime<Utc>) -> Option<f64> {
        let longest = self.longest.iter().find(|pause| now - pause.ended_at < MEMORY)?;
        (self.moves >= ENOUGH_MOVES || longest.seconds >= TELLING_PAUSE_S).then_some(longest.seconds)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_example() {
        let now = DateTime::UNIX_EPOCH;
        let mut pauses = Pauses::default();
        let mut after = |seconds: f64| {
            pauses.add(seconds, 60.0, now);
            pauses.count_move(1.0, now);
            pauses.usual_s(now)
        };
        assert_eq!([1.0, 2.0, 1.0, 1.0].map(&mut after), [None; 4]);
        assert_eq!([1.0, 400.0].map(&mut after), [Some(2.0); 2]);
    }
}
