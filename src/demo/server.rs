//! A throwaway PostgreSQL server in a private folder. It always stops and cleans up, even if this process is killed.
//!
//! The demo, drills and tests crash it, restart it and freeze its backends. Its data needn't survive, so it never
//! waits for a disk.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Read};
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rustix::fs::{Mode, OFlags};
use rustix::process::{Pid, Signal, kill_process};

use super::binaries::Binaries;
use super::cluster::{configuration, copy_data, initdb, last_reason, server_command, write};
use super::folder::Folder;
use super::process::exit_within;
use crate::demo::cluster::SUPERUSER;
use crate::demo::error::ServerError;
use crate::text::quote_conninfo;

/// Startup timeout, long enough for crash recovery on a busy machine.
const START_WITHIN: Duration = Duration::from_secs(60);
/// After this time, a fast stop becomes an immediate one.
const FAST_WITHIN: Duration = Duration::from_secs(10);
/// Timeout for an immediate stop. The postmaster itself kills hung children after 5 s.
const IMMEDIATE_WITHIN: Duration = Duration::from_secs(10);
/// How many ports to try. Another program can take a free port before the server binds it.
const PORT_TRIES: usize = 5;
const PORT_TAKEN: &str = "could not create any TCP/IP sockets";
const POLL: Duration = Duration::from_millis(5);

#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Folder with `initdb` and `postgres`. If `None`, the usual places are searched.
    pub pg_bin: Option<PathBuf>,
    /// The superuser's password. If set, the server also listens on 127.0.0.1, which every local user can reach. The
    /// Unix socket needs no password, because its folder is private.
    pub password: Option<String>,
    /// Server settings, as `postgresql.conf` takes them, without quotes.
    pub settings: Vec<(String, String)>,
    /// Files to put in the data folder, such as certificates. Relative paths in settings resolve against that folder.
    pub files: Vec<(String, Vec<u8>)>,
    /// Folder of a stopped server whose data is copied instead of running `initdb`. Add a `standby.signal` file and
    /// `primary_conninfo` to make the copy a standby. Manual: "Setting Up a Standby Server".
    pub copy_of: Option<PathBuf>,
    /// Where the server's folder is created. If `None`, in the folder for temporary files.
    pub parent: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Halt {
    /// Ends all sessions. The next start is clean.
    Fast,
    /// Works like a crash: the next start needs recovery.
    Immediate,
}

/// A running throwaway server. When it's dropped, or this process ends in any way, the server stops and its folder is
/// removed.
#[derive(Debug)]
pub struct Server {
    binaries: Binaries,
    port: u16,
    child: Option<Child>,
    frozen: Mutex<BTreeSet<u32>>,
    // last, so that it is removed after the process has ended
    folder: Folder,
}

impl Server {
    /// Creates a cluster and starts the server. Returns when it accepts connections.
    pub fn start(options: Options) -> Result<Self, ServerError> {
        let binaries = Binaries::find(options.pg_bin.as_deref())?;
        let folder = Folder::new(&options.parent.unwrap_or_else(std::env::temp_dir))?;
        match &options.copy_of {
            Some(other) => copy_data(&other.join("data"), &folder)?,
            None => initdb(&binaries, &folder, options.password.as_deref())?,
        }
        for (name, content) in &options.files {
            write(&folder, ">", &format!("data/{name}"), content)?;
        }
        let conf = configuration(&folder, options.password.is_some(), &options.settings);
        write(&folder, ">>", "data/postgresql.conf", conf.as_bytes())?;

        let mut server = Self { binaries, port: 0, child: None, frozen: Mutex::default(), folder };
        let mut tries = PORT_TRIES;
        loop {
            server.port = free_port();
            tries -= 1;
            match server.start_again() {
                Err(ServerError::Start { log, .. }) if tries > 0 && log.contains(PORT_TAKEN) => {}
                result => return result.map(|()| server),
            }
        }
    }

    pub fn binaries(&self) -> &Binaries {
        &self.binaries
    }

    pub fn conninfo(&self, db: &str) -> String {
        let host = self.socket_dir();
        format!(
            "host={} port={} user={SUPERUSER} dbname={}",
            quote_conninfo(&host.to_string_lossy()),
            self.port,
            quote_conninfo(db)
        )
    }

    pub fn socket_dir(&self) -> PathBuf {
        self.folder.path().join("sock")
    }

