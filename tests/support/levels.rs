//! A table of jobs, and the level that `status` and `check` give it.

use serde_json::Value;

use super::database;
use super::own_table::Own;
use super::queue::run as sql;

const JOBS: &str = "
create table jobs (id bigserial primary key, kind text not null default 'mail', status text not null default 'pending',
  attempts int not null default 0, run_at timestamptz not null default now(), locked_at timestamptz, locked_by text,
  finished_at timestamptz, last_error text);
create index on jobs (status, run_at);
create index on jobs (finished_at);";
pub const TABLE: [&str; 2] = ["--table", "jobs"];

/// Jobs that started when they were due, and took `run`. The last ended `ago`.
pub fn done(ago: &str, run: &str) -> String {
    format!(
        "insert into jobs (status, attempts, run_at, locked_at, locked_by, finished_at)
         select 'done', 1, t - interval '{run}', t - interval '{run}', 'w1', t
         from generate_series(19, 0, -1) n, lateral (select now() - interval '{ago}' - n * interval '{run}') e(t);"
    )
}

pub fn waiting(jobs: u32, kind: &str, since: &str) -> String {
    format!(
        "insert into jobs (kind, run_at) select '{kind}', now() - interval '{since}' from generate_series(1, {jobs});"
    )
}

pub fn running(since: &str) -> String {
    format!(
        "insert into jobs (status, attempts, run_at, locked_at, locked_by)
         values ('running', 1, now() - interval '{since}', now() - interval '{since}', 'w1');"
    )
}

pub async fn table(rows: &[String]) -> Own {
    let own = Own { db: database().await };
    add(&own, &format!("{JOBS}{}", rows.concat())).await;
    own
}

pub async fn add(own: &Own, statements: &str) {
    let client = own.db.connect().await;
    sql(&client, statements).await;
    // This session may outlive its client for a while, and must not look like a worker's.
    sql(&client, "select 1").await;
}

pub fn check(own: &Own, options: &[&str]) -> i32 {
    own.run(&[&["check", "--timeout", "60s"], &TABLE[..], options].concat()).code
}

/// `harms` are the critical alerts that are raised.
#[track_caller]
pub fn expect(own: &Own, name: &str, harms: &[&str]) -> Value {
    let queue = own.queue(&TABLE);
    let verdict = &queue["diagnosis"];
    assert_eq!(verdict["name"], name, "{verdict}");
    assert_eq!(verdict["level"], if harms.is_empty() { "warning" } else { "critical" }, "{verdict}");
    assert_eq!(check(own, &[]), if harms.is_empty() { 1 } else { 2 });
    let alerts = queue["alerts"].as_array().unwrap().iter();
    let raised = alerts.filter(|alert| alert["level"] == "critical" && alert["since"].is_string());
    assert_eq!(raised.map(|alert| alert["name"].as_str().unwrap()).collect::<Vec<_>>(), harms);
    queue
}
