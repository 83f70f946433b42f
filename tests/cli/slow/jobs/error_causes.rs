//! Errors are grouped by their exception and codes, wherever in a long trace those are. A retry touches one group.

use serde_json::Value;

use crate::support::library::fixture;
use crate::support::library_scene::Scene;
use crate::support::queue::{ask, run as sql};

/// A table of one's own. Each job's type says which error it has. Jobs with an even number have a very long trace.
const JOBS: &str = r#"
create table mail_jobs (id bigserial primary key, job_type text not null, status text not null default 'failed',
                    run_at timestamptz not null default now(), finished_at timestamptz default now(),
                    attempts int not null default 1, last_error text, payload jsonb, locked_by text);
insert into mail_jobs (job_type, last_error)
select name, replace(replace(replace(error, '<n>', (400 + n)::text),
         '<python>', E'Traceback (most recent call last):\n' || repeat(E'  File "/app/jobs.py", line 7, in run\n    send()\n', frames)),
         '<java>', repeat(E'\n\tat shop.Job.run(Job.java:7)', frames))
from (values
  ('card', E'<python>shop.CardDeclined: order <n>\n'),
  ('disk', E'<python>OSError: [Errno 28] full\n\nThe above exception was the direct cause of the following exception:\n\n<python>shop.Failed: job <n>'),
  ('dns', E'<python>socket.gaierror: no name\n\nThe above exception was the direct cause of the following exception:\n\n<python>shop.Failed: job <n>'),
  ('io', E'shop.JobException: job <n><java>\nCaused by: java.io.IOException: closed<java>'),
  ('sql', E'shop.JobException: job <n><java>\nCaused by: java.sql.SQLException: SQLSTATE 40001<java>'),
  ('login', 'POST https://app:hunter@api.shop.example/orders/<n> failed with status 401'),
  ('down', 'POST https://app:hunter@api.shop.example/orders/<n> failed with status 503')
) e(name, error), generate_series(1, 4) n, lateral (select case when n % 2 = 0 then 3000 else 2 end) f(frames);
insert into mail_jobs (job_type, last_error)
select 'json', jsonb_build_object('backtrace', array_fill('app/jobs/base.rb:7'::text, array[n * n * 50]),
                                  'exception_class', 'BadAddress', 'message', 'user ' || n)
from generate_series(1, 4) n"#;

const CAUSES: [(&str, &str); 8] = [
    ("card", "shop.CardDeclined: order *"),
    ("disk", "shop.Failed: job *, caused by OSError: [Errno 28] full"),
    ("dns", "shop.Failed: job *, caused by socket.gaierror: no name"),
    ("down", "POST https://api.shop.example/* failed with status 503"),
    ("io", "shop.JobException: job *, caused by java.io.IOException: closed"),
    ("json", "BadAddress: user *"),
    ("login", "POST https://api.shop.example/* failed with status 401"),
    ("sql", "shop.JobException: job *, caused by java.sql.SQLException: SQLSTATE 40001"),
];

fn causes(scene: &Scene, options: &[&str]) -> Vec<Value> {
    let ran = scene.run(&[&["job", "failures", "--json"], options].concat());
    assert!(!ran.out.contains("hunter"), "{ran:?}");
    let json: Value = serde_json::from_str(&ran.out).unwrap_or_else(|e| panic!("{e}: {ran:?}"));
    let mut causes = json[0]["causes"].as_array().unwrap_or_else(|| panic!("{ran:?}")).clone();
    causes.sort_by_key(|cause| cause["job_type"].to_string());
    causes
}

#[track_caller]
fn assert_grouped(causes: &[Value]) {
    let found: Vec<_> =
        causes.iter().map(|c| (c["job_type"].as_str().unwrap(), c["cause"].as_str().unwrap())).collect();
    assert_eq!(found, CAUSES);
    assert!(causes.iter().all(|cause| cause["jobs"] == 4));
}

