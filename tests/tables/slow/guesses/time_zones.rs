//! Times without a zone: applications east and west of the server, and what the rows say about that.

use std::path::Path;

use tokio_postgres::Client;

use crate::exporter::{Exporter, value};
use crate::program::{self, Ran};
use crate::support::library_scene::come_to_rest;
use crate::support::own_table::Own;
use crate::support::repeating::while_repeating;

const LIBRARIES: [&str; 7] =
    ["solid-queue", "good-job", "oban", "symfony-messenger", "delayed-job", "jobrunr", "cap"];
const OWN_TABLE: &str = "
    create table tasks (id serial primary key, status text not null default 'pending',
                        run_at timestamp not null, created_at timestamp not null);
    create function add_ready(n int, kind text, waited interval) returns void language sql as $$
      insert into tasks (run_at, created_at) select now() - waited, now() - waited from generate_series(1, n) $$";
const OWN_PROFILE: &str = "name = 'tasks'\ntable = 'tasks'\n\
    [columns]\nstatus = 'status'\nrun_at = 'run_at'\ncreated_at = 'created_at'\n[states]\nready = 'pending'";

struct App {
    own: Own,
    /// A session in the application's zone.
    client: Client,
    profile: String,
}

/// The SQL of a table in `tests/suite/schemas`, after that of the file which it builds on.
fn table_sql(file: &Path) -> String {
    let sql = std::fs::read_to_string(file).unwrap();
    let base = sql.lines().find_map(|line| line.strip_prefix("-- tables: "));
    format!("{};\n{sql}", base.map(|base| table_sql(&file.with_file_name(base))).unwrap_or_default())
}

impl App {
    async fn new(name: &str, server_zone: &str, zone: &str) -> Self {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/suite/schemas/{name}.sql"));
        let sql = if name == "tasks" { OWN_TABLE.to_owned() } else { table_sql(&file) };
        let own = Own::in_zone(server_zone, &sql).await;
        let client = own.db.connect().await;
        client.batch_execute(&format!("set timezone = '{zone}'")).await.unwrap();
        let profile = if name == "tasks" { own.profile(OWN_PROFILE) } else { name.to_owned() };
        Self { own, client, profile }
    }

    async fn sql(&self, sql: &str) {
        self.client.batch_execute(sql).await.unwrap();
        come_to_rest(&self.client).await;
    }

    fn run(&self, args: &[&str]) -> Ran {
        self.own.run(&[args, &["--profile", &self.profile]].concat())
    }

    /// Runs a command while the application repeats a statement.
    async fn run_beside(&self, sql: &str, args: &[&str]) -> Ran {
        while_repeating(&self.own.db, &self.client, sql, 0.1, || self.run(args)).await
    }

    fn config(&self, text: &str) -> String {
        let path = program::home().join(format!("{}-config.toml", self.own.db.name));
        std::fs::create_dir_all(program::home()).unwrap();
        std::fs::write(&path, program::patient_config(text)).unwrap();
        path.display().to_string()
    }

    async fn claims(&self) -> String {
        self.own.text("select count(*) from solid_queue_claimed_executions").await
    }
}

fn all_tables() -> impl Iterator<Item = &'static str> {
    LIBRARIES.into_iter().chain(["tasks"])
}

#[tokio::test]
async fn rows_from_the_future_make_ages_unknown_until_the_printed_zone_is_set() {
    for name in all_tables() {
        let app = App::new(name, "UTC", "Asia/Kolkata").await;
        app.sql("select add_ready(5, 'mail', '40 min'), add_ready(5, 'mail', '0 s')").await;
        let ran = app.run(&["check"]);
        assert_eq!(ran.code, 3, "{name}: {ran:?}");
        assert!(ran.out.contains(&format!("zone = \"Asia/Kolkata\" under [limits.{name}]")), "{ran:?}");

        let config = app.config(&format!("[limits.{name}]\nzone = 'Asia/Kolkata'"));
        let queue = app.own.queue(&["--profile", &app.profile, "--config", &config]);
        let age = queue["oldest_ready_job_age_seconds"]["value"].as_f64();
        assert!(age.is_some_and(|age| (2399.0..3600.0).contains(&age)), "{name}: {age:?}");
    }
}

#[tokio::test]
async fn rows_that_arrive_hours_ago_are_not_called_late() {
    for (name, server) in all_tables().zip(["UTC", "Asia/Tokyo"].into_iter().cycle()) {
        let app = App::new(name, server, "America/Phoenix").await;
        // A queue that has never had a worker is critical in any zone.
        if ["good-job", "jobrunr"].contains(&name) {
            app.sql("select add_done(1, 'mail')").await;
        }
        let ran = app.run_beside("select add_ready(1, 'mail', '0 s')", &["check"]).await;
        assert_eq!(ran.code, 3, "{name}: {ran:?}");
        assert!(ran.out.contains("zone = \"Etc/GMT+7\""), "{name}: {ran:?}");
    }
}

