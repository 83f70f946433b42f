//! For how long does a due job usually wait while none starts?
//!
//! Workers that poll leave such pauses all day, and only a longer one is a reason to suspect them.
//!
//! 1. Each start ends a pause. It lasted since the move before, or since the oldest job became due.
//! 2. The longest pause of the last 30 minutes is the usual one. One beyond the queue's limit was an incident, and is left out.
//! 3. A long pause counts only once it has repeated, because a deploy leaves one, too.
//! 4. The pauses of a late queue count only until it has caught up.
//! 5. That's known once work has moved five times, or once a pause took five seconds.
//!
//! Example: after pauses of 1, 2, 1 and 1 s, nothing is known. After one more, 2 s are usual. An outage of 400 s, with a
//! limit of 60 s, doesn't change that. A pause of 28 s does only when it comes again.

use chrono::{DateTime, TimeDelta, Utc};

const MEMORY: TimeDelta = TimeDelta::minutes(30);
const ENOUGH_MOVES: u64 = 5;
const TELLING_PAUSE_S: f64 = 5.0;
/// Samples that are this many seconds apart count as two moves.
const FAR_APART_S: f64 = 4.0;

struct Pause {
    ended_at: DateTime<Utc>,
    seconds: f64,
    was_late: bool,
}

/// The longest of these pauses that's short, or that isn't the only one of about its length.
pub(super) fn longest_repeated(mut pauses_s: Vec<f64>) -> Option<f64> {
    pauses_s.sort_by(f64::total_cmp);
    while let Some(seconds) = pauses_s.pop() {
        if seconds <= TELLING_PAUSE_S || pauses_s.last().is_some_and(|next_s| next_s * 2.0 >= seconds) {
            return Some(seconds);
        }
    }
    None
}

#[derive(Default)]
pub(super) struct Pauses {
    /// Of the short ones, only those that no later one has exceeded.
    recent: Vec<Pause>,
    moves: u64,
    is_late: bool,
}

impl Pauses {
    /// Whether a job is late now.
    pub(super) fn set_late(&mut self, is_late: bool) {
        self.is_late = is_late;
        self.recent.retain(|pause| is_late || !pause.was_late);
    }

    pub(super) fn add(&mut self, seconds: f64, limit_s: f64, ended_at: DateTime<Utc>) {
        if seconds > limit_s {
            return;
        }
        let is_short = seconds <= TELLING_PAUSE_S;
        self.recent.retain(|earlier| {
            let is_replaced = is_short && earlier.seconds <= seconds;
            !is_replaced && ended_at - earlier.ended_at < MEMORY
        });
        self.recent.push(Pause { ended_at, seconds, was_late: self.is_late && !is_short });
    }

    /// Takes the usual pause of a watcher whose single pauses are unknown.
    pub(super) fn resume(&mut self, usual_s: Option<f64>, limit_s: f64, now: DateTime<Utc>) {
        let Some(seconds) = usual_s else { return };
        for _ in 0..2 {
            self.add(seconds, limit_s, now);
        }
        self.moves += ENOUGH_MOVES;
    }

    /// Something has moved in the `gap_s` seconds since the sample before.
    pub(super) fn count_move(&mut self, gap_s: f64, at: DateTime<Utc>) {
        self.add(0.0, 0.0, at);
        self.moves += if gap_s >= FAR_APART_S { 2 } else { 1 };
    }

    pub(super) fn usual_s(&self, now: DateTime<Utc>) -> Option<f64> {
        let recent = self.recent.iter().filter(|pause| now - pause.ended_at < MEMORY);
        let seconds = longest_repeated(recent.map(|pause| pause.seconds).collect())?;
        (self.moves >= ENOUGH_MOVES || seconds >= TELLING_PAUSE_S).then_some(seconds)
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
        assert_eq!([28.0, 1.0, 25.0].map(&mut after), [Some(2.0), Some(2.0), Some(28.0)]);
    }

    #[test]
    fn the_pauses_of_an_incident_end_with_it() {
        let now = DateTime::UNIX_EPOCH;
        let mut pauses = Pauses::default();
        pauses.set_late(true);
        for seconds in [1.0, 40.0, 50.0, 45.0, 1.0] {
            pauses.add(seconds, 60.0, now);
            pauses.count_move(1.0, now);
        }
        pauses.set_late(false);
        assert_eq!(pauses.usual_s(now), Some(1.0));
    }
}
