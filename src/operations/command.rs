//! An action on jobs as a command, and the times that such a command takes.

use std::time::Duration;

use chrono::{DateTime, Local, NaiveDateTime, NaiveTime, SecondsFormat, TimeDelta, Utc};

use crate::model::{JobAction, JobMatch, Moment, Preview, Which};
use crate::text::{clean, parse_long_time, quote_shell, time_text};

const TIME_FORMS: &str = "give how long ago, as in 15m, or a time, as in 03:14 or \"2026-03-01 03:14:20\"";

/// Parses `15m`, `03:14`, `2026-03-01 03:14:20` or RFC 3339. A time without a zone is this machine's.
pub(crate) fn parse_moment(text: &str) -> Result<Moment, String> {
    let text = text.trim();
    let with_space = text.replacen('T', " ", 1).replace('Z', "+00");
    for format in ["%H:%M:%S%.f", "%H:%M"] {
        if let Ok(time) = NaiveTime::parse_from_str(text, format) {
            return Ok(Moment::Clock(time));
        }
        if let Ok(at) = DateTime::parse_from_str(&with_space, &format!("%Y-%m-%d {format}%#z")) {
            return Ok(Moment::At(at.to_utc()));
        }
        if let Ok(local) = NaiveDateTime::parse_from_str(&with_space, &format!("%Y-%m-%d {format}")) {
            let at = local.and_local_timezone(Local).earliest().ok_or("the clocks skipped this time")?;
            return Ok(Moment::At(at.to_utc()));
        }
    }
    // A number alone could as well be an hour of the day.
    match parse_long_time(text.trim_end_matches(" ago")) {
        Ok(ago) if text.ends_with(char::is_alphabetic) => Ok(Moment::SecondsAgo(ago.as_secs_f64())),
        _ => Err(TIME_FORMS.to_owned()),
    }
}

/// The start and the end, from `FIRST`, `FIRST..LAST` or `..LAST`.
pub(crate) fn parse_time_range(text: &str) -> Result<[Option<Moment>; 2], String> {
    let (first, last) = text.split_once("..").unwrap_or((text, ""));
    let parse = |text: &str| (!text.trim().is_empty()).then(|| parse_moment(text)).transpose();
    let (since, before) = (parse(first)?, parse(last)?);
    // A preview names times to the second, so a range includes its last second. One from a minute to itself is that minute.
    let included = match last.matches(':').count() {
        2.. if !last.contains('.') => TimeDelta::seconds(1),
        1 if since == before => TimeDelta::minutes(1),
        _ => TimeDelta::zero(),
    };
    let before = before.map(|moment| match moment {
        Moment::Clock(time) => Moment::Clock(time + included),
        Moment::At(at) => Moment::At(at + included),
        Moment::SecondsAgo(_) => moment,
    });
    Ok([since, before])
}

/// The command, without the options that choose the queue. `last_added` keeps it from taking newer jobs later.
pub(super) fn of(
    action: JobAction,
    which: &Which,
    preview: &Preview,
    last_added: Option<DateTime<Utc>>,
) -> String {
    let mut words = Vec::new();
    match which {
        Which::Job(id) => words.push(id.clone()),
        Which::All(only) if has_options_for(only) => words = filter_words(action, only, last_added),
        _ => words.extend(preview.jobs.iter().map(|job| job.id.clone())),
    }
    if preview.takes_live_jobs {
        words.push("--live".to_owned());
    }
    let words: Vec<String> = words.iter().map(|word| quote_shell(&clean(word))).collect();
    format!("pgwake job {} {}", action.command(), words.join(" "))
}

fn has_options_for(only: &JobMatch) -> bool {
    let has_many_workers = only.workers.as_ref().is_some_and(|all| all.len() != 1);
    // A job with an error has failed.
    let needs_failure = only.has_failed && only.cause.is_none();
    let has_plain_columns = only.columns.iter().all(|column| !column.or_in_payload);
    only.ids.is_none() && has_plain_columns && !has_many_workers && !needs_failure && !only.is_unclaimable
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moment_is_an_age_a_time_of_day_or_a_date() {
        let at = Moment::At("2026-03-01T02:14:00Z".parse().unwrap());
        for (text, moment) in [
            ("15m", Moment::SecondsAgo(900.0)),
            ("2 hours ago", Moment::SecondsAgo(7200.0)),
            ("3:14", Moment::Clock(NaiveTime::from_hms_opt(3, 14, 0).unwrap())),
            ("03:14:20", Moment::Clock(NaiveTime::from_hms_opt(3, 14, 20).unwrap())),
            ("2026-03-01T02:14:00Z", at),
            ("2026-03-01 03:14:00+01", at),
            ("2026-03-01 07:44+05:30", at),
        ] {
            assert_eq!(parse_moment(text), Ok(moment), "{text}");
        }
        for text in ["", "3", "25:00", "yesterday", "2026-03-01", "-5m"] {
            assert_eq!(parse_moment(text), Err(TIME_FORMS.to_owned()), "{text}");
        }
    }
}
