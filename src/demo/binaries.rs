//! Finds the PostgreSQL server binaries. Many distributions don't put `initdb` and `postgres` on the PATH.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::{env, fs};

use super::process::{User, background};
use crate::demo::error::ServerError;
use crate::postgres::OLDEST_SERVER;

/// Folders that distributions use, as (parent folder, prefix of the subfolder's name, path within the subfolder).
const USUAL_FOLDERS: &[(&str, &str, &str)] = &[
    ("/usr/lib/postgresql", "", "bin"),   // Debian, Ubuntu
    ("/usr", "pgsql-", "bin"),            // packages of postgresql.org for RPM systems
    ("/usr/lib", "postgresql", "bin"),    // SUSE
    ("/usr/lib64", "postgresql-", "bin"), // Gentoo
    ("/usr/libexec", "postgresql", ""),   // Alpine
    ("/usr/local", "pgsql", "bin"),       // built from source
    ("/opt/homebrew/opt", "postgresql", "bin"),
    ("/usr/local/opt", "postgresql", "bin"),
    ("/Library/PostgreSQL", "", "bin"),
    ("/Applications/Postgres.app/Contents/Versions", "", "bin"),
];

/// A folder with `initdb` and `postgres` of the same version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Binaries {
    dir: PathBuf,
    version: String,
}

impl Binaries {
    /// Searches only the folder `explicit` if there is one. Otherwise PATH, and then the usual folders, newest
    /// version first.
    pub fn find(explicit: Option<&Path>) -> Result<Self, ServerError> {
        if let Some(dir) = explicit {
            return Self::in_folder(dir)
                .map_err(|why| ServerError::NoBinaries { searched: format!("in {}{why}", dir.display()) });
        }
        let path = env::var_os("PATH").unwrap_or_default();
        env::split_paths(&path)
            .find_map(|dir| Self::in_folder(&dir).ok())
            .or_else(|| search_folders(USUAL_FOLDERS).into_iter().next())
            .ok_or_else(|| ServerError::NoBinaries {
                searched: format!("of version {OLDEST_SERVER} or newer on PATH or in the usual folders"),
            })
    }

    #[cfg(feature = "internals")]
    pub fn major(&self) -> u32 {
        version_key(&self.version).0
    }

    #[cfg(feature = "internals")]
    pub fn version(&self) -> &str {
        &self.version
    }

