//! Output of `pgwake check --fleet`: one line for all databases.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chrono::{DateTime, Utc};

use super::members::{Database, Fleet, FleetView};
use crate::diagnosis::rule::finding::Level;
use crate::diagnosis::views::check::{Ranges, find_problems, line, with_unseen};
use crate::diagnosis::views::queue_row::{QueueRow, RowKind};
use crate::model::OutageKind;
use crate::text::count;

/// Problems that the line names. Monitoring systems cut it after a few kilobytes.
const NAMED: usize = 12;

/// Returns the worst level of all databases, and the plugin's output line.
pub(crate) fn check(fleet: &Fleet, ranges: &Ranges, mono: Duration) -> (Level, String) {
    let view = fleet.view(mono);
    let judges = judges_of_servers(fleet, mono);
    let mut problems = Vec::new();
    let mut unseen = BTreeSet::new();
    let mut too_early = Vec::new();
    for database in fleet.databases() {
        let Some(watch) = database.current(mono) else { continue };
        let with_server = database.server_started.is_none_or(|it| std::ptr::eq(judges[&it], database));
        let (found, _) = find_problems(&watch.samples(), watch, ranges, with_server);
        let name = &database.member.name;
        problems.extend(found.all.into_iter().map(|(level, text)| (level, format!("{name} / {text}"))));
        too_early.extend(found.pending.into_iter().map(|text| (Level::Ok, format!("{name} / {text}"))));
        unseen.extend(found.unseen);
        for sample in watch.newest() {
            if let Some(doubt) = watch.assessment(sample).health.too_early() {
                too_early.push((Level::Ok, format!("{name} / {}: {doubt}", sample.queue)));
            }
        }
    }
    problems.extend(view.rows.iter().filter_map(describe_unread).map(|text| (Level::Unknown, text)));
    if view.queues == 0 && problems.is_empty() {
        problems.push((Level::Unknown, "found no job queue".to_owned()));
    }
    if problems.is_empty() {
        problems = too_early;
    }
    problems.sort_by_key(|(level, _)| std::cmp::Reverse(*level));
    let worst = problems.first().map_or(Level::Ok, |(level, _)| *level);
    let data = performance_data(&view, &problems);
    let more = problems.len().saturating_sub(NAMED);
    let more = (more > 0).then(|| format!("and {} more", count(more as u64)));
    let named: Vec<String> = problems.into_iter().take(NAMED).map(|(_, text)| text).chain(more).collect();
    let all = view.describe().join(", ");
    let text = if named.is_empty() { all } else { format!("{} ({all})", named.join(", ")) };
    let mut text = with_unseen(text, unseen);
    if let Some(advice) = fleet.how_to_exclude(&view.rows, NAMED) {
        text = format!("{text}; {advice}");
    }
    (worst, format!("{} | {data}", line(worst, &text)))
}

/// For each server, the database that saw it at its worst. Roles differ in what they may see.
fn judges_of_servers(fleet: &Fleet, mono: Duration) -> BTreeMap<DateTime<Utc>, &Database> {
    let mut judges = BTreeMap::new();
    for database in fleet.databases().filter(|it| it.current(mono).is_some()) {
        let Some(started) = database.server_started else { continue };
        let judge = judges.entry(started).or_insert(database);
        if database.server_level() > judge.server_level() {
            *judge = database;
        }
    }
    judges
}

/// What a row says about queues that weren't read.
fn describe_unread(row: &QueueRow) -> Option<String> {
    let why = match (row.kind, row.verdict.name) {
        (_, "connecting") => "no answer yet",
        (RowKind::Outage(OutageKind::Crowded), _) => {
            &format!("{} ({})", row.verdict.headline, row.verdict.detail)
        }
        (RowKind::Outage(_), _) | (_, "left-out") => &row.verdict.headline,
        (RowKind::Queue, _) if row.is_stale => "numbers are stale",
        _ => return None,
    };
    Some(format!("{}: {why}", row.name))
}

/// Sums only: the figures of hundreds of queues wouldn't fit into the line.
fn performance_data(view: &FleetView, problems: &[(Level, String)]) -> String {
    let of_level = |wanted: Level| problems.iter().filter(|(level, _)| *level == wanted).count();
    let counts = [
        ("queues", view.queues),
        ("databases", view.databases),
        ("unreachable", view.unreachable + view.awaited),
        ("critical", of_level(Level::Critical)),
        ("warning", of_level(Level::Warn)),
        ("unknown", of_level(Level::Unknown)),
    ];
    let ages = view.rows.iter().filter_map(|row| row.figures.as_ref()?.oldest.current());
    let oldest = ages.map(|seconds| seconds.unwrap_or(0.0)).max_by(f64::total_cmp);
    let oldest = oldest.map_or_else(|| "U".to_owned(), |seconds| format!("{seconds:.3}s"));
    let counts = counts.map(|(name, n)| format!("'{name}'={n};;;0;")).join(" ");
    format!("{counts} 'oldest_ready_job_age'={oldest};;;0;")
}
