//! Checks whether other users can change a file, and creates private log files.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use etcetera::BaseStrategy;
use rustix::process::geteuid;

/// Checks whether anyone but the current user and the root user can change the file at `path`, by writing to it or by
/// replacing a folder or symlink in the path. Returns how they could, or `None` if they can't.
pub fn others_may_change(path: &Path) -> io::Result<Option<String>> {
    let path = std::path::absolute(path)?;
    // Check from `/` downwards, so that a symlink is followed only if no other user could have created it.
    if let Some(folder) = path.parent()
        && let Some(why) = others_may_change(folder)?
    {
        return Ok(Some(why));
    }
    let about = fs::symlink_metadata(&path)?;
    if about.uid() != 0 && about.uid() != geteuid().as_raw() {
        return Ok(Some(format!("{} belongs to another user (uid {})", path.display(), about.uid())));
    }
    if about.is_symlink() {
        return others_may_change(&path.with_file_name("").join(fs::read_link(&path)?));
    }
    // in a sticky folder, such as /tmp, only the owner of a file can replace it
    let is_sticky = about.is_dir() && about.mode() & 0o1000 != 0;
    // by convention, a group whose gid equals a user's uid has no other members
    let is_private_group = about.gid() == about.uid() && about.uid() != 0;
    let others = if is_private_group { 0o002 } else { 0o022 };
    let is_open = about.mode() & others != 0 && !is_sticky;
    Ok(is_open.then(|| format!("other users can write to {}", path.display())))
}

/// Fails if another user could have created `path` or could redirect it. Checked only when running as root.
fn ensure_not_redirected(path: &Path) -> io::Result<()> {
    let path = std::path::absolute(path)?;
    let existing = path.ancestors().find(|p| fs::symlink_metadata(p).is_ok());
    match existing.filter(|_| geteuid().is_root()).map(others_may_change) {
        Some(Ok(Some(why))) => Err(io::Error::other(why)),
        Some(Err(e)) => Err(e),
        _ => Ok(()),
    }
}

/// Creates a file with these permissions, or empties an existing one if `may_replace`.
pub fn create_file(path: &Path, mode: u32, may_replace: bool) -> io::Result<File> {
    ensure_not_redirected(path)?;
    let mut options = File::options();
    options.write(true).mode(mode);
    // A missing file needs `create_new`, so that we never open one that was planted after this check.
    let is_new = !may_replace || fs::symlink_metadata(path).is_err();
    if is_new { options.create_new(true) } else { options.truncate(true) }.open(path)
}

/// Path of a file in the state folder, `$XDG_STATE_HOME/pgwake`, or `None` without a home.
pub fn state_file(name: &str) -> Option<PathBuf> {
    let base = etcetera::choose_base_strategy().ok()?;
    Some(base.state_dir().unwrap_or_else(|| base.data_dir()).join("pgwake").join(name))
}

/// Opens or creates a log file that only this user can read.
///
/// Fails if pgwake runs as the root user and other users can change the folder.
pub fn open_private_log(path: &Path) -> io::Result<File> {
    if let Some(folder) = path.parent() {
        ensure_not_redirected(folder).map_err(|e| {
            io::Error::other(format!("{e}; set XDG_STATE_HOME to a folder that only root can change"))
        })?;
        DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    }
    File::options().create(true).append(true).mode(0o600).open(path)
}
