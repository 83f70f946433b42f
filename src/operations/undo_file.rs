//! The file in which a give-up or a postponement saves its jobs: a line of JSON that says where they are, and then one for each batch.
//!
//! When the give-up ends, it puts the number of its jobs into the first line. That tells a file that was cut from one
//! whose give-up was killed. Format 1 has neither that number, nor the marks by which rows are recognized.
//!
//! Each give-up leaves a file, even if there's nothing to restore, so the newest file is never that of an earlier one.

use std::fs::File;
use std::io::{self, BufRead, Read, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use super::ids::MAX_JOBS;
use super::operator_name;
use crate::config::open_private_log;
use crate::model::JobAction;
use crate::postgres::Error;
use crate::queue::{SavedBatch, TableIdentity, UndoColumns};
use crate::text::{Decoded, clean, count, counted, decoded};

const VERSION: u32 = 2;
/// Longer than any first line, in bytes.
const LONGEST_HEADER: u64 = 1 << 18;
/// Enough for 100 jobs that each had an error of a megabyte.
const LONGEST_LINE_MIB: u64 = 128;
/// A larger batch gets several lines.
const SPLIT_FROM_MIB: usize = 8;
/// The room that the first line keeps for the number of jobs.
const JOBS_WIDTH: usize = 12;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct UndoHeader {
    pgwake_undo: u32,
    #[serde(default = "give_up")]
    pub action: JobAction,
    pub at: DateTime<Utc>,
    pub operator: String,
    /// How pgwake had reached the database.
    pub address: String,
    pub queue: String,
    #[serde(flatten)]
    pub identity: TableIdentity,
    #[serde(default)]
    pub columns: UndoColumns,
    /// The jobs that were saved and committed. `None` unless the give-up has come to its end.
    #[serde(default, skip_serializing)]
    pub jobs: Option<u64>,
}

fn give_up() -> JobAction {
    JobAction::GiveUp
}

impl UndoHeader {
    pub(super) fn new(
        action: JobAction,
        address: String,
        queue: &str,
        identity: TableIdentity,
        columns: UndoColumns,
    ) -> Self {
        let queue = queue.to_owned();
        Self {
            pgwake_undo: VERSION,
            action,
            at: Utc::now(),
            operator: operator_name(),
            address,
            queue,
            identity,
            columns,
            jobs: None,
        }
    }
}

pub(super) struct UndoWriter {
    pub path: PathBuf,
    file: File,
    /// Where the number of jobs goes.
    jobs_offset: u64,
}

impl UndoWriter {
    /// Creates the file beside the audit file, or else in the folder for temporary files.
    pub(super) fn create(audit_file: &Path, header: &UndoHeader) -> Result<Self, Error> {
        let done = header.action.done().replace(' ', "-");
        let name = format!("{done}-{}-{}.undo", header.at.format("%Y%m%d-%H%M%S%3f"), std::process::id());
        let path = audit_file.with_file_name(&name);
        // A log can only be appended to.
        let file = open_private_log(&path).and_then(|_| File::options().write(true).open(&path));
        let error = match file.and_then(|file| Self::begin(&path, file, header)) {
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
        let mut line = serde_json::to_vec(header)?;
        line.pop();
        line.extend(b",\"jobs\":");
        let mut writer = Self { path: std::path::absolute(path)?, file, jobs_offset: line.len() as u64 };
        line.extend(format!("{:JOBS_WIDTH$}}}", "null").bytes());
        writer.write_line(line)?;
        Ok(writer)
    }

    /// Notes how many jobs the file must have. If that fails, it's like the file of a give-up that was killed.
    pub(super) fn finish(&self, jobs: u64) {
        let _ = self.file.write_all_at(format!("{jobs:<JOBS_WIDTH$}").as_bytes(), self.jobs_offset);
    }

    /// Returns once the batch is on the disk.
    pub(super) fn add(&mut self, batch: &SavedBatch) -> Result<(), Error> {
        self.write_batch(batch)
            .map_err(|e| Error::NotApplicable(clean(&format!("can't write {}: {e}", self.path.display()))))
    }

    fn write_batch(&mut self, batch: &SavedBatch) -> io::Result<()> {
        let line = serde_json::to_vec(batch)?;
        if line.len() < SPLIT_FROM_MIB << 20 || batch.jobs.len() < 2 {
            return self.write_line(line);
        }
        for half in batch.jobs.chunks(batch.jobs.len().div_ceil(2)) {
            self.write_batch(&SavedBatch { jobs: half.to_vec(), ..*batch })?;
        }
        Ok(())
    }

    fn write_line(&mut self, mut line: Vec<u8>) -> io::Result<()> {
        line.push(b'\n');
        self.file.write_all(&line)?;
        self.file.sync_data()
    }
}

/// Reads one batch at a time, so that the size of the file doesn't matter.
pub(crate) struct UndoReader {
    pub header: UndoHeader,
    shown_path: String,
    file: Decoded<File>,
    lines: u64,
    jobs: u64,
    /// The first thing that was wrong with the lines so far.
    flaw: Option<String>,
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
        let mut file = decoded(File::open(path).map_err(unreadable)?);
        let mut line = Vec::new();
        file.by_ref().take(LONGEST_HEADER).read_until(b'\n', &mut line).map_err(unreadable)?;
        let header =
            read_header(&line).map_err(|why| Error::NotApplicable(format!("{shown_path} {why}")))?;
        Ok(Self { header, shown_path, file, lines: 1, jobs: 0, flaw: None })
    }

    /// Passes over what can't be read. [`Self::flaw`] tells of that.
    pub(super) fn next_batch(&mut self) -> Option<SavedBatch> {
        loop {
            self.lines += 1;
            let line = match self.next_line() {
                Ok(line) => line?,
                Err(e) => {
                    self.note(&format!("can't be read: {e}"));
                    return None;
                }
            };
            let mut parsed = serde_json::from_slice::<SavedBatch>(&line);
            if parsed.is_err()
                && !line.ends_with(b"\n")
                && self.header.jobs.is_none_or(|jobs| jobs > self.jobs)
                && let Some(start) = whole_jobs_of(&line)
            {
                self.note("is cut off");
                parsed = Ok(start);
            }
            match parsed {
                Ok(batch) if self.jobs + batch.jobs.len() as u64 > MAX_JOBS as u64 => {
                    self.note(&format!(
                        "goes beyond the {} jobs that a give-up can have",
                        count(MAX_JOBS as u64)
                    ));
                    return None;
                }
                Ok(batch) => {
                    self.jobs += batch.jobs.len() as u64;
                    return Some(batch);
                }
                Err(_) if line.trim_ascii().is_empty() => {}
                Err(_) if line.ends_with(b"\n") => self.note("is damaged"),
                // A full disk ends a give-up in the middle of a line, before it commits that batch.
                Err(_) if self.header.jobs.is_some_and(|jobs| jobs <= self.jobs) => {}
                Err(_) => self.note("is cut off"),
            }
        }
    }

    /// `None` at the end. A line that's too long comes back empty.
    fn next_line(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut line = Vec::new();
        let longest = LONGEST_LINE_MIB << 20;
        self.file.by_ref().take(longest).read_until(b'\n', &mut line)?;
        if line.len() as u64 == longest {
            self.note(&format!("is longer than {LONGEST_LINE_MIB} MiB"));
            self.file.skip_until(b'\n')?;
            return Ok(Some(Vec::new()));
        }
        Ok((!line.is_empty()).then_some(line))
    }

    fn note(&mut self, what: &str) {
        self.flaw.get_or_insert_with(|| format!("line {} of {} {what}", self.lines, self.shown_path));
    }

    /// The jobs of the batches that were read.
    pub(super) fn jobs(&self) -> u64 {
        self.jobs
    }

    /// After the last batch: why the file may lack jobs, and what to do.
    pub(super) fn flaw(&self) -> Option<String> {
        let lacking = self.header.jobs.map_or(0, |all| all.saturating_sub(self.jobs));
        let what = match (&self.flaw, lacking) {
            (None, 0) => return None,
            (None, _) => format!("{} is cut off, and lacks {}", self.shown_path, counted(lacking, "job")),
            (Some(flaw), 0) => format!("{flaw}, so it may lack jobs"),
            (Some(flaw), _) => format!("{flaw}, so it lacks {}", counted(lacking, "job")),
        };
        Some(format!("{what}; run the undo again with a whole copy"))
    }
}

/// The jobs before the place where a line is cut off.
fn whole_jobs_of(line: &[u8]) -> Option<SavedBatch> {
    /// The saved values of a job may look like the start of the next one, but hardly this often.
    const TRIES: usize = 10;
    const NEXT_JOB: &[u8] = b",{\"id\":";
    let ends = (0..line.len()).rev().filter(|at| line[*at..].starts_with(NEXT_JOB));
    ends.take(TRIES).find_map(|end| serde_json::from_slice(&[&line[..end], b"]}"].concat()).ok())
}

/// The error continues a sentence that begins with the file's name.
fn read_header(line: &[u8]) -> Result<UndoHeader, String> {
    let value: serde_json::Value = serde_json::from_slice(line).unwrap_or_default();
    match value.get("pgwake_undo").and_then(serde_json::Value::as_u64) {
        Some(version) if version > u64::from(VERSION) => {
            Err(format!("has version {version}, which needs a newer pgwake"))
        }
        Some(_) => serde_json::from_value(value)
            .map_err(|_| "has a damaged first line; use a copy of it".to_owned()),
        None => Err("isn't the file of a give-up; name the one that the give-up printed".to_owned()),
    }
}
