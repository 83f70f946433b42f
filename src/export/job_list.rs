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
    pub read_as: Vec<String>,
    pub unknown_fields: Vec<String>,
    pub hint: Option<String>,
    pub goes_by_time: bool,
    /// One for each job, if they were asked for.
    pub payloads: Vec<Option<String>>,
}

/// How the search was read. That's one line, unless the tables differ.
pub(crate) fn readings(all: &[Listed]) -> Vec<String> {
    let mut lines = Vec::new();
    for listed in all {
        let line = format!("read as: {}", listed.read_as.join(" · "));
        if !listed.read_as.is_empty() && !lines.contains(&line) {
            lines.push(line);
        }
    }
    lines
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
        for (at, job) in listed.jobs.iter().enumerate() {
            let is_running = job.state == Some(JobState::Running);
            entries.push(json!({
                "queue": listed.queue,
                "id": job.id,
                "type": job.job_type,
                "state": job.state.map(JobState::word),
                "due": job.due.filter(|_| !is_running),
                "lease_expires": job.due.filter(|_| is_running),
                "ended": job.ended,
                "ran_s": if is_running { None } else { job.ran_s },
                "running_s": if is_running { job.ran_s } else { None },
                "payload": listed.payloads.get(at),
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
        for (at, line) in table(&rows, "  ").lines().enumerate() {
            let _ = writeln!(out, "{line}");
            if let Some(Some(payload)) = at.checked_sub(1).and_then(|job| listed.payloads.get(job)) {
                let _ = writeln!(out, "    {}", payload.replace('\n', "\n    "));
            }
        }
    }
    if out.is_empty() {
        let is_sure = all.iter().all(|listed| listed.unrecorded.is_empty());
        out += if is_sure { "no job matches\n" } else { "no job is known to match\n" };
    } else if all.iter().any(|listed| listed.goes_by_time) {
        out += "the list's times are in UTC\n";
    }
    let mut lines = readings(all);
    lines.push(out);
    lines.join("\n")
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
