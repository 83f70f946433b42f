//! Claim success of workers that use the SQL functions, and what stands in for it with other SQL.

use std::time::Duration;

use pgwake::queue::profile::builtin;
use pgwake::sampler::Setup;

use super::watch::{Watch, alone};
use crate::support::queue::{PLAIN, migrated, number, patient, run};
use crate::support::{DEADLINE, wait_until};

#[tokio::test]
async fn an_empty_claim_has_failed_only_if_a_job_for_it_was_due() {
    let db = migrated().await;
    let (locker, client) = (db.connect().await, db.connect().await);
    run(&client, "select pgwake.create_queue('mine'); select pgwake.enqueue_mine('a')").await;
    run(&client, "select pgwake.enqueue('a'), pgwake.enqueue('p'), pgwake.publish('a', null)").await;
    run(&client, "select pgwake.enqueue('later', '{}', now() + interval '1 h')").await;
    run(&client, "insert into pgwake.pauses (queue, job_type, paused_by) values ('jobs', 'p', 'me')").await;
    run(&locker, "begin; select from pgwake.jobs, pgwake.outbox, pgwake.mine for update").await;
    for (n, (function, types, missed)) in [
        ("claim", "null", 1),
        ("claim", "'{a,b}'", 1),
        ("claim", "'{b,later}'", 0),
        ("claim", "'{p}'", 0),
        ("claim_messages", "null", 1),
        ("claim_messages", "'{a}'", 1),
        ("claim_messages", "'{b}'", 0),
        ("claim_mine", "null", 1),
    ]
    .into_iter()
    .enumerate()
    {
        // A session reports its first claim at once.
        run(&db.connect().await, &format!("select pgwake.{function}('w{n}', {types})")).await;
        let counter = |name| format!("select {name} from pgwake.workers where name = 'w{n}'");
        assert_eq!(number(&client, &counter("claims_contended")).await, missed, "{function} {types}");
        assert_eq!(number(&client, &counter("claims_empty")).await, 1 - missed, "{function} {types}");
    }
}

#[tokio::test]
async fn claim_success_falls_while_rows_are_locked_and_recovers_afterwards() {
    let db = migrated().await;
    let (locker, worker) = (db.connect().await, db.connect().await);
    run(&locker, "select pgwake.enqueue('a', '{}', now() - interval '2 s')").await;
    run(&locker, "begin; select from pgwake.jobs for update").await;
    run(&worker, "select pgwake.claim('py')").await;
    let mut watch = Watch::start(db.conninfo()).await;
    assert_eq!(watch.json()["claim_success_rate"]["value"], 0.0);
    assert!(watch.is_bad("claims-empty"));
    run(&locker, "rollback").await;
    wait_until("claim success is back", DEADLINE, async || {
        run(&worker, "select pgwake.finish(id, lease_token) from pgwake.claim('py')").await;
        watch.pass().await;
        (watch.json()["claim_success_rate"]["value"] == 1.0).then_some(())
    })
    .await;
    assert!(!watch.is_bad("claims-empty"));
}

#[tokio::test]
async fn other_sql_shows_claims_per_second_and_jobs_per_claim() {
    let (_server, db) = alone(&[("shared_preload_libraries", "pg_stat_statements")]).await;
    let client = db.connect().await;
    run(&client, PLAIN).await;
    let setup = Setup { profiles: vec![builtin("jobs-plain").unwrap().unwrap()], ..patient(db.conninfo()) };
    let json = Watch::with(setup.clone()).await.json();
    assert!(json["claim_success_rate"]["reason"].to_string().contains("pgwake.claim()"), "{json}");
    assert!(json["claims_per_second"]["reason"].to_string().contains("pg_stat_statements"), "{json}");
    assert!(json["reconnects"]["value"].is_null() && json["workers_alive"]["value"].is_null(), "{json}");
    let advice = crate::program::run(&["doctor", db.conninfo(), "--profile", "jobs-plain"], &[], "").out;
    assert!(advice.contains("`create") && !advice.contains("shared_preload_libraries"), "{advice}");

    run(&client, "create extension pg_stat_statements").await;
    run(
        &client,
        "insert into public.jobs (job_type, status) select 't', 'done' from generate_series(1, 3)",
    )
    .await;
    let claim = "select id from public.jobs limit 3 for update skip locked";
    run(&client, claim).await;
    let mut watch = Watch::with(setup).await;
    wait_until("claims are measured", DEADLINE, async || {
        run(&client, claim).await;
        run(&client, "select id from pgwake.jobs for update skip locked").await;
        tokio::time::sleep(Duration::from_millis(100)).await;
        watch.pass().await;
        watch.json()["claims_per_second"]["value"].as_f64().filter(|rate| *rate > 0.0)
    })
    .await;
    assert_eq!(watch.json()["jobs_per_claim"]["value"].as_f64().map(|n| (n * 100.0).round()), Some(300.0));
    let shown = watch.text();
    assert!(shown.contains(" claims/s · ~3.0 jobs per claim"), "{shown}");
    assert!(watch.screen('1').contains("~100% ok"), "{}", watch.screen('1'));
}

#[tokio::test]
async fn claims_by_a_librarys_function_fail_while_the_due_rows_are_locked() {
    let (_server, db) = alone(&[("shared_preload_libraries", "pg_stat_statements")]).await;
    let (client, locker) = (db.connect().await, db.connect().await);
    run(&client, include_str!("../../../suite/schemas/procrastinate-2.sql")).await;
    let setup = "drop schema pgwake cascade; create extension pg_stat_statements; select public.add_ready(5, 'mail', '10 min');
                 create function procrastinate_fetch_job_v1() returns bigint language plpgsql as $$ begin
                   return (select id from procrastinate_jobs where status = 'todo' limit 1 for update skip locked); end $$";
    run(&client, setup).await;
    run(&locker, "begin; select from procrastinate_jobs for update").await;
    let claim = "select * from procrastinate_fetch_job_v1()";
    run(&client, claim).await;
    let mut watch = Watch::start(db.conninfo()).await;
    let share = wait_until("claims are measured", DEADLINE, async || {
        run(&client, claim).await;
        watch.pass().await;
        watch.json()["claim_success_estimate"]["value"].as_f64()
    })
    .await;
    assert!(share <= 0.15 && watch.json()["claim_success_rate"]["value"].is_null(), "{}", watch.json());
}

#[tokio::test]
async fn one_look_shows_the_last_minute_of_an_old_worker() {
    let db = migrated().await;
    let client = db.connect().await;
    let worker = "insert into pgwake.workers (name, ledger, host, pid, version, started_at, seen_at, claims_got)
                  values ('w', 'jobs', 'h', 1, '0', now() - interval '1 h', now() - interval '5 min', 9000)";
    run(&client, worker).await;
    // The last reports lie in the future, so that the worker is still alive when it's read.
    for ago in (-30..=70).rev().step_by(5) {
        let report = format!(
            "update pgwake.workers set seen_at = now() - interval '{ago} s',
               claims_got = claims_got + 1, claims_error = claims_error + 3"
        );
        run(&client, &report).await;
    }
    assert_eq!(number(&client, "select cardinality(earlier_claims) from pgwake.workers").await, 15 * 5);
    let json = Watch::start(db.conninfo()).await.json();
    assert_eq!(json["claim_success_rate"]["value"], 0.25);
    assert_eq!(json["diagnosis"]["name"], "claims-empty");
}
