//! Reads one file of a history. The exporter may still be writing it, or may have been killed.

use std::cell::OnceCell;
use std::fs::File;
use std::io::{self, Cursor, ErrorKind, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::files::StoredFile;
use crate::recording::line::{LineTime, clean_json, parse_times};
use crate::recording::{Events, RecordError, open};

/// The exporter ends a file long before it has this many bytes.
const MOST_UNPACKED: u64 = 256 << 20;

pub struct Part {
    path: PathBuf,
    /// Without the compression, up to the last whole line.
    pub bytes: usize,
    /// The setup of the exporter.
    pub about: Value,
    pub first: LineTime,
    pub last: LineTime,
    /// Why it ends early.
    damage: Option<String>,
    events: OnceCell<Option<Events<'static>>>,
}

impl Part {
    /// `None` if it has no event yet, or was just deleted. The error names the file.
    pub fn read(file: &StoredFile) -> Result<Option<Self>, String> {
        match Self::scan(&file.path) {
            Err(RecordError::Io(error)) if error.kind() == ErrorKind::NotFound => Ok(None),
            read => read.map_err(|error| format!("{}: {error}", file.path.display())),
        }
    }

    fn scan(path: &Path) -> Result<Option<Self>, RecordError> {
        let Unpacked { text, damage } = unpack(path)?;
        let mut lines = text.split_inclusive(|byte| *byte == b'\n');
        let Some(header) = lines.next() else { return damage.map_or(Ok(None), |error| Err(error.into())) };
        let (mut about, _) = open(header)?;
        clean_json(&mut about);
        let mut times = lines.filter_map(|line| parse_times(line).ok());
        let Some(first) = times.next() else { return damage.map_or(Ok(None), |error| Err(error.into())) };
        Ok(Some(Self {
            path: path.to_owned(),
            bytes: text.len(),
            about,
            first,
            last: times.next_back().unwrap_or(first),
            damage: damage.map(|error| error.to_string()),
            events: OnceCell::new(),
        }))
    }

    /// Its events up to [`Part::last`], though the file may have grown since.
    pub(super) fn events(&self) -> Option<Events<'static>> {
        let read = || {
            let mut text = unpack(&self.path).ok()?.text;
            text.truncate(self.bytes);
            Some(open(Cursor::new(text)).ok()?.1.cleaned())
        };
        self.events.get_or_init(read).clone()
    }

    /// What's wrong with the file, as far as it was played.
    pub fn damage(&self) -> Option<String> {
        let why = self.damage.clone().or_else(|| self.events.get()?.as_ref()?.damage())?;
        Some(format!("{}: {why}", self.path.display()))
    }
}

struct Unpacked {
    /// Whole lines.
    text: Vec<u8>,
    damage: Option<io::Error>,
}

fn unpack(path: &Path) -> io::Result<Unpacked> {
    let file = File::open(path)?;
    if file.metadata()?.mode() & 0o022 != 0 {
        return Err(io::Error::other("other users can write to it"));
    }
    let mut text = Vec::new();
    let damage = match zstd::Decoder::new(file)?.take(MOST_UNPACKED).read_to_end(&mut text) {
        // Any of its lines may be wrong.
        Err(error) if error.to_string().contains("checksum") => return Err(error),
        Err(error) if error.kind() != ErrorKind::UnexpectedEof => Some(error),
        _ => None,
    };
    text.truncate(text.iter().rposition(|byte| *byte == b'\n').map_or(0, |place| place + 1));
    Ok(Unpacked { text, damage })
}
