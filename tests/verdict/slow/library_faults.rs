//! Rows that a library leaves behind, and that look like something else.

use serde_json::Value;

use crate::support::library::fixture;
use crate::support::library_scene::Scene;
use crate::support::queue::run as sql;

const GRAPHILE: &str = include_str!("../../suite/schemas/graphile-worker.sql");
const PROCRASTINATE: &str = concat!(
    include_str!("../../suite/schemas/procrastinate-2.sql"),
    include_str!("../../suite/schemas/procrastinate-3.0.sql"),
    include_str!("../../suite/schemas/procrastinate.sql")
);
const NO_HANGFIRE_JOBS: &str = "truncate hangfire.job, hangfire.state, hangfire.jobqueue, hangfire.set;
    delete from hangfire.server; insert into hangfire.server values ('new:1:c', '{}', now() + interval '1 h');";

fn has_finding(status: &Value, name: &str) -> bool {
    let mut alerts = status["alerts"].as_array().unwrap().iter();
    alerts.any(|alert| alert["name"] == name && (alert["state"] == "firing" || alert["state"] == "pending"))
}

#[tokio::test]
async fn a_recurring_job_of_hangfire_that_an_error_has_switched_off_is_missing() {
    let last_runs = [
        "(extract(epoch from now() - interval '60 h') * 1000)::bigint::text",
        r#"to_char(now(), 'YYYY-MM-DD"T"HH24:MI:SS.0000000"Z"')"#,
    ];
    for last_run in last_runs {
        let switched_off = format!(
            "{NO_HANGFIRE_JOBS}
             insert into hangfire.set (key, value, score) values ('recurring-jobs', 'purge', -1);
             insert into hangfire.hash (key, field, value)
             select 'recurring-job:purge', * from (values ('Cron', '0 * * * *'), ('LastExecution', {last_run}),
               ('NextExecution', ''), ('Error', 'JobLoadException')) fields"
        );
        let scene = Scene::new(fixture("hangfire"), &switched_off).await;
        scene.assert_verdict("no-success", &["an error has switched purge off"]);
        assert_eq!(scene.status()["recurring"][0]["result"], "failed");
        sql(&scene.client, "update hangfire.hash set value = '' where field = 'Error'").await;
        scene.assert_calm();
    }
}

#[tokio::test]
async fn a_run_that_a_hangfire_server_hands_back_is_not_lost() {
    for (gap, is_lost) in [("25 s", false), ("1803 s", true)] {
        let three_runs = format!(
            r#"{NO_HANGFIRE_JOBS}
            insert into hangfire.job values (1, 3, 'Processing', '{{"t": "Reports", "m": "Build"}}', '[]', now() - interval '2 h');
            insert into hangfire.state (id, jobid, name, createdat, data)
            select n, 1, 'Processing', now() - (3 - n) * interval '{gap}', jsonb_build_object('ServerId', server)
            from unnest(array['old:1:a', 'old:1:b', 'new:1:c']) with ordinality runs(server, n);
            insert into hangfire.jobqueue (jobid, queue, fetchedat) values (1, 'default', now())"#
        );
        let status = Scene::new(fixture("hangfire"), &three_runs).await.status();
        assert_eq!(has_finding(&status, "job-repeats"), is_lost, "{:#}", status["diagnosis"]);
    }
}

