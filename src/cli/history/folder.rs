//! Finds the folder of the history, and decides whether to trust it.

use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::cli::Options;
use crate::postgres::Conninfo;
use crate::recording::history::{Shelf, StoredFile};

/// That of the example unit, and its user.
const USUAL_FOLDER: &str = "/var/lib/pgwake/history";
const USUAL_OWNER: &str = "pgwake";

/// A relative path starts at the configuration file.
pub(super) fn configured(options: &Options) -> Option<PathBuf> {
    let folder = options.settings().history.folder.as_ref()?;
    Some(options.config.folder("").unwrap_or_default().join(folder))
}

pub(super) fn shelf_in(folder: &Path, conninfo: &Conninfo) -> Shelf {
    let mut servers = Vec::new();
    for endpoint in &conninfo.hosts {
        let server = endpoint.host_and_port().to_lowercase().replace("/]", "]");
        let local_port = server.strip_prefix("127.0.0.1:").or(server.strip_prefix("[::1]:"));
        servers.push(local_port.map_or_else(|| server.clone(), |port| format!("localhost:{port}")));
    }
    servers.sort();
    Shelf::new(folder, &servers.join(","), &conninfo.dbname)
}

/// Where a reader looks for a database's files.
pub(super) struct Source {
    pub shelf: Shelf,
    pub is_configured: bool,
}

impl Source {
    pub(super) fn of(options: &Options, conninfo: &Conninfo) -> Self {
        let named = configured(options);
        let shelf = shelf_in(named.as_deref().unwrap_or(Path::new(USUAL_FOLDER)), conninfo);
        Self { shelf, is_configured: named.is_some() }
    }

    /// Oldest first. Fails if somebody could have made them up.
    pub(super) fn files(&self) -> io::Result<Vec<StoredFile>> {
        let about = match fs::metadata(&self.shelf.folder) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            about => about?,
        };
        let usual_owner = || uid_of(USUAL_OWNER, &fs::read_to_string("/etc/passwd").ok()?);
        ensure_trusted(
            about.mode(),
            self.is_configured || about.uid() == 0 || usual_owner() == Some(about.uid()),
        )?;
        self.shelf.files()
    }
}

fn ensure_trusted(mode: u32, is_owner_trusted: bool) -> io::Result<()> {
    if mode & 0o022 != 0 {
        return Err(io::Error::other("other users than its owner can write to it; run chmod go-w on it"));
    }
    if !is_owner_trusted {
        return Err(io::Error::other(format!(
            "its owner is neither root nor {USUAL_OWNER}; to trust it, set it as folder under [history]"
        )));
    }
    Ok(())
}

fn uid_of(user: &str, passwd: &str) -> Option<u32> {
    let fields = passwd.lines().find_map(|line| line.strip_prefix(user)?.strip_prefix(':'))?;
    fields.split(':').nth(1)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_trusted_owner_may_write_to_the_folder() {
        assert!(ensure_trusted(0o40750, true).is_ok());
        for (mode, is_owner_trusted) in [(0o40750, false), (0o40770, true), (0o41777, true)] {
            assert!(ensure_trusted(mode, is_owner_trusted).is_err());
        }
        assert_eq!(uid_of("pgwake", "pgwake2:x:7:7::/:\npgwake:x:998:997::/:\n"), Some(998));
    }
}
