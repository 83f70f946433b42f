//! Previews whose content comes from the server and the watch together.

use tokio_postgres::Client;

use crate::program::Screen;
use crate::support::queue::{migrated, number, run};
use crate::support::{DEADLINE, Db, wait_until};

async fn open(sql: &str) -> (Db, Client, Screen) {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, sql).await;
    let screen = Screen::start(&[db.conninfo(), "--queue", "jobs"], &[], (140, 42));
    (db, client, screen)
}

async fn until(client: &Client, jobs: i64, condition: &str) {
    let sql = format!("select count(*) from pgwake.jobs where {condition}");
    wait_until(condition, DEADLINE, async || (number(client, &sql).await == jobs).then_some(())).await;
}

/// The worker `gone` holds a lease that lasts for an hour, and its last heartbeat is five minutes old. Returns the dialog of `r`.
async fn release_of_worker_with(backend: &str, title: &str) -> (Db, Client, Screen, String) {
    let (db, client, mut screen) = open(&format!(
        "select pgwake.enqueue('mail');
         select from pgwake.claim('gone', lease => '1 h');
         update pgwake.jobs set started_at = now() - interval '6 min';
         delete from pgwake.workers;
         insert into pgwake.workers (name, ledger, host, pid, version, started_at, seen_at, backend)
         values ('gone', 'jobs', 'box', 7, '0.1.0', now() - interval '1 day', now() - interval '5 min', {backend})"
    ))
    .await;
    screen.wait_for(title);
    screen.press("r");
    let text = screen.wait("the preview", |text| text.contains("Ctrl-Y copy"));
    (db, client, screen, text)
}

#[tokio::test(flavor = "multi_thread")]
async fn enter_releases_the_unexpired_lease_of_a_dead_worker_without_a_warning() {
    let (_db, client, mut screen, text) =
        release_of_worker_with("2147483647", "a dead worker holds jobs").await;
    assert!(text.contains("Enter confirm") && !text.contains("twice"), "{text}");
    assert!(text.contains("Its worker is gone: gone is dead."), "{text}");
    screen.press("\r");
    until(&client, 1, "status = 'ready'").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn missed_heartbeats_leave_the_warning_and_the_typed_confirmation_of_a_release() {
    let (_db, _client, _screen, text) = release_of_worker_with("null", "a silent worker holds jobs").await;
    assert!(text.contains("it runs twice") && text.contains("Type 1 to confirm"), "{text}");
    assert!(text.contains("Its worker may be gone: gone has sent no heartbeat for 5m"), "{text}");
    assert!(!text.contains("dead"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_release_says_why_warns_once_and_keeps_the_rest_behind_tab() {
    let db = crate::support::database().await;
    run(&db.connect().await, include_str!("../../libraries/fixtures/river.sql")).await;
    let mut screen = Screen::start(&[db.conninfo()], &[], (80, 24));
    screen.wait_for("gone_host_10");
    screen.press("R");
    let text = screen.wait_for("Their leases have expired");
    assert!(text.contains(&format!("╭ Release 2 expired leases · river in {} ", db.name)), "{text}");
    assert_eq!(text.matches("runs twice").count(), 1, "{text}");
    let hidden = ["pgwake job release", "such as", "pgwake_found"];
    assert!(hidden.iter().all(|part| !text.contains(part)), "{text}");
    screen.press("\t");
    screen.wait("the rest", |text| hidden[..2].iter().all(|part| text.contains(part)));
    screen.press("\u{1b}[6~");
    screen.wait_for(hidden[2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn x_on_a_flood_offers_its_burst() {
    let (_db, client, mut screen) = open(
        "insert into pgwake.jobs (job_type, created_at)
         select 'letter', now() - case when n <= 1200 then interval '10 min' else (n - 1200) * interval '20 s' end
         from generate_series(1, 1215) n",
    )
    .await;
    screen.wait_for("Oldest ready");
    screen.press("2");
    screen.wait("the type", |text| text.contains("letter") && text.contains("x give up"));
    screen.press("x");
    screen.wait_for("b takes only the 1,200 jobs of the burst");
    screen.press("b");
    screen.wait_for("1,200 waiting jobs of type letter, added at");
    screen.press("1200\r");
    until(&client, 15, "status = 'ready'").await;
    screen.wait_for("pgwake job undo");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retry_that_waits_for_its_jobs_holds_up_no_other_action() {
    let (_db, client, mut screen) = open(
        "insert into pgwake.jobs (job_type, status, attempts, finished_at, last_error)
         select 'mail', 'failed', 5, now() - interval '1 h', 'no such user' from generate_series(1, 8)",
    )
    .await;
    screen.wait_for("no such user");
    screen.press("f");
    screen.wait_for("a retry");
    screen.press("a");
    screen.wait_for("Enter confirm");
    screen.press("\r");
    screen.wait_for("5 not ended yet");
    screen.press("n");
    screen.wait_for("Enter confirm");
    screen.press("\r");
    screen.wait_for("wake-up sent");
    run(&client, "update pgwake.jobs set status = 'done', finished_at = now() where status = 'ready'")
        .await;
    until(&client, 3, "status = 'ready'").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_problem_counts_and_releases_all_expired_leases_although_few_are_listed() {
    let (_db, client, mut screen) = open(
        "insert into pgwake.jobs (job_type, status, attempts, locked_by, locked_until, lease_token)
         select 'mail', 'running', 1, 'box-' || n % 2, now() - interval '10 min', gen_random_uuid() from generate_series(1, 400) n",
    )
    .await;
    screen.wait_for("r release");
    // The first sample lists every lease.
    run(&client, "insert into pgwake.jobs (job_type) select 'other' from generate_series(1, 77)").await;
    screen.wait_for("77 ready");
    run(&client, "delete from pgwake.jobs where job_type = 'other'").await;
    screen.wait("all of them", |text| !text.contains("77 ready") && text.contains("400 stuck"));
    screen.press("r");
    screen.wait_for("Enter confirm");
    screen.press("\r");
    until(&client, 400, "status = 'ready'").await;
}
