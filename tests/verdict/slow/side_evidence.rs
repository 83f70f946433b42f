//! Evidence beside the job table, and libraries whose rows don't mean what they seem to.

use serde_json::Value;

use crate::program;
use crate::support::library::fixture;
use crate::support::library_scene::Scene;
use crate::support::queue::{ask, migrated, run as sql};

const HANGFIRE: &str = include_str!("../../libraries/fixtures/hangfire.sql");
const JOBRUNR: &str = include_str!("../../libraries/fixtures/jobrunr.sql");
const FIRST_JOB: &str = "00000000-0000-4000-8000-000000000001";

fn oldest_s(status: &Value) -> f64 {
    status["oldest_ready_job_age_seconds"]["value"].as_f64().unwrap_or_else(|| panic!("{status:#}"))
}

#[tokio::test]
async fn a_job_that_is_available_early_has_no_negative_age() {
    let early =
        "delete from JOBS where id <> 1; update JOBS set scheduled_at = now() + interval '10 minutes'";
    let river = Scene::new(fixture("river"), &early.replace("JOBS", "river_job")).await.figures();
    assert_eq!([&river["ready"]["value"], &river["scheduled"]["value"]], [0, 1]);
    let oban = Scene::new(fixture("oban"), &early.replace("JOBS", "oban_jobs")).await.figures();
    assert_eq!(oldest_s(&oban), 0.0);
}

#[tokio::test]
async fn a_chancy_job_has_not_waited_for_longer_than_it_exists() {
    let declared = "update chancy_jobs set scheduled_at = now() - interval '2 days', created_at = now() - interval '1 h'";
    let waited = oldest_s(&Scene::new(fixture("chancy"), declared).await.figures());
    assert!((3600.0..7200.0).contains(&waited), "{waited}");
}

#[tokio::test]
async fn rivers_leader_shows_whether_a_client_runs() {
    let stopped = "delete from river_job where id > 5;
         create table river_leader as select 'web-1' as leader_id, now() - interval '1 hour' as expires_at";
    let scene = Scene::new(fixture("river"), stopped).await;
    scene.assert_verdict("no-worker", &["there is no leader"]);
    sql(&scene.client, "update river_leader set expires_at = now() + interval '1 hour'").await;
    sql(&scene.client, "select 1").await;
    scene.assert_verdict("nothing-starts", &["River's leader is web-1"]);
}

#[tokio::test]
async fn a_recurring_job_of_hangfire_is_overdue_unless_it_has_no_next_run() {
    let recurring = "truncate hangfire.job, hangfire.state, hangfire.jobqueue, hangfire.set cascade;
         insert into hangfire.set (key, score, value)
         values ('recurring-jobs', -1, 'never'), ('recurring-jobs', 0, 'old'),
                ('recurring-jobs', extract(epoch from now()) + 3600, 'later'),
                ('recurring-jobs', extract(epoch from now()) - 6 * 3600, 'sync')";
    Scene::new(HANGFIRE, recurring).await.assert_verdict("scheduled-overdue", &["1 job up to 6h"]);
}

#[tokio::test]
async fn a_leaked_advisory_lock_is_named_with_its_session() {
    let leak = format!(
        "delete from good_jobs where id <> '{FIRST_JOB}'; update good_job_processes set updated_at = now();
         select pg_advisory_lock(('x' || left(md5('good_jobs-{FIRST_JOB}'), 16))::bit(64)::bigint)"
    );
    let scene = Scene::new(fixture("good-job"), &leak).await;
    let lock =
        format!("advisory lock of pid {}", ask(&scene.client, "select pg_backend_pid()").await.unwrap());
    scene.assert_verdict("jobs-blocked", &[&lock]);
    scene.assert_job_says(FIRST_JOB, &[&lock]);
}

#[tokio::test]
async fn the_lock_of_a_watching_dashboard_makes_no_session_a_suspect() {
    let db = migrated().await;
    let (dashboard, relay) = (crate::support::library::monitor(&db).await, db.connect().await);
    pgwake::queue::watch_workers(&dashboard).await.unwrap();
    sql(&relay, "insert into pgwake.jobs (job_type, run_at) values ('mail', now() - interval '5 min'); select pg_advisory_lock(7)").await;
    let ran = program::run(&["status", "--json", "--profile", "jobs", db.conninfo()], &[], "");
    let status: Value = serde_json::from_str(&ran.out).unwrap();
    let sessions = status["queues"][0]["sessions"]["value"].as_array().unwrap().iter();
    let suspects = sessions.filter(|session| session["marks"].to_string().contains("idle_with_lock"));
    let pids = Vec::from_iter(suspects.map(|session| session["pid"].to_string()));
    assert_eq!(pids, [ask(&relay, "select pg_backend_pid()").await.unwrap()], "{ran:?}");
}

#[tokio::test]
async fn older_releases_of_good_job_are_found() {
    for older in ["", ", drop job_class, drop executions_count, drop labels, drop error_event"] {
        let changes = format!(
            "alter table good_jobs drop locked_by_id, drop locked_at, drop lock_type{older};
             update good_jobs set retried_good_job_id = '{FIRST_JOB}' where id::text like '%12';
             select pg_advisory_lock(('x' || left(md5('good_jobs-' || active_job_id), 16))::bit(64)::bigint)
             from good_jobs where id::text like '%10'"
        );
        let scene = Scene::new(fixture("good-job"), &changes).await;
        let status = scene.status();
        assert_eq!(status["queue"], "good-job");
        let counts = ["ready", "scheduled", "running", "failed"].map(|state| &status[state]["value"]);
        assert_eq!(counts, [6, 4, 1, 2]);
        let checked = scene.run(&["profile", "check", "good-job-3"]);
        assert_eq!(checked.code, 0, "{checked:?}");
        scene.assert_job_says(FIRST_JOB, &["default/MailJob"]);
    }
}

