//! The workers. They are real processes, and are restarted when they exit, as under a service manager.

use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;
use tokio::time::sleep;

use super::evidence;
use super::report::Trouble;
use super::scene::{CONNINFO, Scene};

/// The number of workers. The first one is never killed, so its memory use can be tracked.
pub const WORKERS: usize = 3;
/// Short enough to expire while a worker is frozen. Long jobs have to renew it.
pub const LEASE: Duration = Duration::from_secs(4);
/// How long running jobs may take to finish when their worker stops.
const GRACE: Duration = Duration::from_secs(2);
/// Time limit for a worker to exit: the grace period, plus slack for a busy machine or a server that is down.
const LEAVE_WITHIN: Duration = Duration::from_secs(30);
/// The delay before a worker that failed to start is started again.
const AGAIN: Duration = Duration::from_millis(300);

/// Short backoff, so that poison jobs use up their attempts quickly.
const CONFIG: &str = "[worker]\nbackoff = \"300ms\"\nbackoff_max = \"2s\"\n";

/// One worker process.
pub struct Member {
    child: Child,
    generation: u32,
    log: PathBuf,
}

impl Member {
    fn started(&self) -> bool {
        std::fs::read_to_string(&self.log).is_ok_and(|log| log.contains(" started"))
    }

    /// Sends a signal. The child hasn't been reaped yet, so its pid can't have been reused.
    fn signal(&self, signal: Signal) {
        let pid = Pid::from_raw(i32::try_from(self.child.id()).unwrap()).unwrap();
        let _ = kill_process(pid, signal);
    }

    fn last_words(&self) -> String {
        let log = std::fs::read_to_string(&self.log).unwrap_or_default();
        log.lines().rev().take(3).collect::<Vec<_>>().join(" | ")
    }
}

/// All worker processes.
#[derive(Clone)]
pub struct Fleet {
    scene: Scene,
    trouble: Trouble,
    folder: Arc<TempDir>,
    members: Arc<Mutex<Vec<Member>>>,
    leaves: Arc<Mutex<Vec<Duration>>>,
    guests: Arc<AtomicU32>,
}

