//! The columns that jobs can be chosen by.

use tokio_postgres::types::Type;

use crate::postgres::{Error, Session, column};
use crate::queue::Queue;
use crate::text::{quote_ident, quote_literal};

const COLUMNS: &str = "\
select a.attname::text as name, exists (
         select from pg_type y join pg_cast c on c.castsource in (y.oid, y.typbasetype)
         where y.oid = a.atttypid and c.casttarget = 'text'::regtype and c.castmethod = 'f') as has_two_forms,
       a.atttypid = any ('{int4,int8,numeric,text,varchar,uuid}'::regtype[]::oid[]) as is_plain,
       has_column_privilege(a.attrelid, a.attnum, 'select') as is_readable
from pg_attribute a
where a.attrelid = $1::text::regclass and a.attnum > 0 and not a.attisdropped order by a.attnum limit 1600";

/// A column that jobs can be chosen by.
pub(in crate::queue::observe) struct Column {
    pub name: String,
    /// If not, only another table of the library has it, such as that of the failed jobs.
    pub is_in_job_table: bool,
    /// Whether it's in the job table, and has a number, a text or a UUID.
    pub is_plain: bool,
    pub is_readable: bool,
    /// Whether psql prints it in another way than a cast does, such as `t` for `true`.
    has_two_forms: bool,
}

impl Column {
    /// Its text in a row `t` that may lack it. A subquery can pass on the job table's row as JSON, in `pgwake_row`.
    pub(super) fn text_elsewhere(&self) -> String {
        let name = quote_literal(&self.name);
        format!("coalesce(to_jsonb(t) -> 'pgwake_row' ->> {name}, to_jsonb(t) ->> {name})")
    }

    /// Whether the row `t` of the job table has the text `value` here.
    pub(in crate::queue::observe) fn is(&self, value: &str) -> String {
        let column = format!("t.{}", quote_ident(&self.name));
        if !self.is_in_job_table {
            "false".to_owned()
        } else if self.has_two_forms {
            format!("({column} is not null and {value} in ({column}::text, format('%s', {column})))")
        } else {
            format!("{column}::text = {value}")
        }
    }
}

impl Queue {
    /// Those of the job table come first.
    pub(in crate::queue::observe) async fn columns_to_choose_by(
        &self,
        session: &Session,
    ) -> Result<Vec<Column>, Error> {
        let mut all = Vec::new();
        for row in session.query(COLUMNS, &[(&self.profile().relation(), Type::TEXT)]).await? {
            let (name, has_two_forms) = (column(&row, "name")?, column(&row, "has_two_forms")?);
            all.push(Column {
                name,
                is_in_job_table: true,
                has_two_forms,
                is_plain: column(&row, "is_plain")?,
                is_readable: column(&row, "is_readable")?,
            });
        }
        for sql in self.builder().columns_elsewhere() {
            let rows = match session.query(&sql, &[]).await {
                Err(e) if e.is_session_lost() => return Err(e),
                // The search itself reports a table that it can't read.
                rows => rows.unwrap_or_default(),
            };
            for row in rows {
                all.push(Column {
                    name: column(&row, "name")?,
                    is_in_job_table: false,
                    has_two_forms: false,
                    is_plain: false,
                    is_readable: true,
                });
            }
        }
        Ok(all)
    }
}
