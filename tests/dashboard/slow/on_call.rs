//! Somebody opens the dashboard after an incident began, and hands it over.

use std::fs;

use pgwake::model::Message;

use crate::program::{self, Screen};
use crate::support::Db;
use crate::support::queue::migrated;

/// For 20 minutes, a job each second. They fail since a deployment five minutes ago, in which a worker died.
const INCIDENT: &str = "
insert into pgwake.jobs (job_type, status, created_at, run_at, started_at, finished_at, attempts, last_error, payload)
select 'mail', case when fails then 'failed' else 'done' end, t, t, t, t, 1, case when fails then 'HTTP 503' end,
       '{\"card\": \"4111-payload\"}'
from generate_series(now() - interval '20 min', now(), '1 s') t, lateral (select t > now() - interval '5 min') f(fails);
insert into pgwake.workers (name, ledger, host, pid, version, started_at, seen_at)
values ('box-7', 'jobs', 'box', 7, '0.1.0', now() - interval '1 day', now() - interval '5 min');";

async fn incident() -> Db {
    let db = migrated().await;
    db.connect().await.batch_execute(INCIDENT).await.unwrap();
    db
}

#[tokio::test(flavor = "multi_thread")]
async fn the_past_is_there_at_the_start_and_two_keys_hand_it_over() {
    let db = incident().await;
    let folder = program::home().join(&db.name);
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    let env = [("FOLDER", folder.to_str().unwrap()), ("DB", db.conninfo())];
    let script = r#"cd "$FOLDER" && XDG_STATE_HOME="$FOLDER" exec "$PGWAKE" "$DB""#;
    let mut screen = Screen::shell(script, &env, (200, 42));
    screen.wait("the past and its verdict", |text| {
        text.contains(" before pgwake started ") && text.contains("jobs fail  since ")
    });
    screen.press("7");
    screen.wait("the problem", |text| {
        text.lines().any(|line| line.starts_with('│') && line.contains("jobs fail: "))
    });
    screen.wait_for("worker box-7 went silent");

    screen.press("H");
    screen.wait_for("the report is also in");
    let report = fs::read_to_string(folder.join("pgwake/report.md")).unwrap();
    assert!(report.contains("**jobs fail** in `jobs`, since ") && report.contains("HTTP 503"), "{report}");
    assert!(screen.raw().windows(5).any(|bytes| bytes == b"\x1b]52;"), "the report wasn't copied");

    screen.press("qW");
    screen.wait_for(".jsonl, for pgwake replay");
    let files = fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path());
    let file = files.into_iter().find(|path| path.extension().is_some_and(|it| it == "jsonl")).unwrap();
    let text = fs::read_to_string(&file).unwrap();
    assert!(!text.contains("4111-payload") && !report.contains("4111-payload"));
    let recording = pgwake::recording::read(text.as_bytes()).unwrap();
    assert_eq!(recording.broken, None);
    assert!(recording.events.iter().any(|it| matches!(it.event, Message::LastHour(_))));
    let replay = Screen::start(&["replay", file.to_str().unwrap()], &[], (200, 42));
    replay.wait("the same verdict", |text| {
        text.contains("jobs fail  since ") && text.contains("before pgwake started")
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn actions_of_a_colleague_appear_once_and_so_do_my_own() {
    let db = incident().await;
    let colleague = |args: &[&str]| {
        let ran =
            program::run(&[&["job"], args, &["--queue", "jobs", "-d", db.conninfo()]].concat(), &[], "");
        assert_eq!(ran.code, 0, "{ran:?}");
    };
    colleague(&["retry", "1000", "--yes", "--reason", "before you came"]);
    let mut screen = Screen::start(&[db.conninfo()], &[], (200, 42));
    screen.wait_for("since ");
    screen.press(":1001\r");
    screen.wait_for("Job 1001");
    screen.wait_for("1 of 5");
    screen.press("a");
    screen.wait_for("becomes ready");
    screen.press("\r");
    screen.wait_for("job 1001 retried");

    screen.press("7");
    colleague(&["retry", "1002", "--yes", "--reason", "meanwhile"]);
    colleague(&["pause", "mail", "--yes"]);
    screen.wait_for("mail paused, by ");
    colleague(&["resume", "mail", "--yes"]);
    screen.wait_for("mail resumed");
    let events = screen.wait("both actions", |text| {
        text.contains(": meanwhile")
            && text.contains("job 1000 retried by ")
            && text.contains(": before you came")
    });
    assert!(!events.contains("job 1001 retried by "), "{events}");
}

#[tokio::test(flavor = "multi_thread")]
async fn long_jobs_are_released_from_their_row_and_others_keep_running() {
    let db = migrated().await;
    let client = db.connect().await;
    let running = "
        insert into pgwake.jobs (job_type, status, attempts, locked_by, lease_token, locked_until, started_at)
        select 'export', 'running', 1, worker, gen_random_uuid(), now() + '1 h', now() - held::interval
        from (values ('w-1', '3 h'), ('w-2', '3 h'), ('w-1', '0 s')) v(worker, held)";
    client.batch_execute(running).await.unwrap();
    let mut screen = Screen::start(&[db.conninfo(), "--profile", "jobs"], &[], (80, 24));
    screen.wait_for("▶▲ 2 jobs are stuck");
    screen.press("\r");
    screen.wait_for("release 2 jobs");
    screen.press("r");
    screen.wait_for("Type 2 to confirm");
    screen.press("2\r");
    screen.wait_for("2 jobs released");
    let left =
        client.query_one("select id::int from pgwake.jobs where status = 'running'", &[]).await.unwrap();
    assert_eq!(left.get::<_, i32>(0), 3);
}
