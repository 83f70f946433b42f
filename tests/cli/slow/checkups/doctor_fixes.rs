//! `pgwake doctor` in cases that a naive check gets wrong: settings overridden for a role or database, too few
//! standbys, a server that stops answering.

use crate::support;
use std::time::Instant;

use crate::checkup::{doctor, migrated_on, paste, plain_jobs, quick_server, server};
use crate::support::figures::report_time;
use crate::support::proxy::Proxy;
use crate::support::queue::run as sql;
use crate::support::standby::pair;
use crate::support::{connect, database_on, wait_until};

#[tokio::test]
async fn the_fix_for_a_setting_works_wherever_it_was_set() {
    let server = server(&[]);
    let db = migrated_on(&server).await;
    let admin = db.connect().await;
    let set = "set statement_timeout = '1s'";
    for whose in [
        format!("database {}", db.name),
        "role postgres".to_owned(),
        format!("role postgres in database {}", db.name),
    ] {
        sql(&admin, &format!("alter role postgres in database {} reset all", db.name)).await;
        sql(&admin, &format!("alter {whose} {set}")).await;
        let report = doctor(db.conninfo(), &[]);
        paste(&admin, report.trouble("settings", "statement_timeout = 1.0s")).await;
        assert!(!doctor(db.conninfo(), &[]).has_trouble("settings"), "{whose}");
    }
}

#[tokio::test]
async fn a_role_gets_fixes_for_a_missing_connect_grant_and_a_connection_limit() {
    let server = server(&[]);
    let db = migrated_on(&server).await;
    let admin = db.connect().await;
    sql(&admin, "create role \"Few\" login connection limit 2").await;
    sql(&admin, &format!("revoke connect on database {} from public", db.name)).await;
    let text = format!("{} user=Few", db.conninfo());
    let report = doctor(&text, &[]);
    assert_eq!(report.code, 1);
    paste(&admin, report.trouble("connection", "permission denied for database")).await;
    let report = doctor(&text, &[]);
    paste(&admin, report.trouble("connections", "may have 2")).await;
    assert!(!doctor(&text, &[]).has_trouble("connections"));
    // Run all suggested SQL. This takes several rounds, because one fix can reveal the next finding.
    for _ in 0..3 {
        for finding in doctor(&text, &[]).troubles() {
            for statement in finding["sql"].as_array().into_iter().flatten() {
                sql(&admin, statement.as_str().unwrap()).await;
            }
        }
    }
    let after = doctor(&text, &[]);
    let left: Vec<_> = after.troubles().iter().map(|f| f["check"].as_str().unwrap().to_owned()).collect();
    assert_eq!((after.code, left), (0, vec!["workers".to_owned(), "workers".to_owned()]));
}

#[tokio::test]
async fn disabled_autovacuum_is_detected_in_every_spelling() {
    let server = quick_server(&[]);
    let db = migrated_on(&server).await;
    let admin = db.connect().await;
    for off in ["off", "'OFF'", "f", "'No'", "0", "false"] {
        sql(&admin, &format!("alter table pgwake.jobs set (autovacuum_enabled = {off})")).await;
        let report = doctor(db.conninfo(), &["--profile", "jobs"]);
        paste(&admin, report.trouble("vacuum", "switched off for this table")).await;
        assert!(!doctor(db.conninfo(), &["--profile", "jobs"]).has_trouble("vacuum"), "{off}");
    }
    sql(&admin, "alter table pgwake.jobs set (autovacuum_enabled = yes)").await;
    assert!(!doctor(db.conninfo(), &["--profile", "jobs"]).has_trouble("vacuum"));
}

#[tokio::test]
async fn time_columns_without_a_zone_are_reported_and_the_fix_converts_them() {
    let server = server(&[]);
    let db = database_on(&server).await;
    let admin = db.connect().await;
    sql(&admin, &plain_jobs("timestamp")).await;
    sql(
        &admin,
        "insert into public.jobs (job_type, status, run_at) values ('t', 'ready', '2026-01-02 03:04:05')",
    )
    .await;
    sql(&admin, &format!("alter database {} set timezone = 'Asia/Tokyo'", db.name)).await;
    let profile = ["--profile", "jobs-plain"];
    let report = doctor(db.conninfo(), &profile);
    let finding = report.trouble("time columns", "no time zone in run_at, locked_until:");
    assert!(finding["found"].to_string().contains("Asia/Tokyo"), "{finding}");
    paste(&admin, report.trouble("claim index", "")).await;
    paste(&admin, finding).await;
    let after = doctor(db.conninfo(), &profile);
    assert!(
        !after.has_trouble("time columns") && !after.has_trouble("claim index"),
        "{:#?}",
        after.troubles()
    );
    let row =
        admin.query_one("select extract(epoch from run_at)::bigint from public.jobs", &[]).await.unwrap();
    // 03:04:05 in Tokyo
    assert_eq!(row.get::<_, i64>(0), 1_767_290_645);
    // Without the schema pgwake, workers can't report, so the check is unknown and doesn't pass.
    assert_eq!(after.trouble("workers", "has no table pgwake.workers")["standing"], "unknown");
}

