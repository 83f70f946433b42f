//! The live story: two outside workers run short jobs beside a dashboard. Each value equals their log, is marked as a
//! bound or an estimate, or is unknown. The workers rest during each comparison, so the machine's speed doesn't matter.

mod application;
mod dashboard;
mod sums;

use chrono::{TimeDelta, Utc};

use crate::program::{self, Screen, home};
use crate::support::database;
use crate::support::server_errors::NoServerErrors;
use application::{Application, FIRST_JOB, PROFILE, WORKERS};
use dashboard::{compare_holders, compare_reconnects, compare_tiles};

#[tokio::test]
async fn tiles_and_holders_agree_with_the_workers_log() {
    let db = database().await;
    let _errors = NoServerErrors::of(&db);
    let mut application = Application::start(&db).await;
    let profile = home().join(format!("{}-live.toml", db.name));
    std::fs::write(&profile, PROFILE).unwrap();
    let options = ["-d", db.conninfo(), "--profile", profile.to_str().unwrap()];
    let mut screen = Screen::start(&options, &[], (140, 42));
    compare_tiles(&mut screen, &application.log);

    // The other worker has been silent so far, so a session that pgwake follows is this one's.
    let [east, west] = WORKERS;
    compare_reconnects(&mut screen, &application, west).await;
    application.reconnect(west).await;
    compare_reconnects(&mut screen, &application, west).await;

    application.claim(east, Utc::now() - TimeDelta::minutes(3)).await;
    application.claim(west, Utc::now() - TimeDelta::minutes(2)).await;
    compare_tiles(&mut screen, &application.log);
    compare_holders(&mut screen, &application.log);
    let second_run = "2 (the row has 1: it counts failures)";
    screen.press("3");
    screen.wait_for("2 (the row has 1");
    let ran = program::run(&[&["job", &FIRST_JOB.to_string()], &options[..]].concat(), &[], "");
    assert!(ran.out.contains(second_run), "{ran:?}");

    application.finish(east).await;
    application.run_jobs(east, 49).await;
    compare_tiles(&mut screen, &application.log);
    compare_holders(&mut screen, &application.log);

    application.finish(west).await;
    for _ in 0..6 {
        application.run_jobs(east, 1).await;
        application.run_jobs(west, 1).await;
        compare_tiles(&mut screen, &application.log);
    }
    compare_holders(&mut screen, &application.log);
}
