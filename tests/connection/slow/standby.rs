//! Real standbys: the WAL and dead rows that they make the primary keep, and what pgwake shows on a standby.

use crate::program;
use crate::program::Screen;
use crate::support::queue::*;
use crate::support::standby::{NAME, Pair, pair};
use crate::support::{DEADLINE, connect, database_on, wait_until};
use pgwake::demo::Halt;
use pgwake::model::{VacuumBlocker, VacuumBlockerKind};
use pgwake::sampler::SlowSampler;
use serde_json::Value;

/// A pair with a migrated database on both.
async fn queues(settings: &[(&str, &str)]) -> (Pair, String) {
    let pair = pair(settings).await;
    let db = database_on(&pair.primary).await;
    let session = session_for(&db, pgwake::postgres::Purpose::Command).await;
    pgwake::queue::migrate(&session).await.unwrap();
    pair.caught_up().await;
    (pair, db.name)
}

async fn vacuum_blockers(text: &str) -> Vec<VacuumBlocker> {
    let setup = patient(text);
    SlowSampler::new(setup).pass().await.unwrap()[0].vacuum_blockers.current().unwrap().clone()
}

fn status(text: &str) -> Value {
    let ran = program::run(&["status", "--json", text], &[], "");
    serde_json::from_str(&ran.out).unwrap_or_else(|e| panic!("{e}: {} {}", ran.out, ran.err))
}

#[tokio::test]
async fn an_unused_slot_is_reported_with_the_wal_it_retains() {
    let (mut pair, db) = queues(&[]).await;
    let read = vacuum_blockers(&pair.primary.conninfo(&db)).await;
    assert!(
        !read.iter().any(|p| p.kind == VacuumBlockerKind::Slot),
        "a slot that is read is no trouble: {read:?}"
    );
    pair.standby.stop_only(Halt::Fast).unwrap();
    let client = connect(&pair.primary.conninfo(&db)).await;
    run(&client, "create table filler as select repeat('x', 1000) as x from generate_series(1, 5000)")
        .await;
    let slot = wait_until("the slot is without a reader", DEADLINE, async || {
        vacuum_blockers(&pair.primary.conninfo(&db))
            .await
            .into_iter()
            .find(|p| p.kind == VacuumBlockerKind::Slot)
    })
    .await;
    assert_eq!(slot.name, NAME);
    assert!(slot.about.contains("nobody reads it"), "{slot:?}");
    assert!(slot.retained.is_some_and(|bytes| bytes > 5_000_000), "{slot:?}");
    let json = status(&pair.primary.conninfo(&db));
    let listed = &json["queues"][0]["oldest_snapshots"]["value"][0];
    assert_eq!((listed["kind"].as_str(), listed["name"].as_str()), (Some("slot"), Some(NAME)), "{json}");
    let mut screen = Screen::start(&[&pair.primary.conninfo(&db)], &[], (160, 40));
    screen.wait_for("healthy");
    screen.press("5");
    screen.wait("the slot on the sessions screen", |t| t.contains(NAME) && t.contains("unused slot"));
}

