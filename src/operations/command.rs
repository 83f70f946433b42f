//! An action on jobs as a command.

use std::time::Duration;

use chrono::{DateTime, SecondsFormat, TimeDelta, Utc};

use crate::model::{JobAction, JobMatch, Moment, Preview, Which};
use crate::text::{clean, quote_shell, shell_command, time_text};

/// `last_added` keeps the command from taking newer jobs later. `options` choose the queue.
pub(super) fn of(
    action: JobAction,
    which: &Which,
    preview: &Preview,
    last_added: Option<DateTime<Utc>>,
    options: &str,
) -> String {
    let live = if preview.takes_live_jobs { " --live" } else { "" };
    let options = format!("{live}{options}");
    match which {
        Which::Job(id) => with_ids(action, std::slice::from_ref(id), &options),
        Which::All(only) if has_options_for(only) => {
            let mut words = filter_words(action, only, last_added);
            // With a condition alone, --live would also take the leases that are within their limit.
            if preview.takes_live_jobs && which.goes_by_expiry() && words != ["--expired"] {
                words.push("--expired".to_owned());
            }
            let words: Vec<String> = words.iter().map(|word| quote_shell(&clean(word))).collect();
            format!("pgwake job {} {}{options}", action.command(), words.join(" "))
        }
        _ => with_ids(action, &Vec::from_iter(preview.jobs.iter().map(|job| job.id.clone())), &options),
    }
}

pub(super) fn with_ids(action: JobAction, ids: &[String], options: &str) -> String {
    let mut ids = Vec::from_iter(ids.iter().map(String::as_str));
    // Alone, this id would stand for standard input.
    if ids == ["-"] {
        ids.push("-");
    }
    shell_command(&format!("pgwake job {}", action.command()), &ids, options)
}

fn has_options_for(only: &JobMatch) -> bool {
    let has_many_workers = only.workers.as_ref().is_some_and(|all| all.len() != 1);
    // A job with an error has failed.
    let needs_failure = only.has_failed && only.cause.is_none();
    only.ids.is_none()
        && only.find.is_none()
        && only.named_queue.is_none()
        && !has_many_workers
        && !needs_failure
        && !only.is_unclaimable
}

fn filter_words(action: JobAction, only: &JobMatch, last_added: Option<DateTime<Utc>>) -> Vec<String> {
    let time = |moment: Moment| moment.at(Utc::now()).to_rfc3339_opts(SecondsFormat::AutoSi, true);
    // A title may be cut or cleaned. Then only the hash finds the type.
    let is_plain = |title: &&String| !title.is_empty() && title.len() < 200 && title.is_ascii();
    let job_type = only.job_type.as_ref().map(|key| Some(&only.type_title).filter(is_plain).unwrap_or(key));
    let just_after = last_added.map(|at| Moment::At(at + TimeDelta::microseconds(1)));
    let options = [
        ("--type", job_type.cloned()),
        ("--state", only.state.map(|state| state.word().to_owned())),
        ("--worker", only.workers.as_ref().and_then(|all| all.first()).cloned()),
        ("--error", only.error.clone()),
        ("--cause", only.cause.clone()),
        ("--search", only.search.clone()),
        ("--older-than", only.older_than_s.map(|seconds| time_text(Duration::from_secs_f64(seconds)))),
        ("--added-since", only.added_since.map(time)),
        ("--added-before", just_after.or(only.added_before).map(time)),
        ("--ended-since", only.ended_since.map(time)),
        ("--ended-before", only.ended_before.map(time)),
    ];
    let columns = only.columns.iter().map(|it| ("--column", Some(format!("{}={}", it.name, it.value))));
    let mut words = Vec::new();
    for (name, value) in options.into_iter().chain(columns) {
        match value {
            Some(value) if value.starts_with('-') => words.push(format!("{name}={value}")),
            Some(value) => words.extend([name.to_owned(), value]),
            None => {}
        }
    }
    let all = if action == JobAction::Release { "--expired" } else { "--all" };
    for (is_set, flag) in
        [(words.is_empty(), all), (only.careful, "--careful"), (only.cancelled, "--cancelled")]
    {
        if is_set {
            words.push(flag.to_owned());
        }
    }
    words
}
