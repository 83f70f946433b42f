//! Local audit file: a JSON line for every action, even if the database has an audit table.

use std::io::{Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use chrono::{DateTime, TimeDelta, Utc};
use serde::{Deserialize, Serialize};

use crate::config::{open_private_log, state_file};
use crate::model::{Audited, Deed, JobAction, OwnDeed, ShownJob};
use crate::text::clean;

/// At most this many bytes at the end of the file are read.
const MOST_READ: u64 = 32 << 20;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Line {
    at: DateTime<Utc>,
    operator: String,
    server: String,
    queue: String,
    how: String,
    pub what: String,
    pub outcome: String,
    /// Only if the database has no record of the action.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub changed: Option<ChangedJobs>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deed: Option<Deed>,
    /// Only in the first line of a release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub released: Option<Released>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Released {
    began: DateTime<Utc>,
    ids: Vec<String>,
}

impl Released {
    /// Of a larger release, the other jobs count as failed.
    const MOST_IDS: usize = 10_000;

    pub(super) fn new(began: DateTime<Utc>, jobs: &[ShownJob]) -> Self {
        Self { began, ids: jobs.iter().take(Self::MOST_IDS).map(|job| job.id.clone()).collect() }
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct ChangedJobs {
    pub jobs: u64,
    /// The id of one of them.
    pub job: String,
    pub reason: String,
}

impl Line {
    pub(super) fn new(server: &str, queue: &str, how: &str) -> Self {
        Self {
            at: Utc::now(),
            operator: operator_name(),
            server: server.to_owned(),
            queue: queue.to_owned(),
            how: how.to_owned(),
            what: String::new(),
            outcome: String::new(),
            changed: None,
            deed: None,
            released: None,
        }
    }
}

/// `releases.log` in the state folder (`$XDG_STATE_HOME/pgwake`), or `None` if there's no home directory.
pub fn audit_path() -> Option<PathBuf> {
    state_file("releases.log")
}

#[cfg(feature = "internals")]
pub fn write_audit(
    path: &Path,
    server: &str,
    queue: &str,
    how: &str,
    what: &str,
    outcome: &str,
) -> std::io::Result<()> {
    let line = Line { what: what.to_owned(), outcome: outcome.to_owned(), ..Line::new(server, queue, how) };
    write_lines(path, &[line])
}

pub(super) fn write_lines(path: &Path, lines: &[Line]) -> std::io::Result<()> {
    let mut text = String::new();
    for line in lines {
        text += &serde_json::to_string(line)?;
        text.push('\n');
    }
    // a single write, so that lines of several processes don't mix
    open_private_log(path)?.write_all(text.as_bytes())
}

/// Follows the audit file, for the actions on one database that it has no record of.
pub(crate) struct LocalAudit {
    server: String,
    /// Bytes of the file that were read.
    read: u64,
}

impl LocalAudit {
    pub(crate) fn new(server: String) -> Self {
        Self { server, read: 0 }
    }

    /// The actions of the last hour that no earlier call has returned, oldest first.
    pub(crate) fn read_new(&mut self) -> Vec<Audited> {
        let mut all: Vec<Audited> = Vec::new();
        for line in self.new_of_server() {
            let (Some(changed), Some(action)) = (line.changed, JobAction::from_word(&line.how)) else {
                continue;
            };
            // The lines for a list of ids have the same time.
            match all.last_mut().filter(|last| last.at == line.at) {
                Some(last) => last.jobs += changed.jobs,
                None => all.push(Audited {
                    queue: clean(&line.queue),
                    at: line.at,
                    action,
                    operator: clean(&line.operator),
                    reason: clean(&changed.reason),
                    jobs: changed.jobs,
                    more: false,
                    job: clean(&changed.job),
                    is_local: true,
                }),
            }
        }
        all
    }

    /// The same for a watch, which mustn't take their effects for new trouble.
    pub(crate) fn read_deeds(&mut self) -> Vec<OwnDeed> {
        let mut lines = self.new_of_server();
        lines.dedup_by_key(|line| line.at);
        let mut all = Vec::new();
        for line in lines {
            let Some(deed) = line.deed else { continue };
            let released = line.released.unwrap_or(Released { began: line.at, ids: Vec::new() });
            all.push(OwnDeed {
                queue: line.queue,
                deed,
                began: released.began,
                ended: line.at,
                job_ids: released.ids,
            });
        }
        all
    }

    fn new_of_server(&mut self) -> Vec<Line> {
        let since = Utc::now() - TimeDelta::hours(1);
        let bytes = audit_path().and_then(|path| self.new_lines(&path, since).ok()).unwrap_or_default();
        let lines = bytes
            .split_inclusive(|byte| *byte == b'\n')
            .filter_map(|line| serde_json::from_slice::<Line>(line).ok());
        lines.filter(|line| line.server == self.server && line.at >= since).collect()
    }

    fn new_lines(&mut self, path: &Path, since: DateTime<Utc>) -> std::io::Result<Vec<u8>> {
        let about = std::fs::metadata(path)?;
        let mut bytes = Vec::new();
        if !about.is_file() || about.len() == self.read || DateTime::<Utc>::from(about.modified()?) < since
        {
            self.read = about.len();
            return Ok(bytes);
        }
        // A shorter file is a new one.
        let start =
            if about.len() < self.read { 0 } else { self.read.max(about.len().saturating_sub(MOST_READ)) };
        let mut file = std::fs::File::open(path)?;
        file.seek(SeekFrom::Start(start))?;
        file.take(MOST_READ).read_to_end(&mut bytes)?;
        bytes.truncate(bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1));
        self.read = start + bytes.len() as u64;
        Ok(bytes)
    }
}

/// `user@host` of the person who runs pgwake.
pub fn operator_name() -> String {
    let user = whoami::username().unwrap_or_else(|_| "unknown".to_owned());
    let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
    clean(&format!("{user}@{host}"))
}
