//! Remembers the columns that a person has called the application's, in a file beside the audit file.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use crate::config::{open_private_log, others_may_change, read_text};

/// Each line is a JSON array: the name of a library's profile, and a column.
fn file_beside(audit: &Path) -> PathBuf {
    audit.with_file_name("own-columns")
}

/// Ignores a file that another user can change, as can happen under sudo.
pub(super) fn load(audit: Option<&Path>, library: &str) -> Vec<String> {
    let file = audit.map(file_beside).filter(|path| matches!(others_may_change(path), Ok(None)));
    let text = file.and_then(|path| read_text(&path).ok()).unwrap_or_default();
    let mut columns = Vec::new();
    for line in text.lines() {
        if let Ok([profile, column]) = serde_json::from_str::<[String; 2]>(line)
            && profile == library
        {
            columns.push(column);
        }
    }
    columns
}

pub(super) fn save(audit: Option<&Path>, library: &str, column: &str) -> io::Result<()> {
    let file = audit.map(file_beside).ok_or_else(|| io::Error::other("the home folder isn't known"))?;
    open_private_log(&file)?.write_all(format!("{}\n", serde_json::json!([library, column])).as_bytes())?;
    others_may_change(&file)?.map_or(Ok(()), |why| Err(io::Error::other(why)))
}
