//! Runs the real binary, either to capture its output or in a pseudo-terminal that an emulator reads.

#![allow(dead_code, clippy::unwrap_used, clippy::expect_used, missing_docs)]

pub mod emulator;

use std::io::{Read, Write};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, Mutex};
use std::time::{Duration, Instant};

use emulator::Emulator;
use portable_pty::{Child, CommandBuilder, MasterPty, PtySize, native_pty_system};

/// Long enough for two busy cores. A passing test never waits this long.
pub const LIMIT: Duration = Duration::from_secs(120);

/// Longer than any test runs the binary.
const ENDLESS: Duration = Duration::from_secs(300);

/// A long wait looks less often, which leaves the processor to other tests. The benchmark needs exact times.
fn pause_after(waited: Duration) -> Duration {
    let most = Duration::from_millis(if is_patient() { 100 } else { 10 });
    (waited / 8).clamp(Duration::from_millis(10), most)
}

/// The exit code and output of a run.
#[derive(Debug)]
pub struct Ran {
    pub code: i32,
    pub out: String,
    pub err: String,
}

/// Whether pgwake gets generous time limits. Other test binaries and the benchmark need the default ones.
fn is_patient() -> bool {
    matches!(env!("CARGO_CRATE_NAME"), "live" | "more") && std::env::var_os("PGWAKE_FIGURES").is_none()
}

/// Gives `check` a generous time limit, unless the test sets one.
fn with_patience<'a>(args: &[&'a str]) -> Vec<&'a str> {
    let sets_a_limit = args.iter().any(|arg| *arg == "-t" || arg.starts_with("--timeout"));
    match args {
        ["check", rest @ ..] if is_patient() && !sets_a_limit => [&["check", "-t", "200s"], rest].concat(),
        _ => args.to_vec(),
    }
}

/// With these settings, a busy machine doesn't turn figures into unknowns, or claims into a finding.
const PATIENT_SETTINGS: &str =
    "[sampling]\nprobe_timeout = '8s'\nbudget = 0.25\n[thresholds]\nclaim_p99 = '1h'\n";

/// The start of a configuration file for a worker that must give its jobs back. With a long grace time, it waits for a
/// slow server. The dashboard still gives running jobs only a second.
pub const PATIENT_WORKER: &str = "[sampling]\nprobe_timeout = '8s'\n[worker]\ngrace = '1m'\n";

/// The text of a configuration file with these settings, in which a busy machine doesn't make queries time out.
pub fn patient_config(settings: &str) -> String {
    format!("{settings}\n[sampling]\nprobe_timeout = '8s'\n")
}

/// The home folder of every run of this test binary.
pub fn home() -> PathBuf {
    static HOME: LazyLock<PathBuf> = LazyLock::new(|| {
        let home = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("home-{}", std::process::id()));
        let config = home.join(".config/pgwake");
        // An earlier test binary may have had the same pid.
        let _ = std::fs::remove_dir_all(&home);
        if is_patient() {
            std::fs::create_dir_all(&config).unwrap();
            std::fs::write(config.join("config.toml"), PATIENT_SETTINGS).unwrap();
        }
        home
    });
    HOME.clone()
}

/// The environment for the binary. Only `PATH` comes from the user's own.
fn clean_env() -> Vec<(String, String)> {
    let home = home();
    std::fs::create_dir_all(&home).unwrap();
    vec![
        ("PATH".into(), std::env::var("PATH").unwrap_or_default()),
        ("HOME".into(), home.display().to_string()),
        ("TERM".into(), "xterm-256color".into()),
        ("LC_ALL".into(), "C.UTF-8".into()),
        ("TZ".into(), "UTC".into()),
    ]
}

/// Where the runs of this test binary keep their state.
pub fn state_dir() -> PathBuf {
    home().join(".local/state/pgwake")
}

/// Runs the binary without a terminal.
pub fn run(args: &[&str], env: &[(&str, &str)], input: &str) -> Ran {
    run_within(ENDLESS, args, env, input)
}

