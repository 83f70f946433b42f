//! The throwaway server, and the soak test's own sessions on it.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use pgwake::demo::{Options, Server, ServerError};
use tokio_postgres::{Client, NoTls};

use super::program;

/// Environment variable with the connection string that handlers use to record their runs.
pub const CONNINFO: &str = "SOAK_CONNINFO";
pub const DATABASE: &str = "soak";
/// `max_connections`: enough for the test, but low enough to exhaust quickly.
const SLOTS: &str = "70";
/// How long the test keeps trying to open a session of its own.
const REACH_WITHIN: Duration = Duration::from_secs(60);

/// The server and its one database.
#[derive(Clone)]
pub struct Scene {
    pub conninfo: String,
    server: Arc<Mutex<Server>>,
}

impl Scene {
    /// Starts a server, creates a scratch database with pgwake's schema, and installs the witness.
    pub async fn set() -> Self {
        // The server's messages about crash recovery are part of the evidence.
        let settings = [("max_connections", SLOTS), ("log_min_messages", "log"), ("log_timezone", "UTC")];
        let settings = settings.map(|(k, v)| (k.to_owned(), v.to_owned())).to_vec();
        let server = Server::start(Options { settings, ..Options::default() }).expect("a throwaway server");
        let admin = connect_once(&server.conninfo("postgres"), "soak/hand").await.expect("a session");
        admin.batch_execute(&format!("create database {DATABASE}")).await.expect("a database");
        let conninfo = server.conninfo(DATABASE);
        let ran = program::run(&["migrate", &conninfo, "--scratch"], &[], "");
        assert_eq!(ran.code, 0, "{}", ran.err);
        let scene = Self { conninfo, server: Arc::new(Mutex::new(server)) };
        scene.hand().await.batch_execute(include_str!("witness.sql")).await.expect("the witness");
        scene
    }

    pub fn socket(&self) -> std::path::PathBuf {
        let server = self.server.lock().unwrap();
        server.socket_dir().join(format!(".s.PGSQL.{}", server.port()))
    }

    pub fn log_path(&self) -> std::path::PathBuf {
        self.server.lock().unwrap().folder().join("log")
    }

    /// Runs `f` on the server, in a thread that may block.
    pub async fn server<T: Send + 'static>(
        &self,
        f: impl FnOnce(&mut Server) -> Result<T, ServerError> + Send + 'static,
    ) -> Result<T, ServerError> {
        let server = self.server.clone();
        tokio::task::spawn_blocking(move || f(&mut server.lock().unwrap())).await.unwrap()
    }

    /// Opens a session for the test itself. Retries while the server is down or out of connections.
    pub async fn hand(&self) -> Client {
        let end = Instant::now() + REACH_WITHIN;
        loop {
            let connect = connect_once(&self.conninfo, "soak/hand");
            match tokio::time::timeout(Duration::from_secs(5), connect).await {
                Ok(Ok(client)) => return client,
                Ok(Err(e)) if Instant::now() > end => panic!("no session within {REACH_WITHIN:?}: {e}"),
                Err(_) if Instant::now() > end => panic!("no session within {REACH_WITHIN:?}"),
                _ => tokio::time::sleep(Duration::from_millis(50)).await,
            }
        }
    }

    /// Runs a query that returns one number.
    pub async fn number(&self, sql: &str) -> i64 {
        self.hand().await.query_one(sql, &[]).await.unwrap_or_else(|e| panic!("{sql}: {e}")).get(0)
    }

    /// Polls a query until `wanted` accepts its result. On a timeout, `Err` holds the last result.
    pub async fn until(
        &self,
        sql: &str,
        within: Duration,
        mut wanted: impl FnMut(i64) -> bool,
    ) -> Result<i64, i64> {
        let end = Instant::now() + within;
        loop {
            let n = self.number(sql).await;
            if wanted(n) {
                return Ok(n);
            }
            if Instant::now() > end {
                return Err(n);
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }
}

/// Connects without retrying, and drives the connection in its own task.
pub async fn connect_once(conninfo: &str, name: &str) -> Result<Client, tokio_postgres::Error> {
    let conninfo = format!("{conninfo} application_name={name}");
    let (client, connection) = tokio_postgres::connect(&conninfo, NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}