#[tokio::test]
async fn an_error_that_is_cut_out_of_json_is_decoded() {
    // The zero, the lone surrogate and the broken escape would each fail a cast.
    let escaped = r#"no \u0027vat\u0027 in \u5e93\u5b58 \ud83d\ude00 C:\\new \"x\" \u0000 \ud83d \q"#;
    let expected = r#"no 'vat' in 库存 😀 C:\new "x""#;
    let twice = escaped.replace('\\', r"\\").replace('"', r#"\""#);
    let uuid = "00000000-0000-4000-8000-000000000006";
    let cases = [
        ("cap", "5", r#"update cap.published set "Content" = '{"cap-exception":"Oops--\u003ETEXT"}'"#),
        (
            "cap-received",
            "5",
            r#"update cap.received set "Content" = '{"cap-exception":"Oops--\u003ETEXT"}'"#,
        ),
        (
            "hangfire",
            "9",
            r#"alter table hangfire.state alter data type text;
               update hangfire.state set data = '{"ExceptionMessage": "TEXT"}' where name = 'Failed'"#,
        ),
        (
            "jobrunr",
            uuid,
            r#"update jobrunr_jobs set jobasjson = '{"exceptionType":"Oops","exceptionMessage":"TEXT"}'"#,
        ),
        ("solid-queue", "12", r#"update solid_queue_failed_executions set error = '{"message":"TEXT"}'"#),
        (
            "dbos",
            "failed",
            r#"insert into dbos.workflow_status (workflow_uuid, status, created_at, error)
               values ('failed', 'ERROR', 1, '{"message":"TEXT"}')"#,
        ),
        (
            "symfony-messenger",
            "1",
            r#"update messenger_messages set body = '{}',
               headers = '{"type":"A","S":"[{\"exceptionClass\":\"Oops\",\"exceptionMessage\":\"TWICE\",\"more\":0}]"}'"#,
        ),
    ];
    for (profile, id, change) in cases {
        let change = change.replace("TEXT", escaped).replace("TWICE", &twice);
        let scene = Scene::new(fixture(profile.trim_end_matches("-received")), &change).await;
        let ran = scene.run(&["job", id, "--profile", profile]);
        assert!(ran.out.contains(expected), "{profile}: {ran:?}");
    }
}

#[tokio::test]
async fn jobs_behind_the_lock_of_a_waiting_retry_are_blocked_and_run_now_frees_them() {
    let behind_retry = "select add_ready(4, 'mail', '12 min');
        update procrastinate_jobs set lock = 'acme';
        update procrastinate_jobs set scheduled_at = now() + interval '48 min', attempts = 1 where id = 1;
        insert into procrastinate_workers values (1, now() + interval '1 h')";
    let scene = Scene::new(PROCRASTINATE, behind_retry).await;
    let why = "the lock acme, which job 1 gets first · that job is due in 4";
    scene.assert_verdict("jobs-blocked", &["3 jobs wait for", why]);
    scene.assert_job_says("2", &["the lock acme", "job 1 gets first"]);
    let ran = scene.run(&["job", "run-now", "1", "--yes"]);
    assert_eq!(ran.code, 0, "{ran:?}");
    assert!(!has_finding(&scene.status(), "jobs-blocked"), "they only wait for a worker");
    scene.assert_job_says("2", &["job 1 gets first"]);
}

#[tokio::test]
async fn an_overdue_holder_is_judged_by_its_own_age() {
    // The job behind it has a key, and is added again and again.
    let held = "select add_running(1, 'mail'), add_ready(1, 'mail', '0 s');
        insert into graphile_worker._private_job_queues (queue_name, locked_at, locked_by)
        values ('serial', now() - interval '11 min', 'w1');
        update graphile_worker._private_jobs set job_queue_id = 1;
        update graphile_worker._private_jobs set locked_at = now() - interval '11 min' where id = 1";
    let scene = Scene::new(GRAPHILE, held).await;
    let client = scene.db.connect().await;
    let adds = tokio::spawn(async move {
        loop {
            sql(&client, "update graphile_worker._private_jobs set run_at = now() where id = 2").await;
            tokio::time::sleep(std::time::Duration::from_millis(200)).await;
        }
    });
    let status = tokio::task::spawn_blocking(move || scene.status()).await.unwrap();
    adds.abort();
    assert!(has_finding(&status, "jobs-blocked"), "{:#}", status["diagnosis"]);
}

#[tokio::test]
async fn a_graphile_job_that_ends_without_a_back_off_has_just_ended() {
    let scene = Scene::new(GRAPHILE, "select add_ready(2, 'mail', '1 min'), add_running(1, 'mail')").await;
    sql(
        &scene.client,
        "update graphile_worker._private_jobs set attempts = max_attempts, last_error = 'by hand', updated_at = now() where id = 2;
         update graphile_worker._private_jobs set attempts = max_attempts, updated_at = now() - interval '5 h' where id = 3",
    )
    .await;
    for action in [&["job", "give-up", "1", "--yes"][..], &["job", "release", "3", "--live", "--yes"]] {
        let ran = scene.run(action);
        assert_eq!(ran.code, 0, "{ran:?}");
    }
    let ran = scene.run(&["job", "--list", "--state", "failed", "--since", "1h", "--ids"]);
    let mut ids = Vec::from_iter(ran.out.lines());
    ids.sort_unstable();
    assert_eq!(ids, ["1", "2", "3"], "{ran:?}");
}
