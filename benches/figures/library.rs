//! What sampling costs on a library's table that is large, bloated, and has only the library's own indexes.

use std::time::Duration;

use pgwake::postgres::{self, Conninfo};
use pgwake::sampler::{Sampler, Setup};
use tokio_postgres::Client;

const TABLE: &str = include_str!("../../tests/libraries/fixtures/oban.sql");
const PASSES: u32 = 20;

/// An incident: of the newest tenth of the jobs, a third is ready, a third waits for a retry, and 200 are running. No
/// vacuum has run since they were changed, or since the oldest tenth was deleted.
pub async fn fill(db: &Client, rows: u64) {
    let tenth = rows / 10;
    let (newest, now) = (rows - tenth, "(now() at time zone 'utc')");
    let statements = [
        TABLE.to_owned(),
        "truncate oban_jobs restart identity; alter table oban_jobs set (autovacuum_enabled = off)".to_owned(),
        format!(
            "insert into oban_jobs (state, queue, worker, attempt, inserted_at, scheduled_at, attempted_at, completed_at)
             select 'completed', 'default', 'App.Type' || i % 12, 1, at, at, at, at + interval '50 ms'
             from generate_series(1, {rows}) i, lateral (select {now} - ({rows} - i) * interval '10 ms') t(at)"
        ),
        "vacuum oban_jobs".to_owned(),
        format!("delete from oban_jobs where id <= {tenth}"),
        format!(
            "update oban_jobs set completed_at = null, errors = array['{{\"error\": \"HTTP 503\"}}'::jsonb],
               state = (case when id > {rows} - 600 and id % 3 = 0 then 'executing'
                             when id % 3 = 0 then 'available' else 'retryable' end)::oban_job_state,
               scheduled_at = case when id % 3 = 0 then scheduled_at else {now} + interval '1 hour' end
             where id > {newest} and id % 3 < 2"
        ),
        "analyze oban_jobs".to_owned(),
    ];
    for statement in statements {
        db.batch_execute(&statement).await.unwrap();
    }
}

/// Samples once a second, and prints the database time of the fast pass and of the reads that follow it.
pub async fn statements(conninfo: &str, db: &Client) {
    let options = postgres::Options { conninfo: Some(conninfo.to_owned()), ..postgres::Options::default() };
    let mut sampler =
        Sampler::connect(Setup::new(Conninfo::resolve(&options, &|_| None).unwrap())).await.unwrap();
    for pass in 0..PASSES + 5 {
        if pass == 5 {
            db.batch_execute("select pg_stat_statements_reset()").await.unwrap();
        }
        sampler.sample().await.unwrap();
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    let sql =
        "select total_exec_time + total_plan_time, calls, left(regexp_replace(query, '\\s+', ' ', 'g'), 90)
               from pg_stat_statements where query not like '%pg_stat_statements%' order by 1 desc";
    let found = db.query(sql, &[]).await.unwrap();
    let per_pass = |is_fast: bool| {
        let rows = found.iter().filter(|row| (row.get::<_, i64>(1) >= i64::from(PASSES)) == is_fast);
        rows.map(|row| row.get::<_, f64>(0)).sum::<f64>() / f64::from(PASSES)
    };
    println!("  fast pass {:.2} ms, other reads {:.2} ms a second", per_pass(true), per_pass(false));
    for row in found.iter().take(8) {
        let (ms, calls): (f64, i64) = (row.get(0), row.get(1));
        println!("    {:7.2} ms × {calls:3}  {}", ms / calls as f64, row.get::<_, String>(2));
    }
}
