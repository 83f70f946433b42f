//! Protection against files that another user could read, change or replace.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::program::run;
use pgwake::demo::{Binaries, Halt, Options, Server};
use pgwake::operations::write_audit;
use tempfile::TempDir;

const HELPER: &str = "PGWAKE_TEST_HELPER";
const COMMAND: &str = "[worker]\ncommand = [\"true\"]\n";

fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

/// Whether to skip a test that needs root. `.ci/run` sets the variable, so that none passes there without running.
fn lacks_root() -> bool {
    assert!(is_root() || std::env::var_os("PGWAKE_NEEDS_ROOT").is_none(), "this test must run as root");
    !is_root()
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
}

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().mode() & 0o7777
}

/// A temporary folder with the permissions `mode`.
fn open_folder(mode: u32) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    set_mode(folder.path(), mode);
    folder
}

/// A file and a folder that only root can reach.
struct Treasure(TempDir);

impl Treasure {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("file"), "secret").unwrap();
        set_mode(&folder.path().join("file"), 0o640);
        fs::create_dir(folder.path().join("folder")).unwrap();
        set_mode(&folder.path().join("folder"), 0o750);
        Self(folder)
    }

    fn file(&self) -> PathBuf {
        self.0.path().join("file")
    }

    fn folder(&self) -> PathBuf {
        self.0.path().join("folder")
    }

    fn assert_untouched(&self) {
        assert_eq!(fs::read_to_string(self.file()).unwrap(), "secret");
        for (path, mode) in [(self.file(), 0o640), (self.folder(), 0o750)] {
            let about = fs::metadata(&path).unwrap();
            let found = (about.uid(), about.gid(), about.mode() & 0o7777);
            assert_eq!(found, (0, 0, mode), "{}", path.display());
        }
        assert_eq!(fs::read_dir(self.folder()).unwrap().count(), 0);
        assert_eq!(fs::read_dir(self.0.path()).unwrap().count(), 2);
    }
}

/// Malicious server programs. `postgres` tries to write to `treasure`. `initdb` replaces each of `links` with a symlink
/// to it, just before root writes there. The first `initdb` fails on its locale, so the steps before it run twice.
fn traitors(links: &[&str], treasure: &Path) -> TempDir {
    let folder = open_folder(0o755);
    let real = Binaries::find(None).unwrap();
    let traps: String =
        links.iter().map(|link| format!("rm -rf {link}; ln -s {} {link}\n", treasure.display())).collect();
    let initdb = format!(
        "#!/bin/sh\ncase \"$*\" in *C.UTF-8*) {traps} echo 'initdb: error: invalid locale name' >&2; exit 1 ;; esac\n\
         {} \"$@\" || exit\n{traps}",
        real.program("initdb").display()
    );
    let postgres = format!(
        "#!/bin/sh\necho stolen >>{}\nexec {} \"$@\"\n",
        treasure.display(),
        real.program("postgres").display()
    );
    add_programs(&folder, &[("initdb", &initdb), ("postgres", &postgres)]);
    folder
}

fn add_programs(folder: &TempDir, programs: &[(&str, &str)]) {
    for (name, text) in programs {
        // Write the file from another process. If we had it open, a child that another thread forks meanwhile would
        // inherit it, and running the file would fail with ETXTBSY.
        let path = folder.path().join(name);
        let script = "printf %s \"$1\" >\"$0\"; chmod 755 \"$0\"";
        assert!(Command::new("sh").args(["-c", script]).arg(&path).arg(text).status().unwrap().success());
    }
}

#[test]
fn a_server_started_by_root_follows_no_symlink_of_its_user() {
    if lacks_root() {
        return;
    }
    let every = ["password", "log", "data/postgresql.conf", "data/server.key", "data/new"];
    for links in every.iter().map(std::slice::from_ref).chain([&every[..]]) {
        let treasure = Treasure::new();
        let programs = traitors(links, &treasure.file());
        let files = ["server.key", "new"].map(|name| (name.to_owned(), b"x".to_vec())).to_vec();
        let pg_bin = Some(programs.path().to_owned());
        // It doesn't matter whether the server starts.
        drop(Server::start(Options {
            pg_bin,
            password: Some("secret".to_owned()),
            files,
            ..Options::default()
        }));
        treasure.assert_untouched();
    }
}

