//! Incidents in the tables of libraries: each is written into a fixture the way the library would leave it.
//!
//! A heartbeat that must stay fresh is dated an hour ahead, so that a slow machine doesn't change the verdict.

use serde_json::Value;

use crate::program;
use crate::support::database_on;
use crate::support::library::fixture;
use crate::support::library_scene::Scene;
use crate::support::queue::run as sql;
use crate::support::standby::pair;

async fn scene(library: &str, incident: &str) -> Scene {
    Scene::new(fixture(library), incident).await
}

/// The names of the findings that hold.
fn findings(status: &Value) -> Vec<&str> {
    let alerts = status["alerts"].as_array().unwrap().iter();
    let found = alerts.filter(|alert| alert["state"] == "firing" || alert["state"] == "pending");
    found.map(|alert| alert["name"].as_str().unwrap()).collect()
}

impl Scene {
    /// Asserts that `finding` is the verdict, and that its text has all `parts`.
    #[track_caller]
    pub fn assert_verdict(&self, finding: &str, parts: &[&str]) {
        let status = self.status();
        let (verdict, all) = (&status["diagnosis"], findings(&status));
        let has_parts = parts.iter().all(|part| verdict["detail"].as_str().unwrap().contains(part));
        assert!(verdict["name"] == finding && has_parts, "{verdict:#} of {all:?}");
    }

    #[track_caller]
    pub fn assert_calm(&self) {
        let status = self.status();
        assert_eq!(findings(&status), [""; 0], "{:#}", status["diagnosis"]);
    }

    #[track_caller]
    pub fn assert_job_says(&self, id: &str, parts: &[&str]) {
        let ran = self.run(&["job", id]);
        assert!(parts.iter().all(|part| ran.out.contains(part)), "{ran:?}");
    }
}

#[tokio::test]
async fn jobs_that_all_fail_and_wait_for_a_retry_are_named_with_their_error() {
    let error = r#"array['{"error": "no route to host"}']::jsonb[]"#;
    let river = format!(
        "truncate river_job;
         insert into river_job (state, kind, attempt, max_attempts, attempted_at, scheduled_at, errors)
         select 'retryable', 'mail', 1, 25, ago, later, {error} from times"
    );
    let oban = format!(
        "truncate oban_jobs;
         insert into oban_jobs (state, worker, attempt, attempted_at, scheduled_at, errors)
         select 'retryable', 'Mail', 1, ago, later, {error} from times"
    );
    let awa = format!(
        "truncate awa.jobs_hot;
         insert into awa.scheduled_jobs (id, state, attempt, attempted_at, run_at, errors)
         select n, 'retryable', 2, ago, later, {error} from times"
    );
    let good_job = "truncate good_jobs;
         insert into good_jobs (queue_name, job_class, executions_count, created_at, updated_at, scheduled_at, error)
         select 'default', 'MailJob', 2, ago, ago, later, 'IOError: no route to host' from times";
    let que = "truncate que_jobs;
         insert into que_jobs (job_class, job_schema_version, error_count, run_at, last_error_message)
         select 'MailJob', 2, 5, ago + interval '628 seconds', 'no route to host' from times";
    let chancy = r#"truncate chancy_jobs;
         insert into chancy_jobs (id, state, attempts, started_at, scheduled_at, errors)
         select gen_random_uuid(), 'retrying', 2, ago, later, '[{"traceback": "no route to host"}]' from times"#;
    let apalis = r#"truncate apalis.jobs;
         insert into apalis.jobs (id, job_type, status, attempts, done_at, run_at, last_result)
         select n, 'mail', 'Failed', 2, ago, later, '{"Err": "no route to host"}' from times"#;
    let absurd = r#"truncate absurd.r_mail, absurd.t_mail;
         insert into absurd.r_mail (run_id, task_id, state, available_at, failed_at, failure_reason)
         select gen_random_uuid(), gen_random_uuid(), 'failed', ago, ago,
                '{"name": "IOError", "message": "no route to host"}' from times;
         insert into absurd.r_mail (run_id, task_id, state, attempt)
         select gen_random_uuid(), task_id, 'sleeping', 2 from absurd.r_mail;
         insert into absurd.t_mail (task_id, state, last_attempt_run)
         select task_id, state, run_id from absurd.r_mail where attempt = 2"#;
    let underway = "truncate underway.task cascade;
         insert into underway.task (id, task_queue_name, input, delay, last_attempt_at)
         select gen_random_uuid(), 'mail', '{}', '1 hour', ago from times;
         insert into underway.task_attempt
           (task_id, task_queue_name, attempt_number, state, error_message, started_at, completed_at)
         select id, 'mail', 1, 'failed', 'no route to host', last_attempt_at, last_attempt_at from underway.task";
    for (library, incident) in [
        ("river", river.as_str()),
        ("oban", &oban),
        ("awa", &awa),
        ("good-job", good_job),
        ("que", que),
        ("chancy", chancy),
        ("apalis", apalis),
        ("absurd", absurd),
        ("underway", underway),
    ] {
        println!("{library}");
        let scene = scene(library, &format!("{TIMES} {incident}")).await;
        scene.assert_verdict("failing", &["no route to host"]);
    }
}

