//! Services that ran with earlier commits run unchanged. At most, a warning names a safer setting.

use pgwake::demo::{Options, Server};

use super::stored::migrated;
use crate::certs::{Authority, Files, Wanted};
use crate::program::{Ran, home, run};
use crate::support::queue::{ask, run as sql};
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

#[test]
fn an_applications_ssl_switch_checks_the_certificate_only_if_there_is_a_root() {
    let shown = Authority::new("ca").issue(&Wanted { common_name: "db", ..Wanted::default() });
    let files = vec![
        ("server.crt".to_owned(), shown.cert.into_bytes()),
        ("server.key".to_owned(), shown.key.into_bytes()),
    ];
    let settings = vec![("ssl".to_owned(), "on".to_owned())];
    let server =
        Server::start(Options { password: Some("pw".to_owned()), settings, files, ..support::in_memory() })
            .unwrap();
    let roots = Files::new();
    let other = roots.write("other.crt", &Authority::new("other").pem());
    let at = format!("postgres:pw@127.0.0.1:{}/postgres", server.port());
    for string in [
        format!("ecto://{at}?ssl=true"),
        format!("postgres://{at}?ssl=1"),
        format!("ecto://{at}?ssl=true&sslmode=require"),
    ] {
        let ran = run(&["migrate", &string], &[], "");
        assert_eq!((ran.code, warnings_with(&ran, "sslrootcert")), (0, 1), "{ran:?}");
        let checked = run(&["migrate", &string], &[("PGSSLROOTCERT", &other)], "");
        assert!(checked.code != 0 && checked.err.contains("certificate was refused"), "{checked:?}");
    }
}

fn psql() -> String {
    support::server().binaries().program("psql").display().to_string()
}

#[tokio::test]
async fn a_refused_result_does_not_end_the_worker_of_pgwakes_own_queue() {
    let db = migrated().await;
    let client = db.connect().await;
    let setup = "alter table pgwake.jobs add check (id <> 1 or status <> 'done' or attempts > 1);
                 select pgwake.enqueue('t') from generate_series(1, 3)";
    sql(&client, setup).await;
    let options =
        ["--queue", "jobs", "--until-empty", "--concurrency", "1", "--batch", "1", "--lease", "6s"];
    let ran = run(&[&["work", "-d", db.conninfo()], &options[..], &["--", "true"]].concat(), &[], "");
    let done = ask(&client, "select count(*) from pgwake.jobs where id > 1 and status = 'done'").await;
    assert_eq!((done.unwrap().as_str(), ran.err.matches("result of job 1").count()), ("2", 1), "{ran:?}");
    assert!(ran.code == 3 && ran.out.contains("not recorded 1"), "{ran:?}");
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

#[tokio::test]
async fn profile_check_accepts_braces_wherever_the_server_does() {
    let db = database().await;
    sql(&db.connect().await, r#"create table notes (id int primary key, body text, "{tag}" text)"#).await;
    let check = |condition: &str| {
        let path = home().join(format!("{}.toml", db.name));
        let profile = format!(
            "table = 'notes'\nlimits = ['skips {{draft}}']\nsql.word = '{{draft}}'\nstates.ready = \'\'\'({condition})\'\'\'"
        );
        std::fs::write(&path, profile).unwrap();
        run(&["profile", "check", "-d", db.conninfo(), path.to_str().unwrap()], &[], "")
    };
    let valid = check(
        r#"t.body not like '%{draft}%' and t."{tag}" not in ($${a}$$, E'\' {b}', '\', ' {word}') /* {c} */"#,
    );
    assert_eq!(valid.code, 0, "{valid:?}");
    let undefined = check("t.body <> '' and {is_draft}");
    assert!(undefined.code == 1 && undefined.out.contains("{is_draft} isn't defined"), "{undefined:?}");
}
