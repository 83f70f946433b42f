//! A dashboard whose role may have only one connection.

use crate::fleets::{Config, STUCK};
use crate::program::Screen;
use crate::support::queue::{migrated, run};
use crate::support::{DEADLINE, Db, wait_until};

const SIZE: (u16, u16) = (160, 40);
const EXPIRED: &str = "
    insert into pgwake.jobs (job_type, status, attempts, locked_by, lease_token, locked_until, started_at)
    values ('export', 'running', 1, 'gone', gen_random_uuid(), now() - interval '1 min', now() - interval '2 min')";

/// Creates a role that's named after the database, and returns its connection string.
async fn limited(db: &Db, limit: i32) -> String {
    let role = &db.name;
    let create = format!(
        "create role {role} login connection limit {limit} in role pg_monitor; grant usage on schema pgwake to {role};
         grant all on all tables in schema pgwake to {role}; grant execute on all functions in schema pgwake to {role}"
    );
    run(&db.connect().await, &create).await;
    format!("{} user={role}", db.conninfo())
}

#[tokio::test(flavor = "multi_thread")]
async fn figures_actions_and_new_queues_need_no_second_connection() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, &format!("{EXPIRED}; {STUCK}")).await;
    let mut screen = Screen::start(&[&limited(&db, 1).await], &[], SIZE);
    screen.wait("the overview", |text| text.contains("no slot to listen") && text.contains("queue 1 of 2"));
    screen.press("2");
    screen.wait("jobs by type", |text| text.contains("mail") && text.contains("export"));
    screen.press("3");
    screen.wait("the lease", |text| text.contains("Leases · 1 held") && text.contains("  expired "));
    screen.press("r");
    screen.wait_for("Enter confirm");
    screen.press("\r");
    screen.wait_for("job 1 released");

    run(&client, "drop table pgwake.outbox cascade").await;
    screen.wait("one queue", |text| text.contains("no slot to listen") && !text.contains("queue 1 of 2"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_listener_gives_the_last_connection_to_the_figures() {
    let db = migrated().await;
    let client = db.connect().await;
    let screen = Screen::start(&[&limited(&db, -1).await], &[], SIZE);
    screen.wait_for("● pgwake listens");
    run(&client, &format!("alter role {} connection limit 1", db.name)).await;
    let end_others = "select pg_terminate_backend(pid) from pg_stat_activity
                      where usename = current_database() and application_name <> 'pgwake/listen'";
    // A login that was under way may have got past the limit.
    wait_until("the listener gives way", DEADLINE, async || {
        run(&client, end_others).await;
        (!screen.text().contains("● pgwake listens")).then_some(())
    })
    .await;
    run(&client, STUCK).await;
    screen.wait("new figures", |text| text.contains("no slot to listen") && text.contains("5m"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fleet_gives_its_connection_to_the_row_that_is_opened() {
    let db = migrated().await;
    run(&db.connect().await, STUCK).await;
    let config = Config::of(&[("shop", &limited(&db, 1).await, "")]);
    let mut screen = Screen::start(&["--fleet"], &config.env(), SIZE);
    screen.wait("the row", |text| {
        text.lines().any(|line| line.contains('▶') && line.contains("shop / jobs"))
    });
    screen.press("\r");
    screen
        .wait("the dashboard", |text| text.contains("Oldest ready") && text.contains("no slot to listen"));
}
