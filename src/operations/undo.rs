//! The way back from giving up many jobs: a file with their ids, and the command that retries them.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use chrono::Utc;

use super::batches::Tally;
use crate::config::open_private_log;
use crate::model::{JobAction, JobState, Preview, ShownJob};
use crate::postgres::{Error, Session};
use crate::queue::profile::ActionCase;
use crate::queue::{Fate, Foreseen, Queue};
use crate::text::{clean, quote_shell};

/// Why pgwake can't retry the jobs that it gives up in this queue.
fn why_final(queue: &Queue) -> Option<String> {
    let case =
        if queue.has_state(JobState::Cancelled) { ActionCase::RetryCancelled } else { ActionCase::Retry };
    queue.case(case).refusal().map(|why| clean(&why))
}

/// Adds to the preview of a give-up whether it can be undone.
pub(super) fn explain(queue: &Queue, preview: &mut Preview, saves_ids: bool) {
    if let Some(why) = why_final(queue) {
        preview.warnings.push(format!("pgwake can't undo this: {why}."));
    } else if saves_ids {
        preview.effect += " The ids are saved, and the result has a command that undoes this.";
        if preview.jobs.iter().any(|job| job.state == Some(JobState::Scheduled)) {
            preview.effect += " That makes the scheduled jobs due at once.";
        }
    }
}

pub(super) struct SavedIds {
    path: PathBuf,
    jobs: Vec<Foreseen>,
    can_be_retried: bool,
}

impl SavedIds {
    /// Writes the file beside the audit file, or else into the folder for temporary files. `None` if no job is left.
    pub(super) async fn save(
        session: &Session,
        queue: &Queue,
        jobs: &[ShownJob],
        audit_file: &Path,
    ) -> Result<Option<Self>, Error> {
        let mut jobs = queue.foresee(session, JobAction::GiveUp, jobs).await?;
        jobs.retain(|foreseen| matches!(foreseen.job.fate, Fate::Changed { .. }));
        if jobs.is_empty() {
            return Ok(None);
        }
        let name = format!("given-up-{}-{}.ids", Utc::now().format("%Y%m%d-%H%M%S%3f"), std::process::id());
        let mut path = audit_file.with_file_name(&name);
        if let Err(e) = open_private_log(&path).and_then(|file| write_ids(file, &jobs)) {
            let why = format!(
                "can't save the ids in {}: {e}; set XDG_STATE_HOME to another folder",
                path.display()
            );
            path = std::env::temp_dir().join(format!("pgwake-{name}"));
            create(&path)
                .and_then(|file| write_ids(file, &jobs))
                .map_err(|_| Error::NotApplicable(clean(&why)))?;
        }
        Ok(Some(Self { path, jobs, can_be_retried: why_final(queue).is_none() }))
    }

    /// Leaves only the changed jobs in the file, and returns the command that retries them.
    pub(super) fn command(mut self, tally: &Tally, options: &str) -> Option<String> {
        let saved = self.jobs.len();
        // Without an answer, one more batch may have been committed.
        if !tally.trouble.as_ref().is_some_and(Error::is_session_lost) {
            self.jobs.retain(|foreseen| tally.has_changed(&foreseen.job.version));
        }
        // If one of these fails, the file has too many ids, and the retry says which jobs it leaves alone.
        if self.jobs.is_empty() {
            let _ = std::fs::remove_file(&self.path);
            return None;
        }
        if self.jobs.len() < saved {
            let new = self.path.with_extension("new");
            let written = create(&new).and_then(|file| write_ids(file, &self.jobs));
            let _ = written.and_then(|()| std::fs::rename(&new, &self.path));
        }
        let file = quote_shell(&self.path.display().to_string());
        self.can_be_retried.then(|| format!("pgwake job retry - --yes{options} < {file}"))
    }
}

fn create(path: &Path) -> io::Result<File> {
    File::options().write(true).create_new(true).mode(0o600).open(path)
}

/// One id on each line, in the form that [`parse_ids`] reads.
fn write_ids(mut file: File, jobs: &[Foreseen]) -> io::Result<()> {
    let mut text = String::new();
    for Foreseen { id_after: id, .. } in jobs {
        let is_plain =
            !id.is_empty() && !id.starts_with(['"', '#']) && id.chars().all(|c| c.is_ascii_graphic());
        text += &if is_plain { id.clone() } else { serde_json::to_string(id)? };
        text.push('\n');
    }
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

/// Ids are separated by white space. A line that is a JSON string is one id, whatever it contains.
pub(crate) fn parse_ids(text: &str) -> Vec<String> {
    let mut ids = Vec::new();
    for line in text.lines() {
        match serde_json::from_str::<String>(line) {
            Ok(id) => ids.push(id),
            Err(_) => ids.extend(line.split_whitespace().map(|id| plain_id(id).to_owned())),
        }
    }
    ids
}

/// People write `#12` for job 12.
pub(crate) fn plain_id(id: &str) -> &str {
    id.strip_prefix('#').filter(|number| number.parse::<u64>().is_ok()).unwrap_or(id)
}
