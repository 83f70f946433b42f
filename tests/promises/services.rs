//! Services that ran with 202ce220 run unchanged, with one warning that names the safer setting.

use pgwake::demo::{Options, Server};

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
