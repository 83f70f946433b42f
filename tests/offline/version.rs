//! The commit in the version string: how it's found, and that it stays current without a rebuild every time.

#[allow(dead_code)]
use crate::build;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::build::{Sources, git_files, git_sources, packaged_sources, version_text};
use crate::program::run;

/// 23:30 at UTC-5, which is already the next day in UTC.
const WHEN: &str = "2026-03-01T23:30:00-0500";
const DAY: &str = "2026-03-02";

fn git(folder: &Path, args: &[&str]) -> String {
    let out = Command::new("git")
        .arg("-C")
        .arg(folder)
        .args(["-c", "user.name=me", "-c", "user.email=me@here", "-c", "commit.gpgSign=false"])
        .args(args)
        .envs([("GIT_COMMITTER_DATE", WHEN), ("GIT_AUTHOR_DATE", WHEN)])
        .envs([("GIT_CONFIG_GLOBAL", "/dev/null"), ("GIT_CONFIG_NOSYSTEM", "1")])
        .output()
        .unwrap();
    assert!(out.status.success(), "git {args:?}: {out:?}");
    String::from_utf8(out.stdout).unwrap().trim_end().to_owned()
}

/// A checkout with one commit, outside any other checkout. It's removed when the `TempDir` is dropped.
fn checkout() -> (tempfile::TempDir, PathBuf) {
    let keep = tempfile::tempdir().unwrap();
    let root = keep.path().canonicalize().unwrap().join("checkout");
    fs::create_dir_all(root.join("src")).unwrap();
    fs::write(root.join("src/main.rs"), "fn main() {}\n").unwrap();
    fs::write(root.join("README.md"), "read me\n").unwrap();
    fs::write(root.join(".gitignore"), "/target\n*.log\n").unwrap();
    git(&root, &["init", "--quiet", "--initial-branch", "main"]);
    commit(&root);
    (keep, root)
}

fn commit(root: &Path) {
    git(root, &["add", "--all"]);
    git(root, &["commit", "--quiet", "--allow-empty", "-m", "change"]);
}

/// The first nine hex digits of `HEAD`.
fn head(root: &Path) -> String {
    git(root, &["rev-parse", "HEAD"])[..9].to_owned()
}

fn found(root: &Path) -> String {
    git_sources(root).unwrap().commit
}

#[test]
fn the_version_flags_print_one_line_that_starts_with_the_version() {
    let plain = env!("CARGO_PKG_VERSION");
    for flag in ["--version", "-V"] {
        let ran = run(&[flag], &[], "");
        assert_eq!((ran.code, ran.out.lines().count()), (0, 1), "{ran:?}");
        let rest = ran.out.strip_prefix(&format!("pgwake {plain}")).unwrap().trim_end();
        assert!(rest.is_empty() || (rest.starts_with(" (") && rest.ends_with(')')), "{ran:?}");
    }
}

#[test]
fn the_version_includes_the_commit_and_its_utc_date() {
    let (_keep, root) = checkout();
    let sources = git_sources(&root).unwrap();
    assert_eq!(sources.commit, head(&root));
    assert_eq!(version_text("0.1.0", &sources, false), format!("0.1.0 ({} {DAY})", head(&root)));
}

#[test]
fn an_unknown_commit_or_date_is_left_out() {
    let known = |commit: &str| Sources { commit: commit.to_owned(), date: None };
    assert_eq!(version_text("1.2.3", &known("abcdef123"), false), "1.2.3 (abcdef123)");
    assert_eq!(version_text("1.2.3", &known(""), false), "1.2.3");
    assert_eq!(version_text("1.2.3", &known(""), true), "1.2.3 (debug build)");
    assert_eq!(build::one_word("v1\ncargo:rustc-env=X=1 "), "v1cargo:rustc-env=X=1");
}