    /// The server's private folder. Its log is the file `log` in there.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    pub(super) fn own_folder(&self) -> &Folder {
        &self.folder
    }

    /// Port for TCP, also part of the socket's name.
    pub fn port(&self) -> u16 {
        self.port
    }

    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    pub fn stop(mut self) -> Result<(), ServerError> {
        self.stop_only(Halt::Fast)
    }

    /// Stops the server and keeps its folder for [`Server::start_again`]. A fast stop that hangs becomes an immediate
    /// one.
    pub fn stop_only(&mut self, how: Halt) -> Result<(), ServerError> {
        let Some(child) = self.child.as_mut() else { return Ok(()) };
        let pid = child.id();
        let steps = [
            (Signal::INT, FAST_WITHIN),
            (Signal::QUIT, IMMEDIATE_WITHIN),
            (Signal::KILL, IMMEDIATE_WITHIN),
        ];
        for (signal, within) in &steps[usize::from(how == Halt::Immediate)..] {
            // until `try_wait` has reported the exit, no other process can get this pid
            kill(pid, *signal)?;
            // frozen processes would block the stop
            kill(pid, Signal::CONT)?;
            for frozen in std::mem::take(&mut *self.frozen.lock()) {
                if is_child_of(frozen, pid) {
                    kill(frozen, Signal::CONT)?;
                }
            }
            if exit_within(child, *within).map_err(|source| ServerError::Signal { pid, source })?.is_some()
            {
                self.child = None;
                return Ok(());
            }
        }
        Err(ServerError::Signal { pid, source: io::ErrorKind::TimedOut.into() })
    }

    /// Starts a stopped server on the same socket and port. Returns when it accepts connections.
    pub fn start_again(&mut self) -> Result<(), ServerError> {
        if self.child.as_mut().is_some_and(|child| matches!(child.try_wait(), Ok(None))) {
            return Err(ServerError::Running);
        }
        let program = self.binaries.program("postgres");
        let cannot = |source| ServerError::Spawn { program: program.clone(), source };
        let mut command = server_command(&program, &self.folder);
        let data = self.folder.path().join("data");
        command.arg("-D").arg(&data).arg("-p").arg(self.port.to_string());
        let log = self.folder.log();
        command.stdout(log.try_clone().map_err(cannot)?).stderr(log.try_clone().map_err(cannot)?);
        let before = log.metadata().map_or(0, |m| m.len());
        let child = self.child.insert(command.spawn().map_err(cannot)?);
        let (pid, deadline) = (child.id(), Instant::now() + START_WITHIN);
        let how = loop {
            if is_ready(&data, pid) {
                return Ok(());
            }
            match child.try_wait() {
                Ok(None) if Instant::now() < deadline => thread::sleep(POLL),
                Ok(None) => break format!("not ready within {} s", START_WITHIN.as_secs()),
                Ok(Some(status)) => {
                    self.child = None;
                    break status.to_string();
                }
                Err(e) => break e.to_string(),
            }
        };
        let log = last_reason(self.folder.log(), before);
        self.stop_only(Halt::Immediate)?;
        Err(ServerError::Start { how, log })
    }

    pub fn restart(&mut self, how: Halt) -> Result<(), ServerError> {
        self.stop_only(how)?;
        self.start_again()
    }

    /// Freezes a backend (SIGSTOP): its connection stays open, but nothing arrives.
    pub fn freeze_backend(&self, pid: u32) -> Result<(), ServerError> {
        self.ensure_backend(pid)?;
        kill(pid, Signal::STOP)?;
        self.frozen.lock().insert(pid);
        Ok(())
    }

    pub fn thaw_backend(&self, pid: u32) -> Result<(), ServerError> {
        self.ensure_backend(pid)?;
        self.frozen.lock().remove(&pid);
        kill(pid, Signal::CONT)
    }

    /// Refuses a pid that isn't a backend of this server: it may be old, and belong to another process by now.
    fn ensure_backend(&self, pid: u32) -> Result<(), ServerError> {
        self.pid()
            .filter(|postmaster| is_child_of(pid, *postmaster))
            .map(|_| ())
            .ok_or(ServerError::NotABackend(pid))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // the data isn't needed any more, so the faster stop is enough
        let _ = self.stop_only(Halt::Immediate);
    }
}

/// Whether the postmaster `pid` accepts connections, according to line 8 of `postmaster.pid`.
fn is_ready(data: &Path, pid: u32) -> bool {
    // the server's user may have replaced the file with a pipe or a device
    let flags = OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let mut text = String::new();
    let _ = rustix::fs::open(data.join("postmaster.pid"), flags, Mode::empty())
        .map(|file| File::from(file).take(4096).read_to_string(&mut text));
    let line = |n: usize| text.lines().nth(n - 1).unwrap_or_default().trim();
    // Check the pid on line 1, because a killed postmaster may have left a stale file.
    line(1) == pid.to_string() && matches!(line(8), "ready" | "standby")
}

fn is_child_of(pid: u32, parent: u32) -> bool {
    let ppid = fs::read_to_string(format!("/proc/{pid}/stat")).map_or_else(
        |_| {
            // no /proc, or no such process
            let out = Command::new("ps").args(["-o", "ppid=", "-p", &pid.to_string()]).output();
            out.ok().and_then(|o| String::from_utf8(o.stdout).ok()?.trim().parse().ok())
        },
        // The command name in parentheses can contain anything. State and parent pid follow the last `)`.
        |stat| stat.rsplit(')').next()?.split_whitespace().nth(1)?.parse().ok(),
    );
    ppid == Some(parent)
}

pub(super) fn kill(pid: u32, signal: Signal) -> Result<(), ServerError> {
    i32::try_from(pid)
        .ok()
        .and_then(Pid::from_raw)
        .map_or(Err(rustix::io::Errno::SRCH), |target| kill_process(target, signal))
        .map_err(|e| ServerError::Signal { pid, source: e.into() })
}

/// Finds a free port. Without TCP, the port is only used in the name of the Unix socket.
fn free_port() -> u16 {
    TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
        .and_then(|listener| listener.local_addr())
        .map_or_else(|_| fastrand::u16(49152..=65535), |address| address.port())
}
