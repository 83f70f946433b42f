//! `pgwake doctor` on real servers. The tests cause a problem, check that it's found, and run the suggested SQL.

use crate::checkup::{doctor, migrated_on, paste, plain_jobs, server};
use crate::program;
use crate::support;
use crate::support::queue::{migrated, number, run as sql};
use crate::support::repeating::while_repeating;
use crate::support::standby::pair;
use crate::support::{DEADLINE, database_on, wait_until};
use pgwake::demo::Halt;

#[tokio::test]
async fn a_healthy_installation_passes_for_the_watcher_and_the_operator() {
    let server = server(&[]);
    let db = migrated_on(&server).await;
    let admin = db.connect().await;
    admin.batch_execute(pgwake::queue::ROLES).await.unwrap();
    sql(
        &admin,
        "create role alice login; grant pgwake_watcher to alice; create role bob login; grant pgwake_operator to bob;
         grant pg_read_all_stats to pgwake_watcher;
         insert into pgwake.workers (name, ledger, host, pid, version, seen_at)
         select 'w', l, 'h', 1, $$0.1.0$$, now() + interval '1 h' from unnest(array['jobs', 'outbox']) l",
    )
    .await;
    sql(
        &admin,
        &format!(
            "update pgwake.workers set version = '{}', seen_at = now() + interval '1 hour'",
            env!("CARGO_PKG_VERSION")
        ),
    )
    .await;
    sql(&admin, "vacuum analyze pgwake.jobs").await;
    sql(&admin, "vacuum analyze pgwake.outbox").await;
    for (role, grants) in [("alice", "can watch"), ("bob", "can watch and change jobs")] {
        let report = doctor(&format!("{} user={role}", db.conninfo()), &["--strict"]);
        assert!(report.troubles().is_empty(), "{role}: {:#?}", report.troubles());
        // On a busy machine, the round trip or the test wake-up may be slow.
        let was_quick = report.findings().iter().all(|f| f["standing"] == "pass");
        let expected = if was_quick { (0, Some("pass")) } else { (1, Some("warn")) };
        assert_eq!((report.code, report.json["worst"].as_str()), expected);
        let found =
            report.findings().iter().find(|f| f["check"] == "grants" && f["queue"] == "jobs").unwrap();
        assert!(found["found"].as_str().unwrap().ends_with(grants), "{found}");
    }
    // A superuser has more privileges than it needs.
    let report = doctor(db.conninfo(), &[]);
    let role = report.trouble("role", "could run code with them");
    assert!(role.to_string().contains("pgwake_watcher"), "{role}");
    // The grants suggested to the watcher are enough to make it an operator.
    let watcher = format!("{} user=alice", db.conninfo());
    for queue in ["jobs", "outbox"] {
        let report = doctor(&watcher, &[]);
        let also =
            report.findings().iter().find(|f| f["check"] == "grants" && f["queue"] == queue).unwrap();
        paste(&admin, also).await;
        let after = doctor(&watcher, &[]);
        let now = after.findings().iter().find(|f| f["check"] == "grants" && f["queue"] == queue).unwrap();
        assert!(now["found"].as_str().unwrap().ends_with("can watch and change jobs"), "{now}");
    }
}

#[tokio::test]
async fn the_suggested_grants_let_a_role_without_privileges_watch() {
    let server = server(&[]);
    let db = migrated_on(&server).await;
    let admin = db.connect().await;
    sql(&admin, "create role \"Night Shift\" login").await;
    let text = format!("{} user='Night Shift'", db.conninfo());
    let report = doctor(&text, &[]);
    assert_eq!(report.code, 1);
    for queue in ["jobs", "outbox"] {
        let grants =
            report.findings().iter().find(|f| f["check"] == "grants" && f["queue"] == queue).unwrap();
        assert_eq!(grants["standing"], "fail");
        assert!(grants["sql"].to_string().contains("Night Shift"), "{grants}");
        paste(&admin, grants).await;
    }
    let sessions = report.trouble("other sessions", "hidden from this role");
    paste(&admin, sessions).await;
    paste(&admin, report.trouble("schema", "hidden from this role")).await;
    let after = doctor(&text, &[]);
    assert_eq!(after.code, 0, "{:#?}", after.troubles());
    for check in ["grants", "other sessions", "queue", "schema"] {
        assert!(!after.has_trouble(check), "{:#?}", after.troubles());
    }
    let ran = program::run(&["status", &text], &[], "");
    assert!(ran.code == 0 && !ran.out.contains("no privilege"), "{}{}", ran.out, ran.err);
}