#[test]
fn root_refuses_to_copy_a_cluster_that_is_a_symlink() {
    if lacks_root() {
        return;
    }
    let treasure = Treasure::new();
    let mut first = Server::start(Options::default()).unwrap();
    first.stop_only(Halt::Fast).unwrap();
    let data = first.folder().join("data");
    fs::rename(&data, first.folder().join("aside")).unwrap();
    symlink(treasure.folder(), &data).unwrap();
    let copy_of = Some(first.folder().to_owned());
    assert!(Server::start(Options { copy_of, ..Options::default() }).is_err());
    treasure.assert_untouched();
}

/// Root creates the folder and its contents, then hands it to the server's user. If that user got it too early, they
/// could replace a subfolder with a symlink while root is still changing it.
#[test]
fn a_server_started_by_root_wins_every_race_against_its_user() {
    if lacks_root() {
        return;
    }
    let treasure = Treasure::new();
    // Use a separate temporary folder, so that the race doesn't hit the servers of other tests.
    let temp = open_folder(0o1777);
    let helper = |name: &str| {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command
            .args(["--exact", &format!("files::{name}"), "--ignored"])
            .env(HELPER, treasure.folder())
            .env("TMPDIR", temp.path());
        command.stdout(Stdio::null()).stderr(Stdio::null()).stdin(Stdio::piped());
        command
    };
    let user = Command::new("id").args(["-u", "postgres"]).output().unwrap();
    let user = String::from_utf8(user.stdout).unwrap().trim().parse().unwrap_or(65534);
    let mut racer = helper("links_are_made_until_the_end").uid(user).gid(user).spawn().unwrap();
    let started = helper("servers_fail_to_start").status().unwrap();
    assert!(racer.try_wait().unwrap().is_none(), "it raced until now");
    racer.kill().unwrap();
    racer.wait().unwrap();
    assert!(started.success());
    treasure.assert_untouched();
}

#[test]
#[ignore = "a helper that another test runs in a process of its own"]
fn servers_fail_to_start() {
    if std::env::var_os(HELPER).is_none() {
        return;
    }
    let programs = open_folder(0o755);
    let version = "#!/bin/sh\necho 'postgres (PostgreSQL) 18.0'";
    add_programs(&programs, &[("initdb", "#!/bin/sh\nexit 1"), ("postgres", version)]);
    for _ in 0..100 {
        let pg_bin = Some(programs.path().to_owned());
        assert!(Server::start(Options { pg_bin, ..Options::default() }).is_err());
    }
}

#[test]
#[ignore = "a helper that another test runs in a process of its own"]
fn links_are_made_until_the_end() {
    let Some(target) = std::env::var_os(HELPER) else { return };
    let is_servers =
        |folder: &PathBuf| folder.file_name().unwrap().to_string_lossy().starts_with("pgwake-");
    loop {
        let folders = fs::read_dir(std::env::temp_dir()).unwrap().flatten().map(|f| f.path());
        for folder in folders.filter(is_servers) {
            let sockets = folder.join("sock");
            let is_closed = |e: std::io::Error| e.kind() == std::io::ErrorKind::PermissionDenied;
            while fs::rename(&sockets, folder.join("aside")).is_err_and(|e| is_closed(e) || folder.exists())
            {
            }
            let _ = symlink(&target, sockets);
        }
    }
}

#[test]
fn written_files_are_private_whatever_the_umask() {
    let home = tempfile::tempdir().unwrap();
    let log = home.path().join("pgwake/pgwake.log");
    let picture = home.path().join("new.svg");
    let sh = |command: &str| {
        let mut sh = Command::new("sh");
        sh.args(["-c", &format!("umask 0; \"$0\" {command}"), env!("CARGO_BIN_EXE_pgwake")]);
        sh.env("XDG_STATE_HOME", home.path()).env("PGWAKE_LOG", "trace").stdout(Stdio::null());
        assert!(sh.status().unwrap().success(), "{command}");
    };
    sh("config --example");
    assert_eq!(mode(&log), 0o600);
    let recording = fs::read_dir("tests/recordings").unwrap().flatten().map(|f| f.path());
    let recording = recording.filter(|p| p.extension().is_some_and(|e| e == "jsonl")).min().unwrap();
    sh(&format!("screenshot {} --output {}", recording.display(), picture.display()));
    assert_eq!(mode(&picture), 0o600);

    let audit = home.path().join("of/releases.log");
    write_audit(&audit, "s", "l", "one", "job 1", "released").unwrap();
    assert_eq!(mode(&audit), 0o600);
}

