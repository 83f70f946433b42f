//! A name after `--queue` is a library's named queue only if the database shows it, or if the user has said so.

use crate::exporter::{Exporter, value};
use crate::program::{self, Ran};
use crate::support::library_scene::come_to_rest;
use crate::support::own_table::Own;
use crate::support::schemas::load_schema;
use crate::support::server_errors::NoServerErrors;

const LATE_OUTBOX: &str = "
    create table outbox (id bigserial primary key, topic text, payload jsonb,
                         created_at timestamptz default now() - interval '3 h', published_at timestamptz);
    insert into outbox (topic) select 'order.paid' from generate_series(1, 500)";

pub(super) async fn with_libraries(names: &[&str], sql: &str) -> Own {
    let own = Own::in_zone("UTC", "").await;
    let client = own.db.connect().await;
    for name in names {
        // Each library's file has functions of the same names.
        let drop_functions = "do $$ declare f regprocedure; begin
            for f in select oid from pg_proc where proname like 'add\\_%' and pronamespace = 'public'::regnamespace loop
              execute 'drop function ' || f; end loop; end $$";
        client.batch_execute(drop_functions).await.unwrap();
        load_schema(&own.db, &client, name).await;
    }
    client.batch_execute(sql).await.unwrap();
    come_to_rest(&client).await;
    own
}

/// Runs `check` with this configuration, and these files among the saved profiles.
pub(super) fn check_with(own: &Own, config: &str, profiles: &[&str], args: &[&str]) -> Ran {
    let home = tempfile::tempdir().unwrap();
    let folder = home.path().join("pgwake");
    std::fs::create_dir_all(folder.join("profiles")).unwrap();
    std::fs::write(folder.join("config.toml"), program::patient_config(config)).unwrap();
    for (number, text) in profiles.iter().enumerate() {
        std::fs::write(folder.join(format!("profiles/{number}.toml")), text).unwrap();
    }
    let check = ["check", "--timeout", "60s", "-d", own.db.conninfo()];
    program::run(&[&check, args].concat(), &[("XDG_CONFIG_HOME", home.path().to_str().unwrap())], "")
}

fn check(own: &Own, args: &[&str]) -> Ran {
    check_with(own, "", &[], args)
}

#[tokio::test]
async fn a_name_that_nothing_shows_is_unknown_and_one_old_job_is_enough() {
    for library in ["oban", "solid-queue", "laravel", "hangfire"] {
        // Laravel deletes its done jobs, and moves the failed ones to another table.
        let job =
            if library == "laravel" { "add_failed(1, 'mail', 'full')" } else { "add_done(1, 'mail')" };
        let own = with_libraries(&[library], &format!("select {job}")).await;
        let _errors = NoServerErrors::of(&own.db);
        let ran = check(&own, &["--queue", "defualt"]);
        let parts = [&format!("{library} has default"), &format!("--profile {library}"), "mean default?"];
        assert!(ran.code == 3 && parts.iter().all(|part| ran.out.contains(*part)), "{ran:?}");
        let ran = check(&own, &["--queue", "default"]);
        assert!(ran.code == 0 && !ran.out.contains("found no"), "{ran:?}");
    }
}

#[tokio::test]
async fn a_name_that_is_tied_to_a_library_is_ok_and_the_line_says_that_it_has_no_job() {
    let own = with_libraries(&["oban"], "select add_done(1, 'mail')").await;
    let by_profile = check(&own, &["--profile", "oban", "--queue", "rare"]);
    for ran in [by_profile, check_with(&own, "[limits.oban.rare]", &[], &["--queue", "rare"])] {
        assert!(ran.code == 0 && ran.out.contains("found no job in the queue rare"), "{ran:?}");
    }
    let ran = check_with(&own, "[limits.oban.other]\n[limits.river.rare]", &[], &["--queue", "rare"]);
    assert_eq!(ran.code, 3, "{ran:?}");
}

#[tokio::test]
async fn the_list_of_one_library_shows_a_name_for_the_whole_database() {
    let listed = "insert into river_queue (name, updated_at) values ('rare', now())";
    let own = with_libraries(&["oban", "river"], listed).await;
    assert_eq!(check(&own, &["--queue", "rare"]).code, 0);
    let ran = check(&own, &["--queue", "raer"]);
    assert!(ran.code == 3 && ran.out.contains("river has default, rare"), "{ran:?}");
}

#[tokio::test]
async fn a_queue_with_a_table_of_its_own_is_ok_beside_a_library_that_lacks_its_name() {
    let own = with_libraries(&["oban", "pgmq"], "").await;
    let ran = check(&own, &["--queue", "orders"]);
    assert!(ran.code == 0 && ran.out.contains("pgmq:orders"), "{ran:?}");
}

#[tokio::test]
async fn a_late_outbox_beside_a_library_is_never_ok() {
    let own = with_libraries(&["oban"], LATE_OUTBOX).await;
    let ran = check(&own, &["--queue", "outbox"]);
    assert!(ran.code == 3 && ran.out.contains("--table"), "{ran:?}");
    assert_eq!(own.queue(&["--queue", "outbox"])["diagnosis"]["level"], "unknown");
    assert_eq!(own.run(&["job", "--list", "--queue", "outbox"]).code, 0);

    let saved = own.ok(&["profile", "suggest", "outbox"]);
    let ran = check_with(&own, "", &[&saved], &["--queue", "outbox"]);
    assert!(ran.code == 2 && ran.out.contains("500 ready"), "{ran:?}");
    own.execute("select add_done(1, 'mail'); update oban_jobs set queue = 'outbox'").await;
    let ran = check_with(&own, "", &[&saved], &["--queue", "outbox"]);
    assert!(!ran.out.contains("found no"), "{ran:?}");
}

#[tokio::test]
async fn the_exporter_warns_until_it_has_seen_the_name_and_then_remembers_it() {
    const UNKNOWN: &str = r#"pgwake_health_unknown{queue="oban"}"#;
    const READY: &str = r#"pgwake_jobs{queue="oban",state="ready"}"#;
    let own = with_libraries(&["oban"], "").await;
    let mut exporter = Exporter::start(own.db.conninfo(), &["--queue", "default"]);
    exporter.wait_for_line("found no queue default").await;
    let page = exporter.until("the warning", |page| value(page, UNKNOWN) == Some(1.0)).await;
    assert_eq!((value(&page, "pgwake_up"), value(&page, READY)), (Some(1.0), None));
    assert!(
        !page.lines().any(|line| line.contains(r#"level="critical""#) && line.ends_with(" 1")),
        "{page}"
    );

    own.execute("select add_ready(1, 'mail', '0 s')").await;
    exporter.until("the job", |page| value(page, READY) == Some(1.0)).await;
    own.execute("delete from oban_jobs").await;
    let is_well = |page: &str| value(page, READY) == Some(0.0) && value(page, UNKNOWN) == Some(0.0);
    exporter.until("an empty queue", is_well).await;
}