#[tokio::test]
async fn harmful_settings_are_reported_and_the_suggested_sql_fixes_them() {
    let server = server(&[
        ("autovacuum", "off"),
        ("track_activities", "off"),
        ("idle_session_timeout", "60s"),
        ("statement_timeout", "1s"),
        ("lock_timeout", "10ms"),
        ("default_transaction_isolation", "serializable"),
    ]);
    let db = migrated_on(&server).await;
    // Turn the timeouts off for the session that runs the fixes.
    let admin = db.connect().await;
    sql(&admin, "set statement_timeout = 0; set lock_timeout = 0; set idle_session_timeout = 0").await;
    let report = doctor(db.conninfo(), &[]);
    assert_eq!(report.code, 1);
    assert_eq!(report.trouble("settings", "autovacuum = off")["standing"], "fail");
    for name in [
        "autovacuum",
        "track_activities",
        "idle_session_timeout",
        "statement_timeout",
        "lock_timeout",
        "default_transaction_isolation",
    ] {
        let finding = report.trouble("settings", name);
        paste(&admin, finding).await;
    }
    // The reload is asynchronous, so new sessions may still get the old settings for a moment.
    let after = support::wait_until("no setting hurts", support::DEADLINE, async || {
        let after = doctor(db.conninfo(), &[]);
        (!after.has_trouble("settings")).then_some(after)
    })
    .await;
    assert_eq!(after.code, 0, "{:#?}", after.troubles());
}

#[tokio::test]
async fn a_missing_standby_is_reported_but_a_new_prepared_transaction_is_not() {
    let server = server(&[("max_prepared_transactions", "5")]);
    let db = migrated_on(&server).await;
    let admin = db.connect().await;
    assert!(!doctor(db.conninfo(), &[]).has_trouble("synchronous standby"));
    sql(&admin, "alter system set synchronous_standby_names = 'nobody'").await;
    sql(&admin, "select pg_reload_conf()").await;
    let report = support::wait_until("the setting", support::DEADLINE, async || {
        let report = doctor(db.conninfo(), &[]);
        report.has_trouble("synchronous standby").then_some(report)
    })
    .await;
    let finding = report.trouble("synchronous standby", "commits wait for nobody");
    assert_eq!(finding["standing"], "fail");
    paste(&admin, finding).await;
    support::wait_until("commits wait for nobody", support::DEADLINE, async || {
        (!doctor(db.conninfo(), &[]).has_trouble("synchronous standby")).then_some(())
    })
    .await;
    // A recent prepared transaction isn't a problem.
    sql(&admin, "begin; create table left_over (); prepare transaction 'it''s mine'").await;
    let report = doctor(db.conninfo(), &[]);
    let is_recent = "select count(*) from pg_prepared_xacts where prepared > now() - interval '10 s'";
    assert!(!report.has_trouble("prepared transactions") || number(&admin, is_recent).await == 0);
    sql(&admin, "rollback prepared 'it''s mine'").await;
}

