//! Leases whose end is a setting of the application, which the database doesn't hold.

use crate::program::{self, Ran};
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
        let ran = scene.run(&["job", "release", "--expired", "--yes"]);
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
        let ran = scene.run(&["job", "release", "--expired", "--yes"]);
        assert_eq!((ran.code, ran.out.contains("fail it without running")), (0, warns), "{tries}: {ran:?}");
    }
}
