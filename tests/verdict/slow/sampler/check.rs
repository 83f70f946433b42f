//! `pgwake check` as a monitoring system runs it. Whatever happens, it prints one line with a matching exit code.

use crate::program::{Ran, run};
use crate::support::database;
use crate::support::library::database_of;
use crate::support::queue::{migrate_in, migrated, run as sql};

/// Asserts that the only output is one line on stdout, which contains `part` and the state that matches `code`.
fn says(ran: &Ran, code: i32, part: &str) {
    let word = ["OK", "WARNING", "CRITICAL", "UNKNOWN"][usize::try_from(code).unwrap()];
    assert_eq!(ran.code, code, "{ran:?}");
    assert!(ran.out.starts_with(&format!("PGWAKE {word} - ")), "{}", ran.out);
    assert_eq!(ran.out.trim_end().lines().count(), 1, "{}", ran.out);
    assert!(ran.out.contains(part), "{part:?} in {}", ran.out);
    assert!(!ran.out.contains('\u{1b}'), "{}", ran.out);
    assert_eq!(ran.err, "");
}

#[tokio::test]
async fn check_reports_ok_then_late_jobs_then_no_worker() {
    let db = migrated().await;
    let check =
        |more: &[&str]| run(&[&["check", "--profile", "jobs", db.conninfo()], more].concat(), &[], "");
    let calm = check(&[]);
    says(&calm, 0, "jobs: 0 ready | 'jobs ready'=0;;;0; 'jobs oldest_ready_job_age'=U;60;600;0;");
    assert!(calm.out.contains("'jobs queue_usage'=0%;10;30;0;100"), "{}", calm.out);
    assert_eq!(
        calm.out.matches("'jobs ").count(),
        pgwake::diagnosis::figures::FIGURES.len(),
        "{}",
        calm.out
    );

    let client = db.connect().await;
    sql(
        &client,
        "insert into pgwake.jobs (job_type, run_at) values ('t', now() - interval '70 s');
         insert into pgwake.workers (name, ledger, host, pid, version, seen_at)
         values ('w', 'jobs', 'h', 1, '0', now() + interval '1 h'); -- alive through all checks
         insert into pgwake.jobs (job_type, status, locked_by, locked_until, lease_token, attempts)
         values ('t', 'running', 'w', now() + interval '1 h', gen_random_uuid(), 1)",
    )
    .await;
    says(&check(&[]), 1, "jobs: oldest ready job is late, 1 ready, the oldest for ");
    says(&check(&["--critical", "oldest_ready_job_age=65"]), 2, "jobs oldest_ready_job_age ");
    says(&check(&["--warning", "oldest_ready_job_age=600"]), 0, "jobs: 1 ready, oldest ");
    says(&check(&["--warning", "oldest_ready_job_age=@60:600"]), 1, "(@60:600)");
    sql(&client, "update pgwake.workers set seen_at = now() - interval '1 min'").await;
    // A cause only warns, until work has stopped for five minutes.
    sql(&client, "update pgwake.jobs set run_at = now() - interval '70 s' where status = 'ready'").await;
    says(
        &check(&[]),
        1,
        "jobs: no worker alive, w was last seen 1m ago · start the workers · 1 ready, the oldest for ",
    );
    sql(&client, "delete from pgwake.jobs where status = 'running'").await;
    sql(&client, "update pgwake.jobs set run_at = now() - interval '6 min'").await;
    says(&check(&[]), 2, "jobs: no worker alive, w was last seen 1m ago · 1 ready, the oldest for ");
}

#[tokio::test]
async fn check_is_never_ok_when_it_cannot_read_the_queue() {
    let db = migrated().await;
    says(&run(&["check", &format!("{} port=1", db.conninfo())], &[], ""), 3, "cannot connect");
    says(&run(&["check", database().await.conninfo()], &[], ""), 3, "found no job queue");
    let client = db.connect().await;
    sql(&client, "begin; lock table pgwake.jobs in access exclusive mode").await;
    says(&run(&["check", "--profile", "jobs", db.conninfo()], &[], ""), 1, "jobs: table locked, by pid ");
    sql(&client, "rollback").await;
    says(
        &run(&["check", "--profile", "jobs", db.conninfo(), "-t", "1ms"], &[], ""),
        3,
        "no answer within 0.001 s",
    );
}

#[tokio::test]
async fn a_usage_error_is_reported_as_unknown_in_one_line() {
    for (args, part) in [
        (
            ["check", "--warning", "oldest=3"],
            "no figure is called \"oldest\"; there are ready, oldest_ready_job_age, ",
        ),
        (["check", "--critical", "ready=20:10"], "begins above its end"),
        (["check", "--warning", "ready"], "is not NAME=RANGE"),
        (["check", "--nonsense", "x"], "--nonsense"),
    ] {
        says(&run(&args, &[], ""), 3, part);
    }
}

#[tokio::test]
async fn a_type_that_no_worker_claims_is_named() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(
        &client,
        "insert into pgwake.jobs (job_type, run_at) values ('report', now() - interval '22 h');
         insert into pgwake.workers (name, ledger, host, pid, version, types, seen_at)
         values ('w', 'jobs', 'h', 1, '0', '{mail}', now() + interval '1 h')",
    )
    .await;
    let ran = run(&["check", "--profile", "jobs", db.conninfo()], &[], "");
    says(&ran, 2, "one type of job waits, 1 report job waits");
    says(&ran, 2, "waits · no worker claims this type · the oldest for 22h0");
}

#[tokio::test]
async fn a_threshold_may_exceed_the_usual_cap_on_counts() {
    let db = migrated().await;
    let insert = "insert into pgwake.jobs (job_type, status, finished_at)
                  select 't', 'failed', now() from generate_series(1, 10060)";
    sql(&db.connect().await, insert).await;
    let check = |limit: &str| run(&["check", "--profile", "jobs", "-C", limit, db.conninfo()], &[], "");
    // On a slow machine the count may stop early, which makes the result UNKNOWN.
    let ran = check("failed=10050");
    assert!([2, 3].contains(&ran.code), "{ran:?}");
    says(&check("failed=20"), 2, "jobs failed ");
}

#[tokio::test]
async fn a_library_table_that_is_locked_at_startup_is_reported_not_skipped() {
    let db = database_of("river").await;
    migrate_in(&db).await;
    let client = db.connect().await;
    sql(&client, "begin; lock table river_job in access exclusive mode").await;
    says(&run(&["check", db.conninfo()], &[], ""), 1, "river: table locked, by pid ");
}

#[tokio::test]
async fn a_read_only_role_is_not_mistaken_for_a_read_only_server() {
    let db = migrated().await;
    let reader = "create role reader login; alter role reader set default_transaction_read_only = on;
                  grant pg_monitor, pg_read_all_data to reader";
    sql(&db.connect().await, reader).await;
    let conninfo = db.conninfo().replace("user=postgres", "user=reader");
    says(&run(&["check", "--profile", "jobs", &conninfo], &[], ""), 0, "jobs: 0 ready");
}
