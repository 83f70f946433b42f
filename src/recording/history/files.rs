//! The names of a history's files, such as `db-shop-1f0c9a52-20260301T031000.250Z.jsonl.zst`.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use chrono::{DateTime, NaiveDateTime, TimeDelta, Utc};

use crate::text::fnv1a;

const ENDING: &str = "%Y%m%dT%H%M%S%.3fZ.jsonl.zst";
/// No event is this much younger than its file.
pub(super) const LONGEST_FILE: TimeDelta = TimeDelta::minutes(10);

/// The files of one database in a folder, which may have others.
#[derive(Clone, Debug)]
pub struct Shelf {
    pub folder: PathBuf,
    prefix: String,
}

#[derive(Clone, Debug)]
pub struct StoredFile {
    pub path: PathBuf,
    /// By the exporter's clock.
    pub began: DateTime<Utc>,
    pub(super) bytes: u64,
}

impl StoredFile {
    pub fn may_overlap(&self, from: DateTime<Utc>, until: DateTime<Utc>) -> bool {
        self.began <= until && self.began + LONGEST_FILE >= from
    }
}

impl Shelf {
    /// `server` is its host and port.
    pub fn new(folder: &Path, server: &str, database: &str) -> Self {
        let name = database.chars().filter(|c| c.is_ascii_alphanumeric() || *c == '_').take(40);
        let hash = fnv1a(&format!("{server}/{database}")) as u32;
        Self { folder: folder.to_owned(), prefix: format!("db-{}-{hash:08x}", String::from_iter(name)) }
    }

    /// Oldest first.
    pub fn files(&self) -> io::Result<Vec<StoredFile>> {
        Ok(list(&self.folder)?.remove(&self.prefix).unwrap_or_default())
    }

    /// The newest file of each other database.
    pub fn neighbours(&self) -> Vec<StoredFile> {
        let mut all = list(&self.folder).unwrap_or_default();
        all.remove(&self.prefix);
        all.into_values().filter_map(|mut files| files.pop()).collect()
    }

    pub(super) fn path_for(&self, began: DateTime<Utc>) -> PathBuf {
        self.folder.join(format!("{}-{}", self.prefix, began.format(ENDING)))
    }

    pub(super) fn lock_path(&self) -> PathBuf {
        self.folder.join(format!("{}.lock", self.prefix))
    }
}

/// By prefix. Links, pipes and other people's names are left out.
fn list(folder: &Path) -> io::Result<BTreeMap<String, Vec<StoredFile>>> {
    let mut all: BTreeMap<String, Vec<StoredFile>> = BTreeMap::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if let Some((prefix, ending)) = entry.file_name().to_str().and_then(|name| name.rsplit_once('-'))
            && let Ok(began) = NaiveDateTime::parse_from_str(ending, ENDING)
            && let Ok(about) = entry.metadata()
            && about.is_file()
        {
            let file = StoredFile { path: entry.path(), began: began.and_utc(), bytes: about.len() };
            all.entry(prefix.to_owned()).or_default().push(file);
        }
    }
    all.values_mut().for_each(|files| files.sort_by_key(|file| file.began));
    Ok(all)
}
