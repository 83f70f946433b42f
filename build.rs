//! Finds the commit of a build, for `--version`, the metrics and `pgwake doctor`.
//!
//! It comes from `PGWAKE_COMMIT` (empty for none), from `.cargo_vcs_info.json` in a packaged crate, or from git.
//!
//! Debug builds don't ask git, because every commit would link all test programs again. Release builds ask again only if
//! `HEAD` has moved or a source file has changed.

use std::path::{Path, PathBuf};
use std::process::Command;

/// Files and folders that go into the program. If they have uncommitted changes, the commit ends in `-dirty`.
const INPUTS: &[&str] = &["build.rs", "Cargo.toml", "Cargo.lock", "src", "migrations", "themes"];

/// Digits of a short commit.
const DIGITS: usize = 9;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sources {
    /// Short commit, with `-dirty` if there are changes. Empty if unknown.
    pub commit: String,
    /// Day of the commit in UTC, such as 2026-12-09.
    pub date: Option<String>,
}

fn main() {
    let variable = |name: &str| {
        println!("cargo:rerun-if-env-changed={name}");
        std::env::var(name).ok()
    };
    println!("cargo:rerun-if-changed=build.rs");
    let root = std::env::current_dir().unwrap_or_default();
    let debug = std::env::var("PROFILE").is_ok_and(|p| p == "debug");
    let sources = match variable("PGWAKE_COMMIT") {
        Some(commit) => Sources { commit: one_word(&commit), date: None },
        None if debug => Sources::default(),
        None => packaged_sources(&root)
            .or_else(|| {
                let sources = git_sources(&root)?;
                let inputs = INPUTS.iter().map(|i| root.join(i)).filter(|p| p.exists());
                for path in inputs.chain(git_files(&root)) {
                    println!("cargo:rerun-if-changed={}", path.display());
                }
                Some(sources)
            })
            .unwrap_or_default(),
    };
    let is_linux = std::env::var("TARGET").is_ok_and(|target| target.ends_with("-linux-gnu"));
    if debug && is_linux {
        // Unoptimized code has so many addresses that relocating them takes half of the program's start.
        println!("cargo:rustc-link-arg-bins=-no-pie");
    }
    let version = std::env::var("CARGO_PKG_VERSION").unwrap_or_default();
    println!("cargo:rustc-env=BUILD_PROFILE={}", if debug { "debug" } else { "release" });
    println!("cargo:rustc-env=BUILD_COMMIT={}", sources.commit);
    println!("cargo:rustc-env=BUILD_VERSION={}", version_text(&version, &sources, debug));
}

pub fn version_text(version: &str, sources: &Sources, debug: bool) -> String {
    match (sources.commit.as_str(), &sources.date) {
        ("", _) if debug => format!("{version} (debug build)"),
        ("", _) => version.to_owned(),
        (commit, Some(date)) => format!("{version} ({commit} {date})"),
        (commit, None) => format!("{version} ({commit})"),
    }
}

/// Removes spaces and newlines, because cargo reads this script's output line by line.
pub fn one_word(text: &str) -> String {
    text.chars().filter(char::is_ascii_graphic).collect()
}

/// Reads the file that cargo adds to a packaged crate.
pub fn packaged_sources(root: &Path) -> Option<Sources> {
    let text = std::fs::read_to_string(root.join(".cargo_vcs_info.json")).ok()?;
    let text: String = text.split_whitespace().collect();
    let (_, from) = text.split_once("\"sha1\":\"")?;
    let commit = short(from.split('"').next()?)?;
    let dirty = if text.contains("\"dirty\":true") { "-dirty" } else { "" };
    Some(Sources { commit: format!("{commit}{dirty}"), date: None })
}

/// Asks git, if `root` is the top folder of a checkout. Further down it could be a crate that was unpacked in the
/// checkout of another project.
pub fn git_sources(root: &Path) -> Option<Sources> {
    if !git(root, &["rev-parse", "--show-prefix"])?.is_empty() {
        return None;
    }
    let log =
        ["-c", "log.showSignature=false", "log", "-1", "--date=format-local:%Y-%m-%d", "--format=%H %cd"];
    let head = git(root, &log)?;
    let (commit, date) = head.split_once(' ')?;
    let status = ["--no-optional-locks", "status", "--porcelain", "--untracked-files=all", "--"];
    let changed = git(root, &[&status, INPUTS].concat())?;
    let dirty = if changed.is_empty() { "" } else { "-dirty" };
    Some(Sources { commit: format!("{}{dirty}", short(commit)?), date: Some(date.to_owned()) })
}

/// Files that change when `HEAD` moves. Only existing ones, because cargo takes a missing file for a changed one.
pub fn git_files(root: &Path) -> Vec<PathBuf> {
    let path = |name: &str| git(root, &["rev-parse", "--git-path", name]).map(|p| root.join(p));
    let names = ["HEAD", "logs/HEAD", "reftable/tables.list"];
    names.into_iter().filter_map(path).filter(|p| p.exists()).collect()
}

/// Returns the output of git if it succeeds. Variables from a hook or a script are about another checkout.
fn git(root: &Path, args: &[&str]) -> Option<String> {
    let mut command = Command::new("git");
    for name in ["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_PREFIX"] {
        command.env_remove(name);
    }
    let out = command.env("TZ", "UTC").arg("-C").arg(root).args(args).output().ok()?;
    out.status.success().then(|| String::from_utf8_lossy(&out.stdout).trim_end().to_owned())
}

fn short(commit: &str) -> Option<&str> {
    commit.get(..DIGITS).filter(|c| c.bytes().all(|b| b.is_ascii_hexdigit()))
}
