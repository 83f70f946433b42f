//! Local audit file: a JSON line for every action, even if the database has an audit table.

use std::io::Write;
use std::path::{Path, PathBuf};

use chrono::{DateTime, Utc};
use serde::Serialize;

use crate::config::{open_private_log, state_file};

#[derive(Serialize)]
struct Line<'a> {
    at: DateTime<Utc>,
    operator: String,
    server: &'a str,
    queue: &'a str,
    how: &'a str,
    what: &'a str,
    outcome: &'a str,
}

/// `releases.log` in the state folder (`$XDG_STATE_HOME/pgwake`), or `None` if there's no home directory.
pub fn audit_path() -> Option<PathBuf> {
    state_file("releases.log")
}

pub fn write_audit(
    path: &Path,
    server: &str,
    queue: &str,
    how: &str,
    what: &str,
    outcome: &str,
) -> std::io::Result<()> {
    let line = Line { at: Utc::now(), operator: operator_name(), server, queue, how, what, outcome };
    let mut text = serde_json::to_string(&line)?;
    text.push('\n');
    // a single write, so that lines of several processes don't mix
    open_private_log(path)?.write_all(text.as_bytes())
}

/// `user@host` of the person who runs pgwake.
pub fn operator_name() -> String {
    let user = whoami::username().unwrap_or_else(|_| "unknown".to_owned());
    let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
    crate::text::clean(&format!("{user}@{host}"))
}
