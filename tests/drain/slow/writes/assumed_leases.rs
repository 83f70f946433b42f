//! Leases whose end is a setting of the application, which the database doesn't hold.

use crate::program::{self, Ran, Screen};
use crate::support::library::fixture;
use crate::support::library_scene::Scene;

/// One job that has run for `running_s` seconds, with these fields in its payload.
async fn laravel(running_s: u32, fields: &str) -> Scene {
    let job = format!(
        r#"truncate jobs restart identity;
           insert into jobs (queue, payload, attempts, reserved_at, available_at, created_at)
           select 'default', '{{"displayName":"Export",{fields},"data":{{"timeout":99999}}}}', 1, at, at, at
           from cast(extract(epoch from now()) - {running_s} as int) at"#
    );
    Scene::new(fixture("laravel"), &job).await
}

fn said(ran: &Ran) -> String {
    format!("{}{}", ran.out, ran.err)
}

async fn is_reserved(scene: &Scene) -> bool {
    scene.client.query_one("select reserved_at is not null from jobs", &[]).await.unwrap().get(0)
}

#[tokio::test]
async fn a_jobs_own_timeout_lengthens_its_lease_and_never_shortens_it() {
    for (running_s, timeout, is_kept) in
        [(240, "1800", true), (2000, "1800", false), (20, "5", true), (240, "null", false)]
    {
        let scene = laravel(running_s, &format!(r#""maxTries":3,"timeout":{timeout}"#)).await;
        let ran = scene.run(&["job", "release", "--expired", "--live", "--yes"]);
        assert_eq!(is_reserved(&scene).await, is_kept, "{running_s} s of {timeout}: {ran:?}");
    }
}

#[tokio::test]
async fn the_verdict_the_list_and_a_release_say_what_is_assumed() {
    let scene = laravel(900, r#""maxTries":3,"timeout":null"#).await;
    let commands: [&[&str]; 5] = [
        &["status"],
        &["job", "leases"],
        &["job", "1"],
        &["job", "release", "--expired", "--dry-run"],
        &["job", "release", "--expired", "--yes"],
    ];
    for command in commands {
        let text = said(&scene.run(command));
        let parts = ["assumed", "retry_after", "rescue_after", "[limits.laravel]"];
        assert!(parts.iter().all(|part| text.contains(part)), "{command:?}: {text}");
    }
}

#[tokio::test]
async fn a_time_from_the_configuration_is_not_called_assumed() {
    let scene = laravel(900, r#""maxTries":3,"timeout":null"#).await;
    let file = program::home().join(format!("{}.toml", scene.db.name));
    for (time, expiry) in [("5m", "EXPIRED"), ("2h", "in 1h")] {
        let limits = format!("[limits.laravel]\nrescue_after = \"{time}\"");
        std::fs::write(&file, program::patient_config(&limits)).unwrap();
        for choice in [&[][..], &["--table", "jobs"]] {
            let ran = scene.run(&[&["job", "leases", "--config", file.to_str().unwrap()], choice].concat());
            assert!(ran.out.contains(expiry) && !said(&ran).contains("assumed"), "{choice:?}: {ran:?}");
        }
    }
}

#[tokio::test]
async fn a_release_says_that_a_job_without_tries_of_its_own_may_not_run() {
    for (tries, warns) in [("null", true), ("3", false), ("0", false)] {
        let scene = laravel(900, &format!(r#""maxTries":{tries},"timeout":null"#)).await;
        let ran = scene.run(&["job", "release", "--expired", "--live", "--yes"]);
        assert_eq!((ran.code, ran.out.contains("fail it without running")), (0, warns), "{tries}: {ran:?}");
    }
}

/// Job 1 is past the assumed limit, and job 2 has just started.
async fn old_and_new_lease() -> Scene {
    let scene = laravel(200, r#""maxTries":3,"timeout":null"#).await;
    let new = "insert into jobs (queue, payload, attempts, reserved_at, available_at, created_at)
               select queue, payload, 1, reserved_at + 3600, available_at, created_at from jobs";
    scene.client.batch_execute(new).await.unwrap();
    scene
}

async fn reserved(scene: &Scene) -> Vec<i64> {
    let ids = "select array(select id from jobs where reserved_at is not null order by id)";
    scene.client.query_one(ids, &[]).await.unwrap().get(0)
}

#[tokio::test]
async fn a_command_leaves_a_lease_past_an_assumed_limit_alone_and_prints_both_ways_out() {
    let scene = old_and_new_lease().await;
    let mut refusal = String::new();
    for jobs in [&["1"][..], &["1", "2"], &["--expired"], &["--all"], &["--search", "Export"]] {
        let ran = scene.run(&[&["job", "release", "--yes"], jobs].concat());
        assert!(ran.code == 1 && ran.err.contains("--live") && ran.err.contains("rescue_after"), "{ran:?}");
        assert_eq!(reserved(&scene).await, [1, 2], "{jobs:?}");
        refusal = ran.err;
    }
    let ran = program::run_printed(refusal.split_once("anyway: ").unwrap().1);
    assert_eq!((ran.code, reserved(&scene).await), (0, vec![2]), "{refusal}: {ran:?}");
}

#[tokio::test]
async fn a_limit_from_the_configuration_decides_without_live() {
    let scene = old_and_new_lease().await;
    let file = program::home().join(format!("{}.toml", scene.db.name));
    for (time, left) in [("2h", vec![1, 2]), ("90s", vec![2])] {
        let limits = format!("[limits.laravel]\nrescue_after = \"{time}\"");
        std::fs::write(&file, program::patient_config(&limits)).unwrap();
        let ran = scene.run(&["job", "release", "--expired", "--yes", "--config", file.to_str().unwrap()]);
        assert_eq!((ran.code, reserved(&scene).await), (0, left), "{time}: {ran:?}");
    }
}

#[tokio::test]
async fn the_dashboard_wants_the_id_of_a_lease_past_an_assumed_limit() {
    let scene = old_and_new_lease().await;
    let mut screen = Screen::start(&["-d", scene.db.conninfo()], &[], (120, 36));
    screen.wait_for("laravel");
    screen.press("3");
    screen.wait_for("2 held · 1 expired");
    screen.press("R");
    screen.wait("the question", |text| text.contains("only assumed") && text.contains(" to confirm: "));
    screen.press("\r");
    screen.wait_for("Nothing was done");
    screen.press("1\r");
    screen.wait_for("1 job released");
    assert_eq!(reserved(&scene).await, [2]);
}

#[tokio::test]
async fn only_a_missed_heartbeat_makes_an_assumed_limit_enough() {
    for (library, is_enough) in
        [("awa", true), ("db-scheduler", true), ("river", false), ("oban", false), ("delayed-job", false)]
    {
        let change = match library {
            "awa" => "update awa.jobs_hot set heartbeat_at = heartbeat_at - interval '1 day'",
            "db-scheduler" => {
                "update scheduled_tasks set last_heartbeat = last_heartbeat - interval '1 day'"
            }
            "river" => "update river_job set attempted_at = attempted_at - interval '1 day'",
            "oban" => "update oban_jobs set attempted_at = attempted_at - interval '1 day'",
            _ => "update delayed_jobs set locked_at = locked_at - interval '1 day'",
        };
        let ran = Scene::new(fixture(library), change).await.run(&["job", "release", "--expired", "--yes"]);
        let outcome = (ran.code, ran.out.contains(" released"), ran.err.contains("--expired --live"));
        assert_eq!(outcome, (i32::from(!is_enough), is_enough, !is_enough), "{library}: {ran:?}");
    }
}