#[tokio::test]
async fn table_problems_are_reported_and_the_suggested_sql_fixes_them() {
    let server = server(&[]);
    let db = migrated_on(&server).await;
    let admin = db.connect().await;
    sql(
        &admin,
        "drop index pgwake.jobs_place;
         alter table pgwake.jobs set (autovacuum_enabled = off);
         create function public.tell() returns trigger language plpgsql as
           $$begin perform pg_notify('pgwake_work', row_to_json(new)::text); return new; end$$;
         create trigger \"Tell all\" after insert on pgwake.jobs for each row execute function public.tell();
         create function public.quiet() returns trigger language plpgsql as $$begin return new; end$$;
         create trigger quiet before insert on pgwake.jobs for each row execute function public.quiet();
         alter table pgwake.jobs disable trigger quiet;
         create table public.other (id int);
         create trigger other after insert on public.other for each row execute function public.tell();
         insert into pgwake.jobs (job_type, status, attempts, locked_by, locked_until, lease_token)
           values ('t', 'running', 1, 'gone', now() - interval '1 min', gen_random_uuid()),
                  ('t', 'running', 1, 'far', now() + interval '2 days', gen_random_uuid())",
    )
    .await;
    let report = doctor(db.conninfo(), &["--profile", "jobs"]);
    assert_eq!(report.code, 1);
    for (check, part) in [
        ("claim index", "every claim reads the whole table"),
        ("vacuum", "switched off for this table"),
        ("triggers", "Tell all sends the row"),
        ("triggers", "quiet is disabled"),
    ] {
        paste(&admin, report.trouble(check, part)).await;
    }
    report.trouble("leases", "1 expired");
    report.trouble("workers", "none alive");
    sql(&admin, "delete from pgwake.jobs; drop table public.other").await;
    let after = doctor(db.conninfo(), &["--profile", "jobs"]);
    // The fix disabled the trigger that sends rows, so that trigger is now reported as disabled.
    let left: Vec<_> = after.troubles().iter().map(|f| f["check"].as_str().unwrap().to_owned()).collect();
    assert_eq!(left, ["role", "triggers", "workers"], "{:#?}", after.troubles());
    assert!(after.trouble("triggers", "disabled")["found"].to_string().contains("Tell all"));
    assert_eq!(after.code, 0);
    assert_eq!(doctor(db.conninfo(), &["--profile", "jobs", "--strict"]).code, 1);
    // The fix for that finding must not enable the trigger again.
    paste(&admin, after.trouble("triggers", "disabled")).await;
    assert!(!doctor(db.conninfo(), &["--profile", "jobs"]).has_trouble("triggers"));
}

#[tokio::test]
async fn an_invalid_index_and_unclaimable_jobs_are_reported() {
    let server = server(&[]);
    let db = database_on(&server).await;
    let admin = db.connect().await;
    sql(&admin, &plain_jobs("timestamptz")).await;
    sql(
        &admin,
        "insert into public.jobs (job_type, status, run_at) select 't', 'ready', null from generate_series(1, 2);
         insert into public.jobs (job_type, status) select 't', 'odd' from generate_series(1, 50)",
    )
    .await;
    assert!(
        admin
            .batch_execute("create unique index concurrently broken on public.jobs (job_type)")
            .await
            .is_err()
    );
    sql(&admin, "analyze public.jobs").await;
    let profile = ["--profile", "jobs-plain"];
    let report = doctor(db.conninfo(), &profile);
    assert_eq!(report.code, 1);
    report.trouble("unclaimable jobs", "2 without a due time");
    report.trouble("unclaimable jobs", "status odd");
    report.trouble("claim index", "every claim reads the whole table");
    assert!(
        report.trouble("invalid indexes", "public.broken")["sql"]
            .to_string()
            .contains("reindex index concurrently public.broken;")
    );
    let index = report.trouble("claim index", "");
    paste(&admin, index).await;
    assert!(!doctor(db.conninfo(), &profile).has_trouble("claim index"));
}

#[tokio::test]
async fn row_security_is_reported_and_the_suggested_sql_fixes_it() {
    let server = server(&[]);
    let db = migrated_on(&server).await;
    let admin = db.connect().await;
    admin.batch_execute(pgwake::queue::ROLES).await.unwrap();
    sql(
        &admin,
        "create role alice login; grant pgwake_watcher to alice; alter table pgwake.jobs enable row level security",
    )
    .await;
    let text = format!("{} user=alice", db.conninfo());
    let report = doctor(&text, &[]);
    paste(&admin, report.trouble("row security", "counts may be partial")).await;
    assert!(!doctor(&text, &[]).has_trouble("row security"));
}

#[tokio::test]
async fn a_large_notification_payload_is_reported_by_its_length_only() {
    // These commits keep a lock of the whole server busy, which other tests would report.
    let server = server(&[]);
    let db = migrated_on(&server).await;
    let send = "select pg_notify('pgwake_work', repeat('secret', 50))";
    let report =
        while_repeating(&db, &db.connect().await, send, 0.002, || doctor(db.conninfo(), &[])).await;
    let finding = report.trouble("payloads", "a notification on pgwake_work carries 300 bytes");
    assert!(!finding.to_string().contains("secret"), "{finding}");

    let db = database_on(&server).await;
    let client = db.connect().await;
    sql(&client, include_str!("../../../libraries/fixtures/river.sql")).await;
    let send = "select pg_notify('public.river_insert', repeat('x', 153))";
    let report = while_repeating(&db, &client, send, 0.002, || doctor(db.conninfo(), &[])).await;
    assert!(!report.has_trouble("payloads"), "a library fills its own channel");
}

