//! A limit on connections is named as the cause when work stalls.

use tokio_postgres::{Client, NoTls};

use super::watch::{Watch, alone};
use crate::support::queue::{migrated, run};
use crate::support::{Db, connect};

const LATE_JOB: &str = "select pgwake.enqueue('mail', '{}', now() - interval '2 min')";

/// Connects as `role` until the server refuses.
async fn fill(db: &Db, role: &str) -> Vec<Client> {
    let mut clients = Vec::new();
    loop {
        let conninfo = format!("{} user={role} application_name=leaky", db.conninfo());
        match tokio_postgres::connect(&conninfo, NoTls).await {
            Ok((client, connection)) => {
                tokio::spawn(connection);
                clients.push(client);
            }
            Err(refusal) => {
                assert_eq!(refusal.code().unwrap().code(), "53300", "{refusal}");
                return clients;
            }
        }
    }
}

#[tokio::test]
async fn a_full_server_warns_and_is_the_cause_once_jobs_wait() {
    let (_server, db) = alone(&[("max_connections", "12")]).await;
    let admin = db.connect().await;
    run(&admin, "create role app login").await;
    let mut watch = Watch::start(db.conninfo()).await;
    assert!(!watch.is_bad("connections-full"));
    let leaked = fill(&db, "app").await;
    watch.until("it warns", |json| json["diagnosis"]["name"] == "connections-full").await;
    run(&admin, LATE_JOB).await;
    let json = watch.until("the cause", |json| json["diagnosis"]["name"] == "connection-limit").await;
    let detail = json["diagnosis"]["detail"].as_str().unwrap();
    assert!(
        detail.contains("9 of 9") && detail.contains(&format!("{} by leaky", leaked.len())),
        "{detail}"
    );
    drop(leaked);
    watch.until("it's over", |json| json["connection_limits_reached"] == serde_json::json!([])).await;
    assert!(!watch.is_bad("connection-limit"));
}

#[tokio::test]
async fn a_limit_of_a_role_or_database_counts_only_if_it_can_stall_the_queue() {
    let db = migrated().await;
    let (admin, role) = (db.connect().await, format!("app_{}", db.name));
    run(&admin, &format!("create role {role} login connection limit 1; {LATE_JOB}")).await;
    let _pool = connect(&format!("{} user={role}", db.conninfo())).await;
    let mut watch = Watch::start(db.conninfo()).await;
    assert!(!watch.is_bad("connection-limit"), "the role can't work on the queue");
    let names = |text: String| {
        move |json: &serde_json::Value| {
            let found = &json["diagnosis"];
            found["name"] == "connection-limit" && found["detail"].as_str().unwrap().contains(&text)
        }
    };
    run(&admin, &format!("grant execute on function pgwake.claim to {role}")).await;
    watch.until("the role", names(format!("role {role} uses 1 of 1"))).await;
    run(&admin, &format!("alter database {} connection limit 2", db.name)).await;
    watch.until("the database", names(format!("database {} has 3 of 2", db.name))).await;
    run(&admin, "delete from pgwake.jobs").await;
    watch.pass().await;
    assert!(!watch.is_bad("connection-limit"), "no job waits");
}
