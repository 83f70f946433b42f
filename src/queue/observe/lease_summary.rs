//! Reads thousands of leases as a short list and a sum for each worker.

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::activity::whole;
use super::read::lease;
use crate::model::{Holder, Lease};
use crate::postgres::{Error, Fields, Param, Session, column};
use crate::queue::Queue;

/// `{leases}` has the parameters $1 and $2. $3 is the number of first leases. Rows without a place are
/// workers.
const SUMMARY: &str = "\
with l(id, token, holder, kind, until, attempts, most, queue, started, expiries, hint, timeout, unlocked, beat, due) as materialized ({leases}),
n as materialized (select l.*, row_number() over () as place from l)
select * from n where place <= $3 or place in (
  (select distinct on (kind) place from n order by kind, coalesce(started, hint), place limit 200)
  union all (select place from n where unlocked limit 200)
  union all (select place from n where beat is not null order by beat limit 200)
  union all (select distinct on (kind) place from n order by kind, started desc nulls last, place limit 200))
union all
select null, null, holder, null, min(until), count(*), count(*) filter (where until <= now()), null, min(started),
       null, null, null, null, null, null, null
from n group by holder
order by place";

#[derive(Clone, Debug, Default)]
pub(crate) struct LeaseSummary {
    /// The leases that expire first, and the oldest and the newest of each type.
    pub leases: Vec<Lease>,
    /// Sums over all leases. Only the table's columns are filled in.
    pub holders: Vec<Holder>,
}

impl Queue {
    /// Sums up at most `limit` leases, and lists the `first` ones.
    pub(crate) async fn lease_summary(
        &self,
        session: &Session,
        limit: i64,
        first: i64,
    ) -> Result<LeaseSummary, Error> {
        let sql = SUMMARY.replace("{leases}", self.leases_sql()?);
        let params: [Param<'_>; 3] =
            [(&limit, Type::INT8), (&self.read_from.leases.0, Type::FLOAT8), (&first, Type::INT8)];
        let mut summary = LeaseSummary::default();
        for row in self.query(session, &sql, &params).await? {
            match column::<Option<i64>>(&row, "place")? {
                Some(_) => summary.leases.push(lease(&row, self.counting())?),
                None => summary.holders.push(holder(&row)?),
            }
        }
        Ok(summary)
    }
}

fn holder(row: &Row) -> Result<Holder, Error> {
    Ok(Holder {
        name: row.clean_text(2)?.unwrap_or_default(),
        held: whole(row, 5)?,
        expired: whole(row, 6)?,
        oldest_since: row.field(8)?,
        next_expiry: row.field(4)?,
        ..Holder::default()
    })
}
