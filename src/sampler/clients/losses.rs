//! Reads when the server started, and how many connections the database has lost. Every role may read both.

use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};

use crate::model::{LostConnections, Reading, Trouble};
use crate::postgres::{Error, Session, column};

/// Before PostgreSQL 15, each read makes the server write a file of statistics.
const EVERY: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct Losses {
    pub server_started: Reading<DateTime<Utc>>,
    pub lost: Reading<LostConnections>,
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
        self.lost = Reading::exact(lost, now);
        Ok(())
    }
}