#[tokio::test]
async fn the_standby_check_requires_as_many_standbys_as_a_commit_waits_for() {
    let pair = pair(&[]).await;
    let admin = connect(&pair.primary.conninfo("postgres")).await;
    let primary = pair.primary.conninfo("postgres");
    for (names, enough) in [
        ("ANY 2 (second, third)", false),
        ("FIRST 1 (second, third)", true),
        ("2 (second, third)", false),
        ("second, third", true),
        ("any 2(second,third)", false),
        ("*", true),
    ] {
        // ALTER SYSTEM doesn't commit anything, so it works even while commits wait for a standby.
        sql(&admin, &format!("alter system set synchronous_standby_names = '{names}'")).await;
        sql(&admin, "select pg_reload_conf()").await;
        let shown = format!("commits wait for {names}");
        wait_until("the setting is judged", support::DEADLINE, async || {
            let report = doctor(&primary, &[]);
            let found =
                report.findings().iter().find(|f| f["check"] == "synchronous standby").unwrap().clone();
            let text = found["found"].as_str().unwrap();
            let as_wanted = if enough {
                found["standing"] == "pass" && text.starts_with("1 connected")
            } else {
                found["standing"] == "fail" && text.starts_with(&shown) && text.contains("1 of 2 connected")
            };
            as_wanted.then_some(())
        })
        .await;
    }
    // A standby can inherit the setting from its primary. That's harmless, because nothing commits there.
    let standby = connect(&pair.standby.conninfo("postgres")).await;
    sql(&standby, "alter system set synchronous_standby_names = 'nobody'").await;
    sql(&standby, "select pg_reload_conf()").await;
    let set =
        "select count(*) from pg_settings where name = 'synchronous_standby_names' and setting = 'nobody'";
    wait_until("the standby has it", support::DEADLINE, async || {
        let other = connect(&pair.standby.conninfo("postgres")).await;
        (other.query_one(set, &[]).await.unwrap().get::<_, i64>(0) == 1).then_some(())
    })
    .await;
    assert!(!doctor(&pair.standby.conninfo("postgres"), &[]).has_trouble("synchronous standby"));
}

#[tokio::test]
async fn a_server_that_stops_answering_fails_the_checkup_without_hanging_it() {
    let server = quick_server(&[]);
    let db = migrated_on(&server).await;
    let socket = server.socket_dir().join(format!(".s.PGSQL.{}", server.port()));
    let proxy = Proxy::before(socket, b"pg_stat_ssl", |_| ());
    proxy.hold(true);
    let text = proxy.conninfo(&db.name);
    let began = Instant::now();
    let report = tokio::task::spawn_blocking(move || doctor(&text, &[])).await.unwrap();
    report_time("the checkup", began.elapsed());
    assert_eq!(report.code, 1);
    assert_eq!(report.trouble("session", "stopped answering")["standing"], "fail");
    for check in ["encryption", "wake-ups", "schema"] {
        assert_eq!(report.trouble(check, "not checked")["standing"], "unknown");
    }
}

#[tokio::test]
async fn sql_for_odd_names_is_safe_to_print_and_works_when_pasted() {
    let server = quick_server(&[]);
    let db = migrated_on(&server).await;
    let admin = db.connect().await;
    let (trigger, role) = ("\"a\x1b[2J\n'\\ \"\"\u{202e}\"", "\"two  spaces\x07\"");
    sql(
        &admin,
        &format!(
            "create function public.send_row() returns trigger language plpgsql as
               $$ begin perform pg_notify('c', row_to_json(new)::text); return new; end $$;
             create trigger {trigger} after insert on pgwake.jobs for each row execute function public.send_row();
             create role {role} login"
        ),
    )
    .await;
    let assert_printable = |conninfo: &str| {
        for format in [&["doctor"][..], &["doctor", "--json"]] {
            let out = crate::program::run(&[format, &[conninfo]].concat(), &[], "").out;
            assert!(!out.contains(['\x1b', '\x07', '\u{202e}']), "{out:?}");
        }
    };
    // The first fix disables the trigger, and the second drops it.
    for problem in ["sends the row", "is disabled"] {
        assert_printable(db.conninfo());
        paste(&admin, doctor(db.conninfo(), &[]).trouble("triggers", problem)).await;
    }
    assert!(!doctor(db.conninfo(), &[]).has_trouble("triggers"));

    let limited = format!("{} user='two  spaces\x07'", db.conninfo());
    sql(&admin, &format!("alter role {role} connection limit 3")).await;
    assert_printable(&limited);
    paste(&admin, doctor(&limited, &[]).trouble("connections", "may have 3")).await;
    assert!(!doctor(&limited, &[]).has_trouble("connections"));
}

#[tokio::test]
async fn a_restrictive_policy_on_updates_is_no_permission_and_no_fix_comes_twice() {
    let server = server(&[]);
    let db = migrated_on(&server).await;
    let admin = db.connect().await;
    sql(&admin, "create role ops login").await;
    let text = format!("{} user=ops", db.conninfo());
    let report = doctor(&text, &[]);
    let mut fixes: Vec<String> = report
        .findings()
        .iter()
        .flat_map(|it| it["sql"].as_array().cloned().unwrap_or_default())
        .map(|it| it.to_string())
        .collect();
    let printed = fixes.len();
    fixes.sort();
    fixes.dedup();
    assert!(printed > 0 && fixes.len() == printed, "{}", report.json);
    let rights = "grant usage on schema pgwake to ops; grant all on all tables in schema pgwake to ops;
        grant all on all sequences in schema pgwake to ops; grant all on all functions in schema pgwake to ops;
        alter table pgwake.jobs enable row level security; create policy open on pgwake.jobs using (true)";
    sql(&admin, rights).await;
    let may_change =
        || doctor(&text, &["--profile", "jobs"]).json.to_string().contains("can watch and change jobs");
    assert!(may_change());
    sql(&admin, "create policy never on pgwake.jobs as restrictive for update using (false)").await;
    assert!(!may_change());
}
