//! Reads when the server started, and how many connections the database has lost. Every role may read both.

use std::time::{Duration, Instant};

use chrono::{DateTime, TimeDelta, Utc};

use super::listeners::Gap;
use crate::model::{LostConnections, Reading, Trouble};
use crate::postgres::{Error, Session, column};

/// Before PostgreSQL 15, each read makes the server write a file of statistics.
const EVERY: Duration = Duration::from_secs(10);
/// A session that ends adds itself to the statistics within this time.
const COUNTED_WITHIN: TimeDelta = TimeDelta::seconds(1);
/// Longer than a session waits for its successor.
const KEEP_CUTS_FOR: TimeDelta = TimeDelta::minutes(10);

#[derive(Debug, Default)]
pub(super) struct Losses {
    pub server_started: Reading<DateTime<Utc>>,
    pub lost: Reading<LostConnections>,
    /// The recent times in which the server ended a session.
    cuts: Vec<Gap>,
    read_at: Option<Instant>,
    /// Asking again would only fill the server's log.
    is_refused: bool,
}

impl Losses {
    /// Reads the figures if it's time to.
    pub(super) async fn refresh(&mut self, session: &Session) {
        if self.is_refused || self.read_at.is_some_and(|at| at.elapsed() < EVERY) {
            return;
        }
        self.read_at = Some(Instant::now());
        if let Err(e) = self.read(session).await {
            self.is_refused = e.is_unsupported() || e.trouble() == Trouble::NoPrivilege;
            self.server_started = Reading::unknown(e.trouble());
            self.lost = Reading::unknown(e.trouble());
        }
    }

    /// Whether the server ended any session of the database in that time. `None` until the next read.
    pub(super) fn has_cut_in(&self, gap: Gap) -> Option<bool> {
        let end = gap.to + COUNTED_WITHIN;
        if self.cuts.iter().any(|cut| cut.from <= end && cut.to >= gap.from) {
            return Some(true);
        }
        (!self.lost.is_current() || self.lost.at() > Some(end)).then_some(false)
    }

    async fn read(&mut self, session: &Session) -> Result<(), Error> {
        let row = session.query_one(include_str!("losses.sql"), &[]).await?;
        let now = column(&row, "now")?;
        self.server_started = Reading::exact(column(&row, "started")?, now);
        let Some(abandoned) = column::<Option<i64>>(&row, "abandoned")? else {
            self.lost = Reading::unknown(Trouble::NotApplicable("needs PostgreSQL 14".to_owned()));
            return Ok(());
        };
        let lost = LostConnections {
            abandoned: abandoned.unsigned_abs(),
            fatal: column::<i64>(&row, "fatal")?.unsigned_abs(),
            killed: column::<i64>(&row, "killed")?.unsigned_abs(),
        };
        // Abandoned sessions don't count: many applications never close theirs.
        if let Some((before, from)) = self.lost.current().zip(self.lost.at())
            && (lost.killed, lost.fatal) != (before.killed, before.fatal)
        {
            self.cuts.push(Gap { from, to: now });
        }
        self.cuts.retain(|cut| now - cut.to < KEEP_CUTS_FOR);
        self.lost = Reading::exact(lost, now);
        Ok(())
    }
}
