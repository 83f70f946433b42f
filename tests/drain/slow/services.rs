//! What `pgwake work` does with a profile that leaves things out, and with a job that another worker has taken over.

use crate::program::{Ran, home, run};
use crate::support::queue::{ask, migrated, run as sql};
use crate::support::{self, Db, database};

const HOOKS: &str = "
create table hooks (id serial primary key, payload jsonb not null default '{}', run_at timestamptz not null default now(),
  status text not null default 'pending', tries int not null default 0, lease_token uuid, locked_until timestamptz);
insert into hooks (tries) values (7)";

const PROFILE: &str = r#"
table = "hooks"
fencing = "token"
states = { ready = "pending", running = "running", done = "done", failed = "failed" }
[columns]
id = "id"
status = "status"
run_at = "run_at"
payload = "payload"
lease_token = "lease_token"
locked_until = "locked_until"
"#;

async fn work(profile: &str, env: &[(&str, &str)], script: &str) -> (Ran, Db) {
    let db = database().await;
    sql(&db.connect().await, HOOKS).await;
    let path = home().join(format!("{}.toml", db.name));
    std::fs::write(&path, profile).unwrap();
    let args = [
        "work",
        "-d",
        db.conninfo(),
        "--profile",
        path.to_str().unwrap(),
        "--until-empty",
        "--",
        "sh",
        "-c",
        script,
    ];
    (run(&args, env, ""), db)
}

async fn status(db: &Db) -> String {
    ask(&db.connect().await, "select status from hooks").await.unwrap()
}

fn warnings_with(ran: &Ran, part: &str) -> usize {
    ran.err.lines().filter(|line| line.contains("warning") && line.contains(part)).count()
}

#[tokio::test]
async fn with_fencing_and_no_stated_limit_a_failed_job_waits_again() {
    for columns in ["", "attempts = \"tries\""] {
        let (ran, db) = work(&format!("{PROFILE}{columns}"), &[], "exit 1").await;
        assert_eq!(
            (status(&db).await.as_str(), warnings_with(&ran, "attempt_limit")),
            ("pending", 1),
            "{ran:?}"
        );
        let (ran, db) = work(&format!("attempt_limit = 1{PROFILE}{columns}"), &[], "exit 1").await;
        assert_eq!(
            (status(&db).await.as_str(), warnings_with(&ran, "attempt_limit")),
            ("failed", 0),
            "{ran:?}"
        );
    }
}

#[tokio::test]
async fn a_command_gets_its_row_without_a_writable_tmpdir() {
    let (ran, db) =
        work(PROFILE, &[("TMPDIR", "/nonexistent")], "grep -q tries \"$PGWAKE_JOB_ROW_FILE\"").await;
    assert_eq!(
        (ran.code, status(&db).await.as_str(), warnings_with(&ran, "TMPDIR")),
        (0, "done", 1),
        "{ran:?}"
    );
}

fn psql() -> String {
    support::server().binaries().program("psql").display().to_string()
}

#[tokio::test]
async fn a_drain_succeeds_if_another_worker_has_taken_over_its_job() {
    let db = migrated().await;
    let tables = "select pgwake.enqueue('t');
        create table named (id int primary key, status text, locked_by text);
        create table timed (id int primary key, status text, locked_at timestamptz);
        create table counted (id int primary key, status text, attempts int not null default 0);
        insert into named values (1, 'new'); insert into timed values (1, 'new'); insert into counted values (1, 'new')";
    sql(&db.connect().await, tables).await;
    let drain = |profile: &str, claim: &str| {
        let worker = ["work", "-d", db.conninfo(), "--profile", profile, "--until-empty", "--"];
        let ran = run(&[&worker[..], &[&psql(), "-Xq", db.conninfo(), "-c", claim]].concat(), &[], "");
        assert!(ran.code == 0 && ran.out.contains("lost 1") && !ran.err.contains("ran here"), "{ran:?}");
    };
    drain(
        "jobs",
        "update pgwake.jobs set locked_until = now() - interval '1 h'; select pgwake.claim('other', '{t}')",
    );
    for (table, column, value) in
        [("named", "locked_by", "'other'"), ("timed", "locked_at", "now()"), ("counted", "attempts", "2")]
    {
        let path = home().join(format!("{}-{table}.toml", db.name));
        let states = "states = { ready = 'new', running = 'busy', done = 'ok', failed = 'bad' }";
        std::fs::write(&path, format!("table = '{table}'\n{states}\ncolumns.{column} = '{column}'"))
            .unwrap();
        drain(path.to_str().unwrap(), &format!("update {table} set {column} = {value}"));
    }
}
