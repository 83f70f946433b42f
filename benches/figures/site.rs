//! A throwaway server that is reached over TCP with a password, through a relay.

use std::process::Command;

use pgwake::demo::{Options, Server};
use tokio_postgres::Client;

use crate::relay::Relay;
use crate::sessions::connect;

pub const PASSWORD: &str = "of-a-throwaway-server";
/// The superuser, and a role with only the rights to watch.
pub const ROLES: [&str; 2] = ["postgres", "watcher"];
const TEMPLATE: &str = "queues";

pub struct Site {
    pub relay: Relay,
    admin: Client,
    server: Server,
}

impl Site {
    pub async fn start() -> Self {
        let options = Options { password: Some(PASSWORD.to_owned()), ..Options::default() };
        let server = Server::start(options).expect("a server");
        let admin = connect(&server.conninfo("postgres")).await;
        admin.batch_execute(&format!("create database {TEMPLATE}")).await.unwrap();
        let role = format!("create role watcher login password '{PASSWORD}' in role pg_monitor");
        admin.batch_execute(&role).await.unwrap();
        let arguments = ["migrate", &server.conninfo(TEMPLATE)];
        let migrated = Command::new(crate::program::path()).args(arguments).output().unwrap();
        assert!(migrated.status.success(), "{migrated:?}");
        let site = Self { relay: Relay::to(server.port()).await, admin, server };
        site.run(TEMPLATE, "").await;
        site
    }

    /// Creates a database with pgwake's two queues.
    pub async fn create(&self, database: &str) {
        let sql = format!("create database {database} template {TEMPLATE}");
        self.admin.batch_execute(&sql).await.unwrap();
    }

    /// Runs `sql`, and lets the watcher read whatever it has created.
    pub async fn run(&self, database: &str, sql: &str) {
        let grants = "grant usage on schema pgwake to watcher;
                      grant select on all tables in schema pgwake to watcher;
                      grant select on all sequences in schema pgwake to watcher";
        let client = connect(&self.server.conninfo(database)).await;
        client.batch_execute(&format!("{sql}; {grants}")).await.unwrap();
    }

    pub async fn another_relay(&self) -> Relay {
        Relay::to(self.server.port()).await
    }
}

pub fn conninfo(relay: &Relay, role: &str, database: &str) -> String {
    let port = relay.port;
    format!("host=127.0.0.1 port={port} sslmode=disable user={role} password={PASSWORD} dbname={database}")
}
