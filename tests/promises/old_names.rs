//! Names of b877bf0 that the lists don't show: they work beside today's, and stay out of the help.

use super::stored::{migrated, succeed};
use crate::program::run;
use crate::support::Db;

fn output(db: &Db, command: &str) -> String {
    run(&[command.split(' ').collect(), vec!["-d", db.conninfo()]].concat(), &[], "").out
}

#[tokio::test]
async fn metrics_have_their_old_names_and_label() {
    let db = migrated().await;
    let report =
        "insert into pgwake.workers (name, ledger, host, pid, version, seen_at, claims_got, reconnects,
                                              recovery_p95_ms)
                  values ('w', 'jobs', 'h', 1, '0.1.0', now() + interval '1 hour', 9, 1, 500)";
    db.connect().await.batch_execute(report).await.unwrap();
    let page = output(&db, "metrics --once");
    for line in page.lines().filter(|line| line.contains(r#"queue="jobs""#)) {
        assert!(line.contains(r#"ledger="jobs""#), "{line}");
    }
    for (name, value) in
        [("oldest_ready_seconds", 0.0), ("recovery_p95_seconds", 0.5), ("claim_success_ratio", 1.0)]
    {
        let line = format!("\npgwake_{name}{{queue=\"jobs\",ledger=\"jobs\"}} {value}\n");
        assert!(page.contains(&line), "{line}: {page}");
    }
}

#[tokio::test]
async fn check_has_its_old_labels_and_a_limit_for_unattended_jobs() {
    let db = migrated().await;
    db.connect()
        .await
        .batch_execute("select pgwake.enqueue('a', '{}', now() - interval '1 min')")
        .await
        .unwrap();
    let check = |limit| {
        output(&db, &format!("check --queue jobs -W oldest_ready=9999 -C oldest_ready=9999 -C {limit}"))
    };
    let (strict, lenient) = (check("unattended=0"), check("unattended=5"));
    assert!(strict.starts_with("PGWAKE CRITICAL - jobs unattended 1"), "{strict}");
    assert!(!lenient.contains("CRITICAL"), "{lenient}");
    for label in ["'jobs oldest_ready'=", "'jobs recovery_p95'=", "'jobs unattended'=1;;5;"] {
        assert!(lenient.contains(label), "{label}: {lenient}");
    }
}

#[tokio::test]
async fn old_commands_names_and_profile_keys_are_accepted() {
    for args in [
        "runbook claim-success",
        "runbook queue-full",
        "runbook queue-usage",
        "runbook recovery",
        "man retry",
    ] {
        assert_eq!(run(&args.split(' ').collect::<Vec<_>>(), &[], "").code, 0, "{args}");
    }
    let db = migrated().await;
    assert!(output(&db, "--read-only status").contains("jobs"));
    let checked: serde_json::Value =
        serde_json::from_str(&output(&db, "profile check jobs --json")).unwrap();
    assert_eq!(checked[0]["ledger"], "jobs");
    assert!(
        checked[0]["statements"].as_array().unwrap().iter().any(|s| s["cost"].is_number()),
        "{checked}"
    );
    pgwake::profile::Profile::parse("like = 'pgqueuer'\npayload_sent_at = 'sent_at'", "old.toml").unwrap();
}

#[tokio::test]
async fn a_drill_on_a_named_server_leaves_it_running_and_drops_its_database() {
    let db = migrated().await;
    let ran =
        run(&["drill", "worker-killed", "server-restarted", "--json", "--on", db.conninfo()], &[], "");
    let report: serde_json::Value = serde_json::from_str(&ran.out).expect(&ran.err);
    assert_eq!((&report["run"], &report["not_run"]), (&1.into(), &1.into()));
    assert_eq!(report["drills"][1]["outcome"], "not_run");
    assert!(!report["drills"][0]["evidence"].as_array().unwrap().is_empty(), "{report}");
    let left = "select from pg_database where datname like 'pgwake\\_drill%'";
    assert!(db.connect().await.query(left, &[]).await.unwrap().is_empty());
}

#[tokio::test]
async fn an_operator_role_without_rights_for_pauses_is_reported_with_its_fix() {
    let server = pgwake::demo::Server::start(crate::support::copied()).unwrap();
    let db = crate::support::database_on(&server).await;
    succeed(&db, "migrate");
    let (client, roles) = (db.connect().await, output(&db, "migrate --print-roles"));
    client
        .batch_execute(&format!("{roles}; revoke all on pgwake.pauses from pgwake_operator"))
        .await
        .unwrap();
    assert!(run(&["migrate", db.conninfo()], &[], "").err.contains("pgwake migrate --print-roles | psql"));
    assert!(output(&db, "doctor --json").contains("can't pause jobs"));
    client.batch_execute(&roles).await.unwrap();
    assert!(!output(&db, "doctor --json").contains("can't pause jobs"));
}
