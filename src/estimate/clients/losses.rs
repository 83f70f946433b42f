//! Follows when the server started, how many connections the database has lost, and how often it rolls back.

use std::collections::VecDeque;

use chrono::{DateTime, TimeDelta, Utc};

use super::listeners::Gap;
use crate::model::{LostConnections, Reading, Trouble};

/// A session that ends adds itself to the statistics within this time.
const COUNTED_WITHIN: TimeDelta = TimeDelta::seconds(1);
/// Longer than a session waits for its successor.
const KEEP_CUTS_FOR: TimeDelta = TimeDelta::minutes(10);

/// Rollbacks are averaged over this many reads.
const ROLLBACK_READS: usize = 7;
/// Fewer may be pgwake's own, or chance.
const FEWEST_ROLLBACKS: i64 = 5;

/// One read of the database's statistics.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LossCounts {
    pub at: DateTime<Utc>,
    pub server_started: DateTime<Utc>,
    pub rollbacks: i64,
    pub lost: LostConnections,
}

#[derive(Clone, Debug)]
struct Rollbacks {
    at: DateTime<Utc>,
    total: i64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Losses {
    pub server_started: Reading<DateTime<Utc>>,
    pub lost: Reading<LostConnections>,
    /// The recent times in which the server ended a session.
    cuts: Vec<Gap>,
    /// The last reads, oldest first.
    rollbacks: VecDeque<Rollbacks>,
}

impl Losses {
    pub(super) fn add(&mut self, read: Result<LossCounts, Trouble>) {
        let LossCounts { at: now, server_started, rollbacks, lost } = match read {
            Ok(counts) => counts,
            Err(why) => {
                self.server_started = Reading::unknown(why.clone());
                self.lost = Reading::unknown(why);
                return;
            }
        };
        self.server_started = Reading::exact(server_started, now);
        if self.rollbacks.len() == ROLLBACK_READS {
            self.rollbacks.pop_front();
        }
        self.rollbacks.push_back(Rollbacks { at: now, total: rollbacks });
        // Abandoned sessions don't count: many applications never close theirs.
        if let Some((before, from)) = self.lost.current().zip(self.lost.at())
            && (lost.killed, lost.fatal) != (before.killed, before.fatal)
        {
            self.cuts.push(Gap { from, to: now });
        }
        self.cuts.retain(|cut| now - cut.to < KEEP_CUTS_FOR);
        self.lost = Reading::exact(lost, now);
    }

    /// Whether the server ended any session of the database in that time. `None` until the next read.
    pub(super) fn has_cut_in(&self, gap: Gap) -> Option<bool> {
        let end = gap.to + COUNTED_WITHIN;
        if self.cuts.iter().any(|cut| cut.from <= end && cut.to >= gap.from) {
            return Some(true);
        }
        (!self.lost.is_current() || self.lost.at() > Some(end)).then_some(false)
    }

    /// The database's rollbacks per second in the last minute, if there were more than a few.
    pub(super) fn rollback_rate(&self) -> Option<f64> {
        let (first, last) = (self.rollbacks.front()?, self.rollbacks.back()?);
        let rollbacks = last.total - first.total;
        let seconds = (last.at - first.at).as_seconds_f64();
        (rollbacks >= FEWEST_ROLLBACKS && seconds > 0.0).then(|| rollbacks as f64 / seconds)
    }
}
