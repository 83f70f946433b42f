//! Ordinary, trusted queues that an administrator or an application created.

use super::scene::{session, sql};
use crate::support::Db;
use crate::support::library::fixture;
use crate::support::queue::PLAIN;

/// Turns the number of one of the sixteen fixture jobs into its id.
pub type Id = fn(&str) -> String;

/// The profiles of libraries that have a fixture, each with the format of its job ids.
pub const LIBRARIES: &[(&str, Id)] = &[
    ("river", plain),
    ("oban", plain),
    ("que", plain),
    ("solid-queue", plain),
    ("pgmq", plain),
    ("good-job", uuid),
    ("underway", uuid),
];

fn plain(id: &str) -> String {
    id.to_owned()
}

fn uuid(id: &str) -> String {
    format!("00000000-0000-4000-8000-0000000000{id:0>2}")
}

/// Adds sixteen jobs to each of our own job tables, in the states of the libraries' fixtures, and two to the outbox.
pub async fn fill_own(db: &Db) {
    let admin = session(db, "postgres").await;
    let states = "n, case when n between 10 and 11 then 'running' when n between 12 and 14 then 'failed' when n > 14 then 'done' else 'ready' end as state";
    let insert = |table: &str, token: &str| {
        format!(
            "insert into {table} (job_type, payload, status, run_at, attempts, locked_by, locked_until, last_error, finished_at {})
             select 'mail', '{{}}', state, now() + case when n between 6 and 9 then interval '1 hour' else interval '-1 minute' end,
                    case when n < 10 then 0 else 5 end, case state when 'running' then 'gone' end,
                    case state when 'running' then now() - interval '1 minute' end, case state when 'failed' then 'no such mailbox' end,
                    case when n >= 12 then now() end {token}
             from (select {states} from generate_series(1, 16) n) s order by n",
            if token.is_empty() { "" } else { ", lease_token" }
        )
    };
    sql(&admin, &insert("pgwake.jobs", ", case state when 'running' then gen_random_uuid() end")).await;
    sql(&admin, PLAIN).await;
    sql(&admin, &insert("public.jobs", "")).await;
    sql(
        &admin,
        "insert into pgwake.outbox (topic, status, locked_by, locked_until, lease_token)
         values ('mail', 'PENDING', null, null, null), ('mail', 'PROCESSING', 'gone', now() - interval '1 minute', gen_random_uuid())",
    )
    .await;
}

/// Creates each library's tables in a schema of their own.
pub async fn add_libraries(db: &Db, libraries: &[(&str, Id)]) {
    for (name, _) in libraries {
        let admin = session(db, "postgres").await;
        sql(&admin, &format!("create schema \"app {name}\"; set search_path = \"app {name}\", pg_catalog"))
            .await;
        sql(&admin, fixture(name)).await;
    }
}
