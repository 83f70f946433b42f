//! A real standby: a copy of a stopped primary that streams from it.

use pgwake::demo::{Halt, Options, Server};

use super::{DEADLINE, connect, on_tcp, wait_until};

/// A primary and its hot standby.
pub struct Pair {
    pub primary: Server,
    pub standby: Server,
}

/// The name of the standby's slot, and its name in the primary's `pg_stat_replication`.
pub const NAME: &str = "second";

/// Starts a primary and its standby. The standby streams from a physical slot.
pub async fn pair(settings: &[(&str, &str)]) -> Pair {
    let owned =
        |all: &[(&str, &str)]| all.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
    let mut primary = on_tcp(Options { settings: owned(settings), ..Options::default() });
    let admin = connect(&primary.conninfo("postgres")).await;
    admin
        .batch_execute(&format!("select pg_create_physical_replication_slot('{NAME}', true)"))
        .await
        .unwrap();
    drop(admin);
    primary.stop_only(Halt::Fast).unwrap();
    let from = primary.conninfo("postgres");
    let from = from.rsplit_once(" dbname").unwrap().0;
    let mut all = vec![
        ("primary_conninfo", from),
        ("primary_slot_name", NAME),
        ("cluster_name", NAME),
        ("wal_retrieve_retry_interval", "100ms"),
        // This setting counts whole seconds, and 0 turns it off.
        ("wal_receiver_status_interval", "1s"),
    ];
    all.extend(settings);
    let options = Options {
        copy_of: Some(primary.folder().to_owned()),
        files: vec![("standby.signal".to_owned(), Vec::new())],
        settings: owned(&all),
        ..Options::default()
    };
    let standby = on_tcp(options);
    primary.start_again().unwrap();
    let pair = Pair { primary, standby };
    pair.caught_up().await;
    pair
}

impl Pair {
    /// Waits until the standby has replayed everything that the primary has written.
    pub async fn caught_up(&self) {
        let first = connect(&self.primary.conninfo("postgres")).await;
        let second = connect(&self.standby.conninfo("postgres")).await;
        let written: String = ask(&first, "select pg_current_wal_lsn()::text").await;
        let sql = format!("select coalesce(pg_last_wal_replay_lsn() >= '{written}'::pg_lsn, false)::text");
        wait_until("the standby has caught up", DEADLINE, async || {
            (ask(&second, &sql).await == "true").then_some(())
        })
        .await;
    }
}

async fn ask(client: &tokio_postgres::Client, sql: &str) -> String {
    client.query_one(sql, &[]).await.unwrap().get(0)
}
