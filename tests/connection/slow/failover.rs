//! Servers that change while pgwake runs: a primary that becomes read-only, and a failover to another host.

use crate::program;
use crate::support;
use std::time::Instant;

use crate::program::Screen;
use crate::support::figures::report_time;
use crate::support::queue::*;
use crate::support::standby::{Pair, pair};
use crate::support::{DEADLINE, connect, database_on, wait_until};
use pgwake::demo::Halt;
use serde_json::Value;

fn status(text: &str) -> Value {
    let ran = program::run(&["status", "--json", text], &[], "");
    serde_json::from_str(&ran.out).unwrap_or_else(|e| panic!("{e}: {} {}", ran.out, ran.err))
}

#[tokio::test]
async fn the_dashboard_notices_read_only_mode_being_turned_on_and_off() {
    let server = pgwake::demo::Server::start(crate::support::copied()).unwrap();
    let db = database_on(&server).await;
    assert_eq!(program::run(&["migrate", db.conninfo()], &[], "").code, 0);
    let mut screen = Screen::start(&[db.conninfo()], &[], (160, 40));
    screen.wait("nothing is amiss", |t| t.contains("healthy") && !t.contains("read only"));
    // This session can still write, like a hosting provider's admin session.
    let admin = db.connect().await;
    run(&admin, "set default_transaction_read_only = off").await;
    let name = &db.name;
    for (on, off) in [
        (
            format!("alter database {name} set default_transaction_read_only = on"),
            format!("alter database {name} reset default_transaction_read_only"),
        ),
        (
            format!("alter role postgres in database {name} set default_transaction_read_only = on"),
            format!("alter role postgres in database {name} reset default_transaction_read_only"),
        ),
        (
            "alter system set default_transaction_read_only = on".to_owned(),
            "alter system reset default_transaction_read_only".to_owned(),
        ),
    ] {
        run(&admin, &on).await;
        run(&admin, "select pg_reload_conf()").await;
        screen.wait("why nothing can be done", |t| t.contains("read only: default_transaction"));
        let json = status(db.conninfo());
        assert!(
            json["server"]["read_only"].to_string().contains("default_transaction_read_only"),
            "{json}"
        );
        assert_eq!(json["server"]["role"], "primary");
        // The figures can still be read.
        assert_eq!(json["queues"][0]["ready"]["value"], 0, "{json}");
        screen.press("n");
        screen.wait_for("can't send a wake-up");
        run(&admin, &off).await;
        run(&admin, "select pg_reload_conf()").await;
        screen
            .wait("it takes writes again", |t| t.contains("● pgwake listens") && !t.contains("read only"));
    }
    screen.press("q");
    assert_eq!(screen.end().0, 0);
}

/// A connection string with both hosts, the standby first. `attrs` is its `target_session_attrs`.
fn both(pair: &Pair, db: &str, attrs: &str) -> String {
    let (one, two) = (&pair.standby, &pair.primary);
    format!(
        "host={},{} port={},{} user=postgres dbname={db} connect_timeout=60 target_session_attrs={attrs}",
        one.socket_dir().display(),
        two.socket_dir().display(),
        one.port(),
        two.port()
    )
}

