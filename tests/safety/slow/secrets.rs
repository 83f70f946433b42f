//! A secret in a job's error reaches no output.

use std::fs::read_to_string;

use crate::exporter::Exporter;
use crate::program::{Screen, run, state_dir};
use crate::support::queue::{ask, migrated, run as sql};
use crate::support::{DEADLINE, wait_until};

/// Part of every secret.
const SECRET: &str = "sesame";
const ERROR: &str = r#"Refused: {"password":"sesame1"} Bearer sesame2 at /v1?api_key=sesame3 amqp://app:sesame4@mq/ sk_live_sesame5key for good"#;
const WEBHOOK: &str = "https://hooks.example/B2/sesame6sesame6sesame6";

#[tokio::test(flavor = "multi_thread")]
async fn no_output_has_the_secrets_of_a_stored_error() {
    let db = migrated().await;
    let (client, at) = (db.connect().await, db.conninfo());
    let error = ERROR.replace(" for good", &format!(" {WEBHOOK} for good"));
    let jobs = format!(
        "insert into pgwake.jobs (job_type, status, attempts, last_error, started_at, finished_at)
         select 'sync', 'failed', 5, '{error}', now(), now() from generate_series(1, 40);
         insert into pgwake.jobs (job_type, attempts, last_error, run_at) values ('sync', 1, '{error}', now() + '1 h')"
    );
    sql(&client, &jobs).await;
    let folder = tempfile::tempdir().unwrap();
    let recording = folder.path().join("recording").display().to_string();
    let mut screen = Screen::start(&[at, "--queue", "jobs", "--record", &recording], &[], (160, 40));
    let exporter = Exporter::start(at, &[]);

    let mut outputs = Vec::new();
    for command in [
        "check",
        "status",
        "status --json",
        "status --markdown",
        "job 1",
        "job 1 --json",
        "job --list --state failed",
        "job --list --json",
        "job --find sesame",
        "job failures",
        "job failures --json",
    ] {
        let args: Vec<&str> = command.split(' ').chain(["-d", at, "--queue", "jobs"]).collect();
        let ran = run(&args, &[("PGWAKE_LOG", "trace")], "");
        // What follows the secrets stays, and a search goes by the stored text.
        let is_cut = command.contains("--list") || command.contains("--find");
        assert!(ran.out.contains(if is_cut { "Refused" } else { "for good" }), "{command}: {ran:?}");
        outputs.push(ran.out + &ran.err);
    }
    for json in [&[][..], &["--json"]] {
        let ran = run(&[&["job", "1", "--payload", "-d", at, "--queue", "jobs"], json].concat(), &[], "");
        assert!(ran.out.contains(WEBHOOK) && ran.out.contains("sesame2"), "{ran:?}");
    }
    screen.wait_for("Refused");
    screen.press("f");
    wait_until("the recording", DEADLINE, async || {
        read_to_string(&recording).ok().filter(|r| r.contains("Refused"))
    })
    .await;
    screen.press("q");
    screen.end();
    outputs.push(String::from_utf8_lossy(&screen.raw()).into_owned());
    outputs.push(exporter.until("the failures", |page| page.contains("failing")).await);
    outputs.push(read_to_string(&recording).unwrap());

    let given_up = run(&["job", "give-up", "41", "-d", at, "--queue", "jobs", "--yes"], &[], "");
    let undone = crate::program::undo(&given_up.err);
    assert_eq!(ask(&client, "select last_error from pgwake.jobs where id = 41").await.unwrap(), error);
    outputs.push(format!("{given_up:?} {undone:?}"));
    outputs
        .extend(["pgwake.log", "releases.log"].map(|name| read_to_string(state_dir().join(name)).unwrap()));
    for output in outputs {
        for number in 1..=6 {
            assert!(!output.contains(&format!("{SECRET}{number}")), "{output}");
        }
    }
}

#[tokio::test]
async fn the_worker_neither_stores_nor_logs_the_secrets_of_its_command() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(&client, "insert into pgwake.jobs (job_type, max_attempts) values ('sync', 1)").await;
    // The first token is longer than what's stored, so its name isn't in that part.
    let error = format!("token={} {ERROR}", SECRET.repeat(400));
    let work = ["work", "-d", db.conninfo(), "--queue", "jobs", "--until-empty"];
    let command = ["--", "sh", "-c", "printenv ERROR >&2; false"];
    let ran = run(&[&work[..], &command].concat(), &[("ERROR", &error)], "");
    let stored = ask(&client, "select last_error from pgwake.jobs").await.unwrap();
    for text in [stored, ran.out + &ran.err] {
        assert!(text.contains("for good") && !text.contains(SECRET), "{text}");
    }
}

#[tokio::test]
async fn the_worker_stores_no_password_of_the_database_but_keeps_what_only_looks_like_a_key() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(&client, "insert into pgwake.jobs (job_type, max_attempts) values ('sync', 1)").await;
    let work = ["work", "-d", db.conninfo(), "--queue", "jobs", "--until-empty", "--", "bash", "-c"];
    let script = format!(
        r#"echo Missing secret: MAILGUN_KEY {WEBHOOK} >&2; set -x; pw=$PGPASSWORD; false -p "$pw""#
    );
    let ran = run(&[&work[..], &[&script]].concat(), &[("PGPASSWORD", "tulip's tülip")], "");
    let stored = ask(&client, "select last_error from pgwake.jobs").await.unwrap();
    assert!(
        stored.contains(&format!("MAILGUN_KEY {WEBHOOK}")) && stored.contains("+ false -p"),
        "{stored}"
    );
    assert!(!stored.contains("lip"), "{stored}");
    let log = ran.out + &ran.err;
    assert!(log.contains("MAILGUN_KEY") && !log.contains("lip") && !log.contains(SECRET), "{log}");
}

#[test]
fn the_printed_configuration_hides_a_token_of_the_command() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("config.toml");
    let command = r#"["curl", "-H", "Authorization: Bearer sesame", "--token", "sesame", "--fail"]"#;
    std::fs::write(&file, format!("[worker]\ncommand = {command}\n")).unwrap();
    let shown = run(&["config", "--config", file.to_str().unwrap()], &[], "");
    assert!(shown.out.contains(&command.replace(SECRET, "…")), "{shown:?}");
}
