//! Follows pgwake's audit tables, where a database has them: who released, retried or gave up jobs.

use std::collections::HashSet;

use tokio_postgres::Row;

use crate::model::{Audited, JobAction};
use crate::postgres::{Error, Fields, Session, clean_column, column, text_column};
use crate::queue::observe::columns::whole;
use crate::queue::shown_id;
use crate::queue::statement::parameters::{AFTER_ID, LIMIT};
use crate::queue::statement::{Statement, fill};

/// Of the newest rows of a table, this many are read.
const ROWS: i64 = 10_000;

const READABLE: &str = "\
select c.relname::text from pg_class c join pg_namespace n on n.oid = c.relnamespace
where n.nspname = 'pgwake' and c.relname in ('releases', 'actions') and c.relkind = 'r'
  and has_schema_privilege(n.oid, 'usage') and has_table_privilege(c.oid, 'select')";

/// Where the reading of one table stands.
#[derive(Debug)]
struct Table {
    sql: Statement,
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

fn statement(table: &str, time: &str, action: &str) -> Statement {
    Statement::new(&fill!("../sql/audit_trail.sql", table, time, action))
}

impl Table {
    async fn read_new(&mut self, session: &Session) -> Result<Vec<Audited>, Error> {
        let rows = self.sql.rows(session, &[AFTER_ID.is(&self.after), LIMIT.is(&ROWS)]).await?;
        let (mut new, mut read, mut newest) = (Vec::new(), HashSet::new(), self.newest);
        for row in &rows {
            let Some(id) = column::<Option<i64>>(row, "last_id")? else { continue };
            newest = newest.max(id);
            read.insert(id);
            new.extend(entry(row)?.filter(|_| !self.known.contains(&id)));
        }
        (self.after, self.newest, self.known) = (self.newest, newest, read);
        Ok(new)
    }
}

fn entry(row: &Row) -> Result<Option<Audited>, Error> {
    let Some(action) = column::<Option<&str>>(row, "action")?.and_then(JobAction::from_word) else {
        return Ok(None);
    };
    let text = |name| clean_column(row, name).map(Option::unwrap_or_default);
    Ok(Some(Audited {
        at: column(row, "at")?,
        action,
        queue: text("ledger")?,
        operator: text("operator")?,
        reason: text("reason")?,
        jobs: whole(row, "jobs")?,
        job: text_column(row, "job")?.as_deref().map(shown_id).unwrap_or_default(),
        more: column::<Option<bool>>(row, "is_cut")?.unwrap_or(false),
        is_local: false,
    }))
}
