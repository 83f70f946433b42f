//! `pgwake job ID` shows who ran a job, and its earlier attempts.

use serde_json::{Value, json};

use crate::support::library::fixture;
use crate::support::library_scene::Scene;
use crate::support::queue::{ask, run as sql};

fn job(scene: &Scene, id: &str) -> Value {
    let ran = scene.run(&["job", id, "--json"]);
    serde_json::from_str::<Value>(&ran.out).unwrap_or_else(|e| panic!("{e}: {ran:?}"))[0].clone()
}

/// Number, worker and error of each attempt.
fn attempts(job: &Value) -> Value {
    let log = job["attempt_log"].as_array().unwrap_or_else(|| panic!("{job:#}"));
    log.iter().map(|past| json!([past["attempt"], past["worker"], past["error"]])).collect()
}

#[tokio::test]
async fn river_has_a_worker_and_an_error_for_each_attempt() {
    let scene =
        Scene::new(fixture("river"), "update river_job set attempted_by = '{a,b,c}' where id = 12").await;
    let failed = job(&scene, "12");
    assert_eq!(failed["worker"], "c");
    assert_eq!(attempts(&failed), json!([[3, "c", "no such mailbox"], [1, "a", "first trouble"]]));
    let text = scene.run(&["job", "12"]).out;
    assert!(text.contains("attempt   1 failed, 2026-01-01 00:00:00Z, "), "{text}");
    assert!(text.contains(", on a: first trouble\n") && text.contains("worker    c\n"), "{text}");
    let ready = job(&scene, "1");
    assert_eq!([&ready["error"], &ready["error_headline"]], [&Value::Null; 2]);
    let many = "update river_job set errors = array(
                  select jsonb_build_object('attempt', n, 'error', 'x') from generate_series(1, 30) n) where id = 12";
    sql(&scene.client, many).await;
    let failed = job(&scene, "12");
    assert_eq!(
        (&failed["attempt_log"][19]["attempt"], &failed["attempt_log_is_cut"]),
        (&json!(11), &json!(true))
    );
}

#[tokio::test]
async fn good_jobs_executions_are_read_unless_a_large_table_lacks_its_index() {
    let executions = "
        create table good_job_executions (active_job_id uuid not null, created_at timestamp not null,
                                          finished_at timestamp, error text, process_id text);
        create index by_job on good_job_executions (active_job_id, created_at);
        update good_jobs set active_job_id = id;
        insert into good_job_executions
        select id, now() - n * interval '1 min', now(), 'Bounce: ' || n, 'p' || n from good_jobs, generate_series(1, 2) n";
    let scene = Scene::new(fixture("good-job"), executions).await;
    let failed =
        "select id::text from good_jobs where error is not null and finished_at is not null limit 1";
    let id = ask(&scene.client, failed).await.unwrap();
    let failed = job(&scene, &id);
    assert_eq!(attempts(&failed), json!([[2, "p1", "Bounce: 1"], [1, "p2", "Bounce: 2"]]));
    assert_eq!(failed["worker"], "p1");
    let grow = "drop index by_job;
                insert into good_job_executions select gen_random_uuid(), now() from generate_series(1, 310000);
                analyze good_job_executions";
    sql(&scene.client, grow).await;
    let failed = job(&scene, &id);
    assert!(
        failed["attempt_log"].is_null() && failed["attempt_log_reason"].to_string().contains("no index"),
        "{failed}"
    );
}

#[tokio::test]
async fn every_log_of_attempts_can_be_read() {
    let others = [
        ("bullmq", include_str!("../../../libraries/fixtures/bullmq.sql")),
        ("hangfire", include_str!("../../../libraries/fixtures/hangfire.sql")),
        ("django-tasks", include_str!("../../../libraries/fixtures/django-tasks.sql")),
    ];
    let libraries = ["oban", "awa", "chancy", "underway", "absurd"].map(|name| (name, fixture(name)));
    for (library, tables) in libraries.into_iter().chain(others) {
        let scene = Scene::new(tables, "").await;
        let ran = scene.run(&["job", "failures", "--json"]);
        let failures: Value = serde_json::from_str(&ran.out).unwrap();
        let id =
            failures[0]["causes"][0]["example_id"].as_str().unwrap_or_else(|| panic!("{library}: {ran:?}"));
        let failed = job(&scene, id);
        assert!(failed["attempt_log"].is_array(), "{library}: {failed:#}");
    }
}

#[tokio::test]
async fn procrastinates_events_make_up_its_attempts() {
    let tables = "
        create table procrastinate_jobs (id bigint primary key, queue_name text, task_name text, lock text,
          queueing_lock text, args jsonb, status text, scheduled_at timestamptz, attempts int default 0);
        create table procrastinate_events (id serial, job_id bigint, type text, at timestamptz default now());
        insert into procrastinate_jobs (id, queue_name, task_name, status) values (1, 'mail', 'send', 'succeeded');
        insert into procrastinate_events (job_id, type)
        select 1, unnest('{deferred,started,scheduled,deferred_for_retry,started,succeeded}'::text[])";
    let done = job(&Scene::new(tables, "").await, "1");
    let outcomes: Vec<_> =
        done["attempt_log"].as_array().unwrap().iter().map(|past| &past["outcome"]).collect();
    assert_eq!(outcomes, ["succeeded", "failed"]);
}
