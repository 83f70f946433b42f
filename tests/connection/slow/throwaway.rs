//! The throwaway server: it starts, it can be crashed or frozen, and it leaves nothing behind.

use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::{env, fs};

use crate::support::figures::report_time;
use crate::support::processes::lives;
use crate::support::{
    DEADLINE, backend_pid, connect, copied, database, on_tcp, reaper_pid, tcp_conninfo, wait_until,
};
use pgwake::demo::{Halt, Options, Server};
use rustix::process::Pid;

fn start() -> Server {
    Server::start(Options::default()).expect("a throwaway server")
}

/// A server for tests that don't depend on how its cluster was created.
fn start_copy() -> Server {
    Server::start(copied()).expect("a throwaway server")
}

async fn ask(client: &tokio_postgres::Client, sql: &str) -> String {
    client.query_one(&format!("SELECT ({sql})::text"), &[]).await.unwrap().get(0)
}

#[tokio::test]
async fn every_test_gets_a_fresh_database_on_one_server() {
    let (one, other) = (database().await, database().await);
    assert_ne!(one.name, other.name);
    one.connect().await.batch_execute("CREATE TABLE mine ()").await.unwrap();
    assert_eq!(
        ask(&other.connect().await, "SELECT count(*) FROM pg_class WHERE relname = 'mine'").await,
        "0"
    );
    assert_eq!(ask(&one.connect().await, "current_setting('server_encoding')").await, "UTF8");
}

#[tokio::test]
async fn the_server_listens_only_on_its_unix_socket() {
    let server = start();
    let client = connect(&server.conninfo("postgres")).await;
    assert_eq!(ask(&client, "current_setting('listen_addresses')").await, "");
    let version = ask(&client, "current_setting('server_version')").await;
    assert!(version.starts_with(server.binaries().version()), "{version}");
    assert!(std::net::TcpStream::connect(("127.0.0.1", server.port())).is_err());
}

#[test]
fn only_the_owner_can_access_the_server_folder() {
    let server = start();
    for dir in [server.folder().to_owned(), server.socket_dir(), server.folder().join("data")] {
        let mode = fs::metadata(&dir).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o700, "{}", dir.display());
    }
    let socket = server.socket_dir().join(format!(".s.PGSQL.{}", server.port()));
    assert!(socket.exists() && socket.as_os_str().len() <= 103);
}

#[tokio::test]
async fn tcp_connections_need_a_password() {
    let server = on_tcp(Options::default());
    let conninfo = tcp_conninfo(&server, "postgres");
    assert_eq!(ask(&connect(&conninfo).await, "current_setting('listen_addresses')").await, "127.0.0.1");
    let wrong = format!("host=127.0.0.1 port={} user=postgres password=wrong", server.port());
    let refused = tokio_postgres::connect(&wrong, tokio_postgres::NoTls).await.err().unwrap();
    assert_eq!(refused.code().unwrap().code(), "28P01");
}

#[test]
fn a_port_in_use_is_reported_and_the_server_can_start_later() {
    let mut server = on_tcp(Options::default());
    server.stop_only(Halt::Fast).unwrap();
    let thief = std::net::TcpListener::bind(("127.0.0.1", server.port())).unwrap();
    let line = server.start_again().unwrap_err().to_string();
    assert!(line.contains("could not create any TCP/IP sockets"), "{line}");
    assert!(server.pid().is_none());
    // Unlike closing, this also ends the copy in a process that another test is starting.
    socket2::SockRef::from(&thief).shutdown(std::net::Shutdown::Both).unwrap();
    drop(thief);
    server.start_again().unwrap();
}

#[tokio::test]
async fn two_servers_live_side_by_side() {
    let (one, other) = std::thread::scope(|scope| {
        let one = scope.spawn(start);
        let other = scope.spawn(start);
        (one.join().unwrap(), other.join().unwrap())
    });
    assert_ne!(one.folder(), other.folder());
    for (server, its) in [(&one, "one"), (&other, "other")] {
        let client = connect(&server.conninfo("postgres")).await;
        client.batch_execute(&format!("CREATE DATABASE {its}")).await.unwrap();
        assert_eq!(ask(&client, "SELECT count(*) FROM pg_database").await, "4");
    }
    one.stop().unwrap();
    connect(&other.conninfo("other")).await;
}

