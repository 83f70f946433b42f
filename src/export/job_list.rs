//! The output of `pgwake job --list`.

use std::fmt::Write;

use chrono::{DateTime, Utc};
use serde_json::{Value, json};

use super::types::table;
use crate::diagnosis::views::sums;
use crate::model::{Holder, JobRow, JobState, Sums, Trouble};
use crate::text::age;

/// The jobs of one queue.
pub(crate) struct Listed {
    pub queue: String,
    pub jobs: Vec<JobRow>,
    pub is_cut: bool,
    pub unread: Option<Trouble>,
    pub lacks_done_jobs: bool,
    pub unrecorded: Vec<String>,
    pub sums: Option<Sums>,
}

pub(crate) fn ids(all: &[Listed]) -> String {
    let mut out = String::new();
    for job in all.iter().flat_map(|listed| &listed.jobs) {
        // An action reads a JSON string as one id, whatever it contains.
        let is_plain = !job.id.contains(char::is_whitespace) && !job.id.starts_with(['"', '#']);
        let _ = if is_plain { writeln!(out, "{}", job.id) } else { writeln!(out, "{}", json!(job.id)) };
    }
    out
}

pub(crate) fn json(all: &[Listed]) -> Value {
    let mut entries = Vec::new();
    for listed in all {
        for job in &listed.jobs {
            let is_running = job.state == Some(JobState::Running);
            entries.push(json!({
                "queue": listed.queue,
                "id": job.id,
                "type": job.job_type,
                "state": job.state.map(JobState::word),
                "due": job.due.filter(|_| !is_running),
                "lease_expires": job.due.filter(|_| is_running),
                "ended": job.ended,
                "ran_s": job.ran_s,
                "attempts": job.attempts,
                "max_attempts": job.max_attempts,
                "worker": worker(job),
                "error_headline": job.error,
            }));
        }
    }
    Value::Array(entries)
}

pub(crate) fn text(all: &[Listed]) -> String {
    let mut out = String::new();
    for listed in all.iter().filter(|listed| !listed.jobs.is_empty()) {
        let _ = writeln!(out, "{}:", listed.queue);
        for line in listed.sums.iter().flat_map(sums::lines) {
            let _ = writeln!(out, "  {line}");
        }
        let heads = ["job", "type", "state", "due", "ended", "ran", "attempts", "worker", "error"];
        let mut rows = vec![heads.map(str::to_owned).to_vec()];
        rows.extend(listed.jobs.iter().map(row));
        let is_used: Vec<bool> =
            (0..heads.len()).map(|at| rows[1..].iter().any(|row| !row[at].is_empty())).collect();
        for row in &mut rows {
            let mut is_used = is_used.iter();
            row.retain(|_| is_used.next() == Some(&true));
        }
        out += &table(&rows, "  ");
    }
    if !out.is_empty() {
        out
    } else if all.iter().all(|listed| listed.unrecorded.is_empty()) {
        "no job matches\n".to_owned()
    } else {
        "no job is known to match\n".to_owned()
    }
}

fn row(job: &JobRow) -> Vec<String> {
    let clock = |at: Option<DateTime<Utc>>| {
        at.map(|at| at.format("%Y-%m-%d %H:%M:%SZ").to_string()).unwrap_or_default()
    };
    let waits = matches!(job.state, Some(JobState::Ready | JobState::Scheduled));
    vec![
        job.id.clone(),
        job.job_type.clone(),
        job.state.map_or("unknown", JobState::word).to_owned(),
        clock(job.due.filter(|_| waits)),
        clock(job.ended),
        job.ran_s.map(age).unwrap_or_default(),
        if job.attempts.is_some() { job.runs_text() } else { String::new() },
        worker(job).unwrap_or_default().to_owned(),
        job.error.clone().unwrap_or_default(),
    ]
}

fn worker(job: &JobRow) -> Option<&str> {
    job.holder.as_deref().filter(|name| Holder::is_name(name))
}
