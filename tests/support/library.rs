//! Handwritten fixtures of other queue libraries' tables.

use pgwake::postgres::{Purpose, Session};
use pgwake::queue::{Queue, open_all};

use super::queue::{run, session_for};
use super::{Db, database};

/// The SQL that creates and fills a library's tables.
pub fn fixture(name: &str) -> &'static str {
    match name {
        "river" => include_str!("../libraries/fixtures/river.sql"),
        "good-job" => include_str!("../libraries/fixtures/good-job.sql"),
        "solid-queue" => include_str!("../libraries/fixtures/solid-queue.sql"),
        "que" => include_str!("../libraries/fixtures/que.sql"),
        "oban" => include_str!("../libraries/fixtures/oban.sql"),
        "underway" => include_str!("../libraries/fixtures/underway.sql"),
        "pgmq" => include_str!("../libraries/fixtures/pgmq.sql"),
        "chancy" => include_str!("../libraries/fixtures/chancy.sql"),
        "awa" => include_str!("../libraries/fixtures/awa.sql"),
        "apalis" => include_str!("../libraries/fixtures/apalis.sql"),
        "absurd" => include_str!("../libraries/fixtures/absurd.sql"),
        "laravel" => include_str!("../libraries/fixtures/laravel.sql"),
        "symfony-messenger" => include_str!("../libraries/fixtures/symfony-messenger.sql"),
        "delayed-job" => include_str!("../libraries/fixtures/delayed-job.sql"),
        "hangfire" => include_str!("../libraries/fixtures/hangfire.sql"),
        "db-scheduler" => include_str!("../libraries/fixtures/db-scheduler.sql"),
        "jobrunr" => include_str!("../libraries/fixtures/jobrunr.sql"),
        "quartz" => include_str!("../libraries/fixtures/quartz.sql"),
        "spring-modulith" => include_str!("../libraries/fixtures/spring-modulith.sql"),
        "cap" => include_str!("../libraries/fixtures/cap.sql"),
        "bullmq" => include_str!("../libraries/fixtures/bullmq.sql"),
        "django-tasks" => include_str!("../libraries/fixtures/django-tasks.sql"),
        "dbos" => include_str!("../libraries/fixtures/dbos.sql"),
        other => panic!("no fixture {other}"),
    }
}

/// A fresh database with the fixture of a library.
pub async fn database_of(name: &str) -> Db {
    let db = database().await;
    let client = db.connect().await;
    run(&client, fixture(name)).await;
    run(&client, "analyze").await;
    db
}

/// Opens a session like the sampler's.
pub async fn monitor(db: &Db) -> Session {
    session_for(db, Purpose::Stats).await
}

/// Finds the queues without naming a profile. Checks that `name` is the only one, and returns it.
pub async fn the_one(session: &Session, name: &str) -> Queue {
    let mut found = open_all(session, &[]).await.unwrap_or_else(|e| panic!("{name}: {e}"));
    let names: Vec<&str> = found.iter().map(Queue::name).collect();
    assert_eq!(names, [name]);
    found.remove(0)
}

/// A cell of the manual's table of libraries. `None` for a profile without a row, such as that of an older release.
pub fn in_manual(profile: &str, column: &str) -> Option<String> {
    let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/reference/libraries.md"))
        .unwrap();
    let cells = |with: &str| Some(page.lines().find(|line| line.contains(with))?.split('|').map(str::trim));
    let place = cells("| library |").unwrap().position(|title| title == column).unwrap();
    cells(&format!("| `{profile}` |"))?.nth(place).map(str::to_owned)
}
