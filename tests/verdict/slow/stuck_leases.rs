//! Running jobs that are abandoned, long, or handed out again, as one look sees them.

use serde_json::Value;

use crate::support::library::fixture;
use crate::support::library_scene::Scene;
use crate::support::queue::run as sql;

/// Checks the cause and the text of a job, and returns its JSON.
#[track_caller]
fn expect(scene: &Scene, id: &str, cause: &str, part: &str) -> Value {
    let ran = scene.run(&["job", id, "--json"]);
    let job = serde_json::from_str::<Value>(&ran.out).unwrap_or_else(|_| panic!("{ran:?}"))[0].take();
    assert!(job["cause"] == cause && job["text"].as_str().unwrap().contains(part), "{job:#}");
    job
}

#[tokio::test]
async fn without_a_past_a_job_is_long_after_an_hour_or_sooner_if_others_end() {
    let held = "delete from pgmq.q_orders where msg_id <> 10;
                update pgmq.q_orders set last_read_at = now() - interval '2 hours'";
    let scene = Scene::new(fixture("pgmq"), held).await;
    let job = expect(
        &scene,
        "10",
        "job-runs-long",
        "limit 1h00m without a usual time; nothing shows whether its worker lives",
    );
    assert!(!job.to_string().contains("job release"), "{job:#}");
    sql(&scene.client, "update pgmq.q_orders set last_read_at = now() - interval '20 minutes'").await;
    expect(&scene, "10", "running", "locked by a reader for 2");
    sql(&scene.client, "select setval(pg_get_serial_sequence('pgmq.q_orders', 'msg_id'), 2400)").await;
    expect(&scene, "10", "job-runs-long", "other jobs have ended");
}

#[tokio::test]
async fn without_a_start_the_due_time_is_a_hint_unless_other_jobs_are_late() {
    let held =
        "delete from que_jobs where id > 2; select pg_advisory_lock(1), setval('que_jobs_id_seq', 2);
                update que_jobs set run_at = now() - interval '2 hours', error_count = 1";
    let scene = Scene::new(fixture("que"), held).await;
    expect(&scene, "1", "running", "");
    sql(&scene.client, "delete from que_jobs where id = 2").await;
    let job = expect(&scene, "1", "job-runs-long", "its other times are a hint");
    assert_eq!(job["attempts"], 1);
    let ran = scene.run(&["job", "1"]);
    assert!(
        ran.out.contains("attempts  2 (the row has 1: it counts "),
        "one failure, so it's the second run: {ran:?}"
    );
}

#[tokio::test]
async fn a_timeout_in_the_row_replaces_the_hour_and_a_second_claim_names_the_setting() {
    let held = r#"truncate jobs restart identity;
        insert into jobs (queue, payload, attempts, reserved_at, available_at, created_at)
        select 'default', '{"displayName":"Backup","maxTries":3,"timeout":10800}', 2, at, at - 91, at - 91
        from cast(extract(epoch from now()) - 7200 as int) at"#;
    let scene = Scene::new(fixture("laravel"), held).await;
    expect(&scene, "1", "running", "handed out again, so it may run twice at once; retry_after");
    sql(&scene.client, "update jobs set available_at = reserved_at").await;
    let retried = expect(&scene, "1", "running", "");
    assert!(!retried.to_string().contains("twice"), "{retried:#}");
}

#[tokio::test]
async fn a_good_job_without_its_advisory_lock_is_abandoned() {
    let id = "00000000-0000-4000-8000-000000000010";
    let held = "delete from good_jobs where id::text not like '%10';
                update good_jobs set lock_type = 0, performed_at = now() - interval '3 minutes';
                update good_job_processes set updated_at = now() - interval '1 minute'";
    let scene = Scene::new(fixture("good-job"), held).await;
    let job = expect(&scene, id, "worker-gone", "has lost its lock");
    assert!(job.to_string().contains("job release"), "{job:#}");
    sql(&scene.client, "update good_jobs set lock_type = null").await;
    expect(&scene, id, "worker-gone", "has lost its lock");
    let lock =
        format!("select pg_advisory_lock(('x' || left(md5('good_jobs-{id}'), 16))::bit(64)::bigint)");
    sql(&scene.client, &lock).await;
    expect(&scene, id, "running", "its last heartbeat was");
}