impl Fleet {
    pub fn start(scene: &Scene, trouble: &Trouble) -> Self {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("config.toml"), CONFIG).unwrap();
        let fleet = Self {
            scene: scene.clone(),
            trouble: trouble.clone(),
            folder: Arc::new(folder),
            members: Arc::default(),
            leaves: Arc::default(),
            guests: Arc::default(),
        };
        let members = (0..WORKERS).map(|at| fleet.spawn(at, 0)).collect();
        *fleet.members.lock().unwrap() = members;
        fleet
    }

    /// Arguments and environment of a worker.
    fn work(&self, conninfo: &str, name: &str) -> (Vec<String>, Vec<(&'static str, String)>) {
        let (lease, grace) = (format!("{}s", LEASE.as_secs()), format!("{}s", GRACE.as_secs()));
        let handler = std::env::current_exe().unwrap();
        let args =
            ["work", conninfo, "--profile", "jobs", "--name", name, "--lease", &lease, "--grace", &grace]
                .into_iter()
                .chain(["--fallback", "5s", "--batch", "5", "--concurrency", "5", "--"])
                .chain([handler.to_str().unwrap(), "--job"])
                .map(str::to_owned)
                .collect();
        let file = |name: &str| self.folder.path().join(name).display().to_string();
        let env = vec![
            ("PGWAKE_CONFIG", file("config.toml")),
            (CONNINFO, self.scene.conninfo.clone()),
            (evidence::FOLDER, file("")),
            (evidence::WORKER, name.to_owned()),
            ("PGWAKE_LOG", "debug".to_owned()),
            ("XDG_STATE_HOME", file(&format!("{name}.state"))),
        ];
        (args, env)
    }

    /// Name, arguments and environment of an extra worker that a user starts by hand.
    pub fn guest(&self, conninfo: &str) -> (String, Vec<String>, Vec<(&'static str, String)>) {
        let name = format!("soak-{WORKERS}-{}", self.guests.fetch_add(1, Ordering::Relaxed));
        let (args, env) = self.work(conninfo, &name);
        (name, args, env)
    }

    pub fn trouble(&self, what: String) {
        self.trouble.add(what);
    }

    fn spawn(&self, at: usize, generation: u32) -> Member {
        let name = format!("soak-{at}-{generation}");
        let log = self.folder.path().join(&name);
        let (args, env) = self.work(&self.scene.conninfo, &name);
        let child = Command::new(env!("CARGO_BIN_EXE_pgwake"))
            .args(args)
            .envs(env)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(File::create(&log).unwrap())
            .spawn()
            .expect("a worker");
        Member { child, generation, log }
    }

    /// The folder with the workers' logs and the handlers' traces.
    pub fn folder(&self) -> PathBuf {
        self.folder.path().to_owned()
    }

    /// The process ids, in the order of the workers' indexes.
    pub fn pids(&self) -> Vec<u32> {
        self.members.lock().unwrap().iter().map(|m| m.child.id()).collect()
    }

    /// Restarts workers that have exited, until this future is dropped. A worker may exit if it couldn't start because
    /// the server was down or out of connections. Exiting after a successful start breaks a promise.
    pub async fn look_after(&self) {
        loop {
            {
                let mut members = self.members.lock().unwrap();
                for (at, member) in members.iter_mut().enumerate() {
                    let Ok(Some(status)) = member.child.try_wait() else { continue };
                    if member.started() {
                        let words = member.last_words();
                        self.trouble.add(format!("worker {at} ended by itself, {status}: {words}"));
                    }
                    *member = self.spawn(at, member.generation + 1);
                }
            }
            sleep(AGAIN).await;
        }
    }

    /// Kills a worker (SIGKILL) and restarts it.
    pub fn kill(&self, at: usize) {
        let mut members = self.members.lock().unwrap();
        let member = &mut members[at];
        member.child.kill().unwrap();
        member.child.wait().unwrap();
        *member = self.spawn(at, member.generation + 1);
    }

    /// Freezes a worker (SIGSTOP). Returns its generation, for [`Fleet::go_on`].
    pub fn freeze(&self, at: usize) -> u32 {
        let members = self.members.lock().unwrap();
        members[at].signal(Signal::STOP);
        members[at].generation
    }

    /// Resumes a frozen worker, unless it has been replaced since.
    pub fn go_on(&self, at: usize, generation: u32) {
        let members = self.members.lock().unwrap();
        if members[at].generation == generation {
            members[at].signal(Signal::CONT);
        }
    }

    /// Starts a replacement and returns the old worker, which is still running. Does nothing if the old worker hasn't
    /// finished starting.
    pub fn replace(&self, at: usize) -> Option<Member> {
        let mut members = self.members.lock().unwrap();
        if !members[at].started() {
            return None;
        }
        let next = self.spawn(at, members[at].generation + 1);
        Some(std::mem::replace(&mut members[at], next))
    }

    /// Stops a worker gracefully (SIGTERM) and waits for it to exit.
    pub async fn left(&self, mut member: Member) {
        member.signal(Signal::TERM);
        member.signal(Signal::CONT);
        let began = Instant::now();
        let status = loop {
            match member.child.try_wait().unwrap() {
                None if began.elapsed() < LEAVE_WITHIN => sleep(Duration::from_millis(20)).await,
                status => break status,
            }
        };
        self.leaves.lock().unwrap().push(began.elapsed());
        if !status.is_some_and(|s: ExitStatus| s.success()) {
            let _ = member.child.kill();
            let _ = member.child.wait();
            let how = status.map_or_else(|| format!("not within {LEAVE_WITHIN:?}"), |s| s.to_string());
            self.trouble.add(format!("a worker should leave in order, not {how}: {}", member.last_words()));
        }
    }

    /// Stops all workers gracefully. Returns the longest time that any worker took to exit during the whole test.
    pub async fn stop(&self) -> Duration {
        let members = std::mem::take(&mut *self.members.lock().unwrap());
        futures_util::future::join_all(members.into_iter().map(|m| self.left(m))).await;
        self.leaves.lock().unwrap().iter().max().copied().unwrap_or_default()
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
