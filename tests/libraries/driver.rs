//! Has `install.py` install a library's driver, and runs the driver in a new process for each command.

use std::fs::File;
use std::io::{Read, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::database::Database;
use crate::older;

/// Time limit for a driver's command, and for a worker to get its jobs done.
const LIMIT: Duration = Duration::from_secs(120);
/// Time limit for an installation, which may download and compile packages.
const INSTALL_LIMIT: Duration = Duration::from_secs(1200);
/// Their drivers have no `counts`, so only the benchmarks run them.
const NOT_TESTED: [&str; 5] = ["good-job", "own-tables", "quartz", "que", "solid-queue"];

/// The answer of `install.py`.
#[derive(Clone, Deserialize)]
struct Installation {
    driver: Vec<String>,
    actions: Option<Vec<String>>,
    packages: Option<String>,
}

#[derive(Clone)]
pub struct Driver {
    pub name: String,
    installation: Installation,
    env: Vec<(String, String)>,
    /// The file in which the driver notes what happens to each job.
    pub ledger: PathBuf,
}

/// A running worker. Dropping it kills it, as in a crash.
pub struct Worker<'a> {
    driver: &'a Driver,
    child: Child,
}

/// Every library that the tests run.
pub fn all() -> Vec<String> {
    let mut names: Vec<String> = std::fs::read_dir(root())
        .unwrap()
        .map(|e| e.unwrap().file_name().to_string_lossy().into_owned())
        .filter(|name| has_registry(name) || root().join(name).join("library.toml").exists())
        .filter(|name| !NOT_TESTED.contains(&name.as_str()))
        .collect();
    names.sort();
    names
}

/// Whether the library comes from a registry. Those in PHP and Ruby are Debian's packages.
pub fn has_registry(name: &str) -> bool {
    let manifests = ["requirements.txt", "package.json", "Cargo.toml", "go.mod"];
    manifests.iter().any(|file| root().join(name).join(file).exists())
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/libraries")
}

impl Driver {
    /// Installs the library below `home`, unless the same version is already there.
    pub fn install(name: &str, home: &Path, is_newest: bool, database: &Database) -> Result<Self, String> {
        let mut command = Command::new("python3");
        command.arg(root().join("install.py")).arg(home).arg(name).args(is_newest.then_some("--newest"));
        let answer = last_line(&mut command, "", INSTALL_LIMIT).map_err(|e| format!("install.py: {e}"))?;
        Ok(Self {
            name: name.to_owned(),
            installation: serde_json::from_str(&answer).map_err(|e| format!("{answer:?}: {e}"))?,
            env: database.env.clone(),
            ledger: database.runs.clone(),
        })
    }

    /// The library's name, without a release.
    pub fn library(&self) -> &str {
        older::split(&self.name).0
    }

    /// The packages of a newest release, with their versions.
    pub fn packages(&self) -> Option<String> {
        self.installation.packages.clone()
    }

    /// The same installation, in another database.
    pub fn in_database(&self, database: &Database) -> Self {
        Self { env: database.env.clone(), ledger: database.runs.clone(), ..self.clone() }
    }

    /// The same installation, with the script that the comparison of actions uses.
    pub fn for_actions(&self, database: &Database) -> Result<Self, String> {
        let mut other = self.in_database(database);
        other.installation.driver = self.installation.actions.clone().ok_or("it has no cases")?;
        Ok(other)
    }

    fn command(&self, name: &str, arguments: &[Value]) -> Command {
        let mut command = Command::new(&self.installation.driver[0]);
        command
            .args(&self.installation.driver[1..])
            .arg(name)
            .args(arguments.iter().map(Value::to_string))
            .env_remove("DATABASE_URL")
            .envs(self.env.iter().map(|(k, v)| (k, v)))
            .envs(older::split(&self.name).1.map(|release| ("PEER_RELEASE", release)))
            .stderr(self.open_log());
        command
    }

    fn open_log(&self) -> File {
        File::options().create(true).append(true).open(self.ledger.with_extension("log")).unwrap()
    }

    /// An error message that ends with the driver's last output.
    fn failure(&self, what: &str) -> String {
        let text = std::fs::read_to_string(self.ledger.with_extension("log")).unwrap_or_default();
        let from = text.char_indices().rev().nth(2_000).map_or(0, |(i, _)| i);
        format!("{}: {what}: {}", self.name, &text[from..])
    }