#[test]
fn only_changes_to_the_sources_make_the_commit_dirty() {
    let (_keep, root) = checkout();
    let clean = head(&root);
    fs::write(root.join("README.md"), "read me again\n").unwrap();
    fs::write(root.join("notes.txt"), "").unwrap();
    assert_eq!(found(&root), clean);
    fs::write(root.join("src/new.rs"), "").unwrap();
    assert_eq!(found(&root), format!("{clean}-dirty"));
    fs::remove_file(root.join("src/new.rs")).unwrap();
    assert_eq!(found(&root), clean);
    fs::write(root.join("src/main.rs"), "fn main() { loop {} }\n").unwrap();
    git(&root, &["add", "src"]);
    assert_eq!(found(&root), format!("{clean}-dirty"));
}

#[test]
fn the_commit_is_unknown_without_git_or_inside_another_checkout() {
    let nowhere = tempfile::tempdir().unwrap();
    assert_eq!(git_sources(nowhere.path()), None);
    assert_eq!(git_files(nowhere.path()), Vec::<PathBuf>::new());
    assert_eq!(packaged_sources(nowhere.path()), None);
    let (_keep, root) = checkout();
    fs::create_dir_all(root.join("vendor/pgwake/src")).unwrap();
    assert_eq!(git_sources(&root.join("vendor/pgwake")), None);
    // a checkout without a commit
    git(nowhere.path(), &["init", "--quiet"]);
    assert_eq!(git_sources(nowhere.path()), None);
}

#[test]
fn a_packaged_crate_gets_its_commit_from_cargo_vcs_info() {
    let folder = tempfile::tempdir().unwrap();
    let info = |text: &str| {
        fs::write(folder.path().join(".cargo_vcs_info.json"), text).unwrap();
        packaged_sources(folder.path()).map(|s| s.commit)
    };
    // as `cargo package` writes it
    let clean = "{\n  \"git\": {\n    \"sha1\": \"3300cebf00112233445566778899aabbccddeeff\"\n  },\n  \"path_in_vcs\": \"\"\n}";
    assert_eq!(info(clean).as_deref(), Some("3300cebf0"));
    let dirty = "{\"git\":{\"sha1\":\"3300cebf00112233445566778899aabbccddeeff\",\"dirty\":true},\"path_in_vcs\":\"\"}";
    assert_eq!(info(dirty).as_deref(), Some("3300cebf0-dirty"));
    for none in ["", "{}", "{\"git\":{\"sha1\":\"33\"}}", "{\"git\":{\"sha1\":\"not a commit\"}}"] {
        assert_eq!(info(none), None, "{none}");
    }
}

/// The modification times of `files`, which cargo uses to detect changes.
fn seen(files: &[PathBuf]) -> Vec<(PathBuf, std::time::SystemTime)> {
    let time = |p: &PathBuf| fs::metadata(p).unwrap().modified().unwrap();
    files.iter().map(|p| (p.clone(), time(p))).collect()
}

#[test]
fn a_commit_changes_a_watched_file_but_reading_the_commit_does_not() {
    let (keep, root) = checkout();
    let tree = keep.path().canonicalize().unwrap().join("tree");
    git(&root, &["branch", "side/way"]);
    git(&root, &["worktree", "add", "--quiet", tree.to_str().unwrap(), "side/way"]);
    assert!(tree.join(".git").is_file());
    let follows = |root: &Path, what: &str| {
        let files = git_files(root);
        let before = seen(&files);
        git_sources(root).unwrap();
        assert_eq!(seen(&files), before, "{what}: looking");
        commit(root);
        let moved = files
            .iter()
            .zip(&before)
            .any(|(file, (_, time))| fs::metadata(file).map_or(true, |m| m.modified().unwrap() != *time));
        assert!(moved, "{what}: {files:?}");
    };
    follows(&root, "a branch");
    follows(&tree, "a worktree");
    git(&root, &["pack-refs", "--all"]);
    assert!(!root.join(".git/refs/heads/main").exists());
    follows(&root, "a packed branch");
    follows(&tree, "a packed branch of a worktree");
    git(&root, &["checkout", "--quiet", "--detach"]);
    follows(&root, "a detached head");
}