#[tokio::test]
async fn the_server_keeps_its_data_after_a_stop_and_after_a_crash() {
    let mut server = start_copy();
    let conninfo = server.conninfo("postgres");
    connect(&conninfo).await.batch_execute("CREATE TABLE kept AS SELECT 1 AS n").await.unwrap();
    let first = server.pid();
    server.restart(Halt::Fast).unwrap();
    assert_ne!(server.pid(), first);
    connect(&conninfo).await.batch_execute("INSERT INTO kept VALUES (2)").await.unwrap();
    server.restart(Halt::Immediate).unwrap();
    assert_eq!(ask(&connect(&conninfo).await, "SELECT sum(n) FROM kept").await, "3");
    let log = fs::read_to_string(server.folder().join("log")).unwrap();
    assert!(log.contains("was not properly shut down"), "the second stop was a crash");

    server.stop_only(Halt::Fast).unwrap();
    assert!(server.pid().is_none());
    assert!(tokio_postgres::connect(&conninfo, tokio_postgres::NoTls).await.is_err());
    server.stop_only(Halt::Fast).unwrap();
    server.start_again().unwrap();
    assert!(server.start_again().is_err(), "it runs already");
    connect(&conninfo).await;
}

#[tokio::test]
#[cfg(target_os = "linux")]
async fn a_frozen_backend_does_not_answer_until_it_is_thawed() {
    let server = start_copy();
    let client = connect(&server.conninfo("postgres")).await;
    let watcher = connect(&server.conninfo("postgres")).await;
    let pid = backend_pid(&client).await;
    server.freeze_backend(pid).unwrap();
    let stopped =
        async || fs::read_to_string(format!("/proc/{pid}/stat")).unwrap().contains(") T ").then_some(());
    wait_until("the backend is stopped", DEADLINE, stopped).await;
    let answer = tokio::spawn(async move { ask(&client, "SELECT 42").await });
    assert_eq!(ask(&watcher, "SELECT 1").await, "1", "the others go on");
    assert!(!answer.is_finished());
    server.thaw_backend(pid).unwrap();
    assert_eq!(tokio::time::timeout(DEADLINE, answer).await.unwrap().unwrap(), "42");
}

#[tokio::test]
async fn a_frozen_backend_does_not_hold_up_the_stop() {
    let mut server = start_copy();
    let client = connect(&server.conninfo("postgres")).await;
    let pid = backend_pid(&client).await;
    server.freeze_backend(pid).unwrap();
    let begin = std::time::Instant::now();
    server.stop_only(Halt::Fast).unwrap();
    report_time("stop", begin.elapsed());
    // A fast stop that hangs would have become an immediate one.
    let log = fs::read_to_string(server.folder().join("log")).unwrap();
    assert!(log.contains("received fast shutdown") && !log.contains("immediate shutdown"), "{log}");
    assert!(!lives(pid));
}

#[test]
fn only_its_own_backends_can_be_frozen() {
    let server = start_copy();
    let line = server.freeze_backend(std::process::id()).unwrap_err().to_string();
    assert!(line.contains("isn't a backend"), "{line}");
    assert!(server.freeze_backend(server.pid().unwrap()).is_err(), "nor the postmaster");
}

#[test]
#[cfg(target_os = "linux")]
fn a_server_started_by_root_runs_as_another_user_and_inherits_nothing() {
    let server = start();
    let status = fs::read_to_string(format!("/proc/{}/status", server.pid().unwrap())).unwrap();
    let field = |name: &str| {
        let line = status.lines().find_map(|l| l.strip_prefix(name)).unwrap();
        line.split_whitespace().map(str::to_owned).collect::<Vec<_>>()
    };
    assert!(field("Uid:").iter().all(|uid| uid != "0"), "{status}");
    if rustix::process::geteuid().is_root() {
        assert!(field("Groups:").is_empty(), "{status}");
        for pid in [server.pid().unwrap(), reaper_pid(&server)] {
            // A process in root's session could inject input into root's terminal.
            let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
            let session = stat.rsplit(')').next().unwrap().split_whitespace().nth(3).unwrap();
            assert_eq!(session, pid.to_string(), "{stat}");
            let environment = fs::read(format!("/proc/{pid}/environ")).unwrap();
            assert!(!String::from_utf8_lossy(&environment).contains("CARGO_"), "{pid}");
        }
    }
}

