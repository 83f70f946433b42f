//! The SQL functions and the columns that `pgwake migrate` creates.

use super::list::assert_listed;
use super::stored::{migrated, succeed};

/// Leaves out trigger functions, which nobody can call.
const FUNCTIONS: &str = "
    select format('function pgwake.%s(%s) returns %s',
                  proname, pg_get_function_arguments(oid), pg_get_function_result(oid))
    from pg_proc
    where pronamespace = 'pgwake'::regnamespace and prorettype <> 'trigger'::regtype";

const COLUMNS: &str = "
    select format('column pgwake.%s.%s %s', c.relname, a.attname, format_type(a.atttypid, a.atttypmod))
    from pg_class c join pg_attribute a on a.attrelid = c.oid
    where c.relnamespace = 'pgwake'::regnamespace and c.relkind in ('r', 'p', 'v')
      and a.attnum > 0 and not a.attisdropped";

#[tokio::test]
async fn sql_functions_and_columns_are_listed() {
    let db = migrated().await;
    // An additional queue or outbox gets functions of its own.
    succeed(&db, "migrate --queue mail");
    succeed(&db, "migrate --outbox events");
    let rows = db.connect().await.query(&format!("{FUNCTIONS} union all {COLUMNS}"), &[]).await.unwrap();
    assert_listed("sql", &rows.iter().map(|row| row.get(0)).collect());
}
