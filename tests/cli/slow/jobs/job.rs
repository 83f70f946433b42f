//! `pgwake job`: one cause for each kind of job that doesn't run, and its history.

use crate::program::run;
use crate::support::queue::{migrated, number, run as sql};
use crate::support::{DEADLINE, backend_pid, wait_until};

#[tokio::test]
async fn each_job_that_does_not_run_has_its_reason() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(
        &client,
        "insert into pgwake.jobs (job_type, run_at) values ('later', now() + interval '1 h');
         insert into pgwake.jobs (job_type, status, finished_at, last_error, attempts)
         values ('broken', 'failed', now(), 'no such user', 5);
         insert into pgwake.jobs (job_type) values ('mail');",
    )
    .await;
    let why = |what: &str| run(&["job", what, "-d", db.conninfo(), "--profile", "jobs"], &[], "");
    for (what, part) in [
        ("1", "it's due in 59m"),
        ("2", "it has failed: no such user\n  try: pgwake job retry 2 --profile jobs -d "),
        ("mail", "no worker alive: "),
    ] {
        let ran = why(what);
        assert!(ran.code == 0 && ran.out.contains(part), "{part}: {ran:?}");
    }
    let other = "insert into pgwake.workers (name, ledger, host, pid, version, types, seen_at)
                 values ('w', 'jobs', 'h', 1, '0', '{pdf}', now() + interval '1 h')";
    sql(&client, other).await;
    assert!(why("3").out.contains("no worker claims jobs of type mail"), "{:?}", why("3"));
    let ran = why("nothing");
    assert_eq!((ran.code, ran.out.as_str()), (1, ""));
    assert!(ran.err.contains("no job has the id or the type nothing"), "{}", ran.err);
    let shown = run(&["job", "1", "-d", db.conninfo(), "--payload"], &[], "");
    assert!(shown.out.contains("attempts  0 of 5") && shown.out.contains("payload\n    {}"), "{shown:?}");
    let json = run(&["job", "2", "-d", db.conninfo(), "--json"], &[], "");
    let json: serde_json::Value = serde_json::from_str(&json.out).unwrap();
    assert_eq!(json[0]["cause"], "failed");
    assert_eq!((&json[0]["attempts"], &json[0]["error"]), (&5.into(), &"no such user".into()));
    assert!(json[0]["fix"].as_str().unwrap().starts_with("pgwake job retry 2 "), "{json}");
}

#[tokio::test]
async fn a_suggested_command_acts_on_the_same_database_and_has_no_password() {
    let db = migrated().await;
    sql(
        &db.connect().await,
        "insert into pgwake.jobs (job_type, status, finished_at) values ('t', 'failed', now())",
    )
    .await;
    let given = format!("{} password='se cret'", db.conninfo());
    let ran = run(&["job", "1", "-d", &given], &[], "");
    assert!(ran.code == 0 && !ran.out.contains("cret"), "{ran:?}");
    let fix = ran.out.split_once("try: pgwake ").unwrap().1.trim();
    // Split the command into arguments as a shell would.
    let split =
        std::process::Command::new("sh").args(["-c", &format!("printf '%s\\n' {fix}")]).output().unwrap();
    let args = String::from_utf8(split.stdout).unwrap();
    let args: Vec<&str> = args.lines().chain(["--yes"]).collect();
    let ran = run(&args, &[], "");
    assert_eq!(ran.code, 0, "{args:?}: {ran:?}");
    assert_eq!(
        number(&db.connect().await, "select count(*) from pgwake.jobs where status = 'ready'").await,
        1
    );
}

#[tokio::test]
async fn a_rare_type_is_found_in_a_backlog_with_its_position_and_its_lock() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(
        &client,
        "insert into pgwake.jobs (job_type, run_at) select 'mail', now() - interval '1 h' from generate_series(1, 20000);
         insert into pgwake.jobs (job_type) values ('rare');
         insert into pgwake.workers (name, ledger, host, pid, version, seen_at)
         values ('w', 'jobs', 'h', 1, '0', now() + interval '1 h');
         insert into pgwake.jobs (job_type, status, attempts, locked_by, locked_until, lease_token)
         values ('mail', 'running', 1, 'w', now() + interval '1 h', gen_random_uuid())",
    )
    .await;
    let why = || run(&["job", "rare", "--profile", "jobs", "-d", db.conninfo()], &[], "").out;
    let next = run(&["job", "1", "--profile", "jobs", "-d", db.conninfo()], &[], "").out;
    assert!(next.contains("no ready job was due earlier, but no worker has taken it for 1h00m"), "{next}");
    let text = why();
    assert!(
        text.contains("job 20001 of type rare") && text.contains("more than 10,000 jobs ready before it"),
        "{text}"
    );
    sql(&client, "delete from pgwake.jobs where id > 30 and id < 20001").await;
    assert!(why().contains("30 jobs ready before it"), "{}", why());
    sql(&client, "begin; select from pgwake.jobs where job_type = 'rare' for update").await;
    let pid = backend_pid(&client).await;
    // A lock counts when it has lasted for two seconds.
    let locked = format!("its row is locked by pid {pid}");
    wait_until("the lock is named", DEADLINE, async || why().contains(&locked).then_some(())).await;
}

#[tokio::test]
async fn a_locked_table_is_reported_with_its_blocker() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(&client, "insert into pgwake.jobs (job_type) values ('t'); begin; lock table pgwake.jobs in access exclusive mode").await;
    let ran = run(&["job", "1", "--profile", "jobs", "-d", db.conninfo()], &[], "");
    assert!(ran.code == 1 && ran.err.contains("table locked: by pid "), "{ran:?}");
}
