//! `pgwake job failures` groups failed jobs by cause, and `pgwake job retry --careful` tries a few of them first.

use crate::program::{Screen, run, state_dir};
use crate::support::Db;
use crate::support::queue::{ask, migrated, run as sql};

/// A queue with jobs that failed for two causes. The errors of the first cause contain varying ids and numbers.
async fn scene() -> Db {
    let db = migrated().await;
    sql(
        &db.connect().await,
        "insert into pgwake.jobs (job_type, status, attempts, finished_at, last_error)
         select (array['mail', 'sms', 'push'])[n % 3 + 1], 'failed', 5, now(),
                format('SMTP 421 try again later, user %s said ''%s''', 400 + n, md5(n::text))
         from generate_series(1, 42) n;
         insert into pgwake.jobs (job_type, status, attempts, finished_at, last_error)
         values ('pdf', 'failed', 5, now() - interval '9 hours', E'HTTP 500 from api\nat line 7');",
    )
    .await;
    db
}

const CAUSE: &str = "SMTP 421 try again later, user * said *";

/// A careful retry of the jobs that failed because of [`CAUSE`].
fn retry(db: &Db) -> Screen {
    let args =
        ["job", "retry", "--careful", "--cause", CAUSE, "--yes", "-d", db.conninfo(), "--profile", "jobs"];
    Screen::start(&args, &[], (120, 36))
}

async fn counts(db: &Db) -> String {
    let counted = "select string_agg(status || ' ' || n, ', ' order by status)
                   from (select status, count(*) as n from pgwake.jobs group by 1) c";
    ask(&db.connect().await, counted).await.unwrap()
}

/// Sets ready jobs to the status `ends`, as a worker would, until the screen shows `part`.
async fn work_until(db: &Db, screen: &Screen, ends: &str, part: &str) {
    let client = db.connect().await;
    let change =
        format!("update pgwake.jobs set status = '{ends}', finished_at = now() where status = 'ready'");
    let end = std::time::Instant::now() + crate::program::LIMIT;
    while !screen.text().contains(part) {
        assert!(std::time::Instant::now() < end, "{part} isn't in\n{}", screen.text());
        sql(&client, &change).await;
    }
}

#[tokio::test]
async fn failed_jobs_are_grouped_without_their_ids_and_numbers() {
    let db = scene().await;
    let stays_recent =
        "update pgwake.jobs set finished_at = now() + interval '1 h' where job_type <> 'pdf'";
    sql(&db.connect().await, stays_recent).await;
    let ran = run(&["job", "failures", db.conninfo(), "--profile", "jobs"], &[], "");
    assert!(ran.out.contains(&format!("{CAUSE}: 42 jobs, 3 types, since ")), "{ran:?}");
    let lines: Vec<&str> = ran.out.lines().collect();
    assert!(ran.out.contains("pgwake job retry --careful --cause TEXT --profile jobs -d "), "{ran:?}");
    assert!(lines[0] == "jobs: 43 failed jobs" && lines[1].ends_with(", still growing"), "{ran:?}");
    assert!(
        lines[2].starts_with("  HTTP 500 from api: 1 job, pdf, since ")
            && lines[2].ends_with("last 9h ago"),
        "{ran:?}"
    );
    sql(
        &db.connect().await,
        "insert into pgwake.jobs (job_type, status, finished_at) select 'x', 'failed', now() from generate_series(1, 1000)",
    )
    .await;
    let ran = run(&["job", "failures", db.conninfo(), "--profile", "jobs", "--json"], &[], "");
    let json: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    assert_eq!((&json[0]["read"], &json[0]["is_sample"]), (&1043.into(), &false.into()), "all of them");
}

#[tokio::test]
async fn a_careful_retry_continues_while_jobs_succeed_and_is_one_audit_entry() {
    let db = scene().await;
    let mut screen = retry(&db);
    work_until(&db, &screen, "done", "jobs: 42 of 42 jobs retried, 42 succeeded").await;
    assert_eq!(screen.end().0, 0);
    assert_eq!(counts(&db).await, "done 42, failed 1");
    let file = std::fs::read_to_string(state_dir().join("releases.log")).unwrap();
    assert_eq!(file.lines().filter(|line| line.contains(&db.name)).count(), 1, "{file}");
}