/// Twenty moments of the last minute, and one in an hour.
const TIMES: &str = "
    create temporary view times as
    select n, now() - n * interval '2 seconds' as ago, now() + interval '1 hour' as later
    from generate_series(1, 20) n;";

#[tokio::test]
async fn jobs_that_were_only_put_off_have_not_failed() {
    let snoozed = r#"truncate river_job;
         insert into river_job (state, kind, attempt, max_attempts, attempted_at, scheduled_at, errors)
         select 'scheduled', 'mail', 12, 25, ago, later, array['{"error": "long ago"}']::jsonb[] from times"#;
    let limited = "truncate good_jobs;
         insert into good_jobs (queue_name, job_class, executions_count, created_at, updated_at, scheduled_at, error)
         select 'default', 'MailJob', 12, ago, ago, later,
                'GoodJob::ActiveJobExtensions::Concurrency::ConcurrencyExceededError: limit' from times";
    for (library, jobs) in [("river", snoozed), ("good-job", limited)] {
        scene(library, &format!("{TIMES} {jobs}")).await.assert_calm();
    }
}

#[tokio::test]
async fn scheduled_jobs_that_nobody_moves_are_overdue() {
    let late = "now() - interval '3 hours'";
    let river = format!(
        "delete from river_job where id not between 6 and 9; update river_job set scheduled_at = {late}"
    );
    let oban = format!(
        "delete from oban_jobs where id not between 6 and 9; update oban_jobs set scheduled_at = {late}"
    );
    let awa = format!(
        "truncate awa.jobs_hot;
         insert into awa.scheduled_jobs (id, state, attempt, run_at)
         select n, 'scheduled', 0, {late} from generate_series(1, 4) n"
    );
    let solid_queue = format!(
        "delete from solid_queue_jobs where id not between 6 and 9;
         update solid_queue_scheduled_executions set scheduled_at = {late};
         update solid_queue_processes set last_heartbeat_at = now() + interval '1 h'"
    );
    for (library, incident, mover) in [
        ("river", river, "scheduler"),
        ("oban", oban, "stager"),
        ("awa", awa, "maintenance leader"),
        ("solid-queue", solid_queue, "the dispatcher makes such jobs ready, and none is running"),
    ] {
        scene(library, &incident).await.assert_verdict("scheduled-overdue", &["4 jobs", "3h00m", mover]);
    }
}

