//! Databases with more queues than fit in a batch, or than pgwake lists.

use std::time::Duration;

use serde_json::Value;

use crate::exporter::value;
use crate::program::{Ran, Screen, run_within};
use crate::support::library::database_of;
use crate::support::queue::{ask, migrated, run as sql};
use crate::support::{Db, database};

fn pgwake(db: &Db, args: &[&str]) -> Ran {
    run_within(Duration::from_secs(240), &[args, &["-d", db.conninfo()]].concat(), &[], "")
}

/// Creates the pgmq queues n0001, n0002 and so on. The last one has a message that's two hours late.
async fn add_pgmq(db: &Db, schema: &str, queues: usize) {
    let client = db.connect().await;
    sql(&client, &format!("create schema {schema}")).await;
    for n in 1..=queues {
        let columns = "msg_id bigint, read_ct int, enqueued_at timestamptz, vt timestamptz, message jsonb";
        sql(&client, &format!("create table {schema}.q_n{n:04} ({columns})")).await;
    }
    let late = "1, 0, now(), now() - interval '2 hours'";
    sql(&client, &format!("insert into {schema}.q_n{queues:04} values ({late})")).await;
}

fn queue_names(status: &Ran) -> Vec<String> {
    let json: Value = serde_json::from_str(&status.out).unwrap_or_else(|_| panic!("{status:?}"));
    json["queues"].as_array().unwrap().iter().map(|q| q["queue"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test]
async fn the_last_of_many_queues_is_checked_shown_and_worked_on() {
    let db = migrated().await;
    let client = db.connect().await;
    for n in 1..=70 {
        sql(&client, &format!("select pgwake.create_queue('q{n:02}')")).await;
    }
    sql(&client, "insert into pgwake.q70 (job_type, run_at) values ('late', now() - interval '3 h')").await;
    let check = pgwake(&db, &["check", "-t", "200s"]);
    assert_eq!(check.code, 2, "{check:?}");
    assert!(check.out.starts_with("PGWAKE CRITICAL - q70: "), "{}", check.out);
    assert_eq!(check.out.matches(" ready'=").count(), 72);

    let mut screen = Screen::start(&[db.conninfo()], &[], (80, 24));
    screen.wait_for("queue q01");
    screen.press("q70");
    screen.wait_for("queue q70");
    screen.press("\r");
    screen.wait("the late queue", |t| t.contains("  q70  ") && t.contains("no worker alive"));
    screen.press("q");
    assert_eq!(screen.end().0, 0);

    let work = ["work", "-d", db.conninfo(), "--queue", "q70", "--until-empty", "--", "true"];
    let worked = crate::program::run(&work, &[], "");
    assert_eq!(worked.code, 0, "{worked:?}");
    assert_eq!(ask(&client, "select status from pgwake.q70").await.unwrap(), "done");
}

#[tokio::test]
async fn past_the_limit_the_list_says_it_is_cut_and_a_named_queue_is_found() {
    let db = database().await;
    add_pgmq(&db, "pgmq", 1002).await;
    let cut = "the list of queues is cut at 1000 of each kind, so 2 more queues aren't read";
    // A superuser would check the owner of each table, which takes as long again.
    let grants = "create role many_reader login; grant usage on schema pgmq to many_reader;
                  grant select on all tables in schema pgmq to many_reader";
    sql(&db.connect().await, grants).await;
    let reader = format!("{} user=many_reader", db.conninfo());
    // A debug build needs two minutes of the processor for a thousand queues, which it shares with the other tests.
    let patiently = |args: &[&str]| run_within(Duration::from_secs(1_000), args, &[], "");
    let check = patiently(&["check", "-t", "900s", "-d", &reader]);
    assert_eq!(check.code, 3, "{}", check.err);
    assert!(check.out.starts_with(&format!("PGWAKE UNKNOWN - {cut}")), "{:.300}", check.out);
    for name in ["n1002", "pgmq:n1002"] {
        let check = pgwake(&db, &["check", "-t", "200s", "--queue", name]);
        assert!(check.out.starts_with("PGWAKE CRITICAL - pgmq:n1002: "), "{check:?}");
        assert!(!check.out.contains("is cut"), "{check:?}");
    }
    let metrics = patiently(&["metrics", "--once", "-d", &reader]);
    assert_eq!(value(&metrics.out, "pgwake_queues_unlisted"), Some(2.0));
    assert!(metrics.err.contains(cut), "{}", metrics.err);
}

#[tokio::test]
async fn queues_of_the_same_name_in_two_schemas_get_different_names() {
    let db = database().await;
    add_pgmq(&db, "shop", 1).await;
    add_pgmq(&db, "mail", 1).await;
    let all = pgwake(&db, &["status", "--json"]);
    assert_eq!(queue_names(&all), ["pgmq:mail.q_n0001", "pgmq:shop.q_n0001"]);
    let one = pgwake(&db, &["status", "--json", "--queue", "pgmq:shop.q_n0001"]);
    assert_eq!(queue_names(&one), ["pgmq:shop.q_n0001"]);
}

#[tokio::test]
async fn a_late_job_behind_a_long_paused_backlog_is_not_ok() {
    let db = database_of("river").await;
    sql(
        &db.connect().await,
        "delete from river_job; delete from river_queue;
         insert into river_queue (name, paused_at, updated_at) values ('held', now(), now());
         insert into river_job (kind, queue, state, args, max_attempts, scheduled_at)
         select 'k', case when n = 0 then 'open' else 'held' end, 'available', '{}', 5,
                now() - interval '2 h' - n * interval '1 s'
         from generate_series(0, 10010) n",
    )
    .await;
    let check = pgwake(&db, &["check", "-t", "200s"]);
    assert_ne!(check.code, 0, "{check:?}");
    assert!(check.out.contains("1 ready, the oldest for 2h"), "{check:?}");
}

#[tokio::test]
async fn a_late_job_behind_a_thousand_other_types_is_not_ok() {
    let db = migrated().await;
    sql(
        &db.connect().await,
        "insert into pgwake.pauses (queue, job_type, paused_by) values ('jobs', 'held', 'ops');
         insert into pgwake.jobs (job_type) select 'a' || n from generate_series(1, 1000) n;
         insert into pgwake.jobs (job_type, run_at) values ('z', now() - interval '2 h')",
    )
    .await;
    let status = pgwake(&db, &["status", "--json", "--queue", "jobs"]);
    let json: Value = serde_json::from_str(&status.out).unwrap();
    assert!(json["queues"][0]["oldest_ready_job_age_seconds"]["value"].as_f64() >= Some(7_200.0), "{json}");
}

#[tokio::test]
async fn dead_workers_do_not_crowd_out_a_live_one_and_a_cut_list_of_leases_says_so() {
    let db = migrated().await;
    sql(
        &db.connect().await,
        "insert into pgwake.workers (name, ledger, host, pid, version, seen_at)
         select 'dead' || n, 'jobs', 'h', n, '0', now() - interval '30 min' from generate_series(1, 1000) n;
         insert into pgwake.workers (name, ledger, host, pid, version, seen_at)
         values ('live', 'jobs', 'h', 1, '0', now() + interval '5 min');
         insert into pgwake.jobs (job_type, status, locked_by, locked_until, lease_token, attempts)
         select 't', 'running', 'live', now() + interval '1 h', gen_random_uuid(), 1 from generate_series(1, 10001)",
    )
    .await;
    let status = pgwake(&db, &["status", "--json", "--queue", "jobs"]);
    let json: Value = serde_json::from_str(&status.out).unwrap();
    assert_eq!(json["queues"][0]["workers_alive"]["value"], 1);
    let leases = pgwake(&db, &["job", "leases"]);
    assert!(leases.err.contains("jobs: the list is cut at "), "{}", leases.err);
}