/// Runs the binary without a terminal. After `limit` it's killed, and the exit code is -1.
pub fn run_within(limit: Duration, args: &[&str], env: &[(&str, &str)], input: &str) -> Ran {
    let mut child = Command::new(env!("CARGO_BIN_EXE_pgwake"))
        .args(with_patience(args))
        .env_clear()
        .envs(clean_env())
        .envs(env.iter().copied())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stdin = child.stdin.take().unwrap();
    // A program that fails early does not read its input.
    let _ = stdin.write_all(input.as_bytes());
    drop(stdin);
    // Kill a program that doesn't exit, so that the test fails instead of hanging.
    let (ended, watch) = std::sync::mpsc::channel::<()>();
    let pid = child.id().to_string();
    std::thread::spawn(move || {
        if watch.recv_timeout(limit) == Err(std::sync::mpsc::RecvTimeoutError::Timeout) {
            let _ = Command::new("kill").args(["-9", &pid]).status();
        }
    });
    let out = child.wait_with_output().unwrap();
    drop(ended);
    Ran {
        code: out.status.code().unwrap_or(-1),
        out: String::from_utf8(out.stdout).unwrap(),
        err: String::from_utf8(out.stderr).unwrap(),
    }
}

/// The binary in a pseudo-terminal.
pub struct Screen {
    emulator: Arc<Mutex<Emulator>>,
    /// None once the terminal is closed.
    master: Option<Box<dyn MasterPty + Send>>,
    writer: Box<dyn Write + Send>,
    reader: Option<std::thread::JoinHandle<()>>,
    closed: Arc<AtomicBool>,
    child: Box<dyn Child + Send + Sync>,
}

impl Screen {
    pub fn start(args: &[&str], env: &[(&str, &str)], size: (u16, u16)) -> Self {
        let mut command = CommandBuilder::new(env!("CARGO_BIN_EXE_pgwake"));
        command.args(args);
        Self::spawn(command, env, size)
    }

    /// Runs a shell script, in which `$PGWAKE` is the path of the binary.
    pub fn shell(script: &str, env: &[(&str, &str)], size: (u16, u16)) -> Self {
        let mut command = CommandBuilder::new("sh");
        command.args(["-c", script]);
        let mut env = env.to_vec();
        env.push(("PGWAKE", env!("CARGO_BIN_EXE_pgwake")));
        Self::spawn(command, &env, size)
    }

    /// Runs an ignored test of this test binary as a program.
    pub fn of_test(name: &str, env: &[(&str, &str)], size: (u16, u16)) -> Self {
        let mut command = CommandBuilder::new(std::env::current_exe().unwrap());
        command.args(["--exact", name, "--ignored", "--nocapture", "--test-threads=1"]);
        Self::spawn(command, env, size)
    }

    fn spawn(mut command: CommandBuilder, env: &[(&str, &str)], (cols, rows): (u16, u16)) -> Self {
        let size = PtySize { rows, cols, pixel_width: 0, pixel_height: 0 };
        let pair = native_pty_system().openpty(size).unwrap();
        command.env_clear();
        for (k, v) in clean_env() {
            command.env(k, v);
        }
        for (k, v) in env {
            command.env(k, v);
        }
        let child = pair.slave.spawn_command(command).unwrap();
        drop(pair.slave);
        let emulator = Arc::new(Mutex::new(Emulator::new(cols, rows)));
        let mut reader = pair.master.try_clone_reader().unwrap();
        let screen = emulator.clone();
        let closed = Arc::new(AtomicBool::new(false));
        let is_closed = closed.clone();
        let thread = std::thread::spawn(move || {
            let mut buf = [0; 8192];
            while let Ok(n) = reader.read(&mut buf) {
                if n == 0 || is_closed.load(Ordering::SeqCst) {
                    break;
                }
                screen.lock().unwrap().process(&buf[..n]);
            }
        });
        let writer = pair.master.take_writer().unwrap();
        Self { emulator, master: Some(pair.master), writer, reader: Some(thread), closed, child }
    }

    /// Closes the terminal, as a terminal emulator or sshd does when it dies: nothing can be read or written any more.
    pub fn close(&mut self) {
        self.closed.store(true, Ordering::SeqCst);
        // The reader checks the flag only when output arrives, so provoke an echo or a redraw.
        self.resize(101, 31);
        let _ = self.writer.write_all(b" ");
        self.reader.take().unwrap().join().unwrap();
        self.writer = Box::new(std::io::sink());
        self.master = None;
    }

    pub fn text(&self) -> String {
        self.emulator.lock().unwrap().screen().contents()
    }

