//! Follows pgwake's audit tables, where a database has them: who released, retried or gave up jobs.

use std::collections::HashSet;

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::activity::whole;
use crate::model::{Audited, JobAction};
use crate::postgres::{Error, Fields, Session};
use crate::queue::shown_id;

/// Of the newest rows of a table, this many are read.
const ROWS: i64 = 10_000;

const READABLE: &str = "\
select c.relname::text from pg_class c join pg_namespace n on n.oid = c.relnamespace
where n.nspname = 'pgwake' and c.relname in ('releases', 'actions') and c.relkind = 'r'
  and has_schema_privilege(n.oid, 'usage') and has_table_privilege(c.oid, 'select')";

/// Where the reading of one table stands.
#[derive(Debug)]
struct Table {
    sql: String,
    /// Rows up to this id aren't read again. It lags by one read, because ids don't appear in the order of commits.
    after: i64,
    newest: i64,
    /// The last ids of the transactions in the previous read.
    known: HashSet<i64>,
}

#[derive(Debug)]
pub(crate) struct AuditTrail(Vec<Table>);

impl AuditTrail {
    /// Finds the tables that this role may read. pgwake never creates them for this.
    pub(crate) async fn find(session: &Session) -> Result<Self, Error> {
        let table = |row: &Row| {
            let sql = match row.field(0)? {
                "releases" => statement("releases", "released_at", "'release'::text"),
                _ => statement("actions", "acted_at", "action"),
            };
            Ok(Table { sql, after: 0, newest: 0, known: HashSet::new() })
        };
        session.query(READABLE, &[]).await?.iter().map(table).collect::<Result<_, _>>().map(Self)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The entries of the last hour that no earlier call has returned, oldest first.
    pub(crate) async fn read_new(&mut self, session: &Session) -> Vec<Audited> {
        let mut all = Vec::new();
        for table in &mut self.0 {
            // A table that can't be read now is read from the same place next time.
            all.extend(table.read_new(session).await.unwrap_or_default());
        }
        all.sort_by_key(|entry| entry.at);
        all
    }
}

/// The last row has only the newest id. $1 id, $2 limit.
fn statement(table: &str, time: &str, action: &str) -> String {
    format!(
        "with r as (select * from pgwake.{table} where id > $1 order by id desc limit $2)
(select max(id), {time}, {action}, ledger, operator, left(reason, 200), count(*), min(left(job_id, 200)),
 min(id) = (select min(id) from r having count(*) = $2)
 from r where {time} > now() - interval '1 hour' and isfinite({time})
 group by 2, 3, 4, 5, 6 order by 1 desc limit 200)
union all select max(id), null, null, null, null, null, 0, null, false from r"
    )
}

impl Table {
    async fn read_new(&mut self, session: &Session) -> Result<Vec<Audited>, Error> {
        let rows = session.query(&self.sql, &[(&self.after, Type::INT8), (&ROWS, Type::INT8)]).await?;
        let (mut new, mut read, mut newest) = (Vec::new(), HashSet::new(), self.newest);
        for row in &rows {
            let Some(id) = row.field::<Option<i64>>(0)? else { continue };
            newest = newest.max(id);
            read.insert(id);
            new.extend(entry(row)?.filter(|_| !self.known.contains(&id)));
        }
        (self.after, self.newest, self.known) = (self.newest, newest, read);
        Ok(new)
    }
}

fn entry(row: &Row) -> Result<Option<Audited>, Error> {
    let Some(action) = row.field::<Option<&str>>(2)?.and_then(JobAction::from_word) else {
        return Ok(None);
    };
    let text = |at| row.clean_text(at).map(Option::unwrap_or_default);
    Ok(Some(Audited {
        at: row.field(1)?,
        action,
        queue: text(3)?,
        operator: text(4)?,
        reason: text(5)?,
        jobs: whole(row, 6)?,
        job: row.text(7)?.as_deref().map(shown_id).unwrap_or_default(),
        more: row.field::<Option<bool>>(8)?.unwrap_or(false),
        is_local: false,
    }))
}