#[tokio::test]
async fn dashboard_and_worker_follow_a_failover_without_losing_jobs() {
    let mut pair = pair(&[]).await;
    let db = database_on(&pair.primary).await;
    assert_eq!(program::run(&["migrate", &pair.primary.conninfo(&db.name), "--scratch"], &[], "").code, 0);
    pair.caught_up().await;
    let client = connect(&pair.primary.conninfo(&db.name)).await;
    run(&client, "select pgwake.enqueue('mail', '{}') from generate_series(1, 5)").await;
    let text = both(&pair, &db.name, "read-write");
    let mut screen = Screen::start(&[&text], &[], (200, 40));
    let old = format!(":{}/", pair.primary.port());
    let new = format!(":{}/", pair.standby.port());
    let head = |t: &str| t.lines().next().unwrap_or_default().to_owned();
    screen.wait("the primary, and no other, is named", |t| head(t).contains(&old) && !t.contains(&new));
    let work = ["work", &text, "--handler", "noop", "--profile", "jobs", "--name", "w"];
    let mut worker = Screen::start(&work, &[], (140, 36));
    worker.wait_for("started");
    let done = "select count(*) from pgwake.jobs where status = 'done'";
    wait_until("it works", DEADLINE, async || (number(&client, done).await == 5).then_some(())).await;
    pair.caught_up().await;

    pair.primary.stop_only(Halt::Immediate).unwrap();
    let began = Instant::now();
    screen.wait("it tells the loss", |t| t.contains("lost") || t.contains("reconnecting"));
    report_time("loss reported", began.elapsed());
    let second = connect(&pair.standby.conninfo(&db.name)).await;
    run(&second, "select pg_promote()").await;
    screen.wait("the new primary is named", |t| head(t).contains(&new) && head(t).contains("primary"));
    screen.wait("and listened to", |t| t.contains("● pgwake listens"));
    run(&second, "select pgwake.enqueue('mail', '{}') from generate_series(1, 5)").await;
    wait_until("the work goes on there", DEADLINE, async || {
        (number(&second, done).await == 10).then_some(())
    })
    .await;
    assert_eq!(number(&second, "select max(attempts)::bigint from pgwake.jobs").await, 1);
    // The reconnects left no extra sessions on the new primary.
    let sessions = "select count(*) from pg_stat_activity where application_name like 'pgwake/%' and pid <> pg_backend_pid()";
    wait_until("as many sessions as ever", DEADLINE, async || {
        (number(&second, sessions).await <= 6).then_some(())
    })
    .await;
    worker.press("\u{3}");
    assert_eq!(worker.end().0, 0);
    screen.press("q");
    assert_eq!(screen.end().0, 0);
}

#[tokio::test]
async fn without_a_writable_host_the_error_says_the_standby_is_read_only() {
    let mut pair = pair(&[]).await;
    let db = database_on(&pair.primary).await;
    assert_eq!(program::run(&["migrate", &pair.primary.conninfo(&db.name)], &[], "").code, 0);
    pair.caught_up().await;
    pair.primary.stop_only(Halt::Fast).unwrap();
    let ran = program::run(&["status", &both(&pair, &db.name, "read-write")], &[], "");
    assert_eq!((ran.code, ran.err.trim_end().lines().count()), (1, 1), "{}", ran.err);
    assert!(ran.err.contains("the server is read-only") && ran.err.contains("read-write"), "{}", ran.err);
    // With `any`, the standby is accepted.
    let json = status(&both(&pair, &db.name, "any"));
    assert_eq!(json["server"]["role"], "standby");
}

#[tokio::test]
async fn a_queue_that_is_missing_at_reconnect_is_found_when_it_returns() {
    let db = support::database().await;
    assert_eq!(program::run(&["migrate", db.conninfo()], &[], "").code, 0);
    let admin = db.connect().await;
    run(&admin, "select pgwake.enqueue('mail', '{}')").await;
    let mut screen = Screen::start(&[db.conninfo()], &[], (160, 40));
    screen.wait("two queues", |t| t.contains("jobs  queue 1 of 2") && t.contains("no worker alive"));
    run(&admin, "alter table pgwake.jobs rename to away").await;
    let ours = "select pg_terminate_backend(pid) from pg_stat_activity
                where datname = current_database() and application_name like 'pgwake/%'";
    run(&admin, ours).await;
    screen.wait("it is said", |t| t.contains("the table is gone"));
    screen
        .wait("the other queue is shown", |t| t.lines().next().is_some_and(|top| top.contains(" outbox ")));
    run(&admin, "alter table pgwake.away rename to jobs").await;
    screen.wait("it is found", |t| {
        let head: String = t.lines().take(3).collect();
        head.contains("no worker alive") && !head.contains("▲ ")
    });
    screen.press("q");
    assert_eq!(screen.end().0, 0);
}
