//! Tables without a profile, beside known queues: every command finds them, and monitoring only warns.

use serde_json::Value;

use crate::exporter::{Exporter, value};
use crate::program::{self, Ran};
use crate::support::library::database_of;
use crate::support::own_table::Own;

const OUTBOX: &str = "
create table match_outbox (id bigserial primary key, event_type text default 'scored', payload jsonb,
  status text not null default 'PENDING', attempts int not null default 0, next_attempt_at timestamptz, lease_token uuid,
  lease_expires_at timestamptz, last_error text, created_at timestamptz not null default now(), sent_at timestamptz);
insert into match_outbox (status, created_at, sent_at) select 'SENT', t, t from (select now() - interval '4 days' t) t;";
/// Nothing was sent for three days.
const OLD_JOBS: &str =
    "insert into match_outbox (created_at) select now() - interval '3 days' from generate_series(1, 30)";
const NEW_JOB: &str = "insert into match_outbox (created_at) values (now() - interval '20 hours')";
const WARNING: &str = r#"pgwake_alert_firing{queue="match_outbox",alert="no-profile",level="warning"}"#;

async fn idle_river() -> Own {
    let own = Own { db: database_of("river").await };
    own.execute("delete from river_job").await;
    own
}

async fn beside_dead_outbox() -> Own {
    let own = idle_river().await;
    own.execute(&format!("{OUTBOX} {OLD_JOBS}; {NEW_JOB}")).await;
    own
}

/// Runs a command with one more file in the folder of the configuration.
fn run_with(own: &Own, file: &str, text: &str, args: &[&str]) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(folder.path().join("pgwake/profiles")).unwrap();
    std::fs::write(folder.path().join("pgwake/config.toml"), program::patient_config("")).unwrap();
    std::fs::write(folder.path().join("pgwake").join(file), text).unwrap();
    program::run(
        &[args, &["-d", own.db.conninfo()]].concat(),
        &[("XDG_CONFIG_HOME", folder.path().to_str().unwrap())],
        "",
    )
}

fn queues_of_doctor(ran: &Ran) -> Vec<String> {
    let report: Value = serde_json::from_str(&ran.out).unwrap();
    let mut names =
        Vec::from_iter(report["findings"].as_array().unwrap().iter().filter_map(|it| it["queue"].as_str()));
    names.dedup();
    names.into_iter().map(str::to_owned).collect()
}

#[tokio::test]
async fn a_dead_outbox_beside_a_library_is_in_every_output_and_only_warns() {
    let own = beside_dead_outbox().await;
    let queues = own.queues(&[]);
    assert_eq!(Vec::from_iter(queues.iter().map(|it| &it["queue"])), ["river", "match_outbox"]);
    assert_eq!(queues[1]["diagnosis"]["level"], "critical");
    let report = own.ok(&["status", "--markdown"]);
    assert!(report.find("river").unwrap() < report.find("match_outbox").unwrap(), "{report}");
    assert_eq!(queues_of_doctor(&own.run(&["doctor", "--json"])), ["river", "match_outbox"]);

    let ran = own.run(&["check", "--critical", "ready=10"]);
    assert!(ran.code == 1 && ran.out.starts_with("PGWAKE WARNING - river"), "{ran:?}");
    for part in [
        "match_outbox (guessed)",
        "pgwake profile suggest",
        r#"ignore = ["no-profile"] in [limits.match_outbox]"#,
    ] {
        assert!(ran.out.contains(part), "{part}: {ran:?}");
    }
    let page = own.ok(&["metrics", "--once"]);
    assert_eq!(value(&page, WARNING), Some(1.0), "{page}");
    assert!(!page.lines().any(|line| line.contains("match_outbox") && line.contains("critical")), "{page}");
}

#[tokio::test]
async fn a_name_or_a_profile_decides_whether_a_table_pages() {
    let own = beside_dead_outbox().await;
    for options in [["--queue", "river"], ["--profile", "river"]] {
        let ran = own.run(&[&["check"][..], &options].concat());
        assert!(ran.code == 0 && !ran.out.contains("match_outbox"), "{ran:?}");
    }
    let ignored = program::patient_config("[limits.match_outbox]\nignore = ['no-profile']");
    assert_eq!(run_with(&own, "config.toml", &ignored, &["check", "-t", "200s"]).code, 0);
    assert_eq!(own.run(&["check", "--table", "match_outbox"]).code, 2);
    let profile = own.ok(&["profile", "suggest", "match_outbox"]);
    assert_eq!(run_with(&own, "profiles/outbox.toml", &profile, &["check", "-t", "200s"]).code, 2);

    own.execute("drop table river_job cascade").await;
    assert_eq!(own.run(&["check"]).code, 3, "a lost profile still pages");
}

#[tokio::test]
async fn a_healthy_an_abandoned_or_a_locked_table_leaves_check_ok() {
    let own = idle_river().await;
    for change in [OUTBOX, OLD_JOBS] {
        own.execute(change).await;
        let ran = own.run(&["check"]);
        assert!(ran.code == 0 && ran.out.contains("(guessed)"), "{change}: {ran:?}");
    }
    let locker = own.db.connect().await;
    locker.batch_execute("begin; lock table match_outbox").await.unwrap();
    assert_eq!(own.run(&["check"]).code, 0);
}

#[tokio::test]
async fn the_exporter_follows_a_table_that_comes_dies_and_goes() {
    let own = idle_river().await;
    let exporter = Exporter::start(own.db.conninfo(), &[]);
    exporter.until("the library", |page| value(page, "pgwake_up") == Some(1.0)).await;
    own.execute(&format!("{OUTBOX} {OLD_JOBS}")).await;
    exporter.until("an abandoned table", |page| value(page, WARNING) == Some(0.0)).await;
    own.execute(NEW_JOB).await;
    exporter.until("the warning", |page| value(page, WARNING) == Some(1.0)).await;
    own.execute("drop table match_outbox").await;
    exporter
        .until("it's gone", |page| !page.contains("match_outbox") && value(page, "pgwake_up") == Some(1.0))
        .await;
}

#[tokio::test]
async fn doctor_gives_a_table_named_jobs_to_its_saved_profile() {
    for last_column in ["priority", "max_attempts"] {
        let own = Own::new(&format!(
            "create table jobs (id bigserial primary key, job_type text, payload jsonb, status text not null default 'ready',
               run_at timestamptz not null default now(), attempts int not null default 0, locked_by text, locked_until timestamptz,
               created_at timestamptz not null default now(), finished_at timestamptz, last_error text, {last_column} int)"
        ))
        .await;
        let profile = own.ok(&["profile", "suggest", "jobs"]);
        let ran = run_with(&own, "profiles/jobs.toml", &profile, &["doctor", "--json"]);
        assert_eq!((ran.code, queues_of_doctor(&ran)), (0, vec!["public.jobs".to_owned()]), "{ran:?}");
    }
}