#[tokio::test]
async fn overdue_retries_behind_a_batch_that_is_worked_off_do_not_page() {
    let batch = "truncate oban_jobs;
         insert into oban_jobs (id, state, worker, attempt, scheduled_at, attempted_at, completed_at)
         select n, 'completed', 'Mail', 1, now() - interval '15 min', t - interval '1 s', t
         from generate_series(1, 890) n, lateral (select now() - (890 - n) * interval '1 s') e(t);
         insert into oban_jobs (id, state, worker, scheduled_at)
         select n, 'available', 'Mail', now() - interval '15 min' from generate_series(891, 1000) n;
         insert into oban_jobs (id, state, worker, attempt, scheduled_at, attempted_at)
         select n, 'retryable', 'Mail', 1, now() - interval '13 min', now() - interval '14 min'
         from generate_series(1001, 1020) n;
         update oban_jobs set inserted_at = now() - interval '15 min'";
    let status = scene("oban", batch).await.status();
    assert_eq!(status["diagnosis"]["level"], "warning", "{:#}", status["work"]);
}

#[tokio::test]
async fn a_job_that_keeps_coming_back_is_named() {
    let river = r#"delete from river_job where id <> 10;
         update river_job set attempted_at = now(), metadata = '{"river:rescue_count": 3}'"#;
    let outlived =
        format!("{river}, attempted_by = array_fill('web_2026_03_07T04_39_12_123456'::text, '{{4}}')");
    let oban = "delete from oban_jobs where id <> 10;
         update oban_jobs set attempted_at = now(), attempt = 4, max_attempts = 20";
    let good_job = "delete from good_jobs where id::text not like '%10';
         update good_job_processes set updated_at = now();
         update good_jobs set performed_at = now(), executions_count = 4, error = 'GoodJob::InterruptedError: x'";
    let pgmq = "delete from pgmq.q_orders where msg_id <> 10; update pgmq.q_orders set read_ct = 29";
    for (library, incident, part) in [
        ("river", river, "without a result 3 times"),
        ("river", &outlived, "lease is too short"),
        ("oban", oban, "without a result 3 times"),
        ("good-job", good_job, "without a result 3 times"),
        ("pgmq", pgmq, "29 times"),
    ] {
        scene(library, incident).await.assert_verdict("job-repeats", &["10 ", part]);
    }
}

#[tokio::test]
async fn a_job_that_the_claim_passes_over_says_why() {
    let used_up = "delete from oban_jobs where id <> 1; update oban_jobs set attempt = max_attempts";
    let undeclared =
        "delete from chancy_jobs where state <> 'pending'; update chancy_jobs set queue = 'mial'";
    for (library, incident, why) in
        [("oban", used_up, "its attempts are used up"), ("chancy", undeclared, "mial was never declared")]
    {
        scene(library, incident).await.assert_verdict("never-claimed", &[why]);
    }
}

const OBAN_PYTHON: &str = "
    alter table oban_jobs alter errors drop default, alter errors type jsonb using to_jsonb(errors);
    create table oban_producers (node text, queue text, meta jsonb, started_at timestamp, updated_at timestamp);";

#[tokio::test]
async fn a_worker_that_sends_heartbeats_is_there_before_it_is_elected() {
    let started = "delete from oban_jobs where id > 5;
         insert into oban_peers values ('Oban', 'old', now() - interval '1 h', now() - interval '20 min');
         insert into oban_producers values ('app-1', 'default', '{}', now(), now() + interval '1 h')";
    let status = Scene::new(fixture("oban"), &format!("{OBAN_PYTHON} {started}")).await.status();
    assert_eq!(status["diagnosis"]["name"], "nothing-starts", "{:#}", status["diagnosis"]);
}