#[tokio::test]
async fn one_open_job_from_the_future_is_unknown_while_the_zone_is_only_assumed() {
    for name in all_tables() {
        let app = App::new(name, "UTC", "Asia/Seoul").await;
        app.sql("select add_ready(1, 'mail', '3 h')").await;
        let ran = app.run(&["check"]);
        assert!(ran.code == 3 && ran.out.contains(&format!("set zone under [limits.{name}]")), "{ran:?}");
    }
}

#[tokio::test]
async fn a_row_from_the_future_is_no_doubt_if_it_is_done_or_no_zone_explains_it_or_the_zone_is_named() {
    let app = App::new("oban", "UTC", "UTC").await;
    app.sql("select add_done(5, 'mail'), add_scheduled(1, 'mail')").await;
    let named = app.config("[limits.oban]\nzone = 'UTC'");
    for (id, ahead, args) in [
        (1, "6 h", &["check"][..]),
        (6, "5 min", &["check"]),
        (6, "2 days", &["check"]),
        (6, "6 h", &["check", "--config", &named]),
    ] {
        app.sql(&format!(
            "update oban_jobs set inserted_at = now() + case id - (select min(id) from oban_jobs) + 1
               when {id} then interval '{ahead}' else interval '-3 h' end"
        ))
        .await;
        let ran = app.run(args);
        assert_eq!(ran.code, 0, "job {id}, {ahead}: {ran:?}");
    }
}

#[tokio::test]
async fn rows_from_the_future_leave_late_jobs_critical() {
    for name in all_tables() {
        let app = App::new(name, "UTC", "UTC").await;
        app.sql("select add_ready(20, 'mail', '2 h'); set timezone = 'Asia/Seoul'; select add_ready(3, 'mail', '3 h')")
            .await;
        let ran = app.run(&["check"]);
        assert!(ran.code == 2 && ran.out.contains("zone"), "{name}: {ran:?}");
        if name == "tasks" {
            assert_eq!(app.own.run(&["check", "--table", "tasks"]).code, 2);
        }
    }
}

#[tokio::test]
async fn a_job_that_is_late_in_a_western_zone_too_is_critical() {
    for name in ["oban", "tasks"] {
        let app = App::new(name, "UTC", "America/Phoenix").await;
        app.sql("select add_ready(20, 'mail', '2 h')").await;
        let ran = app.run_beside("select add_ready(1, 'mail', '0 s')", &["check"]).await;
        assert!(ran.code == 2 && ran.out.contains("Etc/GMT+7"), "{name}: {ran:?}");
    }
}

