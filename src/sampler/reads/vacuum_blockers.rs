//! Finds everything that keeps VACUUM from removing dead rows: old snapshots of sessions and standbys, forgotten prepared
//! transactions, and replication slots. Slots also retain WAL.

use tokio_postgres::types::Type;

use crate::model::{VacuumBlocker, VacuumBlockerKind, bounds};
use crate::postgres::{Error, Fields, Session, fill, raw_text};

/// Suffix of [`VacuumBlocker::about`] for a slot that holds back VACUUM only in system catalogs, not in queue tables.
pub(in crate::sampler) const CATALOGS_ONLY: &str = "catalogs only";

/// Maximum number of blockers. The limit is per kind, so that many short-lived snapshots can't hide an abandoned slot.
const MAX_PER_KIND: i64 = bounds::VACUUM_BLOCKERS as i64;

/// Sorts by transaction ID age, oldest first. An age of 0, typical of a short statement's snapshot, is treated as null,
/// so that it sorts after slots that only retain WAL.
const ORDER: &str =
    "nullif(xids, 0) desc nulls last, retained desc nulls last, seconds desc nulls last, name";

const LSN: &str =
    "case when pg_is_in_recovery() then pg_last_wal_replay_lsn() else pg_current_wal_lsn() end";

pub(in crate::sampler) async fn find_vacuum_blockers(
    session: &Session,
) -> Result<Vec<VacuumBlocker>, Error> {
    match read(session, LSN).await {
        // Some managed services refuse the functions for the WAL. Then only the WAL that slots keep is unknown.
        Err(e) if e.is_unsupported() => read(session, "null::pg_lsn").await,
        blockers => blockers,
    }
}

async fn read(session: &Session, lsn: &str) -> Result<Vec<VacuumBlocker>, Error> {
    // Read as bytes, because names and roles from other databases may use a different encoding.
    let sql = fill!(
        "vacuum_blockers.sql",
        name = raw_text("name", 512),
        about = raw_text("about", 512),
        order = ORDER,
        lsn
    );
    let rows = session.query(&sql, &[(&MAX_PER_KIND, Type::INT8)]).await?;
    rows.iter()
        .map(|r| {
            Ok(VacuumBlocker {
                kind: match r.field::<&str>(0)? {
                    "prepared" => VacuumBlockerKind::Prepared,
                    "slot" => VacuumBlockerKind::Slot,
                    "standby" => VacuumBlockerKind::Standby,
                    _ => VacuumBlockerKind::Session,
                },
                pid: r.field(1)?,
                name: r.clean_text(2)?.unwrap_or_default(),
                about: r.clean_text(3)?.unwrap_or_default(),
                xids: r.field(4)?,
                seconds: r.field(5)?,
                retained: r.field::<Option<i64>>(6)?.and_then(|n| u64::try_from(n).ok()),
            })
        })
        .collect()
}