#[tokio::test]
async fn an_old_snapshot_on_a_standby_is_reported_with_its_slot_and_age() {
    let (pair, db) = queues(&[("hot_standby_feedback", "on")]).await;
    let reader = connect(&pair.standby.conninfo(&db)).await;
    run(&reader, "begin isolation level repeatable read; select count(*) from pgwake.jobs").await;
    let writer = connect(&pair.primary.conninfo(&db)).await;
    let held = wait_until("the slot holds transactions back", DEADLINE, async || {
        run(&writer, "select pg_current_xact_id()").await;
        let all = vacuum_blockers(&pair.primary.conninfo(&db)).await;
        all.into_iter().find(|p| p.kind == VacuumBlockerKind::Slot && p.xids.is_some_and(|n| n > 20))
    })
    .await;
    assert_eq!((held.name.as_str(), held.about.as_str()), (NAME, "physical, read"));
    // When the query's transaction ends, the slot stops holding back old rows.
    run(&reader, "commit").await;
    wait_until("it lets go", DEADLINE, async || {
        run(&writer, "select pg_current_xact_id()").await;
        let all = vacuum_blockers(&pair.primary.conninfo(&db)).await;
        all.iter().all(|p| p.kind != VacuumBlockerKind::Slot || p.xids.is_none_or(|n| n < 20)).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_standby_shows_live_rows_but_no_primary_figures_and_refuses_changes() {
    let (pair, db) = queues(&[]).await;
    let writer = connect(&pair.primary.conninfo(&db)).await;
    run(&writer, "select pgwake.enqueue('mail', '{}') from generate_series(1, 7)").await;
    pair.caught_up().await;
    let json = status(&pair.standby.conninfo(&db));
    let server = &json["server"];
    assert_eq!(
        (server["role"].as_str(), server["read_only"].as_str()),
        (Some("standby"), Some("this server is a standby"))
    );
    let jobs = json["queues"].as_array().unwrap().iter().find(|l| l["queue"] == "jobs").unwrap();
    assert_eq!(jobs["ready"]["value"], 7, "{jobs}");
    assert_eq!(jobs["standby_behind_seconds"]["value"], 0.0, "{jobs}");
    for figure in [
        "queue_usage",
        "queue_growth_per_second",
        "notify_commit_lock",
        "locked_rows",
        "arrived_per_second",
    ] {
        assert_eq!(jobs[figure]["value"], Value::Null, "{figure}: {}", jobs[figure]);
    }
    assert!(jobs["queue_usage"]["reason"].to_string().contains("only the primary knows"), "{jobs}");
    assert_eq!(jobs["table"]["value"]["dead"], Value::Null, "{}", jobs["table"]);

    let mut screen = Screen::start(&[&pair.standby.conninfo(&db)], &[], (160, 40));
    screen.wait("what it is", |t| {
        t.contains("STANDBY")
            && t.contains("polling only")
            && t.contains("read only: this server is a standby")
    });
    run(&writer, "select pgwake.enqueue('mail', '{}') from generate_series(1, 4)").await;
    screen.wait("the rows of the primary", |t| t.contains("11 ready") || t.contains("ready 11"));
    screen.press("n");
    screen.wait("why nothing is sent", |t| t.contains("can't send a wake-up") && t.contains("standby"));
    run(
        &writer,
        "update pgwake.jobs set status = 'running', locked_by = 'gone', lease_token = gen_random_uuid(),
                locked_until = now() - interval '1 minute' where id = 1;
         update pgwake.jobs set status = 'failed', finished_at = now() where id = 2",
    )
    .await;
    pair.caught_up().await;
    for args in [
        vec!["job", "release", "--expired", "--yes"],
        vec!["job", "retry", "2", "--yes"],
        vec!["enqueue", "mail", "{}"],
    ] {
        let mut args = args.clone();
        let text = pair.standby.conninfo(&db);
        args.extend(["-d", &text, "--profile", "jobs"]);
        let ran = program::run(&args, &[], "");
        assert_eq!(ran.code, 1, "{args:?}: {}", ran.err);
        assert!(ran.err.contains("read-only") || ran.err.contains("standby"), "{args:?}: {}", ran.err);
        assert_eq!(ran.err.lines().filter(|line| !line.contains("warning:")).count(), 1, "{}", ran.err);
    }
}

#[tokio::test]
async fn a_standby_whose_primary_is_down_shows_how_far_behind_it_is() {
    let (mut pair, db) = queues(&[]).await;
    pair.primary.stop_only(Halt::Fast).unwrap();
    let json = wait_until("it is behind", DEADLINE, async || {
        let json = status(&pair.standby.conninfo(&db));
        json["queues"][0]["standby_behind_seconds"]["value"]
            .as_f64()
            .is_some_and(|s| s > 0.5)
            .then_some(json)
    })
    .await;
    assert_eq!(json["server"]["role"], "standby");
    let screen = Screen::start(&[&pair.standby.conninfo(&db)], &[], (160, 40));
    screen.wait("how far it is behind", |t| t.contains("STANDBY ") && t.contains(" behind"));
    screen.wait("a diagnosis that does not explain old numbers", |t| {
        t.contains("numbers are stale") && t.contains("the replay of this standby is")
    });
}

#[tokio::test]
async fn the_dashboard_notices_a_promotion_and_allows_operations_again() {
    let (mut pair, db) = queues(&[]).await;
    let mut screen = Screen::start(&[&pair.standby.conninfo(&db)], &[], (160, 40));
    screen.wait("a standby", |t| t.contains("STANDBY") && t.contains("read only"));
    pair.primary.stop_only(Halt::Immediate).unwrap();
    let second = connect(&pair.standby.conninfo(&db)).await;
    run(&second, "select pg_promote()").await;
    screen.wait("a primary that is listened to", |t| {
        !t.contains("STANDBY")
            && t.contains("primary")
            && t.contains("● pgwake listens")
            && !t.contains("read only")
    });
    let waiting = |sql| ask(&second, sql);
    assert_eq!(waiting("select count(*)::text from pgwake.jobs").await.unwrap(), "0");
    screen.press("n");
    screen.wait_for("Enter confirm");
}
