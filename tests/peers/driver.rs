//! Installs a library's driver once, and runs it in a new process for each command.

use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::{newest, older};

/// Time limit for a driver's command. The driver has a shorter deadline of its own.
const LIMIT: Duration = Duration::from_secs(120);
/// Time limit for each installation step, which may download packages.
const INSTALL_LIMIT: Duration = Duration::from_secs(600);

/// A library's language, which determines how it's installed.
#[derive(Clone, Copy)]
enum Kind {
    Python,
    Node,
    Rust,
    Php,
    Ruby,
}

impl Kind {
    /// Detects the language from the manifest in a driver's folder.
    fn of(folder: &Path) -> Option<Self> {
        let all = [Self::Python, Self::Node, Self::Rust, Self::Php, Self::Ruby];
        all.into_iter().find(|k| folder.join(k.list()).exists())
    }

    fn list(self) -> &'static str {
        match self {
            Self::Python => "requirements.txt",
            Self::Node => "package.json",
            Self::Rust => "Cargo.toml",
            Self::Php => "php.packages",
            Self::Ruby => "ruby.packages",
        }
    }

    /// The source files to copy along with the manifest: the driver and the shared kit. Other drivers run in place.
    fn files(self) -> &'static [&'static str] {
        match self {
            Self::Python | Self::Php | Self::Ruby => &[],
            Self::Node => &["peer.mjs", "../peer_kit.mjs"],
            Self::Rust => &["peer.rs", "../peer_kit.rs"],
        }
    }
}

#[derive(Clone)]
pub struct Driver {
    pub name: String,
    kind: Kind,
    here: PathBuf,
    home: PathBuf,
    env: Vec<(String, String)>,
    /// The script that takes the commands, without its extension.
    script: &'static str,
    /// Whether the library's newest release is installed, instead of the pinned one.
    pub is_newest: bool,
}

/// Every library that has a driver here.
pub fn all() -> Vec<String> {
    let mut names: Vec<String> = std::fs::read_dir(root())
        .unwrap()
        .map(|e| e.unwrap().path())
        .filter(|p| Kind::of(p).is_some())
        .map(|p| p.file_name().unwrap().to_string_lossy().into_owned())
        .collect();
    names.sort();
    names
}

/// Whether the library comes from a registry. Those in PHP and Ruby are Debian's packages.
pub fn has_registry(name: &str) -> bool {
    matches!(Kind::of(&root().join(name)), Some(Kind::Python | Kind::Node | Kind::Rust))
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/peers")
}

impl Driver {
    /// `home` keeps the installations. `env` says how to reach the database and where to log the runs of jobs.
    pub fn new(name: &str, home: &Path, env: Vec<(String, String)>) -> Self {
        let (library, release) = older::split(name);
        let kind = Kind::of(&root().join(library)).expect("a driver");
        let of_older = root().join(format!("{library}-older"));
        let here = if release.is_some() && of_older.exists() { of_older } else { root().join(library) };
        Self {
            name: name.to_owned(),
            kind,
            here,
            home: home.join(name),
            env,
            script: "peer",
            is_newest: false,
        }
    }

    /// The same installation, in another database.
    pub fn in_database(&self, env: Vec<(String, String)>) -> Self {
        Self { env, ..self.clone() }
    }

    /// The same installation, with the script that the comparison of actions uses.
    pub fn for_actions(&self, env: Vec<(String, String)>) -> Result<Self, String> {
        if matches!(self.kind, Kind::Node) {
            let file = "actions.mjs";
            std::fs::copy(self.here.join(file), self.home.join(file))
                .map_err(|e| format!("{file}: {e}"))?;
        }
        Ok(Self { env, script: "actions", ..self.clone() })
    }