/// Runs `cargo run` in `root`. Returns whether cargo compiled the crate, and what the program printed.
fn built(root: &Path, profile: &[&str], env: &[(&str, &str)]) -> (bool, String) {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    for (name, _) in std::env::vars().filter(|(n, _)| n.starts_with("CARGO_") || n == "RUSTFLAGS") {
        if name != "CARGO_HOME" {
            command.env_remove(name);
        }
    }
    command.env_remove("PGWAKE_COMMIT");
    command.args(["run", "--offline", "--color", "never"]).args(profile).envs(env.iter().copied());
    let out = command.current_dir(root).output().unwrap();
    let said = String::from_utf8_lossy(&out.stderr);
    assert!(out.status.success(), "{said}");
    let text = String::from_utf8(out.stdout).unwrap();
    (said.contains("Compiling"), text.trim_end().to_owned())
}

#[test]
fn cargo_rebuilds_only_when_the_commit_or_the_sources_change() {
    let (_keep, root) = checkout();
    fs::write(
        root.join("Cargo.toml"),
        "[package]\nname = \"small\"\nversion = \"0.1.0\"\nedition = \"2024\"\n[workspace]\n",
    )
    .unwrap();
    // Exactly as cargo writes it. Otherwise cargo would rewrite the file and make the checkout dirty.
    let lock = "# This file is automatically @generated by Cargo.\n# It is not intended for manual editing.\n\
                version = 4\n\n[[package]]\nname = \"small\"\nversion = \"0.1.0\"\n";
    fs::write(root.join("Cargo.lock"), lock).unwrap();
    fs::copy(concat!(env!("CARGO_MANIFEST_DIR"), "/build.rs"), root.join("build.rs")).unwrap();
    let main = "fn main() { println!(\"{}|{}\", env!(\"BUILD_VERSION\"), env!(\"BUILD_COMMIT\")) }\n";
    fs::write(root.join("src/main.rs"), main).unwrap();
    commit(&root);
    let release = |env: &[(&str, &str)]| built(&root, &["--release"], env);
    let clean = |root: &Path| format!("0.1.0 ({0} {DAY})|{0}", head(root));
    assert_eq!(release(&[]), (true, clean(&root)));
    assert_eq!(release(&[]), (false, clean(&root)));
    fs::write(root.join("README.md"), "something else\n").unwrap();
    commit(&root);
    assert_eq!(release(&[]), (true, clean(&root)));
    assert_eq!(release(&[]), (false, clean(&root)));
    git(&root, &["pack-refs", "--all"]);
    release(&[]);
    assert_eq!(release(&[]), (false, clean(&root)), "packed");
    commit(&root);
    assert_eq!(release(&[]), (true, clean(&root)), "a commit on a packed branch");
    assert_eq!(release(&[]), (false, clean(&root)));
    assert_eq!(release(&[("PGWAKE_COMMIT", "r1")]), (true, "0.1.0 (r1)|r1".to_owned()));
    assert_eq!(release(&[("PGWAKE_COMMIT", "")]), (true, "0.1.0|".to_owned()));
    fs::write(root.join("src/main.rs"), format!("// more\n{main}")).unwrap();
    let dirty = format!("{}-dirty", head(&root));
    assert_eq!(release(&[]), (true, format!("0.1.0 ({dirty} {DAY})|{dirty}")));
    // A debug build doesn't include the commit, so a new commit causes no rebuild.
    assert_eq!(built(&root, &[], &[]), (true, "0.1.0 (debug build)|".to_owned()));
    commit(&root);
    assert_eq!(built(&root, &[], &[]), (false, "0.1.0 (debug build)|".to_owned()));
}
