//! The private folder of a throwaway server.

use std::fs::{self, File};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};

use super::error::ServerError;
use super::reaper::Reaper;
use crate::config::others_may_change;
use crate::demo::process::User;
use crate::demo::reaper::MARKER;

/// Longest path of a Unix socket, without the final zero byte. macOS and the BSDs allow 103.
const SOCKET_PATH_MAX: usize = if cfg!(target_os = "linux") { 107 } else { 103 };

const LONGEST_SOCKET: usize = "/pgwake-XXXXXX/sock/.s.PGSQL.65535".len();

/// A private folder that is removed when this value is dropped or the process ends.
///
/// If root runs pgwake, the folder belongs to the server's user, who can replace any file in it with a link. So root
/// never changes files in it: [`super::cluster::write`] and the reaper run as the server's user.
#[derive(Debug)]
pub(super) struct Folder {
    path: PathBuf,
    user: Option<User>,
    log: File,
    reaper: Option<Reaper>,
}

impl Folder {
    /// Creates the folder, starts its reaper, and gives it to the user who will run the server.
    pub(super) fn new(parent: &Path) -> Result<Self, ServerError> {
        let user = User::instead_of_root()?;
        let base = choose_base(parent, user.is_some());
        let failed = |source| ServerError::Folder { base: base.clone(), source };
        let created = tempfile::Builder::new().prefix("pgwake-").tempdir_in(&base).map_err(failed)?;
        let (path, sockets) = (created.path(), created.path().join("sock"));
        fs::write(path.join(MARKER), "This folder is removed together with the server in it.\n")
            .map_err(failed)?;
        let mut log = File::options();
        log.read(true).append(true).create_new(true).mode(0o600);
        let log = log.open(path.join("log")).map_err(failed)?;
        fs::create_dir(&sockets).map_err(failed)?;
        let reaper = Reaper::watch(path, user.as_ref())
            .map_err(|source| ServerError::Spawn { program: "/bin/sh".into(), source })?;
        // Hand over the parent folder last, so that nobody else can enter it until everything is set up.
        for dir in [&sockets, path] {
            // in case the umask removed a bit
            fs::set_permissions(dir, fs::Permissions::from_mode(0o700)).map_err(failed)?;
            if let Some(user) = &user {
                chown(dir, Some(user.uid), Some(user.gid)).map_err(failed)?;
            }
        }
        Ok(Self { path: created.keep(), user, log, reaper: Some(reaper) })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn user(&self) -> Option<&User> {
        self.user.as_ref()
    }

    /// The server's log, open for reading and appending.
    pub(super) fn log(&self) -> &File {
        &self.log
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        drop(self.reaper.take());
        // If the folder still exists, the reaper was killed. Starting and dropping a new reaper removes the folder.
        if self.path.exists() {
            let _ = Reaper::watch(&self.path, self.user.as_ref());
        }
    }
}

/// Chooses the parent folder: normally `temp`. Falls back to `/tmp` if `temp` is relative or too long for a socket
/// path. For another user's server, also if that user can't write there or others could replace the folder.
fn choose_base(temp: &Path, for_another_user: bool) -> PathBuf {
    let fits = temp.as_os_str().len() + LONGEST_SOCKET <= SOCKET_PATH_MAX;
    let is_open = || {
        let mode = |p: &Path| fs::metadata(p).map_or(0, |m| m.mode());
        mode(temp) & 0o003 == 0o003
            && temp.ancestors().all(|p| mode(p) & 0o001 != 0)
            && matches!(others_may_change(temp), Ok(None))
    };
    if temp.is_absolute() && fits && (!for_another_user || is_open()) {
        temp.to_owned()
    } else {
        "/tmp".into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_temporary_folder_with_a_long_name_is_not_used() {
        let long = format!("/tmp/{}", "x".repeat(70));
        assert_eq!(choose_base(Path::new(&long), false), Path::new("/tmp"));
        assert_eq!(choose_base(Path::new("/var/tmp"), false), Path::new("/var/tmp"));
        assert_eq!(choose_base(Path::new("tmp"), false), Path::new("/tmp"), "nor a relative one");
    }

    #[test]
    fn a_temporary_folder_closed_to_the_servers_user_is_not_used() {
        let closed = tempfile::tempdir().unwrap();
        assert_eq!(choose_base(closed.path(), true), Path::new("/tmp"));
        assert_eq!(choose_base(closed.path(), false), closed.path());
        // World-writable without the sticky bit: others could replace the folder.
        fs::set_permissions(closed.path(), fs::Permissions::from_mode(0o777)).unwrap();
        assert_eq!(choose_base(closed.path(), true), Path::new("/tmp"));
        fs::set_permissions(closed.path(), fs::Permissions::from_mode(0o1777)).unwrap();
        assert_eq!(choose_base(closed.path(), true), closed.path());
    }
}