    /// Installs the library, unless the same version is already installed.
    pub fn install(&self) -> Result<(), String> {
        let (library, release) = older::split(&self.name);
        let text =
            |path: &Path| std::fs::read_to_string(path).map_err(|e| format!("{}: {e}", path.display()));
        let mut wanted = text(&root().join(library).join(self.kind.list()))?;
        if let Some(release) = release {
            wanted = older::pin(&wanted, library, release)?;
        } else if self.is_newest {
            wanted = match self.kind {
                Kind::Python => newest::requirements(&wanted),
                Kind::Node => older::pin(&wanted, library, "latest")?,
                Kind::Rust => newest::crates(&wanted),
                Kind::Php | Kind::Ruby => return Err("no registry has this library".to_owned()),
            };
        }
        let mark = self.home.join("installed");
        std::fs::create_dir_all(&self.home).map_err(|e| e.to_string())?;
        let list = self.home.join(self.kind.list());
        std::fs::write(&list, &wanted).map_err(|e| e.to_string())?;
        if matches!(self.kind, Kind::Node | Kind::Rust) {
            let shared = ["library.mjs"].into_iter().filter(|file| self.here.join(file).exists());
            for file in self.kind.files().iter().copied().chain(shared) {
                // Rust keeps the kit's relative path. Node's kit goes into the install folder, next to the packages.
                let kept = Path::new(file).file_name().filter(|_| matches!(self.kind, Kind::Node));
                let to = kept.map_or_else(|| self.home.join(file), |name| self.home.join(name));
                std::fs::copy(self.here.join(file), to).map_err(|e| format!("{file}: {e}"))?;
            }
        }
        if matches!(self.kind, Kind::Rust) {
            // A Rust driver must also be rebuilt when its source changes.
            for file in self.kind.files() {
                wanted += &text(&self.here.join(file))?;
            }
        }
        if std::fs::read_to_string(&mark).is_ok_and(|there| there == wanted) {
            return Ok(());
        }
        match self.kind {
            Kind::Python => {
                let venv = self.home.join("venv").display().to_string();
                self.step(Command::new(python(&wanted)?).args(["-m", "venv", &venv]))?;
                let pip = format!("{venv}/bin/pip");
                self.step(
                    Command::new(pip)
                        .args(["install", "-q", "--disable-pip-version-check", "-r"])
                        .arg(&list),
                )?;
            }
            Kind::Node => {
                let flags = ["install", "--no-audit", "--no-fund", "--silent", "--force"];
                self.step(Command::new("npm").args(flags).current_dir(&self.home))?;
            }
            Kind::Rust => {
                // All Rust drivers share one target folder, separate from pgwake's.
                let mut cargo = Command::new("cargo");
                cargo.args(["build", "--quiet"]).current_dir(&self.home);
                cargo.env("CARGO_TARGET_DIR", self.built()).env("CARGO_PROFILE_DEV_DEBUG", "0");
                self.step(&mut cargo)?;
            }
            Kind::Php | Kind::Ruby => return ensure_debian_packages(&wanted),
        }
        std::fs::write(mark, wanted).map_err(|e| e.to_string())
    }

    /// The packages that the manifest has led to, with their versions.
    pub fn installed(&self) -> Result<String, String> {
        let (program, args) = match self.kind {
            Kind::Python => (self.home.join("venv/bin/pip"), ["freeze", "--local"]),
            Kind::Node => ("npm".into(), ["ls", "--depth=0"]),
            _ => ("cargo".into(), ["tree", "--depth=1"]),
        };
        let out =
            Command::new(program).args(args).current_dir(&self.home).output().map_err(|e| e.to_string())?;
        let text = String::from_utf8_lossy(&out.stdout);
        Ok(text
            .lines()
            .map(|line| line.trim_start_matches(['├', '└', '─', ' ']))
            .collect::<Vec<_>>()
            .join(" "))
    }

    /// The target folder of the Rust drivers.
    fn built(&self) -> PathBuf {
        self.home.with_file_name("cargo")
    }

    fn step(&self, command: &mut Command) -> Result<(), String> {
        let mut child = command.stdout(Stdio::null()).spawn().map_err(|e| format!("{command:?}: {e}"))?;
        let status = ended(&mut child, INSTALL_LIMIT)?;
        if status { Ok(()) } else { Err(format!("{command:?} failed")) }
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = match self.kind {
            Kind::Python => {
                let mut c = Command::new(self.home.join("venv/bin/python"));
                c.arg(self.here.join(format!("{}.py", self.script))).env("PYTHONDONTWRITEBYTECODE", "1");
                c
            }
            Kind::Node => {
                // A recent enough Node.js is installed as an npm package.
                let mut c = Command::new(self.home.join("node_modules/.bin/node"));
                c.arg(self.home.join(format!("{}.mjs", self.script)));
                c
            }
            Kind::Rust => Command::new(self.built().join("debug").join(format!("peer-{}", self.name))),
            Kind::Php => self.in_place("php", "php"),
            Kind::Ruby => self.in_place("ruby", "rb"),
        };
        command
            .args(args)
            .envs(self.env.iter().map(|(k, v)| (k, v)))
            .envs(older::split(&self.name).1.map(|release| ("PEER_RELEASE", release)))
            .stdin(Stdio::null())
            .stdout(Stdio::piped());
        let log = self.home.join("log");
        let log = std::fs::OpenOptions::new().create(true).append(true).open(log).unwrap();
        command.stderr(log).process_group(0);
        command
    }

