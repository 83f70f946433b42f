//! `pgwake job pause` and `resume`: paused jobs aren't claimed and don't raise alerts.

use crate::program::{Screen, run};
use crate::support::queue::{ask, migrated, number, run as sql};

#[tokio::test]
async fn a_paused_type_raises_no_alert_and_is_claimed_after_a_resume() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(
        &client,
        "insert into pgwake.jobs (job_type, run_at) values ('mail', now() - interval '1 h');
         insert into pgwake.workers (name, ledger, host, pid, version, seen_at)
         values ('w', 'jobs', 'h', 1, '0', now() + interval '1 h')",
    )
    .await;
    let pgwake =
        |args: &[&str]| run(&[args, &["-d", db.conninfo(), "--profile", "jobs"]].concat(), &[], "");
    assert_eq!(pgwake(&["check"]).code, 2, "an hour late");

    // Without `--profile`, `pause` finds the queue that has this job type.
    let ran = run(&["job", "pause", "mail", "--yes", "-d", db.conninfo()], &[], "");
    assert_eq!((ran.code, ran.out.as_str()), (0, "jobs: mail paused\n"), "{ran:?}");
    let ran = pgwake(&["check"]);
    assert!(ran.code == 0 && ran.out.contains("0 ready"), "{ran:?}");
    let why = pgwake(&["job", "mail"]).out;
    assert!(why.contains("its type has been paused since 20") && why.contains(", by "), "{why}");
    assert!(why.contains("pgwake job resume"), "{why}");
    assert!(pgwake(&["status"]).out.contains("paused: mail"), "{}", pgwake(&["status"]).out);
    assert!(pgwake(&["job", "pause", "mail", "--yes"]).out.contains("already paused"));
    sql(&client, "select pgwake.enqueue('pdf')").await;
    let claimed = ask(&client, "select string_agg(job_type, ' ') from pgwake.claim('w')").await;
    assert_eq!(claimed.as_deref(), Some("pdf"));

    assert_eq!(pgwake(&["job", "pause", "--all", "--yes"]).code, 0);
    let ran = pgwake(&["job", "resume", "pdf", "--yes"]);
    assert!(ran.code == 1 && ran.err.contains("the whole queue is paused"), "pdf is still paused: {ran:?}");
    assert_eq!(pgwake(&["job", "resume", "--all", "--yes"]).out, "jobs: all jobs resumed\n");
    assert_eq!(number(&client, "select count(*) from pgwake.claim('w')").await, 1);
}

#[tokio::test]
async fn claims_do_not_read_through_a_large_paused_backlog() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(
        &client,
        "insert into pgwake.jobs (job_type, run_at) select 'mail', now() - interval '1 h' from generate_series(1, 30000);
         insert into pgwake.jobs (job_type) values ('pdf');
         analyze pgwake.jobs;
         insert into pgwake.pauses (queue, job_type, paused_by) values ('jobs', 'mail', 'me')",
    )
    .await;
    sql(&client, "begin").await;
    assert_eq!(number(&client, "select count(*) from pgwake.claim('w')").await, 1);
    let read = "select coalesce(seq_tup_read, 0) + coalesce(idx_tup_fetch, 0) from pg_stat_xact_user_tables
                where relid = 'pgwake.jobs'::regclass";
    let rows = number(&client, read).await;
    assert!(rows < 100, "it has read {rows} rows");
}

#[tokio::test]
async fn pause_asks_once_per_queue_and_ctrl_c_cancels_the_rest() {
    let db = migrated().await;
    let mut screen = Screen::start(&["job", "pause", "--all", "-d", db.conninfo()], &[], (120, 20));
    screen.wait_for("jobs: pause all jobs of queue jobs?");
    screen.press("yes\r");
    screen.wait_for("outbox: pause all jobs of queue outbox?");
    screen.press("\u{3}");
    assert_eq!(screen.end().0, 130, "{}", screen.text());
    let paused = "select string_agg(queue, ',') from pgwake.pauses";
    let paused: String = db.connect().await.query_one(paused, &[]).await.unwrap().get(0);
    assert_eq!(paused, "jobs");
}

#[tokio::test]
async fn a_pause_of_a_type_that_no_job_has_says_so_and_names_the_nearest() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(
        &client,
        "insert into pgwake.jobs (job_type, status, finished_at) values ('invoice', 'ready', null), ('report', 'done', now())",
    )
    .await;
    let job = |command: &str| {
        let args = Vec::from_iter(["job"].into_iter().chain(command.split(' ')).chain([
            "--yes",
            "-d",
            db.conninfo(),
        ]));
        run(&args, &[], "")
    };
    let ran = job("pause invioce");
    assert!(ran.code == 2 && ran.err.contains("did you mean invoice?"), "{ran:?}");
    let ran = job("pause invioce --queue jobs");
    assert!(ran.out.contains("no job has the type invioce") && !ran.out.contains("paused"), "{ran:?}");
    assert!(ran.err.contains("did you mean invoice?"), "{ran:?}");

    // A type can be paused before its first job comes.
    assert_eq!(job("pause newsletter --queue jobs").code, 0);
    assert_eq!(
        number(&client, "select count(*) from pgwake.pauses where job_type = 'newsletter'").await,
        1
    );
    assert!(job("resume newsleter --queue jobs").out.contains("did you mean newsletter?"));
    for known in ["invoice", "report"] {
        let ran = job(&format!("pause {known} --queue jobs"));
        assert_eq!((ran.out, ran.err), (format!("jobs: {known} paused\n"), String::new()));
    }
}
