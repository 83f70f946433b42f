//! The file in which a give-up saves its jobs: a line of JSON that says where they are, and then one for each batch.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use super::operator_name;
use crate::config::open_private_log;
use crate::postgres::Error;
use crate::queue::{SavedBatch, TableIdentity};
use crate::text::{clean, quote_shell};

const VERSION: u32 = 1;
/// Longer than any first line, in bytes.
const LONGEST_HEADER: u64 = 1 << 16;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct UndoHeader {
    pgwake_undo: u32,
    pub at: DateTime<Utc>,
    pub operator: String,
    /// How pgwake had reached the database.
    pub address: String,
    pub queue: String,
    #[serde(flatten)]
    pub identity: TableIdentity,
}

impl UndoHeader {
    pub(super) fn new(address: String, queue: &str, identity: TableIdentity) -> Self {
        let queue = queue.to_owned();
        Self { pgwake_undo: VERSION, at: Utc::now(), operator: operator_name(), address, queue, identity }
    }
}

pub(super) struct UndoWriter {
    pub path: PathBuf,
    file: File,
}

impl UndoWriter {
    /// Creates the file beside the audit file, or else in the folder for temporary files.
    pub(super) fn create(audit_file: &Path, header: &UndoHeader) -> Result<Self, Error> {
        let name = format!("given-up-{}-{}.undo", header.at.format("%Y%m%d-%H%M%S%3f"), std::process::id());
        let path = audit_file.with_file_name(&name);
        let error = match open_private_log(&path).and_then(|file| Self::begin(&path, file, header)) {
            Ok(writer) => return Ok(writer),
            Err(error) => error,
        };
        let other = std::env::temp_dir().join(format!("pgwake-{name}"));
        let file = File::options().write(true).create_new(true).mode(0o600).open(&other);
        file.and_then(|file| Self::begin(&other, file, header)).map_err(|_| {
            let why =
                format!("can't write {}: {error}; set XDG_STATE_HOME to another folder", path.display());
            Error::NotApplicable(clean(&why))
        })
    }

    fn begin(path: &Path, file: File, header: &UndoHeader) -> io::Result<Self> {
        let mut writer = Self { path: std::path::absolute(path)?, file };
        writer.write_line(header)?;
        Ok(writer)
    }

    /// Returns once the batch is on the disk.
    pub(super) fn add(&mut self, batch: &SavedBatch) -> Result<(), Error> {
        self.write_line(batch)
            .map_err(|e| Error::NotApplicable(clean(&format!("can't write {}: {e}", self.path.display()))))
    }

    fn write_line(&mut self, value: &impl Serialize) -> io::Result<()> {
        let mut line = serde_json::to_vec(value)?;
        line.push(b'\n');
        self.file.write_all(&line)?;
        self.file.sync_data()
    }
}

/// Reads one batch at a time, so that the size of the file doesn't matter.
pub(crate) struct UndoReader {
    pub header: UndoHeader,
    shown_path: String,
    file: BufReader<File>,
    lines: u64,
}

impl UndoReader {
    pub(crate) fn open(path: &Path) -> Result<Self, Error> {
        let shown_path = clean(&path.display().to_string());
        let unreadable = |e: io::Error| Error::NotApplicable(format!("can't read {shown_path}: {e}"));
        // An action reads it twice, and opening a pipe may wait for ever.
        if !std::fs::metadata(path).map_err(unreadable)?.is_file() {
            return Err(Error::NotApplicable(format!(
                "{shown_path} isn't a file; name the one that the give-up printed"
            )));
        }
        let mut file = BufReader::new(File::open(path).map_err(unreadable)?);
        let mut line = Vec::new();
        file.by_ref().take(LONGEST_HEADER).read_until(b'\n', &mut line).map_err(unreadable)?;
        let line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&line);
        let header =
            read_header(line, path).map_err(|why| Error::NotApplicable(format!("{shown_path} {why}")))?;
        Ok(Self { header, shown_path, file, lines: 1 })
    }

    pub(super) fn next_batch(&mut self) -> Result<Option<SavedBatch>, Error> {
        loop {
            let mut line = Vec::new();
            let read = self.file.read_until(b'\n', &mut line);
            read.map_err(|e| Error::NotApplicable(format!("can't read {}: {e}", self.shown_path)))?;
            self.lines += 1;
            match serde_json::from_slice(&line) {
                Ok(batch) => return Ok(Some(batch)),
                // The file ends here. If pgwake was killed in this line, it hasn't committed that batch.
                Err(_) if !line.ends_with(b"\n") => return Ok(None),
                Err(_) if line.trim_ascii().is_empty() => {}
                Err(_) => {
                    return Err(Error::NotApplicable(format!(
                        "line {} of {} is damaged; remove it to restore the jobs of the other lines",
                        self.lines, self.shown_path
                    )));
                }
            }
        }
    }
}

/// The error continues a sentence that begins with the file's name.
fn read_header(line: &[u8], path: &Path) -> Result<UndoHeader, String> {
    let value: serde_json::Value = serde_json::from_slice(line).unwrap_or_default();
    match value.get("pgwake_undo").and_then(serde_json::Value::as_u64) {
        Some(version) if version > u64::from(VERSION) => {
            Err(format!("has version {version}, which needs a newer pgwake"))
        }
        Some(_) => serde_json::from_value(value)
            .map_err(|_| "has a damaged first line; use a copy of it".to_owned()),
        None if path.extension().is_some_and(|extension| extension == "ids") => Err(format!(
            "has only ids; to make those jobs due now, run: pgwake job retry - --yes < {}",
            quote_shell(&clean(&path.display().to_string()))
        )),
        None => Err("isn't the file of a give-up; name the one that the give-up printed".to_owned()),
    }
}
