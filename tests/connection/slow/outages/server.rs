//! Outages of the server while a dashboard and a worker run.

use crate::outage;
use crate::program;
use crate::support;
use std::process::Command;
use std::sync::Arc;

use crate::outage::{AT_ONCE, Outage, Stage, head, plainly};
use crate::support::queue::run;
use crate::support::{PASSWORD, tcp_conninfo};
use pgwake::demo::Halt;
use tokio::sync::Mutex;
use tokio_postgres::{Client, NoTls};

fn lost(text: &str) -> bool {
    text.contains("listener lost") && text.contains("disconnected")
}

fn an(name: &'static str, says: fn(&str) -> bool) -> Outage {
    Outage { name, within: AT_ONCE, says, lasts: true }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_server_is_stopped_gracefully() {
    let stage = Stage::new(&[], plainly).await;
    let (stop, start) = (
        async |s: &mut Stage| s.server.stop_only(Halt::Fast).unwrap(),
        async |s: &mut Stage| s.server.start_again().unwrap(),
    );
    stage.survives(an("server stopped, fast", lost), stop, start).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_server_is_stopped_immediately() {
    let stage = Stage::new(&[], plainly).await;
    let (stop, start) = (
        async |s: &mut Stage| s.server.stop_only(Halt::Immediate).unwrap(),
        async |s: &mut Stage| s.server.start_again().unwrap(),
    );
    stage.survives(an("server stopped, immediate", lost), stop, start).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backend_crashes_and_takes_all_sessions_with_it() {
    let stage = Stage::new(&[], plainly).await;
    let crash = async |s: &mut Stage| {
        let witness = s.outside().await;
        let pid = s.pids("stats").await[0].to_string();
        assert!(Command::new("kill").args(["-KILL", &pid]).status().unwrap().success());
        let has_ended = async || witness.is_closed().then_some(());
        support::wait_until("the server notices", support::DEADLINE, has_ended).await;
    };
    // The server recovers by itself, so only the event stays on the screen.
    let outage = Outage {
        lasts: false,
        ..an("server crashed", |t| t.contains("listener lost") || t.contains("pgwake lost the database"))
    };
    stage.survives(outage, crash, async |_: &mut Stage| ()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn all_connection_slots_are_taken() {
    // Connect as an ordinary role, because superusers have reserved connection slots.
    let stage = Stage::new(&[("max_connections", "20")], async |server, db| {
        let admin = support::connect(db.conninfo()).await;
        run(&admin, "create role watcher login; grant pg_read_all_stats to watcher; grant usage on schema pgwake to watcher;
                     grant all on all tables in schema pgwake to watcher;
                     grant execute on all functions in schema pgwake to watcher").await;
        let _ = server;
        db.conninfo().replace("user=postgres", "user=watcher")
    })
    .await;
    let crowd: Arc<Mutex<Vec<Client>>> = Arc::default();
    let (more, none) = (crowd.clone(), crowd);
    let fill = async move |s: &mut Stage| {
        // Race the dashboard and the worker for the slots, until neither has a session or is opening one.
        let mut quiet = 0;
        while quiet < 3 {
            while let Ok((client, connection)) = tokio_postgres::connect(&s.text, NoTls).await {
                tokio::spawn(connection);
                more.lock().await.push(client);
            }
            if s.sessions().await > 0 {
                s.terminate().await;
                quiet = 0;
            } else {
                tokio::time::sleep(std::time::Duration::from_millis(50)).await;
                quiet += 1;
            }
        }
    };
    let empty = async move |_: &mut Stage| none.lock().await.clear();
    let full = |text: &str| lost(text) && head(text).contains("53300");
    stage.survives(an("no connection free", full), fill, empty).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_password_is_changed() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let save = |password: &str| std::fs::write(&file, format!("*:*:*:postgres:{password}\n")).unwrap();
    save(&PASSWORD);
    let (given, in_file) =
        (format!("password={}", *PASSWORD), format!("passfile={}", file.path().display()));
    let stage =
        Stage::new(&[], async |server, db| tcp_conninfo(server, &db.name).replace(&given, &in_file)).await;
    let mut passwords = ["second", "third"].into_iter();
    let change = async |s: &mut Stage| {
        run(&s.admin().await, &format!("alter role postgres password '{}'", passwords.next().unwrap()))
            .await;
        s.terminate().await;
    };
    let back = async |_: &mut Stage| save("second");
    let refused = |text: &str| lost(text) && head(text).contains("28P01");
    stage.survives(an("password changed", refused), change, back).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_database_is_dropped_and_recreated() {
    let stage = Stage::new(&[], plainly).await;
    let drop = async |s: &mut Stage| {
        run(&s.outside().await, &format!("drop database {} with (force)", s.db.name)).await;
    };
    let make = async |s: &mut Stage| {
        run(&s.outside().await, &format!("create database {} template template0", s.db.name)).await;
        assert_eq!(program::run(&["migrate", s.db.conninfo()], &[], "").code, 0);
        s.begin_anew();
    };
    let gone = |text: &str| lost(text) && head(text).contains("3D000");
    stage.survives(an("database dropped", gone), drop, make).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn our_sessions_survive_the_idle_timeouts_of_the_server() {
    let mut stage = Stage::new(&[], plainly).await;
    let admin = stage.outside().await;
    run(&admin, "alter system set idle_session_timeout = '1s'").await;
    run(&admin, "alter system set idle_in_transaction_session_timeout = '1s'").await;
    run(&admin, "select pg_reload_conf()").await;
    // Once the timeout has ended this idle session, it would have ended pgwake's too.
    let idle_out = async || {
        let quiet = support::connect(stage.db.conninfo()).await;
        support::wait_until("an idle session ends", support::DEADLINE, async || {
            quiet.is_closed().then_some(())
        })
        .await;
    };
    idle_out().await;
    idle_out().await;
    let log = std::fs::read_to_string(stage.server.folder().join("log")).unwrap();
    assert_eq!(log.matches("terminating connection due to idle-").count(), 2, "only the test's own: {log}");
    stage.screen.wait("all is well", outage::is_well);
    assert!(!stage.says().contains("57P05"), "{}", stage.says());
    stage.enqueue().await;
    stage.until_all_done().await;
}
