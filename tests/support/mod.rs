//! Shared by the database tests: one throwaway server per test binary, a fresh database per test, and a way to
//! wait for a condition without a fixed sleep.
//!
//! The server is a static, so it's never dropped. However the test binary ends, the server's reaper stops it and
//! removes its folder.

#![allow(dead_code, clippy::unwrap_used, clippy::expect_used, missing_docs)]

pub mod figures;
pub mod library;
pub mod listening;
pub mod notifications;
pub mod processes;
pub mod proxy;
pub mod queue;
pub mod standby;

use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{LazyLock, OnceLock};
use std::time::{Duration, Instant};

use pgwake::demo::{Halt, Options, Server};
use tokio_postgres::{Client, NoTls};

/// Long enough for two busy cores. A passing test never waits this long.
pub const DEADLINE: Duration = Duration::from_secs(60);

/// The server of this test binary. Tests that stop or crash a server start their own.
pub fn server() -> &'static Server {
    static SERVER: OnceLock<Server> = OnceLock::new();
    SERVER.get_or_init(|| {
        let settings = vec![("max_connections".to_owned(), "300".to_owned())];
        Server::start(Options { settings, ..copied() }).expect("a throwaway server")
    })
}

/// Options for a server that starts from a copy of a cluster. Creating a cluster takes ten times as long.
pub fn copied() -> Options {
    static CLUSTER: LazyLock<Server> = LazyLock::new(|| stopped_cluster(&PASSWORD));
    Options { copy_of: Some(CLUSTER.folder().to_owned()), ..Options::default() }
}

/// A new cluster to copy, whose superuser has this password.
pub fn stopped_cluster(password: &str) -> Server {
    let options = Options { password: Some(password.to_owned()), ..Options::default() };
    let mut server = Server::start(options).expect("a throwaway server");
    server.stop_only(Halt::Fast).expect("a stop");
    server
}

/// The process that removes the server's folder when this process is gone.
pub fn reaper_pid(server: &Server) -> u32 {
    let name = format!("pgwake-reaper {}", server.folder().display());
    let found = Command::new("pgrep").args(["-f", &name]).output().expect("pgrep");
    let pids = String::from_utf8(found.stdout).unwrap();
    pids.trim().parse().unwrap_or_else(|_| panic!("not one reaper, but {pids:?}"))
}

/// The superuser's password on servers that listen on 127.0.0.1.
pub static PASSWORD: LazyLock<String> = LazyLock::new(|| format!("{:032x}", fastrand::u128(..)));

/// Starts a server that listens on 127.0.0.1, too.
pub fn on_tcp(options: Options) -> Server {
    let copy_of = options.copy_of.or(copied().copy_of);
    let options = Options { password: Some(PASSWORD.clone()), copy_of, ..options };
    Server::start(options).expect("a throwaway server")
}

/// A connection string that reaches `server` over TCP.
pub fn tcp_conninfo(server: &Server, db: &str) -> String {
    format!("host=127.0.0.1 port={} user=postgres password={} dbname={db}", server.port(), *PASSWORD)
}

/// A database that belongs to one test.
pub struct Db {
    pub name: String,
    conninfo: String,
}

/// Creates a fresh database on this test binary's server.
pub async fn database() -> Db {
    database_on(server()).await
}

/// Creates a fresh database on `server`.
pub async fn database_on(server: &Server) -> Db {
    copy_of("template1", server).await
}

/// Copies the database `template`. No session may be connected to it.
pub async fn copy_of(template: &str, server: &Server) -> Db {
    static NEXT: AtomicU32 = AtomicU32::new(1);
    let name = format!("test_{}", NEXT.fetch_add(1, Ordering::Relaxed));
    let admin = connect(&server.conninfo("postgres")).await;
    // Before PostgreSQL 15, CREATE DATABASE waits for two checkpoints, which takes a while.
    admin.batch_execute("SET statement_timeout = 0").await.expect("a setting");
    admin
        .batch_execute(&format!("CREATE DATABASE {name} TEMPLATE {template}"))
        .await
        .expect("a fresh database");
    Db { conninfo: server.conninfo(&name), name }
}

impl Db {
    /// The database's key=value connection string.
    pub fn conninfo(&self) -> &str {
        &self.conninfo
    }

    /// Opens a new session in this database.
    pub async fn connect(&self) -> Client {
        connect(&self.conninfo).await
    }
}

/// Opens a session, and runs its connection in a background task.
pub async fn connect(conninfo: &str) -> Client {
    let (client, connection) = tokio_postgres::connect(conninfo, NoTls).await.expect("a connection");
    tokio::spawn(connection);
    client
}

/// The backend pid of a session.
pub async fn backend_pid(client: &Client) -> u32 {
    let pid: i32 = client.query_one("SELECT pg_backend_pid()", &[]).await.unwrap().get(0);
    u32::try_from(pid).unwrap()
}

/// Polls `probe` until it returns a value. After `deadline`, fails the test with the message `what`.
pub async fn wait_until<T>(what: &str, deadline: Duration, mut probe: impl AsyncFnMut() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        if let Some(answer) = probe().await {
            return answer;
        }
        assert!(began.elapsed() < deadline, "not within {deadline:?}: {what}");
        // A long wait polls less often, which leaves the processor to other tests.
        let pause = (began.elapsed() / 40).clamp(Duration::from_millis(10), Duration::from_millis(50));
        tokio::time::sleep(pause).await;
    }
}
