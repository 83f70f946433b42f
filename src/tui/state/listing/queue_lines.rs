//! The lines of the table of all queues. They keep their order while a person reads, and healthy queues can be
//! folded.

use std::collections::{HashMap, HashSet};

use super::column_names::{ColumnName, columns};
use super::selection::RowKey;
use super::table::{Column, Row, Value, fixed, growing};
use crate::diagnosis::Level;
use crate::diagnosis::views::queue_row::{QueueRow, RowKind, sum_up};
use crate::model::Reading;

/// Up to this many healthy queues keep their own lines.
const FEW_HEALTHY: usize = 4;

#[derive(Clone, Debug)]
pub(crate) struct QueueLine {
    pub row: QueueRow,
    /// What the row had when the lines were last put in order. A sorted column goes by this.
    ranked: Ranked,
}

#[derive(Clone, Debug)]
struct Ranked {
    headline: String,
    oldest: Option<f64>,
    ready: Option<f64>,
    failed: Option<f64>,
    workers: Option<f64>,
    done: Option<f64>,
    age: Option<f64>,
}

impl QueueLine {
    fn new(row: QueueRow) -> Self {
        let figures = row.figures.as_ref();
        let number = |reading: &Reading<u64>| reading.value().map(|n| *n as f64);
        let ranked = Ranked {
            headline: row.verdict.headline.clone(),
            oldest: figures.and_then(|it| it.oldest.value()).map(|oldest| oldest.unwrap_or(0.0)),
            ready: figures.and_then(|it| number(&it.ready)),
            failed: figures.and_then(|it| number(&it.failed)),
            workers: figures.and_then(|it| number(&it.workers)),
            done: figures.and_then(|it| it.done_per_second),
            age: row.age_s,
        };
        Self { row, ranked }
    }
}

fn key_of(row: &QueueRow) -> RowKey {
    let (name, problem) = row.identity();
    RowKey { id: name.to_owned(), token: problem.to_owned() }
}

columns!(QueueColumn of QueueLine {
    Name => growing("queue", 19, 56, 0).by(|line| Some(Value::Text(line.row.name.clone()))),
    Label => growing("label", 6, 12, 2).on_demand().by(|line| line.row.label.clone().map(Value::Text)),
    Why => growing("why", 22, 400, 0).by(|line| Some(Value::Text(line.ranked.headline.clone()))),
    Oldest => fixed("oldest", 6, true, 0).by(|line| line.ranked.oldest.map(Value::Number)),
    Ready => fixed("ready", 6, true, 1).by(|line| line.ranked.ready.map(Value::Number)),
    Failed => fixed("failed", 6, true, 1).by(|line| line.ranked.failed.map(Value::Number)),
    Workers => fixed("workers", 7, true, 1).by(|line| line.ranked.workers.map(Value::Number)),
    DoneRate => fixed("done/s", 6, true, 3).by(|line| line.ranked.done.map(Value::Number)),
    Age => fixed("age", 4, true, 0).by(|line| line.ranked.age.map(Value::Number)),
});

impl Row for QueueLine {
    const COLUMNS: &'static [Column<Self>] = QueueColumn::COLUMNS;

    fn key(&self) -> RowKey {
        key_of(&self.row)
    }

    fn cells(&self) -> Vec<&str> {
        let row = &self.row;
        let own = [&row.name, &row.verdict.headline].into_iter().chain(&row.label).chain(&row.covers);
        own.map(String::as_str).collect()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::tui::state) enum Fold {
    Closed,
    /// The healthy queues follow their sum.
    Open,
    /// No sum, because a person filters or sorts.
    None,
}

/// Makes the lines of `rows`, which are sorted worst first. The selected row is never folded away.
pub(super) fn put_in_order(rows: &[QueueRow], fold: Fold, selected: Option<&RowKey>) -> Vec<QueueLine> {
    let (healthy, others): (Vec<&QueueRow>, Vec<_>) = rows.iter().partition(|row| row.level() == Level::Ok);
    let has_sum = fold != Fold::None && healthy.len() > FEW_HEALTHY;
    let sum = has_sum.then(|| sum_up(&healthy));
    let is_shown = |row: &&QueueRow| !has_sum || fold == Fold::Open || selected == Some(&key_of(row));
    let shown = healthy.iter().copied().filter(is_shown).cloned();
    others.into_iter().cloned().chain(sum).chain(shown).map(QueueLine::new).collect()
}

/// Gives the old lines their new figures. A row that's new takes the place of its database's old row, or
/// comes before the healthy ones.
pub(super) fn keep_order(
    mut old: Vec<QueueLine>,
    wanted: Vec<QueueLine>,
    rows: &[QueueRow],
) -> Vec<QueueLine> {
    let sum = wanted.iter().map(|line| &line.row).find(|row| row.kind == RowKind::Healthy).cloned();
    let current: HashMap<_, _> = rows.iter().chain(&sum).map(|row| (row.identity(), row)).collect();
    // Among hundreds of healthy rows, a new problem would be out of sight.
    if let Some(at) = old.iter().position(|line| line.row.kind == RowKind::Healthy) {
        let mut healthy = old.split_off(at);
        healthy
            .retain(|line| current.get(&line.row.identity()).is_some_and(|row| row.level() == Level::Ok));
        old.extend(healthy);
    }
    let placed: HashSet<_> = old.iter().map(|line| line.row.identity()).collect();
    let mut new: Vec<QueueLine> =
        wanted.into_iter().filter(|line| !placed.contains(&line.row.identity())).collect();
    let mut lines = Vec::new();
    for line in old {
        match current.get(&line.row.identity()) {
            Some(row) => lines.push(QueueLine { row: (*row).clone(), ..line }),
            None if line.row.target.is_empty() => {}
            None => lines.extend(new.extract_if(.., |new| new.row.target == line.row.target)),
        }
    }
    let at = lines.iter().position(|line| line.row.kind == RowKind::Healthy).unwrap_or(lines.len());
    lines.splice(at..at, new);
    lines
}