/// For each library with a table of workers: five jobs of the queue `mail` that have been ready for nine minutes, and
/// one worker. Its queue and its heartbeat are `{queue}` and `{seen}`.
const ONE_WORKER: [(&str, &str); 6] = [
    (
        "oban",
        "delete from oban_jobs where id > 5; update oban_jobs set queue = 'mail';
         insert into oban_producers values ('app-1', '{queue}', '{}', now() - interval '1 day', {seen})",
    ),
    (
        "solid-queue",
        r#"delete from solid_queue_jobs where id > 5; update solid_queue_jobs set queue_name = 'mail';
           update solid_queue_processes
           set name = 'app-1', last_heartbeat_at = {seen}, metadata = '{"queues":"other,{queue}*","size":3}'"#,
    ),
    (
        "good-job",
        r#"delete from good_jobs where id::text !~ '0[1-5]$'; update good_jobs set queue_name = 'mail';
           update good_job_processes
           set updated_at = {seen}, state = '{"schedulers": [{"queues": "one"}, {"queues": "+two, {queue}"}]}'"#,
    ),
    (
        "chancy",
        "truncate chancy_jobs; alter table chancy_workers add last_seen timestamptz, add queues text[];
         insert into chancy_jobs (id, state, attempts, scheduled_at, created_at)
         select gen_random_uuid(), 'pending', 0, now() - interval '2 days', now() - interval '9 minutes'
         from generate_series(1, 5);
         insert into chancy_workers values ('app-1', {seen} + interval '90 seconds', {seen}, array['{queue}'])",
    ),
    (
        "apalis",
        "truncate apalis.jobs; alter table apalis.workers add worker_type text;
         insert into apalis.jobs (id, job_type, status, attempts, run_at)
         select n, 'mail', 'Pending', 0, now() - interval '9 minutes' from generate_series(1, 5) n;
         insert into apalis.workers values ('app-1', {seen}, '{queue}')",
    ),
    (
        "awa",
        r#"truncate awa.jobs_hot;
           insert into awa.jobs_hot (id, state, attempt, run_at)
           select n, 'available', 0, now() - interval '9 minutes' from generate_series(1, 5) n;
           create table awa.runtime_instances as
           select gen_random_uuid() as instance_id, 'app-1' as hostname, 7 as pid, now() as started_at,
                  {seen} as last_seen_at, 10000 as snapshot_interval_ms, false as shutting_down,
                  '[{"queue": "{queue}"}]'::jsonb as queues"#,
    ),
];

async fn with_one_worker(library: &str, tables: &str, queue: &str, seen: &str) -> Scene {
    let tables = tables.replace("{queue}", queue).replace("{seen}", &format!("now() + interval '{seen}'"));
    println!("{library}");
    scene(library, &format!("{} {tables}", if library == "oban" { OBAN_PYTHON } else { "" })).await
}

#[tokio::test]
async fn a_worker_whose_heartbeat_has_stopped_is_not_alive() {
    for (library, tables) in ONE_WORKER {
        let scene = with_one_worker(library, tables, "mail", "-20 minutes").await;
        scene.assert_verdict("no-worker", &["was last seen 20m ago"]);
    }
}

#[tokio::test]
async fn a_live_worker_of_another_queue_is_told_apart_from_one_of_this_queue() {
    for (library, tables) in ONE_WORKER {
        for (queue, serves) in [("mail", true), ("reports", false)] {
            let verdict =
                with_one_worker(library, tables, queue, "1 hour").await.status()["diagnosis"].clone();
            assert_ne!(verdict["name"], "no-worker", "{verdict:#}");
            assert_eq!(verdict.to_string().contains("none serves"), !serves, "{verdict:#}");
        }
    }
}

#[tokio::test]
async fn an_oban_node_that_restarted_under_its_name_has_left_orphans() {
    let incident = "delete from oban_jobs where id <> 10;
         update oban_jobs set attempted_at = now() - interval '10 minutes';
         insert into oban_producers
         values ('gone@host10', 'default', '{}', now() - interval '2 minutes', now() + interval '1 hour')";
    let scene = scene("oban", &format!("{OBAN_PYTHON} {incident}")).await;
    scene.assert_verdict("worker-gone", &["gone@host10", "old process"]);
}

