//! Writes a history's files, and deletes the oldest. It never reads one, so no file can stop it.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::PathBuf;
use std::time::Duration;

use chrono::{DateTime, TimeDelta, Utc};
use rustix::fs::OFlags;
use serde_json::Value;
use zstd::Encoder;

use super::files::{LONGEST_FILE, Shelf};
use super::states::States;
use crate::model::Stamped;
use crate::recording::Writer;
use crate::text::bytes_count;

/// A file ends when it has this share of a limit, so that deleting one takes little of the history.
const SHARE_OF_FILE: u32 = 16;
/// A reader unpacks a file in memory.
const MOST_UNPACKED: usize = 32 << 20;
/// A write that has failed leaves a short file, so it isn't tried again at once.
const PAUSE_AFTER_FAILURE: TimeDelta = TimeDelta::seconds(15);

#[derive(Clone, Copy, Debug)]
pub struct Limits {
    pub keep: Duration,
    pub bytes: u64,
    /// The bytes of the disk that are left to others.
    pub least_free: u64,
}

pub(super) struct Keeper {
    shelf: Shelf,
    limits: Limits,
    about: Value,
    states: States,
    /// Before the lock, so that the file is complete when another exporter takes over.
    open: Option<OpenFile>,
    lock: Option<File>,
    failed_at: Option<DateTime<Utc>>,
}

struct OpenFile {
    path: PathBuf,
    began: DateTime<Utc>,
    lines: Writer<Vec<u8>>,
    packed: Encoder<'static, File>,
    unpacked_bytes: usize,
}

impl Keeper {
    pub(super) fn new(shelf: Shelf, limits: Limits, about: Value) -> Self {
        Self { shelf, limits, about, states: States::default(), open: None, lock: None, failed_at: None }
    }

    /// When it returns, other processes can read the events.
    pub(super) fn write(&mut self, events: &[Stamped]) -> io::Result<()> {
        let mut outcome = Ok(());
        for event in events {
            if outcome.is_ok() {
                outcome = self.add(event);
            }
            self.states.follow(&event.event);
        }
        outcome = outcome.and_then(|()| self.open.as_mut().map_or(Ok(()), |open| open.packed.flush()));
        if outcome.is_err()
            && let Some(open) = self.open.take()
        {
            self.failed_at = events.last().map(|event| event.wall);
            if open.packed.get_ref().metadata().is_ok_and(|about| about.len() == 0) {
                let _ = fs::remove_file(&open.path);
            }
        }
        outcome
    }

    fn add(&mut self, event: &Stamped) -> io::Result<()> {
        if self.failed_at.is_some_and(|at| (event.wall - at).abs() < PAUSE_AFTER_FAILURE) {
            return Ok(());
        }
        if self.open.as_ref().is_some_and(|open| self.is_complete(open, event.wall)) {
            self.open = None;
        }
        if self.open.is_none() {
            self.begin_file(event)?;
        }
        self.ensure_room()?;
        self.open.as_mut().map_or(Ok(()), |open| open.add(event))
    }

    fn is_complete(&self, open: &OpenFile, now: DateTime<Utc>) -> bool {
        let Ok(about) = open.packed.get_ref().metadata() else { return true };
        let age = now - open.began;
        // The clock may have been set back, and somebody may have deleted the file.
        age.to_std().map_or(true, |age| age > self.limits.keep / SHARE_OF_FILE)
            || age >= LONGEST_FILE
            || about.nlink() == 0
            || about.len() >= self.bytes_of_file()
            || open.unpacked_bytes >= MOST_UNPACKED
    }

    fn bytes_of_file(&self) -> u64 {
        self.limits.bytes / u64::from(SHARE_OF_FILE)
    }

    fn begin_file(&mut self, first: &Stamped) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o750).create(&self.shelf.folder)?;
        self.take_lock()?;
        self.delete_oldest(first.wall)?;
        self.ensure_room()?;
        let mut began = first.wall;
        while self.shelf.path_for(began).symlink_metadata().is_ok() {
            began += TimeDelta::milliseconds(1);
        }
        let path = self.shelf.path_for(began);
        let file = File::options().write(true).create_new(true).mode(0o640).open(&path)?;
        let mut packed = Encoder::new(file, zstd::DEFAULT_COMPRESSION_LEVEL)?;
        packed.include_checksum(true)?;
        let lines = Writer::new(Vec::new(), &self.about)?;
        let open = self.open.insert(OpenFile { path, began: first.wall, lines, packed, unpacked_bytes: 0 });
        for event in self.states.events() {
            open.add(&Stamped { mono_ms: first.mono_ms, wall: first.wall, event })?;
        }
        Ok(())
    }

    /// The system ends the lock with its process.
    fn take_lock(&mut self) -> io::Result<()> {
        if self.lock.as_ref().is_some_and(|lock| lock.metadata().is_ok_and(|about| about.nlink() > 0)) {
            return Ok(());
        }
        let flags = (OFlags::NOFOLLOW | OFlags::NONBLOCK).bits().cast_signed();
        let lock = File::options()
            .append(true)
            .create(true)
            .mode(0o600)
            .custom_flags(flags)
            .open(self.shelf.lock_path())?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => {
                io::Error::other("another exporter keeps this database's history there")
            }
            TryLockError::Error(error) => error,
        })?;
        self.lock = Some(lock);
        Ok(())
    }

    /// Leaves room for a new file, whose last event may take it beyond its share.
    fn delete_oldest(&self, now: DateTime<Utc>) -> io::Result<()> {
        let files = self.shelf.files()?;
        let mut bytes = files.iter().map(|file| file.bytes).sum::<u64>() + 2 * self.bytes_of_file();
        for file in files {
            let is_old = (now - file.began).to_std().is_ok_and(|age| age > self.limits.keep);
            if !is_old && bytes <= self.limits.bytes {
                break;
            }
            match fs::remove_file(&file.path) {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                _ => bytes -= file.bytes,
            }
        }
        Ok(())
    }

    fn ensure_room(&self) -> io::Result<()> {
        let disk = rustix::fs::statvfs(&self.shelf.folder)?;
        if disk.f_bavail.saturating_mul(disk.f_frsize) <= self.limits.least_free {
            return Err(io::Error::other(format!(
                "the disk has less than {} free",
                bytes_count(self.limits.least_free)
            )));
        }
        Ok(())
    }
}

impl OpenFile {
    fn add(&mut self, event: &Stamped) -> io::Result<()> {
        self.lines.write(event)?;
        let text = std::mem::take(&mut self.lines.out);
        self.unpacked_bytes += text.len();
        self.packed.write_all(&text)
    }
}

impl Drop for OpenFile {
    fn drop(&mut self) {
        // Without its checksum, a file is read like that of an exporter that was killed.
        let _ = self.packed.do_finish();
    }
}
