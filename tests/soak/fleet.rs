//! The workers: real processes, each started again when it has ended, as a service manager does.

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

/// How many there are. The first one is never killed, so that its memory can be watched.
pub const WORKERS: usize = 3;
/// Jobs outlive it, and so do stops.
pub const LEASE: Duration = Duration::from_secs(4);
/// What jobs in hand may take to end.
const GRACE: Duration = Duration::from_secs(2);
/// The grace time, and what a busy machine and a server that is away add to it.
const LEAVE_WITHIN: Duration = Duration::from_secs(30);
/// A worker that could not start is tried again after this.
const AGAIN: Duration = Duration::from_millis(300);

/// Short delays, so that poison is at its end soon.
const CONFIG: &str = "[worker]\nbackoff = \"300ms\"\nbackoff_max = \"2s\"\n";

/// A process.
pub struct Member {
    child: Child,
    generation: u32,
    log: PathBuf,
}

impl Member {
    fn started(&self) -> bool {
        std::fs::read_to_string(&self.log).is_ok_and(|log| log.contains(" started"))
    }

    /// Not waited for yet, so the number is still its own.
    fn signal(&self, signal: Signal) {
        let pid = Pid::from_raw(i32::try_from(self.child.id()).unwrap()).unwrap();
        let _ = kill_process(pid, signal);
    }

    fn last_words(&self) -> String {
        let log = std::fs::read_to_string(&self.log).unwrap_or_default();
        log.lines().rev().take(3).collect::<Vec<_>>().join(" | ")
    }
}

/// All of them.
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

    /// Name, arguments and environment of a worker that a person runs by hand.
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

    /// The workers' logs, and what handlers wrote down.
    pub fn folder(&self) -> PathBuf {
        self.folder.path().to_owned()
    }

    /// The processes, by their places.
    pub fn pids(&self) -> Vec<u32> {
        self.members.lock().unwrap().iter().map(|m| m.child.id()).collect()
    }

    /// Starts again what has ended, for as long as it is polled. One that could not start, because the server was away
    /// or full, may end; one that had started may not.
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

    /// Kills one (SIGKILL) and starts it again.
    pub fn kill(&self, at: usize) {
        let mut members = self.members.lock().unwrap();
        let member = &mut members[at];
        member.child.kill().unwrap();
        member.child.wait().unwrap();
        *member = self.spawn(at, member.generation + 1);
    }

    /// Stops one in its tracks (SIGSTOP); gives what [`Fleet::go_on`] wants to know.
    pub fn freeze(&self, at: usize) -> u32 {
        let members = self.members.lock().unwrap();
        members[at].signal(Signal::STOP);
        members[at].generation
    }

    /// Lets it go on, if it is still the same.
    pub fn go_on(&self, at: usize, generation: u32) {
        let members = self.members.lock().unwrap();
        if members[at].generation == generation {
            members[at].signal(Signal::CONT);
        }
    }

    /// Puts another one in the place of one that is to leave; none when that one has hardly come.
    pub fn replace(&self, at: usize) -> Option<Member> {
        let mut members = self.members.lock().unwrap();
        if !members[at].started() {
            return None;
        }
        let next = self.spawn(at, members[at].generation + 1);
        Some(std::mem::replace(&mut members[at], next))
    }

    /// Asks one to leave (SIGTERM), and waits for its end.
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

    /// Asks all to leave, and gives the longest time that one took, ever.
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