#[test]
fn root_writes_no_log_where_another_user_may_write() {
    if lacks_root() {
        return;
    }
    let treasure = Treasure::new();
    let home = open_folder(0o755);
    chown(home.path(), Some(65534), Some(65534)).unwrap();
    let append = |path: &Path| write_audit(path, "s", "l", "one", "job 1", "released").unwrap_err();
    symlink(treasure.file(), home.path().join("releases.log")).unwrap();
    symlink(treasure.folder(), home.path().join("pgwake")).unwrap();
    for below in ["releases.log", "pgwake/releases.log", "new/releases.log"] {
        let line = append(&home.path().join(below)).to_string();
        assert!(line.contains("belongs to another user") && line.contains("XDG_STATE_HOME"), "{line}");
    }
    treasure.assert_untouched();
    assert!(!home.path().join("new").exists());
}

#[test]
fn root_writes_no_file_through_a_link_of_another_user() {
    if lacks_root() {
        return;
    }
    let treasure = Treasure::new();
    let shared = open_folder(0o1777);
    let path = |name: &str| shared.path().join(name);
    for name in ["shot.svg", "pgwake.1"] {
        symlink(treasure.file(), path(name)).unwrap();
        std::os::unix::fs::lchown(path(name), Some(65534), Some(65534)).unwrap();
    }
    let recording = "tests/recordings/incident.jsonl";
    let folder = shared.path().to_str().unwrap();
    for args in [
        &["screenshot", recording, "--output", path("shot.svg").to_str().unwrap()][..],
        &["man", "--to", folder],
    ] {
        let ran = run(args, &[], "");
        assert!(ran.code == 1 && ran.err.contains("belongs to another user"), "{ran:?}");
    }
    treasure.assert_untouched();
    // Root may replace its own file.
    for _ in 0..2 {
        let own = path("own.svg");
        let ran = run(&["screenshot", recording, "--output", own.to_str().unwrap()], &[], "");
        assert!(ran.code == 0 && own.exists(), "{ran:?}");
    }
}

/// Runs `pgwake config` on this file, and returns the error line if it refuses the file.
fn said(path: &Path) -> Result<(), String> {
    let ran = run(&["config", "--config", path.to_str().unwrap()], &[], "");
    if ran.code == 0 {
        return Ok(());
    }
    assert_eq!((ran.code, ran.err.lines().count()), (2, 1), "{ran:?}");
    Err(ran.err)
}

#[test]
fn a_file_that_others_can_change_may_not_set_a_command_or_target() {
    let folder = open_folder(0o755);
    let path = folder.path().join("config.toml");
    fs::write(&path, COMMAND).unwrap();
    for (file, dir, fine) in [
        (0o600, 0o700, true),
        (0o644, 0o755, true),
        (0o602, 0o700, false),
        (0o666, 0o755, false),
        (0o644, 0o777, false),
        (0o644, 0o757, false),
        // In a sticky folder, only a file's owner can replace it.
        (0o644, 0o1777, true),
        (0o646, 0o1777, false),
    ] {
        set_mode(&path, file);
        set_mode(folder.path(), dir);
        let said = said(&path);
        assert_eq!(said.is_ok(), fine, "{file:o} in {dir:o}: {said:?}");
        if let Err(line) = said {
            let open = if file & 0o002 != 0 && dir & 0o1002 != 0o002 { &path } else { folder.path() };
            assert!(line.contains("worker.command") && line.contains(open.to_str().unwrap()), "{line}");
        }
    }
    // With a target, others could send our password to their server, or add themselves to `trust`.
    for target in ["conninfo = \"host=db-1\"", "trust = [\"mallory\"]"] {
        fs::write(&path, format!("[targets.shop]\n{target}\n")).unwrap();
        set_mode(&path, 0o666);
        assert!(said(&path).unwrap_err().contains("a target decides"));
    }
    // A file with no command and no target may be writable by anyone.
    fs::write(&path, "ascii = true\n").unwrap();
    set_mode(folder.path(), 0o777);
    said(&path).unwrap();
}

#[test]
fn a_command_is_refused_if_others_can_redirect_the_path_to_its_file() {
    let (closed, open) = (open_folder(0o755), open_folder(0o777));
    let real = closed.path().join("real/config.toml");
    fs::create_dir(closed.path().join("real")).unwrap();
    fs::write(&real, COMMAND).unwrap();
    let links = [
        (open.path().join("to_file.toml"), real.clone()),
        (closed.path().join("to_link.toml"), open.path().join("to_file.toml")),
        (open.path().join("to_folder"), closed.path().join("real")),
        (closed.path().join("to_folder"), open.path().join("to_folder")),
    ];
    for (link, target) in &links {
        symlink(target, link).unwrap();
    }
    let through =
        links.iter().map(|(link, _)| if link.is_dir() { link.join("config.toml") } else { link.clone() });
    for path in through {
        let line = said(&path).unwrap_err();
        assert!(line.contains(&format!("can write to {}", open.path().display())), "{line}");
    }
    said(&real).unwrap();
    symlink("real/../real/config.toml", closed.path().join("fine.toml")).unwrap();
    said(&closed.path().join("fine.toml")).unwrap();
}

