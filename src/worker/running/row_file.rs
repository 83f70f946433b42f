//! Hands a job's whole row to its command, in a private file.
//!
//! Many containers can't write to `TMPDIR`. On Linux, the file is then one that exists only in memory.

use std::io::{self, Write};
use std::path::Path;

use tempfile::{Builder, TempPath};

pub(crate) const VARIABLE: &str = "PGWAKE_JOB_ROW_FILE";

tokio::task_local! {
    /// The row of the job that this task runs, as JSON. Programs build a `Job` themselves, so it can't get another field.
    pub(crate) static ROW: Option<String>;
}

/// Only this user can read it. Dropping it removes it.
pub(crate) enum RowFile {
    OnDisk(TempPath),
    #[cfg(target_os = "linux")]
    InMemory {
        path: std::path::PathBuf,
        _open: std::fs::File,
    },
}

impl RowFile {
    fn with(row: &str) -> io::Result<Self> {
        let in_tmpdir = Self::in_folder(&std::env::temp_dir(), row);
        in_tmpdir.or_else(|error| {
            let elsewhere = Self::in_memory(row).or_else(|_| Self::in_folder(Path::new("/tmp"), row));
            elsewhere.map_err(|_| error)
        })
    }

    fn in_folder(folder: &Path, row: &str) -> io::Result<Self> {
        let mut file = Builder::new().prefix("pgwake-row-").suffix(".json").tempfile_in(folder)?;
        writeln!(file, "{row}")?;
        Ok(Self::OnDisk(file.into_temp_path()))
    }

    #[cfg(target_os = "linux")]
    fn in_memory(row: &str) -> io::Result<Self> {
        use std::fs::File;
        use std::os::fd::AsRawFd;

        let mut file = File::from(rustix::fs::memfd_create("pgwake-row", rustix::fs::MemfdFlags::CLOEXEC)?);
        writeln!(file, "{row}")?;
        // `self` would be the command.
        let own = std::fs::read_link("/proc/self")?;
        let path = Path::new("/proc").join(own).join("fd").join(file.as_raw_fd().to_string());
        File::open(&path)?;
        Ok(Self::InMemory { path, _open: file })
    }

    #[cfg(not(target_os = "linux"))]
    fn in_memory(_: &str) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub(super) fn path(&self) -> &Path {
        match self {
            Self::OnDisk(path) => path,
            #[cfg(target_os = "linux")]
            Self::InMemory { path, .. } => path,
        }
    }
}

/// What a command gets on this machine.
pub(crate) struct Support {
    pub has_rows: bool,
    /// A sentence, unless the files are in `TMPDIR`.
    pub warning: Option<String>,
}

pub(crate) fn support() -> Support {
    let folder = std::env::temp_dir();
    let Err(error) = RowFile::in_folder(&folder, "") else {
        return Support { has_rows: true, warning: None };
    };
    let has_rows = RowFile::with("").is_ok();
    let result = if has_rows {
        format!("${VARIABLE} names a file elsewhere")
    } else {
        format!("the command gets no ${VARIABLE}")
    };
    let warning = format!(
        "{} can't be written ({}), so {result}. Set TMPDIR to a folder that you can write.",
        folder.display(),
        error.kind()
    );
    Support { has_rows, warning: Some(crate::text::clean(&warning)) }
}

/// Writes the row of this task's job, if it has one.
pub(crate) fn write() -> io::Result<Option<RowFile>> {
    ROW.try_with(|row| row.as_deref().map(RowFile::with).transpose()).unwrap_or(Ok(None))
}
