//! Files and values as people really save and type them.

use std::fs;

use crate::program::run;
use crate::support::own_table::Own;
use crate::support::queue::migrated;

const RECORDING: &str = "tests/promises/stored/bec89912/recording.jsonl";

fn utf16(text: &str) -> Vec<u8> {
    format!("\u{FEFF}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn a_configuration_is_read_in_any_usual_encoding_or_refused_with_the_reason() {
    let text = "[thresholds]\r\noldest_ready = \"1m40s\"\r\n";
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("config.toml");
    let read = |bytes: &[u8]| {
        fs::write(&path, bytes).unwrap();
        run(&["config", "--config", path.to_str().unwrap()], &[], "")
    };
    for bytes in [utf16(text), format!("\u{FEFF}{text}").into_bytes()] {
        assert!(read(&bytes).out.contains("oldest_ready = \"100s\""));
    }
    assert!(read(b"\n# caf\xE9\n").err.contains("line 2: this isn't UTF-8"));
    assert_eq!(read(&utf16(text)[2..]).code, 2, "UTF-16 needs its mark");
    assert!(run(&["config", "--config", "/dev/zero"], &[], "").err.contains("limit of 4 MiB"));
}

#[test]
fn own_themes_are_found_and_a_mistake_is_named_with_file_and_line() {
    let folder = tempfile::tempdir().unwrap();
    let (config, themes) = (folder.path().join("config.toml"), folder.path().join("themes"));
    fs::write(&config, "").unwrap();
    fs::create_dir(&themes).unwrap();
    fs::write(themes.join("._Mine.toml"), b"\0\x05\x16\x07").unwrap();
    let recording = folder.path().join("saved.jsonl");
    fs::write(&recording, utf16(&fs::read_to_string(RECORDING).unwrap())).unwrap();
    let draw = |colour: &str| {
        let theme = format!("name = 'mine'\ninherits = 'nord'\n[palette]\ngreen = '{colour}'\n");
        fs::write(themes.join("Mine.TOML"), theme).unwrap();
        let (recording, config) = (recording.to_str().unwrap(), config.to_str().unwrap());
        run(&["screenshot", recording, "--theme", "mine", "--config", config], &[], "")
    };
    assert!(draw("#00fe01").out.to_lowercase().contains("#00fe01"));
    let error = draw("#0F0").err;
    assert!(
        error.contains("Mine.TOML") && error.contains("line 4") && !error.contains("._Mine"),
        "{error}"
    );
}

#[tokio::test]
async fn payloads_and_ids_come_from_standard_input() {
    let own = Own { db: migrated().await };
    let with_input = |args: &[&str], input| {
        run(&[args, &["--queue", "jobs", "-d", own.db.conninfo()]].concat(), &[], input)
    };
    assert_eq!(
        with_input(&["enqueue", "--in", "30d", "mail", "-"], "\u{FEFF}{}\r\n{}\r\n{}").out,
        "3 jobs added\n"
    );
    let run_now = ["job", "run-now", "--yes", "-"];
    assert_eq!(with_input(&run_now, "").code, 2, "no ids don't mean all jobs");
    assert_eq!(with_input(&run_now, "#1\n 3\n").code, 0);
    assert_eq!(
        own.text("select array_agg(id) from pgwake.jobs where run_at > now() + interval '29 days'").await,
        "{2}"
    );
    assert!(own.ok(&["job", "#2"]).contains("job 2 of type mail"));
}

#[tokio::test]
async fn a_typo_gets_the_nearest_names_and_no_sql_error() {
    let own = Own { db: migrated().await };
    own.ok(&["enqueue", "invoice"]);
    for (args, expected) in [
        (&["status", "--queue", "Jobs"][..], "has jobs, outbox; did you mean jobs?"),
        (&["enqueue", "--queue", "outbx", "paid"], "did you mean outbox?"),
        (&["work", "--queue", "jbos", "--handler", "noop"], "did you mean jobs?"),
        (&["job", "invioce"], "did you mean invoice?"),
        (&["job", "retry", "--queue", "jobs", "--dry-run", "1,204"], "no ids of this form"),
    ] {
        let ran = own.run(args);
        assert!(ran.code == 1 && ran.err.contains(expected) && !ran.err.contains("migrate"), "{ran:?}");
    }
    own.execute("update pgwake.jobs set status = 'failed', finished_at = now()").await;
    let retry = own.ok(&["job", "retry", "--queue", "jobs", "--type", "invioce", "--dry-run"]);
    assert!(retry.contains("nothing to retry; did you mean invoice?"), "{retry}");
    assert_eq!(own.run(&["profile", "check", "--bogus"]).code, 2);
    assert_eq!(run(&["-d", "profile", "check", "--bogus"], &[], "").code, 3);
}

#[tokio::test]
async fn only_status_and_the_dashboard_fall_back_on_database_url() {
    let db = migrated().await;
    // This setting names no server, and no default one gets past it.
    let env =
        [("DATABASE_URL", &*format!("{} require_auth=none", db.conninfo())), ("PGREQUIREAUTH", "sspi")];
    let status = run(&["status"], &env, "");
    assert!(status.out.contains(&db.name) && status.err.contains("using DATABASE_URL"), "{status:?}");
    let enqueue = run(&["enqueue", "mail"], &env, "");
    assert!(enqueue.code == 1 && enqueue.err.contains("add -d \"$DATABASE_URL\""), "{enqueue:?}");
    assert!(run(&["check"], &env, "").out.contains("DATABASE_URL is set"));
    let named = run(&["status", "shop"], &env, "");
    assert!(named.code == 1 && !named.err.contains("DATABASE_URL"), "{named:?}");
}

#[tokio::test]
async fn a_job_of_solid_queue_is_found_by_the_id_that_rails_logs() {
    let (fixture, id) = (
        include_str!("../../../libraries/fixtures/solid-queue.sql"),
        "6f1c0f0e-3b0a-4c57-9d0e-5a8f6c2b7e11",
    );
    let own =
        Own::new(&format!("{fixture}; update solid_queue_jobs set active_job_id = '{id}' where id = 2"))
            .await;
    assert!(own.ok(&["job", id]).contains("job 2 of type"));
}