#[tokio::test]
async fn a_careful_retry_stops_when_the_first_jobs_fail_again() {
    let db = scene().await;
    let mut screen = retry(&db);
    let outcome = "stopped, because jobs failed again: 5 of 42 jobs retried, 5 failed again";
    work_until(&db, &screen, "failed", outcome).await;
    assert_eq!(screen.end().0, 1);
    let tried = "select count(*) from pgwake.jobs where max_attempts = 6";
    assert_eq!(ask(&db.connect().await, tried).await.unwrap(), "5", "the others were left alone");
}

#[tokio::test]
async fn one_failure_among_the_first_jobs_does_not_stop_a_careful_retry() {
    let db = scene().await;
    let screen = retry(&db);
    screen.wait_for("5 of 42 jobs retried, 5 not ended yet");
    sql(
        &db.connect().await,
        "update pgwake.jobs set status = 'failed', finished_at = now()
         where id = (select min(id) from pgwake.jobs where status = 'ready')",
    )
    .await;
    work_until(&db, &screen, "done", "42 of 42 jobs retried, 41 succeeded, 1 failed again").await;
}

#[tokio::test]
async fn an_interrupted_careful_retry_says_what_was_done() {
    let db = scene().await;
    let mut screen = retry(&db);
    screen.wait_for("5 of 42 jobs retried, 5 not ended yet");
    screen.press("\u{3}");
    screen.wait_for("stopped: 5 of 42 jobs retried, 5 not ended yet");
    assert_eq!(screen.end().0, 1);
    assert_eq!(counts(&db).await, "failed 38, ready 5");
}

#[tokio::test]
async fn a_search_that_stops_at_its_limit_doesnt_say_that_nothing_matches() {
    let db = migrated().await;
    sql(
        &db.connect().await,
        "set statement_timeout = 0;
         insert into pgwake.jobs (job_type, status, attempts, finished_at, last_error)
         select 'mail', 'failed', 5, now(), 'timeout' from generate_series(1, 100001)",
    )
    .await;
    let ran =
        run(&["job", "retry", "--error", "SMTP", "--yes", "--queue", "jobs", "-d", db.conninfo()], &[], "");
    assert!(ran.code == 1 && ran.err.contains("the others weren't searched"), "{ran:?}");
}

#[tokio::test]
async fn jobs_deleted_during_a_careful_retry_dont_hide_those_that_fail_again() {
    let db = scene().await;
    let screen = retry(&db);
    screen.wait_for("5 of 42 jobs retried, 5 not ended yet");
    sql(
        &db.connect().await,
        "delete from pgwake.jobs where status = 'failed'
           and id <> (select min(id) from pgwake.jobs where status = 'failed');
         update pgwake.jobs set status = 'done', finished_at = now() where status = 'ready'",
    )
    .await;
    work_until(&db, &screen, "failed", "6 of 42 jobs retried, 5 succeeded, 1 failed again").await;
}

#[tokio::test]
async fn jobs_that_wait_for_a_retry_are_listed_where_the_table_keeps_no_failed_ones() {
    let db = crate::support::database().await;
    sql(
        &db.connect().await,
        "create table scheduled_tasks (task_name text not null, task_instance text not null, task_data bytea,
           execution_time timestamptz not null, picked boolean not null default false, picked_by text, last_success timestamptz,
           last_failure timestamptz, consecutive_failures int, last_heartbeat timestamptz, version bigint not null default 1,
           primary key (task_name, task_instance));
         insert into scheduled_tasks (task_name, task_instance, execution_time, last_failure, consecutive_failures)
         select 'mail', n, now() + interval '1 h', now(), 1 from generate_series(1, 18) n",
    )
    .await;
    let ran = run(&["job", "failures", db.conninfo()], &[], "");
    assert!(ran.out.contains("18 jobs") && ran.out.contains("mail"), "{ran:?}");
}
