//! Reads the size of a queue's table.

use tokio_postgres::types::Type;

use crate::postgres::{Error, Fields, Session};
use crate::queue::Queue;

/// The pages of the table $1 and its partitions or children. Null for a view or a foreign table.
const PAGES: &str = "\
with recursive tree(oid) as (
  select c.oid from pg_class c where c.oid = to_regclass($1) and c.relkind in ('r', 'p')
  union select i.inhrelid from pg_inherits i join tree t on i.inhparent = t.oid
)
select sum(pg_relation_size(oid))::float8 / current_setting('block_size')::float8 from tree";

impl Queue {
    /// `None` for a view or a foreign table.
    pub(crate) async fn table_pages(&self, session: &Session) -> Result<Option<f64>, Error> {
        session.query_one(PAGES, &[(&self.profile().relation(), Type::TEXT)]).await?.field(0)
    }
}