#[tokio::test]
async fn an_old_schema_a_missing_queue_and_an_unreachable_server_are_reported() {
    let server = server(&[]);
    let empty = database_on(&server).await;
    let report = doctor(empty.conninfo(), &[]);
    assert_eq!(report.code, 1);
    assert!(
        report.trouble("queue", "no queue that pgwake knows")["advice"]
            .to_string()
            .contains("pgwake migrate")
    );
    let db = migrated_on(&server).await;
    let admin = db.connect().await;
    sql(&admin, "delete from pgwake.schema_history where version > 4").await;
    let report = doctor(db.conninfo(), &[]);
    assert_eq!(report.trouble("schema", "V4, but this pgwake needs V")["advice"], "run pgwake migrate");
    sql(&admin, "drop table pgwake.schema_history").await;
    let without = doctor(db.conninfo(), &[]);
    assert_eq!(without.trouble("schema", "no history")["standing"], "unknown");
    let away = doctor(&format!("{} port=1 password=hunter2", db.conninfo()), &[]);
    assert_eq!(away.code, 1);
    away.trouble("connection", "cannot connect");
    assert!(!away.json.to_string().contains("hunter2"));
    let ran = program::run(&["doctor", db.conninfo(), "--profile", "nothing"], &[], "");
    assert_eq!((ran.code, ran.err.trim_end().lines().count()), (1, 1), "{}", ran.err);
}

#[tokio::test]
async fn checks_that_need_the_primary_are_unknown_on_a_standby() {
    let mut pair = pair(&[]).await;
    let db = database_on(&pair.primary).await;
    assert_eq!(program::run(&["migrate", db.conninfo()], &[], "").code, 0);
    pair.caught_up().await;
    let report = doctor(&pair.standby.conninfo(&db.name), &[]);
    report.trouble("server", "a standby");
    for check in ["wake-ups", "notification queue"] {
        assert_eq!(report.trouble(check, "")["standing"], "unknown");
    }
    assert_eq!(report.code, 0, "{:#?}", report.troubles());
    pair.primary.stop_only(Halt::Fast).unwrap();
}

#[tokio::test]
async fn the_text_report_fits_80_columns_and_has_no_escape_byte() {
    let server = server(&[("autovacuum", "off")]);
    let db = migrated_on(&server).await;
    let ran = program::run(&["doctor", db.conninfo()], &[], "");
    assert_eq!((ran.code, ran.err.as_str()), (1, ""));
    assert!(!ran.out.contains('\u{1b}'));
    assert!(ran.out.contains("\nfail    settings: autovacuum = off"), "{}", ran.out);
    assert!(ran.out.contains("\n          alter system set autovacuum = on;\n"), "{}", ran.out);
    for line in ran.out.lines() {
        let statement = line.starts_with("          ") && line.ends_with(';');
        assert!(line.chars().count() <= 80 || statement || line.contains("@["), "{line}");
    }
    let last = ran.out.lines().last().unwrap();
    assert!(last.ends_with(" unknown") && last.contains(" pass, ") && last.contains("1 fail"), "{last}");
}

#[tokio::test]
async fn an_index_that_is_still_being_built_is_not_broken() {
    let db = migrated().await;
    let (writer, builder) = (db.connect().await, db.connect().await);
    sql(&writer, "begin; insert into pgwake.jobs (job_type) values ('t')").await;
    let build = tokio::spawn(async move {
        builder.batch_execute("create index concurrently slow on pgwake.jobs (created_at)").await.unwrap();
    });
    wait_until("the build waits for the writer", DEADLINE, async || {
        let begun = "select 1 from pg_index where indexrelid = to_regclass('pgwake.slow')";
        writer.query_opt(begun, &[]).await.unwrap()
    })
    .await;
    assert!(!doctor(db.conninfo(), &[]).has_trouble("invalid indexes"));
    sql(&writer, "rollback").await;
    build.await.unwrap();
}