    /// Runs the script with Debian's interpreter, which finds Debian's packages.
    fn in_place(&self, interpreter: &str, extension: &str) -> Command {
        let mut command = Command::new(Path::new("/usr/bin").join(interpreter));
        command.arg(self.here.join(self.script).with_extension(extension));
        command
    }

    /// The end of the driver's standard error.
    pub fn log(&self) -> String {
        let text = std::fs::read_to_string(self.home.join("log")).unwrap_or_default();
        let from = text.char_indices().rev().nth(2_000).map_or(0, |(i, _)| i);
        text[from..].to_owned()
    }

    /// Runs a command to completion, and parses the last line of its output as JSON.
    pub fn run(&self, args: &[&str]) -> Result<Value, String> {
        let mut child = self.command(args).spawn().map_err(|e| e.to_string())?;
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let (send, last) = std::sync::mpsc::channel();
        std::thread::spawn(move || {
            let _ = send.send(lines.by_ref().map_while(Result::ok).last());
        });
        let well = ended(&mut child, LIMIT)?;
        let line = last.recv().ok().flatten().unwrap_or_default();
        if !well {
            return Err(format!("{} {args:?} failed: {}", self.name, self.log()));
        }
        serde_json::from_str(&line).map_err(|e| format!("{} {args:?} said {line:?}: {e}", self.name))
    }

    /// Starts the library's worker with jobs that never finish. Returns the process and the ids of those jobs.
    pub fn hold(&self) -> Result<(Child, Vec<String>), String> {
        let mut child = self.command(&["hold"]).env("PEER_HOLD", "1").spawn().map_err(|e| e.to_string())?;
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let said = lines.find_map(|l| serde_json::from_str::<Value>(&l.ok()?).ok());
        let Some(ids) = said.as_ref().and_then(|v| v["holding"].as_array()) else {
            kill_group(&mut child);
            return Err(format!("{} holds nothing: {}", self.name, self.log()));
        };
        Ok((child, ids.iter().map(|v| v.as_str().unwrap_or_default().to_owned()).collect()))
    }
}

/// Checks a list of Debian's packages. Installing them changes the system, so that's left to the user.
fn ensure_debian_packages(list: &str) -> Result<(), String> {
    let is_installed = |package: &&str| {
        let status = Command::new("dpkg-query").args(["-W", "-f=${db:Status-Status}", package]).output();
        status.is_ok_and(|status| status.stdout == b"installed")
    };
    let missing: Vec<&str> = list.split_whitespace().filter(|package| !is_installed(package)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    Err(format!("Debian's packages are missing; run: apt-get install {}", missing.join(" ")))
}

/// Finds a Python for a requirements file. A line such as `# python 3.12` sets the minimum version.
fn python(list: &str) -> Result<PathBuf, String> {
    let Some(least) = list.lines().find_map(|l| l.strip_prefix("# python 3.")) else {
        return Ok("python3".into());
    };
    let least: u32 = least.trim().parse().map_err(|e| format!("# python 3.{least}: {e}"))?;
    let new_enough = |python: &PathBuf| {
        let asks = format!("import sys; sys.exit(sys.version_info < (3, {least}))");
        Command::new(python).args(["-c", &asks]).stderr(Stdio::null()).status().is_ok_and(|s| s.success())
    };
    let named = ["python3", "python3.14", "python3.13", "python3.12"].map(PathBuf::from);
    let home = std::env::var_os("HOME").map(PathBuf::from).unwrap_or_default();
    // Also try the versions that pyenv installed.
    let kept = std::fs::read_dir(home.join(".pyenv/versions")).into_iter().flatten();
    let kept = kept.filter_map(|e| Some(e.ok()?.path().join("bin/python3")));
    named
        .into_iter()
        .chain(kept)
        .find(new_enough)
        .ok_or_else(|| format!("no Python 3.{least} or newer here"))
}

/// Kills a driver and all its child processes, as in a crash.
pub fn kill_group(child: &mut Child) {
    let _ = Command::new("kill").args(["-9", "--", &format!("-{}", child.id())]).status();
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
            return Err("it did not end in time".to_owned());
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}