#[tokio::test]
async fn jobrunr_may_write_its_keys_in_any_order() {
    let sorted = r#"update jobrunr_jobs set jobasjson = '{"jobHistory":[
         {"createdAt":"2021-05-05T12:00:00Z","state":"ENQUEUED"},
         {"createdAt":"2022-05-05T12:00:00Z","serverId":"a","state":"PROCESSING"},
         {"createdAt":"2023-05-05T12:00:00Z","exceptionMessage":"disk full","exceptionType":"Oops","state":"FAILED"}]}'"#;
    let ran = Scene::new(JOBRUNR, sorted).await.run(&["job", "00000000-0000-4000-8000-000000000006"]);
    assert!(ran.out.contains("2022-05-0") && ran.out.contains("Oops: disk full"), "{ran:?}");
}

#[tokio::test]
async fn missing_sessions_prove_nothing_where_readers_come_and_go() {
    let late = "delete from pgmq.q_orders where msg_id <> 1; update pgmq.q_orders set vt = now() - interval '2 min';
                select setval(pg_get_serial_sequence('pgmq.q_orders', 'msg_id'), 1)";
    let ran = Scene::new(fixture("pgmq"), late).await.run(&["status"]);
    assert!(
        !ran.out.to_lowercase().contains("probably no worker") && ran.out.contains("on_demand"),
        "{ran:?}"
    );
}

#[tokio::test]
async fn only_a_job_without_a_wake_up_may_wait_for_the_next_poll() {
    let scene = Scene::new(fixture("river"), "delete from river_job where id <> 1").await;
    let folder = tempfile::tempdir().unwrap();
    let config = folder.path().join("config.toml").display().to_string();
    let profile = folder.path().join("slow.toml").display().to_string();
    // The job has waited for nine minutes, which is more than 60 % of this limit.
    std::fs::write(&config, program::patient_config("[limits.slow]\noldest_ready = '14m'")).unwrap();
    for (only_for, is_missed) in [("true", false), ("false", true)] {
        let text =
            format!("name = 'slow'\nlike = 'river'\npoll = {{ seconds = 900, only_for = '{only_for}' }}");
        std::fs::write(&profile, text).unwrap();
        let ran = scene.run(&["status", "--profile", &profile, "--config", &config]);
        assert_eq!(ran.out.to_lowercase().contains("probably no worker"), is_missed, "{ran:?}");
    }
}

#[tokio::test]
async fn awa_is_unknown_once_its_jobs_are_in_the_queue_storage() {
    let empty = "truncate awa.jobs_hot, awa.scheduled_jobs;
         create table awa.storage_transition_state as select 'canonical' as current_engine";
    let scene = Scene::new(fixture("awa"), empty).await;
    assert_eq!(scene.figures()["ready"]["value"], 0);
    sql(&scene.client, "update awa.storage_transition_state set current_engine = 'queue_storage'").await;
    let ran = scene.run(&["check", "--timeout", "60s"]);
    assert!(ran.code == 3 && ran.out.contains("queue storage"), "{ran:?}");

    let reader = "create role awa_reader login; grant usage on schema awa to awa_reader;
         grant select on awa.jobs_hot, awa.scheduled_jobs to awa_reader";
    sql(&scene.client, reader).await;
    let conninfo = format!("{} user=awa_reader", scene.db.conninfo());
    let ran = program::run(&["check", "--timeout", "60s", "-d", &conninfo], &[], "");
    assert!(ran.code == 3 && ran.out.contains("storage_transition_state"), "{ran:?}");
}

#[tokio::test]
async fn sqlxmq_is_read_although_its_index_needs_the_search_path() {
    let as_installed = r#"create extension "uuid-ossp";
         create index on mq_msgs (attempt_at) where id <> uuid_nil();
         create function other(id uuid) returns boolean language sql immutable as 'select id is null';
         select add_ready(3, 'mail', '1 hour');
         create or replace function mq_uuid_exists(id uuid) returns boolean language sql immutable
         as 'select id is not null and id <> uuid_nil()'"#;
    let tables = include_str!("../../suite/schemas/sqlxmq.sql");
    let scene = Scene::new(tables, as_installed).await;
    assert_eq!(scene.figures()["ready"]["value"], 3);

    // Another function might call anything in that schema.
    let altered =
        as_installed.replace("select add_ready", "create index on mq_msgs (other(id)); select add_ready");
    let ran = Scene::new(tables, &altered).await.run(&["status"]);
    assert!(format!("{}{}", ran.out, ran.err).contains("uuid_nil() does not exist"), "{ran:?}");
}

#[tokio::test]
async fn doctor_does_not_compare_the_version_of_a_worker_in_sql() {
    let db = migrated().await;
    let worker = db.connect().await;
    sql(&worker, "select count(*) from pgwake.claim('py-1')").await;
    sql(&worker, "update pgwake.workers set seen_at = now() + interval '1 hour'").await;
    let ran = program::run(&["doctor", "--queue", "jobs", db.conninfo()], &[], "");
    assert!(ran.out.contains("1 alive") && !ran.out.contains("another version"), "{ran:?}");
}
