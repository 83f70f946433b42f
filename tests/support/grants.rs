//! A role that has no right but those which `doctor` prints.

use serde_json::Value;
use tokio_postgres::Client;

use super::queue::run;

/// The tables belong to an application's role, and have row security without policies, as Graphile Worker's do.
const CLOSE: &str = "
revoke all on schema public from public;
do $$ declare r record; begin
  for r in select oid::regclass as name, relnamespace::regnamespace as schema from pg_class
           where oid >= 16384 and relkind in ('r', 'p') and relnamespace::regnamespace::text <> 'pgwake' loop
    execute format('grant usage on schema %2$s to {role}_owner; alter table %1$s owner to {role}_owner;
                    alter table %1$s enable row level security', r.name, r.schema);
  end loop;
end $$";

/// The checks of `doctor` that print the rights to watch, and then those to act.
pub const RIGHTS: &[&str] = &["grants", "row security"];

pub async fn add_role_without_rights(client: &Client, role: &str) {
    run(client, &format!("create role {role} login in role pg_monitor; create role {role}_owner")).await;
    run(client, &CLOSE.replace("{role}", role)).await;
}

/// Runs the statements of these checks in a report of `doctor --json`. Returns a line for each finding.
pub async fn follow(client: &Client, report: &Value, checks: &[&str]) -> String {
    let mut found = String::new();
    for finding in report["findings"].as_array().unwrap() {
        if checks.iter().any(|check| finding["check"] == *check) {
            found += &format!(
                "{}: {}\n",
                finding["standing"].as_str().unwrap(),
                finding["found"].as_str().unwrap()
            );
            for sql in finding["sql"].as_array().into_iter().flatten() {
                run(client, sql.as_str().unwrap()).await;
            }
        }
    }
    found
}
