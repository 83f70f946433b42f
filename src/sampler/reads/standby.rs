//! Reads how far a standby is behind, and leaves out the table's statistics, which only the primary has.

use crate::model::{Backlog, Trouble};
use crate::postgres::{Fields, Session};

/// Seconds since the last replayed commit, or 0 if everything received is replayed and the standby is connected.
const LAG: &str = "\
select case when pg_last_wal_receive_lsn() = pg_last_wal_replay_lsn()
                 and exists (select from pg_stat_wal_receiver) then 0
            else extract(epoch from clock_timestamp() - pg_last_xact_replay_timestamp())::float8 end";

/// Reads how far a standby is behind its primary.
#[derive(Debug, Default)]
pub(in crate::sampler) struct Lag {
    /// Some managed services refuse the functions for the WAL. Asking again would only fill their log.
    refusal: Option<Trouble>,
}

impl Lag {
    pub(in crate::sampler) async fn read(
        &mut self,
        session: &Session,
        is_standby: bool,
    ) -> Result<f64, Trouble> {
        if !is_standby {
            return Err(Trouble::NotApplicable("not a standby".to_owned()));
        }
        if let Some(refusal) = &self.refusal {
            return Err(refusal.clone());
        }
        match session.query_one(LAG, &[]).await.and_then(|row| row.field::<Option<f64>>(0)) {
            Ok(lag) => lag.ok_or_else(|| Trouble::NotApplicable("nothing replayed yet".to_owned())),
            Err(e) => {
                self.refusal = e.is_unsupported().then(|| e.trouble());
                Err(e.trouble())
            }
        }
    }
}

/// Clears the table's live and dead row counts and its vacuum statistics. Keeps its size.
pub(in crate::sampler) fn clear_unknown_in_backlog(backlog: &mut Backlog) {
    backlog.table = backlog.table.map(|facts| crate::model::TableFacts {
        live: None,
        dead: None,
        vacuumed: None,
        autovacuumed: None,
        autovacuums: None,
        ..facts.clone()
    });
}