    fn output(&self, name: &str, arguments: &[Value], input: &str) -> Result<String, String> {
        last_line(&mut self.command(name, arguments), input, LIMIT)
            .map_err(|e| self.failure(&format!("{name} {e}")))
    }

    /// Runs a command to completion.
    pub fn run(&self, name: &str, arguments: &[Value]) -> Result<(), String> {
        self.output(name, arguments, "").map(drop)
    }

    /// Runs a command to completion, and parses the last line of its output as JSON.
    pub fn ask<T: DeserializeOwned>(&self, name: &str, arguments: &[Value]) -> Result<T, String> {
        let line = self.output(name, arguments, "")?;
        serde_json::from_str(&line).map_err(|e| self.failure(&format!("{name} said {line:?}: {e}")))
    }

    /// Adds jobs, and returns their ids as pgwake shows them.
    pub fn produce(&self, jobs: &[Value]) -> Result<Vec<String>, String> {
        let lines: Vec<String> = jobs.iter().map(|job| format!("{job}\n")).collect();
        let line = self.output("produce", &[], &lines.concat())?;
        match serde_json::from_str::<Vec<String>>(&line) {
            Ok(ids) if ids.len() == jobs.len() => Ok(ids),
            _ => Err(self.failure(&format!("produce said {line:?} for {} jobs", jobs.len()))),
        }
    }

    /// Starts the library's worker. If it `holds`, its jobs never finish.
    pub fn start_worker(&self, settings: Value, holds: bool) -> Result<Worker<'_>, String> {
        let mut command = self.command("work", &[settings]);
        command.envs(holds.then_some(("PEER_HOLD", "1"))).stdin(Stdio::null()).stdout(self.open_log());
        let child = command.process_group(0).spawn().map_err(|e| e.to_string())?;
        Ok(Worker { driver: self, child })
    }
}

impl Worker<'_> {
    /// Lets it work until `lacking` names nothing more.
    pub fn until(
        &mut self,
        mut lacking: impl FnMut() -> Result<Option<String>, String>,
    ) -> Result<(), String> {
        let end = Instant::now() + LIMIT;
        while let Some(what) = lacking()? {
            if !matches!(self.child.try_wait(), Ok(None)) {
                return Err(self.driver.failure(&format!("the worker ended before {what}")));
            }
            if Instant::now() > end {
                return Err(self.driver.failure(&format!("waited in vain for {what}")));
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        Ok(())
    }

    /// Asks for a graceful stop, and waits for it.
    pub fn stop(mut self) -> Result<(), String> {
        signal_group(&self.child, "-TERM");
        ended(&mut self.child, LIMIT).map(drop).map_err(|e| self.driver.failure(&format!("the worker {e}")))
    }
}

impl Drop for Worker<'_> {
    fn drop(&mut self) {
        if let Ok(None) = self.child.try_wait() {
            kill_group(&mut self.child);
        }
    }
}

/// Runs a program that must succeed, and returns the last line of its output. `input` must fit into a pipe.
fn last_line(command: &mut Command, input: &str, limit: Duration) -> Result<String, String> {
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).process_group(0);
    let mut child = command.spawn().map_err(|e| format!("didn't start: {e}"))?;
    // If the program has already ended, its exit code says more than this error.
    let _ = child.stdin.take().unwrap().write_all(input.as_bytes());
    let mut stdout = child.stdout.take().unwrap();
    let reader = std::thread::spawn(move || {
        let mut text = String::new();
        stdout.read_to_string(&mut text).map(|_| text)
    });
    if !ended(&mut child, limit)? {
        return Err("failed".to_owned());
    }
    let text = reader.join().unwrap().map_err(|e| e.to_string())?;
    Ok(text.lines().last().unwrap_or_default().to_owned())
}

fn signal_group(child: &Child, signal: &str) {
    let _ = Command::new("kill").args([signal, "--", &format!("-{}", child.id())]).status();
}

/// Kills a driver and all its child processes, as in a crash.
pub fn kill_group(child: &mut Child) {
    signal_group(child, "-9");
    let _ = child.wait();
}

fn ended(child: &mut Child, limit: Duration) -> Result<bool, String> {
    let end = Instant::now() + limit;
    loop {
        if let Some(status) = child.try_wait().map_err(|e| e.to_string())? {
            return Ok(status.success());
        }
        if Instant::now() > end {
            kill_group(child);
            return Err("did not end in time".to_owned());
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}