#[test]
fn an_unknown_or_invalid_setting_is_named_in_the_error() {
    let settings = vec![("no_such_setting".to_owned(), "it's".to_owned())];
    let line = Server::start(Options { settings, ..copied() }).unwrap_err().to_string();
    assert!(line.contains("no_such_setting") && !line.contains('\n'), "{line}");
    let settings = vec![("shared_buffers".to_owned(), "much".to_owned())];
    let line = Server::start(Options { settings, ..copied() }).unwrap_err().to_string();
    assert!(line.contains("shared_buffers"), "{line}");
}

#[test]
fn without_binaries_the_error_names_the_package_to_install() {
    let empty = tempfile::tempdir().unwrap();
    let pg_bin = Some(empty.path().to_owned());
    let line = Server::start(Options { pg_bin, ..Options::default() }).unwrap_err().to_string();
    assert!(line.contains("postgresql") && line.contains("install") && !line.contains('\n'), "{line}");
    assert!(line.contains(empty.path().to_str().unwrap()), "{line}");
}

#[test]
fn stopping_or_dropping_the_server_leaves_nothing_behind() {
    for stop in [|server: Server| server.stop().unwrap(), |server: Server| drop(server)] {
        let server = start_copy();
        let (postmaster, reaper) = (server.pid().unwrap(), reaper_pid(&server));
        let folder = server.folder().to_owned();
        assert!(lives(postmaster) && lives(reaper) && folder.exists());
        stop(server);
        assert!(!lives(postmaster) && !lives(reaper) && !folder.exists());
    }
}

#[test]
fn dropping_the_server_removes_its_folder_even_if_the_reaper_died() {
    let server = start_copy();
    let (reaper, folder) = (reaper_pid(&server), server.folder().to_owned());
    let reaper = Pid::from_raw(i32::try_from(reaper).unwrap()).unwrap();
    rustix::process::kill_process(reaper, rustix::process::Signal::KILL).unwrap();
    drop(server);
    assert!(!folder.exists());
}

#[tokio::test]
async fn after_sigkill_nothing_is_left() {
    let (mut holder, held) = Held::by("a_server_is_held_until_the_end");
    let client = connect(&held.conninfo).await;
    holder.kill().unwrap();
    holder.wait().unwrap();
    wait_until("the reaper cleans up", DEADLINE, async || held.is_gone().then_some(())).await;
    wait_until("the session ends", DEADLINE, async || client.is_closed().then_some(())).await;
}

#[tokio::test]
async fn after_sigkill_a_frozen_backend_does_not_keep_the_server_alive() {
    let (mut holder, held) = Held::by("a_server_is_held_until_the_end");
    let client = connect(&held.conninfo).await;
    let pid = backend_pid(&client).await;
    let target = Pid::from_raw(i32::try_from(pid).unwrap()).unwrap();
    rustix::process::kill_process(target, rustix::process::Signal::STOP).unwrap();
    holder.kill().unwrap();
    holder.wait().unwrap();
    wait_until("the reaper cleans up", DEADLINE, async || held.is_gone().then_some(())).await;
    wait_until("the backend is gone", DEADLINE, async || (!lives(pid)).then_some(())).await;
}

#[tokio::test]
async fn sigkill_during_initdb_leaves_nothing_behind() {
    let temp = tempfile::tempdir_in("/tmp").unwrap();
    // If we are root, the server runs as another user, who needs to write there.
    fs::set_permissions(temp.path(), fs::Permissions::from_mode(0o1777)).unwrap();
    let entries = || fs::read_dir(temp.path()).unwrap().map(|e| e.unwrap().path()).collect::<Vec<_>>();
    let mut holder = helper("a_server_is_held_until_the_end").env("TMPDIR", temp.path()).spawn().unwrap();
    let at_work = async || entries().iter().any(|e| e.join("data/base").exists()).then_some(());
    wait_until("initdb is at work", DEADLINE, at_work).await;
    holder.kill().unwrap();
    holder.wait().unwrap();
    wait_until("the reaper cleans up", DEADLINE, async || entries().is_empty().then_some(())).await;
}

