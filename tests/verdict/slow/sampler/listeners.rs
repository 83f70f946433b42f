//! A session is called a listener only with evidence. The notification queue is server-wide, so each test has a
//! server of its own.

use pgwake::config::Thresholds;
use pgwake::sampler::Setup;
use serde_json::Value;

use super::watch::{Watch, alone};
use crate::support::queue::{patient, run};
use crate::support::{Db, backend_pid};

async fn watch(db: &Db) -> Watch {
    let thresholds = Thresholds { long_transaction_s: 0.1, ..Thresholds::default() };
    Watch::with(Setup { thresholds, ..patient(db.conninfo()) }).await
}

fn has_marks(json: &Value, marks: &[&str]) -> bool {
    let sessions = json["sessions"]["value"].to_string();
    marks.iter().all(|mark| sessions.contains(mark))
}

#[tokio::test]
async fn a_backup_is_no_listener_even_while_notifications_pile_up() {
    let (_server, db) = alone(&[]).await;
    let backup = db.connect().await;
    // Nothing reads these rows.
    let _rows = backup.copy_out("copy (select generate_series(1, 100000000)) to stdout").await.unwrap();
    let mut watch = watch(&db).await;
    watch.until("it's stuck", |json| has_marks(json, &["not_reading", "long_transaction"])).await;
    assert!(!watch.is_bad("listener-not-reading") && !watch.is_bad("listener-transaction"));

    let listener = db.connect().await;
    let pid = backend_pid(&listener).await;
    for statement in ["listen a", "begin"] {
        run(&listener, statement).await;
    }
    // 120 MB, which is over 1 % of the notification queue.
    let pile = "select count(pg_notify('a', n || repeat('x', 7900))) from generate_series(1, 15000) n";
    run(&db.connect().await, pile).await;
    let json = watch.until("a listener", |json| json["diagnosis"]["name"] == "listener-transaction").await;
    assert!(json["diagnosis"]["detail"].to_string().contains(&format!("pid {pid} ")), "{json}");
    assert!(!watch.is_bad("listener-not-reading"));
}

#[tokio::test]
async fn an_open_transaction_is_a_listeners_only_if_its_session_ran_listen() {
    let (_server, db) = alone(&[]).await;
    let (client, listener) = (db.connect().await, db.connect().await);
    run(&client, "begin; select 1").await;
    let pid = backend_pid(&listener).await;
    run(&listener, "listen a").await;
    let mut watch = watch(&db).await;
    run(&listener, "begin; select 1").await;
    let json = watch.until("a listener", |json| json["diagnosis"]["name"] == "listener-transaction").await;
    assert!(json["diagnosis"]["detail"].to_string().contains(&format!("pid {pid} ")), "{json}");
    run(&listener, "commit").await;
    watch.until("the other is idle", |json| has_marks(json, &["idle_in_transaction"])).await;
    assert!(!watch.is_bad("listener-transaction"));
}