#[tokio::test]
async fn rows_from_the_future_end_no_page() {
    const STOPPED: &str = r#"pgwake_alert_firing{queue="oban",alert="stopped",level="critical"}"#;
    const UNKNOWN: &str = r#"pgwake_health_unknown{queue="oban"}"#;
    let app = App::new("oban", "UTC", "UTC").await;
    app.sql("select add_ready(20, 'mail', '2 h')").await;
    let exporter = Exporter::start(app.own.db.conninfo(), &[]);
    exporter.until("the page", |page| value(page, STOPPED) == Some(1.0)).await;
    app.sql("set timezone = 'Asia/Seoul'; select add_ready(3, 'mail', '3 h')").await;
    let page = exporter.until("the doubt", |page| value(page, UNKNOWN) == Some(1.0)).await;
    let age = value(&page, r#"pgwake_oldest_ready_job_age_seconds{queue="oban"}"#);
    assert!(value(&page, STOPPED) == Some(1.0) && age > Some(7_000.0), "{page}");
}

#[tokio::test]
async fn old_rows_alone_are_late() {
    for name in all_tables() {
        let app = App::new(name, "UTC", "UTC").await;
        app.sql("select add_ready(20, 'mail', '7 hours')").await;
        let ran = app.run(&["check"]);
        assert_eq!(ran.code, 2, "{name}: {ran:?}");
    }
}

#[tokio::test]
async fn leases_are_listed_without_an_end_while_the_zone_is_unknown() {
    for name in ["solid-queue", "good-job", "oban", "symfony-messenger", "delayed-job", "jobrunr"] {
        let app = App::new(name, "America/New_York", "Asia/Tokyo").await;
        app.sql("select add_running(5, 'mail')").await;
        let ran = app.run(&["job", "leases"]);
        assert!(
            ran.code == 0 && ran.out.contains("mail") && !ran.out.contains("EXPIRED"),
            "{name}: {ran:?}"
        );
    }
}

#[tokio::test]
async fn a_lease_that_is_live_in_the_servers_zone_is_not_released() {
    let app = App::new("solid-queue", "America/Phoenix", "America/Phoenix").await;
    app.sql("select add_running(1, 'mail')").await;
    let release = ["job", "release", "--expired", "--yes"];
    let ran = app.run(&release);
    assert_eq!(app.claims().await, "1", "{ran:?}");

    // No time is the present in either zone now, and the lease lasts an hour.
    app.sql(
        "update solid_queue_processes set last_heartbeat_at = now() - interval '20 min';
         update solid_queue_claimed_executions set created_at = now() - interval '20 min';
         update solid_queue_jobs set created_at = now() - interval '20 min'",
    )
    .await;
    let config = app.config("[limits.solid-queue]\nrescue_after = '1h'");
    let ran = app.run(&[&release[..], &["--config", &config]].concat());
    assert!(ran.out.contains("zone = \"America/Phoenix\""), "{ran:?}");
    let id = app.own.text("select job_id from solid_queue_claimed_executions").await;
    let ran = app.run(&["job", "release", &id, "--yes", "--config", &config]);
    assert_eq!(app.claims().await, "1", "{ran:?}");

    // With the default of five minutes, it has expired in both zones.
    let ran = app.run(&release);
    assert_eq!(app.claims().await, "0", "{ran:?}");
}

#[tokio::test]
async fn a_release_says_what_to_set_while_the_zone_is_unknown() {
    let app = App::new("oban", "UTC", "Asia/Tokyo").await;
    app.sql("select add_running(5, 'mail')").await;
    let ran = app.run(&["job", "release", "--expired", "--yes"]);
    assert!(ran.code != 0 && ran.err.contains("zone = \"Etc/GMT-9\""), "{ran:?}");
}

#[tokio::test]
async fn heartbeats_that_arrive_hours_ago_stop_a_release() {
    let app = App::new("solid-queue", "UTC", "America/Phoenix").await;
    app.sql("select add_running(1, 'mail')").await;
    let beat = "update solid_queue_processes set last_heartbeat_at = now()";
    let listed = app.run_beside(beat, &["job", "leases"]).await;
    assert!(listed.out.contains("mail") && !listed.out.contains("EXPIRED"), "{listed:?}");
    let ran = app.run_beside(beat, &["job", "release", "--expired", "--yes"]).await;
    assert_eq!(app.claims().await, "1", "{ran:?}");
    assert!(ran.err.contains("zone = \"Etc/GMT+7\""), "{ran:?}");
}

#[tokio::test]
async fn a_zone_that_is_an_offset_or_no_zone_at_all_is_refused() {
    let app = App::new("oban", "UTC", "UTC").await;
    for (zone, says) in [("+02:00", "not an offset"), ("Europe/Atlantis", "doesn't know the time zone")] {
        let config = app.config(&format!("[limits.oban]\nzone = '{zone}'"));
        let ran = app.run(&["status", "--config", &config]);
        assert!(ran.code != 0 && ran.err.contains(says), "{ran:?}");
    }
}

#[tokio::test]
async fn a_verdict_says_that_its_zone_is_assumed_until_it_is_named_or_shown() {
    const REMARK: &str = "the time zone UTC is assumed";
    let app = App::new("tasks", "UTC", "UTC").await;
    app.sql("select add_ready(20, 'mail', '2 days')").await;
    for command in ["check", "status"] {
        let ran = app.run(&[command]);
        assert!(ran.out.contains(REMARK), "{ran:?}");
    }
    let named = app.run(&["check", "--config", &app.config("[limits.tasks]\nzone = 'UTC'")]);
    app.sql("select add_ready(1, 'mail', '0 s')").await;
    for ran in [named, app.run(&["check"])] {
        assert!(ran.code == 2 && !ran.out.contains(REMARK), "{ran:?}");
    }
}

#[tokio::test]
async fn a_profile_that_leaves_the_lease_in_another_zone_writes_nothing() {
    const REFUSAL: &str = "no time zone for locked_until";
    let sql = format!("{OWN_TABLE}; alter table tasks add locked_until timestamp, add token uuid");
    let own = Own::in_zone("UTC", &sql).await;
    let columns = "[columns]\nid = 'id'\nlocked_until = 'locked_until'\nlease_token = 'token'";
    let text = OWN_PROFILE.replace("[columns]", columns)
        + "\nrunning = 'running'\ndone = 'done'\nfailed = 'failed'\n\
           [times]\nrun_at = 'Asia/Seoul'\ncreated_at = 'Asia/Seoul'";
    for (top, is_refused) in [("", true), ("zone = 'Asia/Seoul'", false)] {
        let profile = own.profile(&format!("{top}\n{text}"));
        let checked = own.ok(&["profile", "check", &profile]);
        assert_eq!(checked.contains(REFUSAL), is_refused, "{checked}");
        let (ran, _) = own.drain(&profile, "true");
        assert_eq!((ran.code != 0, ran.err.contains(REFUSAL)), (is_refused, is_refused), "{ran:?}");
        own.execute("insert into tasks (status, run_at, created_at) values ('failed', now(), now())").await;
        let retried = own.run(&["job", "retry", "--all", "--yes", "--profile", &profile]);
        assert_eq!(retried.err.contains(REFUSAL), is_refused, "{retried:?}");
    }
}