#[tokio::test]
async fn a_lease_whose_worker_has_no_row_expired_no_earlier_than_its_job_started() {
    for (library, id, incident) in [
        ("solid-queue", "10", "delete from solid_queue_processes"),
        ("good-job", "00000000-0000-4000-8000-000000000010", "delete from good_job_processes"),
        ("chancy", "00000000-0000-4000-8000-000000000002", ""),
        ("apalis", "1", "update apalis.jobs set status = 'Running', lock_by = 'gone', lock_at = now()"),
    ] {
        let ran = scene(library, incident).await.run(&["job", "leases", "--json"]);
        let leases: Value = serde_json::from_str(&ran.out).unwrap_or_else(|e| panic!("{e}: {ran:?}"));
        let leases = leases.as_array().unwrap_or_else(|| panic!("{ran:?}"));
        let lease = leases.iter().find(|lease| lease["id"] == id).unwrap();
        let end: chrono::DateTime<chrono::Utc> = serde_json::from_value(lease["expires"].clone()).unwrap();
        assert!((0..4).contains(&(chrono::Utc::now() - end).num_hours()), "{library}: {lease}");
    }
}

/// Jobs 2 to 5 wait for the key of job 1, which is ready. The worker is alive.
const ONE_KEY: &str = "
    delete from solid_queue_jobs where id > 5;
    update solid_queue_jobs set concurrency_key = 'Import/feed';
    update solid_queue_processes set last_heartbeat_at = now() + interval '1 hour';
    with moved as (delete from solid_queue_ready_executions where job_id > 1 returning *)
    insert into solid_queue_blocked_executions (job_id, queue_name, concurrency_key, expires_at, created_at)
    select job_id, queue_name, 'Import/feed', now(), created_at from moved";

#[tokio::test]
async fn solid_queue_jobs_are_stuck_only_if_no_live_job_has_their_key() {
    let scene = scene("solid-queue", ONE_KEY).await;
    assert!(!findings(&scene.status()).contains(&"jobs-blocked"), "a ready job has it");

    let claim = "truncate solid_queue_ready_executions;
         insert into solid_queue_claimed_executions (job_id, process_id, created_at)
         values (1, 1, now() + interval '1 hour')";
    sql(&scene.client, claim).await;
    scene.assert_calm();
    scene.assert_job_says("2", &["Import/feed", "job 1", "worker-gone is alive"]);

    sql(&scene.client, "update solid_queue_processes set last_heartbeat_at = now() - interval '1 hour'")
        .await;
    scene.assert_job_says("2", &["Import/feed", "job 1", "worker-gone has sent no heartbeat for"]);

    sql(&scene.client, "truncate solid_queue_claimed_executions").await;
    scene.assert_verdict(
        "jobs-blocked",
        &["4 jobs wait for the concurrency key Import/feed", "no running job"],
    );
}

#[tokio::test]
async fn solid_queue_shows_class_and_message_of_an_error_first() {
    let scene = scene("solid-queue", "").await;
    let ran = scene.run(&["job", "failures"]);
    assert!(ran.out.contains("Net::SMTPError: no such mailbox"), "{ran:?}");
}