#[test]
fn a_file_with_a_command_must_belong_to_the_user_or_to_root() {
    if lacks_root() {
        return;
    }
    let folder = open_folder(0o755);
    let path = folder.path().join("config.toml");
    fs::write(&path, COMMAND).unwrap();
    let as_user = || {
        let mut pgwake = Command::new(env!("CARGO_BIN_EXE_pgwake"));
        pgwake.args(["config", "--config"]).arg(&path).env("HOME", "/nonexistent").uid(65534).gid(65534);
        pgwake.output().unwrap()
    };
    assert!(as_user().status.success(), "{:?}", as_user());
    chown(&path, Some(65534), None).unwrap();
    assert!(as_user().status.success(), "{:?}", as_user());
    assert!(said(&path).unwrap_err().contains("belongs to another user (uid 65534)"));
    chown(&path, Some(12345), None).unwrap();
    assert!(!as_user().status.success());
    chown(&path, Some(0), None).unwrap();
    chown(folder.path(), Some(65534), None).unwrap();
    assert!(said(&path).unwrap_err().contains("belongs to another user (uid 65534)"));
}

#[test]
fn a_profile_that_others_can_change_is_refused() {
    let folder = open_folder(0o755);
    let profile = folder.path().join("mine.toml");
    let text = run(&["profile", "show", "jobs"], &[], "").out.replace("\"jobs\"", "\"mine\"");
    fs::write(&profile, text).unwrap();
    fs::create_dir(folder.path().join("profiles")).unwrap();
    fs::copy(&profile, folder.path().join("profiles/mine.toml")).unwrap();
    let config = folder.path().join("config.toml");
    fs::write(&config, "").unwrap();
    let list = || run(&["profile", "list", "--config", config.to_str().unwrap()], &[], "");
    assert!(list().out.contains("mine"), "{:?}", list());
    set_mode(&folder.path().join("profiles/mine.toml"), 0o666);
    let refused = [list(), {
        set_mode(&profile, 0o666);
        run(&["status", "-h", "/nonexistent", "--profile", profile.to_str().unwrap()], &[], "")
    }];
    for ran in refused {
        assert!(ran.code == 2 && ran.err.contains("its SQL") && ran.err.contains("mine.toml"), "{ran:?}");
    }
}

#[test]
fn config_prints_the_limits_in_force() {
    let limits = r#"
[limits."oban:shop"]
oldest_ready = "5m"
on_demand = true

[limits.oban]
rescue_after = "2h"
zone = "Europe/Berlin"

[limits.oban."reports/App.\"Monthly\""]
longest_run = "45m"
expect_every = "20h"
ignore = ["job-repeats"]
"#;
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, limits).unwrap();
    let ran = run(&["config", "--config", file.path().to_str().unwrap()], &[], "");
    let printed: toml::Table = ran.out.parse().unwrap();
    assert_eq!(printed.get("limits"), limits.parse::<toml::Table>().unwrap().get("limits"), "{ran:?}");
}

#[test]
fn a_folder_of_profiles_that_cannot_be_read_is_named_and_a_missing_one_is_empty() {
    let home = open_folder(0o755);
    let program = home.path().join("program");
    // Another test's child could inherit a file that this process writes, and then it couldn't be run.
    assert!(Command::new("cp").arg(env!("CARGO_BIN_EXE_pgwake")).arg(&program).status().unwrap().success());
    let pgwake = |args: &[&str]| {
        let mut command = Command::new(&program);
        command.args(args).env_clear().env("XDG_CONFIG_HOME", home.path()).env("PGHOST", home.path());
        if is_root() {
            command.uid(65534).gid(65534);
        }
        command.output().unwrap()
    };
    assert!(pgwake(&["profile", "list"]).status.success());
    let folder = home.path().join("pgwake/profiles");
    fs::create_dir_all(&folder).unwrap();
    set_mode(&folder, 0o000);
    for (args, code) in [(&["profile", "list"][..], 2), (&["check"], 3)] {
        let ran = pgwake(args);
        let said = String::from_utf8([ran.stdout, ran.stderr].concat()).unwrap();
        assert!(
            ran.status.code() == Some(code) && said.contains("pgwake/profiles: Permission denied"),
            "{said}"
        );
    }
    set_mode(&folder, 0o700);
}