#[tokio::test]
async fn a_guessed_table_has_causes_with_whole_examples() {
    let long_examples = "
        update mail_jobs set locked_by = 'web-1', last_error = (
          select last_error from mail_jobs where job_type = 'card' order by length(last_error) desc limit 1)
        where job_type = 'card';
        insert into mail_jobs (job_type, status, finished_at) values ('card', 'pending', null)";
    let scene = Scene::new(JOBS, long_examples).await;
    let causes = causes(&scene, &[]);
    assert_grouped(&causes);
    let example = causes[0]["example"].as_str().unwrap();
    assert!(example.starts_with("Traceback (most recent call last):\n  File"), "{example}");
    assert!(example.contains("\nshop.CardDeclined: order 40") && (6_900..8_200).contains(&example.len()));
    let job = scene.run(&["job", causes[0]["example_id"].as_str().unwrap()]).out;
    assert!(job.contains("worker    web-1\n"), "{job}");
    assert!(job.contains("it has failed: shop.CardDeclined: order 40"), "{job}");
    assert!(job.contains("    [...]\n") && job.contains("\n    shop.CardDeclined: order 40"), "{job}");
}

#[tokio::test]
async fn a_retry_of_a_cause_touches_exactly_its_jobs() {
    let scene = Scene::new(JOBS, "").await;
    assert_eq!(scene.run(&["migrate"]).code, 0);
    let copy = "insert into pgwake.jobs (job_type, status, finished_at, last_error)
                select job_type, status, finished_at, last_error from mail_jobs";
    sql(&scene.client, copy).await;
    assert_grouped(&causes(&scene, &["--queue", "jobs"]));
    let retry = |cause| scene.run(&["job", "retry", "--queue", "jobs", "--yes", "--cause", cause]);
    let ready = "select concat(count(*), ' ', string_agg(distinct job_type, ' ')) from pgwake.jobs where status = 'ready'";
    retry("Traceback (most recent call last):");
    assert_eq!(ask(&scene.client, ready).await.unwrap(), "0 ");
    for (job_type, cause) in CAUSES {
        let ran = retry(cause);
        assert_eq!(ask(&scene.client, ready).await.unwrap(), format!("4 {job_type}"), "{ran:?}");
        sql(&scene.client, "delete from pgwake.jobs where status = 'ready'").await;
    }
}

#[tokio::test]
async fn the_verdict_names_the_most_common_cause() {
    let retrying = r#"truncate river_job;
        insert into river_job (state, kind, attempt, max_attempts, attempted_at, scheduled_at, errors)
        select 'retryable', 'mail', 2, 25, now() - n * interval '1 s', now() + interval '1 h',
               array[jsonb_build_object('error', case when n <= 3 then 'timeout' else
                 'a.Failed: job ' || n || repeat(E'\n\tat a.B.c(B.java:1)', 500) || E'\nCaused by: a.Down: HTTP 503' end)]
        from generate_series(1, 12) n"#;
    let status = Scene::new(fixture("river"), retrying).await.status();
    let detail = status["diagnosis"]["detail"].as_str().unwrap();
    assert!(detail.contains(": a.Failed: job *, caused by a.Down: HTTP 503"), "{detail}");
}

#[tokio::test]
async fn pg_boss_errors_keep_their_name_and_code() {
    let jobs = r#"
        create schema pgboss;
        create table pgboss.version as select 24 as version;
        create type pgboss.job_state as enum ('created', 'retry', 'active', 'completed', 'cancelled', 'failed');
        create table pgboss.job (
          name text, id uuid default gen_random_uuid(), state pgboss.job_state default 'failed', data jsonb, output jsonb,
          retry_count int default 0, retry_limit int default 0, singleton_key text, policy text, created_on timestamptz,
          start_after timestamptz default now(), started_on timestamptz, completed_on timestamptz,
          keep_until timestamptz, expire_in interval);
        insert into pgboss.job (name, output) values
          ('a', '{"name": "Declined", "message": "no", "stack": "Error: no\n    at f (a.js:1:2)"}'),
          ('b', '{"name": "Error", "message": "no", "statusCode": 401}'),
          ('c', '{"name": "Error", "message": "no", "stack": "Error: no\n    at f (a.js:1:2)"}'),
          ('d', null)"#;
    let causes = causes(&Scene::new(jobs, "").await, &[]);
    let names: Vec<_> = causes.iter().map(|cause| cause["cause"].as_str().unwrap()).collect();
    assert_eq!(names, ["Declined: no", "Error: error code 401: no", "Error: no", ""]);
}