#[tokio::test]
async fn a_retry_of_active_job_in_solid_queue_is_a_failure_although_its_job_finished() {
    let jobs = r#"truncate solid_queue_jobs cascade;
         insert into solid_queue_jobs (queue_name, class_name, active_job_id, arguments, finished_at, created_at, updated_at)
         select 'default', 'MailJob', n, '{"executions":0,"exception_executions":{}}', ago, ago, ago from times;
         with again as (
           insert into solid_queue_jobs (queue_name, class_name, active_job_id, arguments, scheduled_at, created_at, updated_at)
           select 'default', 'MailJob', n, '{"executions":1,"exception_executions":{COUNTS}}', later, ago, ago from times
           returning *
         )
         insert into solid_queue_scheduled_executions (job_id, queue_name, scheduled_at, created_at)
         select id, queue_name, scheduled_at, created_at from again"#;
    let retried = format!("{TIMES} {}", jobs.replace("COUNTS", r#""[Net::OpenTimeout]":1"#));
    scene("solid-queue", &retried).await.assert_verdict("failing", &["Net::OpenTimeout"]);
    // A job may also enqueue itself again, to continue later.
    scene("solid-queue", &format!("{TIMES} {}", jobs.replace("COUNTS", ""))).await.assert_calm();
}

#[tokio::test]
async fn que_shows_the_class_that_active_job_has_wrapped() {
    let wrap = "update que_jobs set args = jsonb_build_array(jsonb_build_object('job_class', job_class)),
                                    job_class = 'ActiveJob::QueueAdapters::QueAdapter::JobWrapper'";
    scene("que", wrap).await.assert_job_says("4", &["default/ReportJob"]);
}

#[tokio::test]
async fn a_que_locker_is_alive_as_long_as_its_session() {
    let register = |pid: &str| {
        format!("insert into que_lockers values ({pid}, 1, '{{}}', 7, 'app-1', '{{default}}', true)")
    };
    let scene = scene("que", &format!("delete from que_jobs where id > 5; {}", register("1"))).await;
    scene.assert_verdict("no-worker", &["no worker is registered"]);
    sql(&scene.client, &register("pg_backend_pid()")).await;
    assert!(!findings(&scene.status()).contains(&"no-worker"));
}

#[tokio::test]
async fn a_standby_does_not_know_which_jobs_que_is_running() {
    let pair = pair(&[]).await;
    let db = database_on(&pair.primary).await;
    let worker = db.connect().await;
    sql(&worker, fixture("que")).await;
    sql(&worker, "select pg_advisory_lock(10)").await;
    pair.caught_up().await;
    let status = |conninfo: &str| {
        let ran = program::run(&["status", "--json", conninfo], &[], "");
        serde_json::from_str::<Value>(&ran.out).unwrap_or_else(|e| panic!("{e}: {ran:?}"))["queues"][0]
            .clone()
    };
    assert_eq!(status(db.conninfo())["running"]["value"], 1);
    let standby = status(&pair.standby.conninfo(&db.name));
    assert!(standby["running"]["value"].is_null(), "{:#}", standby["running"]);
    assert!(!findings(&standby).contains(&"no-worker"), "{:#}", standby["diagnosis"]);
}

#[tokio::test]
async fn a_class_that_always_fails_pages_although_good_job_renews_the_creation_of_its_jobs() {
    let incident = "
        truncate good_jobs;
        create table good_job_executions (active_job_id uuid, created_at timestamp, finished_at timestamp, error text);
        create index on good_job_executions (active_job_id, created_at);
        create view clock as select now() at time zone 'UTC' as utc;
        insert into good_jobs (queue_name, job_class, executions_count, created_at, updated_at, scheduled_at, performed_at, finished_at)
        select 'default', class, 1, at, at, at, at, at
        from clock, generate_series(utc - interval '25 min', utc, '4 s') at, unnest(array['MailJob', 'HookJob']) class
        where class = 'MailJob' or at < utc - interval '8 min';
        insert into good_jobs (active_job_id, queue_name, job_class, executions_count, created_at, updated_at, scheduled_at, error)
        select gen_random_uuid(), 'default', 'HookJob', 5, utc - n * interval '0.5 s', utc - n * interval '0.5 s',
               utc + interval '1 hour', 'IOError: refused'
        from clock, generate_series(1, 140) n;
        insert into good_job_executions
        select active_job_id, at, at, error
        from good_jobs, clock, unnest(array[utc - (utc - created_at) * 6, created_at]) at where error is not null";
    let scene = scene("good-job", incident).await;
    let ran = scene.run(&["check"]);
    assert!(ran.out.starts_with("PGWAKE CRITICAL") && ran.out.contains("HookJob"), "{ran:?}");
}