#[tokio::test]
async fn an_exit_without_destructors_leaves_nothing() {
    let (mut holder, held) = Held::by("a_server_is_held_until_the_end");
    // Closing its stdin makes the helper call `process::exit`.
    drop(holder.stdin.take());
    assert!(holder.wait().unwrap().success());
    wait_until("the reaper cleans up", DEADLINE, async || held.is_gone().then_some(())).await;
}

#[tokio::test]
async fn the_reaper_ignores_sighup_sigint_and_sigterm() {
    use rustix::process::{Signal, kill_process};
    let (mut holder, held) = Held::by("a_server_is_held_until_the_end");
    let reaper = Pid::from_raw(i32::try_from(held.reaper).unwrap()).unwrap();
    for signal in [Signal::HUP, Signal::INT, Signal::TERM] {
        kill_process(reaper, signal).unwrap();
    }
    assert!(lives(held.reaper));
    holder.kill().unwrap();
    holder.wait().unwrap();
    wait_until("the reaper cleans up", DEADLINE, async || held.is_gone().then_some(())).await;
}

/// The version matrix sets `TEST_PG_MAJOR`. Without it, the tests use the first server in `PATH`.
#[tokio::test]
async fn the_tests_run_on_the_requested_postgresql_version() {
    let server = start_copy();
    let client = connect(&server.conninfo("postgres")).await;
    let row =
        client.query_one("select current_setting('server_version_num')::int / 10000", &[]).await.unwrap();
    let major = u32::try_from(row.get::<_, i32>(0)).unwrap();
    assert_eq!(major, server.binaries().major());
    if let Ok(asked) = env::var("TEST_PG_MAJOR") {
        assert_eq!(major.to_string(), asked);
    }
}

/// A command that runs the ignored test `name` in a separate process.
fn helper(name: &str) -> Command {
    let mut command = Command::new(env::current_exe().unwrap());
    command
        .args(["--exact", &format!("connection::slow::throwaway::{name}"), "--ignored", "--nocapture"])
        .env(HELPER, "yes");
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    command
}

/// A server that a helper process has started.
struct Held {
    postmaster: u32,
    reaper: u32,
    folder: PathBuf,
    conninfo: String,
}

impl Held {
    /// Runs the ignored test `helper` in a separate process, and waits until its server is up.
    fn by(helper: &str) -> (std::process::Child, Self) {
        let mut holder = self::helper(helper).spawn().unwrap();
        let lines = BufReader::new(holder.stdout.take().unwrap()).lines();
        let line = lines.map(Result::unwrap).find(|l| l.contains("held\t")).expect("the helper's line");
        let mut words = line.split('\t').skip(1);
        let mut next = || words.next().unwrap().to_owned();
        let held = Self {
            postmaster: next().parse().unwrap(),
            reaper: next().parse().unwrap(),
            folder: next().into(),
            conninfo: next(),
        };
        assert!(lives(held.postmaster) && lives(held.reaper) && held.folder.exists());
        (holder, held)
    }

    fn is_gone(&self) -> bool {
        !self.folder.exists() && !lives(self.postmaster) && !lives(self.reaper)
    }
}

const HELPER: &str = "PGWAKE_TEST_HELPER";

#[test]
#[ignore = "a helper that other tests run in a process of its own"]
fn a_server_is_held_until_the_end() {
    if env::var_os(HELPER).is_none() {
        return;
    }
    let server = start();
    let (postmaster, reaper) = (server.pid().unwrap(), reaper_pid(&server));
    let (folder, conninfo) = (server.folder().display(), server.conninfo("postgres"));
    println!("held\t{postmaster}\t{reaper}\t{folder}\t{conninfo}");
    std::io::stdin().lines().for_each(drop);
    std::process::exit(0);
}
