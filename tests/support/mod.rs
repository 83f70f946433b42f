//! Shared by the database tests: one throwaway server per folder, a fresh database per test, and a way to
//! wait for a condition without a fixed sleep.
//!
//! The server is a static, so it's never dropped. However the test binary ends, the server's reaper stops it and
//! removes its folder.

#![allow(dead_code, clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod cleanup;
pub mod drain_scene;
pub mod figures;
pub mod grants;
pub mod levels;
pub mod library;
pub mod library_fixture;
pub mod library_scene;
pub mod listening;
pub mod notifications;
pub mod one_sample;
pub mod own_table;
pub mod processes;
pub mod proxy;
pub mod queue;
pub mod repeating;
pub mod schemas;
pub mod server_errors;
pub mod sized_table;
pub mod standby;
pub mod turns;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{LazyLock, Mutex, OnceLock};
use std::time::{Duration, Instant};

use pgwake::demo::{Halt, Options, Server};
use tokio_postgres::{Client, NoTls};

/// Long enough for two busy cores. A passing test never waits this long.
pub const DEADLINE: Duration = Duration::from_secs(120);

/// What the tests of one folder share. Some findings are about a whole server, so folders must not see each other.
#[derive(Default)]
struct Shared {
    server: OnceLock<Server>,
    migrated: tokio::sync::OnceCell<Db>,
}

/// Call it on the test's own thread, whose name begins with the folder. A subfolder shares nothing with its parent.
fn shared() -> &'static Shared {
    static FOLDERS: Mutex<BTreeMap<PathBuf, &Shared>> = Mutex::new(BTreeMap::new());
    turns::wait_for_turn();
    let thread = std::thread::current();
    let mut folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
    for module in thread.name().unwrap_or_default().split("::") {
        if !folder.join(module).is_dir() {
            break;
        }
        folder.push(module);
    }
    FOLDERS.lock().unwrap().entry(folder).or_insert_with(|| Box::leak(Box::default()))
}

/// The server of this test's folder. Tests that stop, crash or freeze a server start their own.
pub fn server() -> &'static Server {
    shared().server.get_or_init(|| {
        let settings = [
            ("max_connections", "300"),
            ("autovacuum_naptime", "1h"),
            ("max_wal_size", "128MB"),
            ("log_line_prefix", server_errors::PREFIX),
        ];
        let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
        let server = Server::start(Options { settings, ..copied() }).expect("a throwaway server");
        // The first session of a database writes a cache of its catalog. From now on, copies have that already.
        let mut psql = Command::new(server.binaries().program("psql"));
        assert!(psql.args(["-Xqc", "", &server.conninfo("template1")]).status().expect("psql").success());
        server
    })
}

/// Options for a server that starts from a copy of a cluster. Creating a cluster takes ten times as long.
pub fn copied() -> Options {
    static CLUSTER: LazyLock<Server> = LazyLock::new(|| stopped_cluster(&PASSWORD));
    turns::wait_for_turn();
    Options { copy_of: Some(CLUSTER.folder().to_owned()), ..in_memory() }
}

/// Options for a server whose new databases are migrated already.
pub fn premigrated() -> Options {
    static CLUSTER: LazyLock<Server> = LazyLock::new(|| {
        let mut server = Server::start(copied()).expect("a throwaway server");
        let ran = crate::program::run(&["migrate", &server.conninfo("template1")], &[], "");
        assert_eq!(ran.code, 0, "{ran:?}");
        server.stop_only(Halt::Fast).expect("a stop");
        server
    });
    turns::wait_for_turn();
    Options { copy_of: Some(CLUSTER.folder().to_owned()), ..in_memory() }
}

/// Options for a server whose files stay in memory, if there's plenty. Tests create and remove very many files.
pub fn in_memory() -> Options {
    const FOLDER: &str = "/dev/shm";
    const PLENTY: u64 = 6 << 30;
    static HAS_ROOM: LazyLock<bool> =
        LazyLock::new(|| rustix::fs::statvfs(FOLDER).is_ok_and(|it| it.f_bavail * it.f_frsize >= PLENTY));
    turns::wait_for_turn();
    Options { parent: HAS_ROOM.then(|| FOLDER.into()), ..Options::default() }
}

/// A new cluster to copy, whose superuser has this password.
pub fn stopped_cluster(password: &str) -> Server {
    let options = Options { password: Some(password.to_owned()), ..in_memory() };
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
    let options =
        Options { password: Some(PASSWORD.clone()), copy_of, parent: in_memory().parent, ..options };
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
    /// `None` on a server that ends with its test.
    _cleanup: Option<cleanup::DropAfterTest>,
}

/// Creates a fresh database on the server of this test's folder.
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
    // CREATE DATABASE waits for two checkpoints, which can take a while.
    admin.batch_execute("SET statement_timeout = 0").await.expect("a setting");
    // Copying the files takes half the processor time. PostgreSQL 14 knows no other way.
    let strategy = if server.binaries().version().starts_with("14") { "" } else { "STRATEGY file_copy" };
    admin
        .batch_execute(&format!("CREATE DATABASE {name} TEMPLATE {template} {strategy}"))
        .await
        .expect("a fresh database");
    let is_shared = shared().server.get().is_some_and(|shared| std::ptr::eq(shared, server));
    let _cleanup = is_shared.then(|| cleanup::DropAfterTest::new(server, &name));
    Db { conninfo: server.conninfo(&name), name, _cleanup }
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
        // A long wait polls less often, which leaves the processor to other tests. The benchmark needs exact times.
        let pause = if figures::is_benchmark() {
            (began.elapsed() / 40).clamp(Duration::from_millis(10), Duration::from_millis(50))
        } else {
            (began.elapsed() / 8).clamp(Duration::from_millis(10), Duration::from_millis(250))
        };
        tokio::time::sleep(pause).await;
    }
}