    /// Everything that was written to the terminal, escape sequences included.
    pub fn raw(&self) -> Vec<u8> {
        self.emulator.lock().unwrap().raw().to_vec()
    }

    pub fn is_alternate(&self) -> bool {
        self.emulator.lock().unwrap().screen().alternate_screen()
    }

    /// Whether the alternate screen and bracketed paste are off, and the cursor is visible.
    pub fn is_restored(&self) -> bool {
        let emulator = self.emulator.lock().unwrap();
        let screen = emulator.screen();
        !screen.alternate_screen() && !screen.bracketed_paste() && !screen.hide_cursor()
    }

    /// Waits until the screen's text satisfies `seen`, if only for one frame. On a timeout, fails and prints the screen.
    pub fn wait(&self, what: &str, mut seen: impl FnMut(&str) -> bool) -> String {
        let began = Instant::now();
        loop {
            let frames = self.emulator.lock().unwrap().take_frames();
            let text = self.text();
            if let Some(found) = std::iter::once(&text).chain(frames.iter().rev()).find(|text| seen(text)) {
                self.emulator.lock().unwrap().stop_collecting_frames();
                return found.clone();
            }
            assert!(began.elapsed() < LIMIT, "not on the screen within {LIMIT:?}: {what}\n{text}");
            std::thread::sleep(pause_after(began.elapsed()));
        }
    }

    pub fn wait_for(&self, part: &str) -> String {
        self.wait(part, |t| t.contains(part))
    }

    /// Waits for the question, and until the terminal no longer shows what's typed.
    pub fn wait_for_password_prompt(&self, part: &str) {
        self.wait("a hidden prompt", |text| {
            let modes = self.master.as_ref().unwrap().get_termios().unwrap().local_flags;
            text.contains(part) && modes.iter_names().all(|(name, _)| name != "ECHO")
        });
    }

    pub fn press(&mut self, keys: &str) {
        self.writer.write_all(keys.as_bytes()).unwrap();
        self.writer.flush().unwrap();
    }

    /// Waits for the dialog that shows `part`, presses Esc, and waits until the dashboard's own keys are back.
    pub fn close_dialog(&mut self, part: &str) {
        self.wait_for(part);
        self.press("\x1b");
        self.wait(&format!("the dashboard without {part}"), |t| t.contains("q quit") && !t.contains(part));
    }

    pub fn resize(&mut self, cols: u16, rows: u16) {
        self.emulator.lock().unwrap().resize(cols, rows);
        self.master
            .as_ref()
            .unwrap()
            .resize(PtySize { rows, cols, pixel_width: 0, pixel_height: 0 })
            .unwrap();
    }

    pub fn pid(&self) -> u32 {
        self.child.process_id().unwrap()
    }

    /// Waits until the emulator has left the alternate screen. The program's last bytes may arrive after it exits.
    pub fn wait_given_back(&self) {
        let end = Instant::now() + LIMIT;
        while self.is_alternate() {
            assert!(Instant::now() < end, "the terminal was not given back");
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    /// Waits for the program to exit. Returns its exit code and how long the wait took.
    pub fn end(&mut self) -> (u32, Duration) {
        let began = Instant::now();
        loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                return (status.exit_code(), began.elapsed());
            }
            assert!(began.elapsed() < LIMIT, "did not end:\n{}", self.text());
            std::thread::sleep(Duration::from_millis(10));
        }
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        if self.child.try_wait().ok().flatten().is_none() {
            let _ = self.child.kill();
            let _ = self.child.wait();
        }
    }
}

/// Runs the command that an action printed as its way back, as a shell would.
pub fn undo(output: &str) -> Ran {
    let (_, command) =
        output.split_once("to undo this: ").unwrap_or_else(|| panic!("no way back: {output}"));
    run_printed(command)
}

/// Runs the command in the first line, as a shell would. It may take its input from a file.
pub fn run_printed(text: &str) -> Ran {
    let line = text.lines().next().unwrap().strip_prefix("pgwake ").unwrap();
    let (command, input) = match line.split_once(" < ") {
        Some((command, file)) => (command, std::fs::read_to_string(file).unwrap()),
        None => (line, String::new()),
    };
    let script = format!("printf '%s\\n' {command}");
    let words =
        String::from_utf8(Command::new("sh").args(["-c", &script]).output().unwrap().stdout).unwrap();
    run(&words.lines().collect::<Vec<_>>(), &[], &input)
}
