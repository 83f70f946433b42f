//! A fleet as text, as JSON, and as a report in Markdown.

use std::fmt::Write;
use std::time::Duration;

use chrono::{DateTime, Utc};
use serde_json::{Value, json};

use super::json::diagnosis;
use super::report::quoted;
use super::text::{DATE_AND_TIME, since_text};
use crate::diagnosis::fleet::members::Database;
use crate::diagnosis::views::queue_row::{QueueRow, RowKind, count_levels, sum_up};
use crate::diagnosis::{Fleet, FleetView, Level};
use crate::model::{MemberKind, Reading};
use crate::text::{age, count, counted, fit, pad_left, width};

/// Rows that a report lists.
const REPORTED: usize = 20;
const HEADS: [&str; 8] = ["level", "queue", "why", "oldest", "ready", "failed", "workers", "age"];
const WHY: usize = 2;
/// A longer reason is whole in the line of evidence.
const WIDEST_WHY: usize = 48;
/// The columns from this one on hold numbers.
const FIRST_NUMBER: usize = 3;

fn summary(view: &FleetView) -> String {
    let levels: Vec<String> = count_levels(&view.rows).into_iter().map(|(_, text)| text).collect();
    let all = view.describe().join(", ");
    if levels.is_empty() { all } else { format!("{all}: {}", levels.join(", ")) }
}

fn figure<T>(reading: Option<&Reading<T>>, show: impl Fn(&T) -> String) -> String {
    let known = reading.and_then(|reading| Some((reading.quality().mark(), reading.current()?)));
    known.map_or_else(|| "-".to_owned(), |(mark, value)| mark.replace('≥', ">=") + &show(value))
}

fn cells(row: &QueueRow) -> [String; HEADS.len()] {
    let figures = row.figures.as_ref();
    let jobs = |reading| figure(reading, |n| count(*n));
    [
        row.level().word().to_uppercase(),
        row.name.clone(),
        row.verdict.headline.clone(),
        figure(figures.map(|it| &it.oldest), |oldest| oldest.map_or_else(|| "none".to_owned(), age)),
        jobs(figures.map(|it| &it.ready)),
        jobs(figures.map(|it| &it.failed)),
        jobs(figures.map(|it| &it.workers)),
        row.age_s.map_or_else(|| "-".to_owned(), |seconds| format!("{}s", seconds.floor())),
    ]
}

fn evidence(row: &QueueRow) -> String {
    let now = row.figures.as_ref().map_or_else(Utc::now, |figures| figures.taken_at);
    let since = row.verdict.since.map(|since| format!("{} · ", since_text(since, now)));
    since.unwrap_or_default() + &row.verdict.detail
}

/// One line for each row, and the evidence below each row that isn't healthy.
pub(crate) fn text(view: &FleetView) -> String {
    let lines: Vec<_> = view.rows.iter().map(cells).collect();
    let heads = HEADS.map(str::to_owned);
    let widest = |at: usize| lines.iter().chain([&heads]).map(|line| width(&line[at])).max().unwrap_or(0);
    let mut widths: Vec<usize> = (0..HEADS.len()).map(widest).collect();
    widths[WHY] = widths[WHY].min(WIDEST_WHY);
    let aligned = |line: &[String; HEADS.len()]| {
        let align = |(at, text): (usize, &String)| match at < FIRST_NUMBER {
            true => fit(text, widths[at]),
            false => pad_left(text, widths[at]),
        };
        line.iter().enumerate().map(align).collect::<Vec<_>>().join("  ")
    };
    let mut out = format!("{}\n\n{}\n", summary(view), aligned(&heads));
    for (row, line) in view.rows.iter().zip(&lines) {
        let _ = writeln!(out, "{}", aligned(line));
        if row.level() > Level::Ok {
            let _ = writeln!(out, "{}  {}", fit("", widths[0]), evidence(row));
        }
    }
    out
}

pub(crate) fn markdown(view: &FleetView, written_at: DateTime<Utc>, written_by: &str) -> String {
    let title = if view.title.is_empty() { "all targets".to_owned() } else { quoted(&view.title) };
    let by = if written_by.is_empty() { String::new() } else { format!(" by {}", quoted(written_by)) };
    let at = written_at.format(DATE_AND_TIME);
    let mut out = format!("**pgwake report** on {title}, written {at}{by}\n\n{}.\n\n", summary(view));
    let (healthy, others): (Vec<&QueueRow>, Vec<_>) =
        view.rows.iter().partition(|row| row.level() == Level::Ok);
    for row in others.iter().take(REPORTED) {
        // The reason of an outage may be the server's own words.
        let headline = match row.kind {
            RowKind::Outage(_) => quoted(&row.verdict.headline),
            _ => format!("**{}**", row.verdict.headline),
        };
        let _ = writeln!(out, "- {headline} in {}: {}", quoted(&row.name), quoted(&evidence(row)));
    }
    if others.len() > REPORTED {
        let _ = writeln!(
            out,
            "- Not healthy either: {}.",
            counted((others.len() - REPORTED) as u64, "more row")
        );
    }
    if !healthy.is_empty() {
        let sum = sum_up(&healthy).verdict;
        let detail = if sum.detail.is_empty() { String::new() } else { format!(": {}", sum.detail) };
        let _ = writeln!(out, "- {}{detail}.", sum.headline);
    }
    out
}

/// The rows of the table, and for each database what `status --json` prints for it.
pub(crate) fn json(fleet: &Fleet, mono: Duration) -> Value {
    let view = fleet.view(mono);
    let shown = fleet.databases().filter(|it| it.is_counted() || it.down.is_some() || it.is_awaited());
    json!({
        "level": view.rows.first().map_or(Level::Unknown, QueueRow::level).word(),
        "summary": {
            "queues": view.queues,
            "databases": view.databases,
            "unreachable": view.unreachable,
            "not_read_yet": view.awaited,
            "without_queue": view.empty,
            "closed": view.closed,
        },
        "rows": view.rows.iter().map(row_json).collect::<Vec<_>>(),
        "targets": shown.map(|database| target_json(database, mono)).collect::<Vec<_>>(),
    })
}

fn row_json(row: &QueueRow) -> Value {
    json!({
        "name": row.name,
        "target": row.covers.is_empty().then_some(&row.target),
        "queue": (row.kind == RowKind::Queue).then_some(&row.queue),
        "covers": row.covers,
        "age_seconds": row.age_s,
        "diagnosis": diagnosis(&row.verdict),
    })
}

fn target_json(database: &Database, mono: Duration) -> Value {
    let member = &database.member;
    json!({
        "target": member.name,
        "label": member.label,
        "server": member.server,
        "each_database": member.kind == MemberKind::List,
        "error": database.down.as_ref().map(|down| &down.outage.detail),
        "age_seconds": database.age_s(mono),
        "status": database.current(mono).and_then(|watch| Some(super::status(watch.server.as_ref()?, &watch.samples(), watch))),
    })
}
