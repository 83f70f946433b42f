//! The output of `pgwake job --common`.

use chrono::Local;
use serde_json::{Value, json};

use super::types::table;
use crate::model::{CommonJobs, Likeness, Quality};
use crate::text::count;

/// `of` is a type with a space behind it, or empty.
pub(crate) fn heading(found: &CommonJobs, of: &str) -> String {
    let jobs = if found.is_estimate { Quality::Estimate.count(found.jobs) } else { count(found.jobs) };
    let mut text = format!("What {jobs} waiting {of}jobs have in common");
    if found.read < found.jobs {
        text += &format!(" · from {} of them", count(found.read));
    }
    text
}

/// Queues without such jobs are left out, unless none has any.
pub(crate) fn text(all: &[CommonJobs]) -> String {
    let has_jobs = all.iter().any(|found| found.jobs > 0);
    let mut out = String::new();
    for found in all.iter().filter(|found| found.jobs > 0 || !has_jobs) {
        if found.shared.is_empty() {
            out += &format!("{}: {}\n", found.queue, found.why_empty());
            continue;
        }
        let mut rows = Vec::new();
        for shared in &found.shared {
            let words = shared.likeness.describe(|at| at.with_timezone(&Local).format("%F %T").to_string());
            rows.push(vec![words, shared.percent()]);
        }
        out += &format!("{}: {}\n{}", found.queue, heading(found, ""), table(&rows, "  "));
    }
    out
}

pub(crate) fn json(all: &[CommonJobs]) -> Value {
    let mut entries = Vec::new();
    for found in all {
        let mut common = Vec::new();
        for shared in &found.shared {
            let mut entry = match &shared.likeness {
                Likeness::Added { since, before } => {
                    json!({ "added_since": since, "added_before": before })
                }
                Likeness::Value { name, value } => json!({ "name": name, "value": value }),
            };
            entry["share"] = json!(shared.share);
            entry["find"] = json!(shared.likeness.as_search());
            common.push(entry);
        }
        entries.push(json!({
            "queue": found.queue,
            "jobs": found.jobs,
            "is_estimate": found.is_estimate,
            "read": found.read,
            "common": common,
        }));
    }
    Value::Array(entries)
}
