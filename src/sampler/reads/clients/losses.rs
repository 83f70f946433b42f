//! Reads when the server started, how many connections the database has lost, and how often it rolls back. Every role may
//! read that.

use crate::estimate::LossCounts;
use crate::model::{LostConnections, Trouble};
use crate::postgres::{Error, Session, column};
use crate::sampler::pacer::{Periodic, SmallRead};

#[derive(Debug, Default)]
pub(super) struct LossReader {
    counts: Periodic<LossCounts>,
    /// Asking again would only fill the server's log.
    is_refused: bool,
}

impl LossReader {
    /// `None` unless it's time to.
    pub(super) async fn read(&mut self, session: &Session) -> Option<Result<LossCounts, Trouble>> {
        if self.is_refused || !self.counts.is_due() {
            return None;
        }
        let answer = self.counts.run_small(SmallRead::LostConnections, read_counts(session)).await.copied();
        self.is_refused =
            answer.as_ref().is_err_and(|e| e.is_unsupported() || e.trouble() == Trouble::NoPrivilege);
        Some(answer.map_err(|e| e.trouble()))
    }
}

async fn read_counts(session: &Session) -> Result<LossCounts, Error> {
    let row = session.query_one(include_str!("losses.sql"), &[]).await?;
    Ok(LossCounts {
        at: column(&row, "now")?,
        server_started: column(&row, "started")?,
        rollbacks: column(&row, "rollbacks")?,
        lost: LostConnections {
            abandoned: column::<i64>(&row, "abandoned")?.unsigned_abs(),
            fatal: column::<i64>(&row, "fatal")?.unsigned_abs(),
            killed: column::<i64>(&row, "killed")?.unsigned_abs(),
        },
    })
}
