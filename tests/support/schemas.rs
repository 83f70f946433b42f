//! The empty tables in `tests/suite/schemas`, which has a file for each built-in profile.

use std::path::{Path, PathBuf};

use tokio_postgres::Client;

use super::Db;
use super::queue::{migrate_in, run};

/// The rest of the first line that starts with `-- NAME: `.
pub fn header<'a>(sql: &'a str, name: &str) -> Option<&'a str> {
    sql.lines().find_map(|line| line.strip_prefix(&format!("-- {name}: ")))
}

/// Returns the text of the file.
pub async fn load_schema(db: &Db, client: &Client, name: &str) -> String {
    let file = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(format!("tests/suite/schemas/{name}.sql"));
    run(client, "set timezone = 'UTC'; set jit = off").await;
    load(db, client, &file).await
}

/// Runs a file, after the one whose tables it builds on.
async fn load(db: &Db, client: &Client, file: &Path) -> String {
    let sql = std::fs::read_to_string(file).unwrap_or_else(|e| panic!("{}: {e}", file.display()));
    match header(&sql, "tables") {
        Some("migrate") => migrate_in(db).await,
        Some(other) => drop(Box::pin(load(db, client, &file.with_file_name(other))).await),
        None => {}
    }
    run(client, &sql).await;
    sql
}