    pub fn program(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    /// Resolves symlinks, because `initdb` finds its matching `postgres` and share files from its real folder. The
    /// error is a suffix for the message "no server binaries in this folder".
    fn in_folder(dir: &Path) -> Result<Self, String> {
        let real = ["postgres", "initdb"]
            .iter()
            .filter_map(|name| fs::canonicalize(dir.join(name)).ok())
            .filter_map(|p| p.parent().map(Path::to_owned));
        let Some(found) = real.chain([dir.to_owned()]).find(|d| has_both(d)) else {
            return Err(String::new());
        };
        // Run `postgres` as the server's user, not as root: the folder may belong to that user.
        let user = User::instead_of_root().ok().flatten();
        let output = background(&found.join("postgres"), user.as_ref())
            .arg("--version")
            .stderr(Stdio::null())
            .output()
            .map_err(|e| format!(" that run ({e})"))?;
        let version = parse_version(&String::from_utf8_lossy(&output.stdout));
        let version = version.ok_or_else(|| " that report their version".to_owned())?;
        if version_key(&version).0 < OLDEST_SERVER {
            return Err(format!(" of version {OLDEST_SERVER} or newer (found {version})"));
        }
        Ok(Self { dir: found, version })
    }
}

fn has_both(dir: &Path) -> bool {
    ["postgres", "initdb"].iter().all(|name| {
        fs::metadata(dir.join(name)).is_ok_and(|m| m.is_file() && m.permissions().mode() & 0o111 != 0)
    })
}

/// `postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)` → `15.18`; `17beta2` stays as it is.
fn parse_version(output: &str) -> Option<String> {
    let word = output.split("(PostgreSQL)").nth(1)?.split_whitespace().next()?;
    word.starts_with(|c: char| c.is_ascii_digit()).then(|| word.to_owned())
}

/// Major and minor version as a sort key. A beta has minor 0.
fn version_key(version: &str) -> (u32, u32) {
    let mut parts = version
        .split(|c: char| !c.is_ascii_digit())
        .map(|digits| digits.parse::<u32>().unwrap_or_default());
    let major = parts.next().unwrap_or_default();
    let minor = if version.contains('.') { parts.next().unwrap_or_default() } else { 0 };
    (major, minor)
}

/// Returns all usable installations in `places`, newest version first.
fn search_folders(places: &[(&str, &str, &str)]) -> Vec<Binaries> {
    let mut found = Vec::new();
    for (parent, begins, below) in places {
        let Ok(entries) = fs::read_dir(parent) else { continue };
        for entry in entries.flatten() {
            if entry.file_name().to_string_lossy().starts_with(begins)
                && let Ok(binaries) = Binaries::in_folder(&entry.path().join(below))
            {
                found.push(binaries);
            }
        }
    }
    found.sort_by_key(|b| std::cmp::Reverse(version_key(&b.version)));
    found
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// A folder that the server's user can enter, too.
    fn folder() -> tempfile::TempDir {
        tempfile::Builder::new().permissions(fs::Permissions::from_mode(0o755)).tempdir().unwrap()
    }

    /// Writes fake binaries from a child process. If this process wrote them, a process spawned by a parallel test
    /// could inherit the open descriptors, and running the files would fail with "text file busy".
    fn write_fakes(dir: &Path, version: &str) {
        let script = r#"mkdir -p "$1" && cd "$1" && for name in initdb postgres; do
            printf '#!/bin/sh\necho "%s (PostgreSQL) %s"\n' $name "$2" >$name && chmod 755 $name
        done"#;
        let done = Command::new("sh").args(["-c", script, "sh"]).arg(dir).arg(version).status().unwrap();
        assert!(done.success());
    }

    #[test]
    fn a_version_is_read_from_the_output_of_the_server() {
        let version = |output| parse_version(output).map(|v| version_key(&v));
        assert_eq!(version("postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)\n"), Some((15, 18)));
        assert_eq!(version("postgres (PostgreSQL) 17beta2\n"), Some((17, 0)));
        assert_eq!(version("sh: postgres: not found\n"), None);
    }

    #[test]
    fn links_lead_to_the_folder_that_has_both() {
        let tmp = folder();
        let real = tmp.path().canonicalize().unwrap().join("real");
        let links = tmp.path().join("links");
        write_fakes(&real, "16.2");
        fs::create_dir(&links).unwrap();
        std::os::unix::fs::symlink(real.join("initdb"), links.join("initdb")).unwrap();
        let found = Binaries::in_folder(&links).unwrap();
        assert_eq!((found.dir.as_path(), found.major(), found.version()), (real.as_path(), 16, "16.2"));
    }

    #[test]
    fn the_newest_of_the_usual_folders_comes_first() {
        let tmp = folder();
        for version in ["9.6", "14.9", "16.10", "16.2"] {
            write_fakes(&tmp.path().join(format!("pg-{version}/bin")), version);
        }
        fs::create_dir_all(tmp.path().join("pg-99/bin")).unwrap();
        let place = tmp.path().to_str().unwrap();
        let found = search_folders(&[(place, "pg-", "bin")]);
        let versions: Vec<_> = found.iter().map(Binaries::version).collect();
        assert_eq!(versions, ["16.10", "16.2", "14.9"], "9.6 is too old, 99 is empty");
    }

    #[test]
    fn an_old_version_is_refused_with_its_number() {
        let tmp = folder();
        write_fakes(tmp.path(), "9.6.24");
        let line = Binaries::find(Some(tmp.path())).unwrap_err().to_string();
        assert!(line.contains("14 or newer (found 9.6.24)"), "{line}");
    }
}
