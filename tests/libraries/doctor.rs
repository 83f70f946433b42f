//! Follows the advice of `pgwake doctor`, and checks that the library still works.

use std::path::Path;

use serde_json::Value;

use crate::database::{Database, Databases};
use crate::driver::Driver;
use crate::million::execute;
use crate::{advice, jobs, program, wakeups};

/// Enough rows for `doctor` to advise indexes.
const ROWS: &str = "30000";

/// Asks `doctor` about the database at `conninfo`, after filling it unless it `is_full`.
pub async fn ask(name: &str, conninfo: &str, is_full: bool) -> Result<Vec<String>, String> {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/libraries/{name}/million.sql"));
    if !is_full && file.exists() {
        let sql = std::fs::read_to_string(file).map_err(|e| e.to_string())?;
        execute(conninfo, &sql.replace("1000000", ROWS)).await?;
    }
    let ran = program::run(&["doctor", "--json", conninfo], &[], "");
    let report: Value = serde_json::from_str(&ran.out).map_err(|e| format!("{e}: {ran:?}"))?;
    let harmful = advice::harmful(&report);
    if harmful.is_empty() { Ok(advice::statements(&report)) } else { Err(harmful.join("; ")) }
}

/// Runs `statements` in a new database, because the drivers count their jobs. The library then has to add jobs, run
/// them and send its wake-ups.
pub async fn follow(
    driver: &Driver,
    databases: &Databases<'_>,
    statements: &[String],
) -> Result<String, String> {
    if statements.is_empty() {
        return Ok("no statement".to_owned());
    }
    let name = format!("{}_advised", driver.name.replace(['-', '.', '@'], "_"));
    let database = databases.create(&name, "template1").await?;
    let driver = driver.in_database(&database);
    jobs::create_schema(&driver)?;
    for sql in statements {
        execute(&database.conninfo, sql).await.map_err(|e| format!("{sql}: {e}"))?;
    }
    jobs::finish(&driver)?;
    let heard = wakeups::heard(&database.conninfo, || jobs::add_waiting(&driver).map(drop)).await?;
    Ok(format!("its worker runs jobs after {}; wake-ups: {heard}", statements.join(" ")))
}

/// Makes a new role, and gives it the two lists of rights that `doctor` prints for it. Returns its name.
pub async fn make_operator(database: &Database) -> Result<String, String> {
    let role = format!("operator_of_{}", database.name);
    execute(&database.conninfo, &format!("create role {role} login in role pg_monitor")).await?;
    for _ in ["to watch", "to act"] {
        let ran = program::run(&["doctor", "--json", "-U", &role, &database.conninfo], &[], "");
        let report: Value = serde_json::from_str(&ran.out).map_err(|e| format!("{e}: {ran:?}"))?;
        for sql in advice::statements(&report) {
            if sql.starts_with("grant ") || sql.starts_with("create policy ") {
                execute(&database.conninfo, &sql).await.map_err(|e| format!("{sql}: {e}"))?;
            }
        }
    }
    Ok(role)
}
