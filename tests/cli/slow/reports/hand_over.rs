//! Since when a problem exists, and the report of `status --markdown`.

use chrono::{DateTime, Utc};

use crate::support::library::fixture;
use crate::support::library_scene::{Scene, come_to_rest};
use crate::support::own_table::{MAILS, Own};
use crate::support::queue::{ask, migrated, run as sql};

/// Remembers the moment at which an incident began, eight minutes ago.
const DEPLOY: &str = "create table public.deploy as select now() - interval '8 min' as at;";

/// Asserts the verdict, and that it began at the deployment.
async fn assert_since_deploy(scene: &Scene, finding: &str) {
    let verdict = &scene.status()["diagnosis"];
    assert_eq!(verdict["name"], finding, "{verdict:#}");
    let deploy: DateTime<Utc> = scene.client.query_one("select at from deploy", &[]).await.unwrap().get(0);
    let since: DateTime<Utc> = serde_json::from_value(verdict["since"].clone()).unwrap();
    assert!((since - deploy).num_seconds().abs() <= 20, "the deployment was at {deploy}: {verdict:#}");
    assert_eq!(verdict["since_or_earlier"], false, "{verdict:#}");
}

async fn own_tables(incident: &str) -> Scene {
    let db = migrated().await;
    let client = db.connect().await;
    sql(&client, &format!("{DEPLOY} {incident}")).await;
    come_to_rest(&client).await;
    Scene { db, client }
}

/// A job each second. Mails fail since the deployment, and other jobs go on.
const MAILS_FAIL: &str = "
insert into pgwake.jobs (job_type, status, created_at, run_at, started_at, finished_at, attempts, last_error, payload)
select kind, case when fails then 'failed' else 'done' end, t, t, t, t, 1,
       case when fails then 'HTTP 401 from https://app:hunter2@mail.example/send?api_key=abc123 <b>@all</b>' end,
       '{\"card\": \"4111-payload\"}'
from deploy, generate_series(now() - interval '50 min', now(), '1 s') with ordinality s(t, n),
     lateral (select case when n % 2 = 0 then 'mail' else 'report' end) k(kind),
     lateral (select kind = 'mail' and t >= at) f(fails)";

#[tokio::test]
async fn failures_are_dated_beyond_the_minutes_that_a_sample_sees() {
    assert_since_deploy(&own_tables(MAILS_FAIL).await, "failing").await;
}

#[tokio::test]
async fn jobs_that_were_retried_since_are_dated_by_their_first_attempt() {
    // Oban keeps one time for each job, and each of these has had an attempt in the last minute.
    let incident = format!(
        "{DEPLOY} truncate oban_jobs;
         insert into oban_jobs (state, worker, attempt, inserted_at, scheduled_at, attempted_at, completed_at)
         select 'completed', 'Shop.Mail', 1, t, t, t, t from deploy, generate_series(at - interval '9 min', at, '2 s') t;
         insert into oban_jobs (state, worker, attempt, inserted_at, scheduled_at, attempted_at, errors)
         select 'retryable', 'Shop.Mail', 2 + extract(epoch from now() - t) / 100, t, now() + interval '1 hour',
                now() - (now() - t) / 10, array['{{\"error\": \"timeout\"}}'::jsonb]
         from deploy, generate_series(at, now(), '2 s') t"
    );
    assert_since_deploy(&Scene::new(fixture("oban"), &incident).await, "failing").await;
}

#[tokio::test]
async fn dead_workers_are_dated_by_their_last_heartbeat() {
    let scene = own_tables(
        "insert into pgwake.workers (name, ledger, host, pid, version, started_at, seen_at)
         select 'box-7', 'jobs', 'box', 7, '0.1.0', at - interval '1 day', at from deploy;
         insert into pgwake.jobs (job_type, run_at) values ('mail', now() - interval '2 min')",
    )
    .await;
    assert_since_deploy(&scene, "no-worker").await;
    let report = scene.run(&["status", "--markdown"]).out;
    assert!(report.contains("worker box-7 went silent"), "{report}");
}

#[tokio::test]
async fn the_report_has_verdict_figures_and_actions_but_no_payload_or_secret() {
    let scene = own_tables(MAILS_FAIL).await;
    let id =
        ask(&scene.client, "select min(id)::text from pgwake.jobs where status = 'failed'").await.unwrap();
    let retried = scene.run(&["job", "retry", &id, "--queue", "jobs", "--yes", "--reason", "new key"]);
    assert_eq!(retried.code, 0, "{retried:?}");
    let ran = scene.run(&["status", "--markdown"]);
    let done = format!("jobs: job {id} retried by ");
    for part in
        ["in `jobs`, since ", "every mail job fails", "ready 1,", "began to fail", &done, ": new key`"]
    {
        assert!(ran.code == 0 && ran.out.contains(part), "{part}: {}{}", ran.out, ran.err);
    }
    for secret in ["hunter2", "abc123", "4111"] {
        assert!(!ran.out.contains(secret), "{}", ran.out);
    }
    let outside_code: String = ran.out.split('`').step_by(2).collect();
    assert!(!outside_code.contains(['<', '@']), "{}", ran.out);
}

#[tokio::test]
async fn jobs_that_a_command_gave_up_are_in_the_report_without_audit_tables() {
    let db = crate::support::library::database_of("oban").await;
    let pgwake = |args: &[&str]| crate::program::run(&[args, &["-d", db.conninfo()]].concat(), &[], "");
    pgwake(&["job", "give-up", "1", "2", "--yes", "--reason", "a flood"]);
    let report = pgwake(&["status", "--markdown"]).out;
    let done = report.split_once("**What was done**").unwrap().1;
    assert!(done.contains("2 jobs") && done.contains("a flood"), "{report}");
}

#[tokio::test]
async fn a_report_on_somebody_elses_table_creates_nothing() {
    let own = Own::new(MAILS).await;
    let report = own.ok(&["status", "--markdown"]);
    assert!(report.contains("ready 7,") && report.contains("isn't on record here"), "{report}");
    assert_eq!(own.text("select count(*) from pg_namespace where nspname = 'pgwake'").await, "0");
}

#[tokio::test]
async fn the_last_hour_can_be_read_in_every_library() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/libraries/fixtures");
    let mut scenes = Vec::new();
    let mut files: Vec<_> = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    for file in files {
        scenes.push((Scene::new(&std::fs::read_to_string(&file).unwrap(), "").await, file));
    }
    for some in scenes.chunks(6) {
        std::thread::scope(|threads| {
            for (scene, file) in some {
                threads.spawn(move || {
                    let ran = scene.run(&["status", "--markdown"]);
                    let is_read =
                        ran.out.contains("- Figures") && !ran.out.contains("can't read the last hour");
                    assert!(is_read, "{}: {}{}", file.display(), ran.out, ran.err);
                });
            }
        });
    }
}
