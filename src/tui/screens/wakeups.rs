//! The Wake-ups screen: a job's steps in milliseconds, a timeline per worker, and how much waiting wake-ups save.

use chrono::{DateTime, TimeDelta, Utc};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::diagnosis::series::Curve;
use crate::model::{Counters, ScanReason, Step, Who};
use crate::text::{count, counted, fit, fit_middle, millis, pad_left, rate, width};
use crate::tui::paint::{self, Piece};
use crate::tui::state::lists::List;
use crate::tui::state::timeline::{Cell, JOB_EVERY, Line};
use crate::tui::widgets::chart::spark;
use crate::tui::widgets::reading::empty_list;
use crate::tui::widgets::rows::{Rows, push_wrapped};
use crate::tui::{Role, Ui};

const COLUMN: TimeDelta = TimeDelta::milliseconds(100);
/// Width of a timeline's label, in cells.
const NAME: usize = 14;
/// Rows taken by the three timelines above the workers, plus the frame.
const OTHER_LANES: u16 = 3 + 2;
const VALUE_HEIGHT: u16 = 5;

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let workers = u16::try_from(ui.app.workers().len().max(1)).unwrap_or(u16::MAX);
    let value = if area.height >= 20 && lesson(ui).is_none() { VALUE_HEIGHT } else { 0 };
    let all = steps(ui, usize::from(area.height), usize::MAX);
    // When space is tight, worker timelines have priority, then the steps, then the other timelines.
    let wanted = u16::try_from(all.len()).unwrap_or(u16::MAX).clamp(5, 12) + 2;
    let room = area.height.saturating_sub(value);
    let most = workers.saturating_add(OTHER_LANES);
    let lanes = most.min(room.saturating_sub(wanted)).max(workers.min(4) + 2).min(room);
    let top = Rect { height: room - lanes, ..area };
    let middle = Rect { y: top.bottom(), height: lanes, ..area };
    let shown = steps(ui, usize::from(area.height), usize::from(top.height.saturating_sub(2)));
    draw_steps(ui, buf, top, &shown);
    draw_lanes(ui, buf, middle);
    draw_value(ui, buf, Rect { y: middle.bottom(), height: value, ..area });
}

/// The lesson's steps, or the steps of one job every few seconds, newest job first. `room` is the height for a lesson.
fn steps(ui: Ui<'_>, rows: usize, room: usize) -> Vec<Vec<Piece>> {
    let Some(queue) = ui.app.queue() else { return Vec::new() };
    let newest = ui.app.steps_until(ui.now);
    if let Some((since, until)) = lesson(ui) {
        let mut story = queue.steps.story(since, until.map_or(newest, |until| until.min(newest)));
        // Workers that find nothing matter least.
        while story.len() > room
            && let Some(at) = story.iter().position(|line| line.step == Step::FoundNothing)
        {
            story.remove(at);
        }
        return story.iter().map(|line| step(ui, line)).collect();
    }
    let mut lines = Vec::new();
    let mut until = ui.app.path_until(ui.now);
    let mut last = Vec::new();
    while lines.len() < rows {
        let path = queue.steps.path(until);
        if path.is_empty() || path == last {
            break;
        }
        if !lines.is_empty() {
            lines.push(Vec::new());
        }
        lines.extend(path.iter().map(|line| step(ui, line)));
        (last, until) = (path, until - JOB_EVERY);
    }
    lines
}

/// Beginning and end of the lesson that is on the screen.
fn lesson(ui: Ui<'_>) -> Option<(DateTime<Utc>, Option<DateTime<Utc>>)> {
    let (guide, _) = ui.app.world().guide.as_ref()?;
    guide.since.map(|since| (since, guide.until))
}

fn draw_steps(ui: Ui<'_>, buf: &mut Buffer, area: Rect, steps: &[Vec<Piece>]) {
    let name = if lesson(ui).is_some() { "What happened" } else { "One job, step by step" };
    let mut title = vec![ui.piece(name, Role::Title)];
    if ui.app.slow.is_some() {
        title.push(ui.piece(" · slow motion, ten times slower", Role::Accent));
    }
    if !steps.is_empty() && lesson(ui).is_none() {
        title.push(ui.piece(" · Enter opens the first", Role::Dim));
    }
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Border);
    if steps.is_empty() && lesson(ui).is_none() {
        let mut lines = Rows::new();
        push_wrapped(ui, &mut lines, &why_no_steps(ui), Role::Dim, usize::from(inner.width));
        return paint::draw_lines(buf, inner, &lines);
    }
    // the end of a lesson matters more than its beginning
    let hidden = steps.len().saturating_sub(usize::from(inner.height));
    paint::draw_lines(buf, inner, if lesson(ui).is_some() { &steps[hidden..] } else { steps });
}

fn step(ui: Ui<'_>, line: &Line) -> Vec<Piece> {
    let (mark, role) = match &line.step {
        Step::Committed { .. } => ("◆", Role::Accent),
        Step::Did(_) => ("·", Role::Text),
        Step::Heard(_) => ("◉", Role::Accent),
        Step::Looked(ScanReason::Fallback) => ("◷", Role::Warn),
        Step::Looked(_) => ("▷", Role::Accent),
        Step::Claimed { .. } => ("█", Role::Ok),
        Step::FoundNothing => ("○", Role::Dim),
        Step::Finished { how, .. } if how == "done" => ("✔", Role::Ok),
        Step::Finished { .. } => ("✖", Role::Warn),
    };
    vec![
        ui.piece(format!("{}  ", pad_left(&line.after(), 9)), Role::Dim),
        ui.piece(format!("{} ", fit_middle(&line.who, NAME)), Role::Text),
        ui.piece(format!("{mark} "), role),
        ui.piece(line.text.clone(), Role::Text),
    ]
}

/// Shown instead of steps for workers that don't report them.
fn why_no_steps(ui: Ui<'_>) -> String {
    if let Some(library) = ui.app.facts().and_then(|f| f.library.as_deref()) {
        return format!(
            "Workers of {library} don't report their steps. Below are its wake-ups and waiting jobs."
        );
    }
    if ui.app.workers().iter().any(|w| w.row.is_some()) {
        return "No job has finished since this screen was opened. Workers report here within 5 s.".into();
    }
    empty_list(ui.app.sample().map(|s| &s.workers), "No pgwake worker is reporting on this queue.").0
}

/// Time boundaries of the columns, oldest first. They are multiples of `COLUMN`, so that the timelines scroll evenly.
fn column_edges(ui: Ui<'_>, columns: usize) -> Vec<DateTime<Utc>> {
    let newest = ui.app.steps_until(ui.now);
    let over = newest.timestamp_millis().rem_euclid(COLUMN.num_milliseconds());
    let last = newest - TimeDelta::milliseconds(over);
    (0..=columns).rev().map(|back| last - COLUMN * i32::try_from(back).unwrap_or(0)).collect()
}

fn draw_lanes(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let heard = ui.app.finding_facts(ui.now).and_then(|facts| facts.heard);
    let heard = heard.map_or_else(String::new, |heard| format!(" · wake-ups {}", rate(heard.per_second)));
    let title = [
        ui.piece("Live", Role::Title),
        ui.piece(format!("{heard} · one column is 100 ms, the newest is on the right"), Role::Dim),
    ];
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Border);
    let Some(queue) = ui.app.queue().filter(|_| inner.height > 0) else { return };
    let mut edges = column_edges(ui, usize::from(inner.width).saturating_sub(NAME + 1));
    if let Some(newest) = ui.app.sample().filter(|_| ui.app.is_stale(ui.now)) {
        // Nothing is known about the time after the newest sample.
        edges.truncate(edges.partition_point(|edge| *edge <= newest.taken_at).max(1));
    }
    let name = |text: &str, role| ui.piece(format!("{} ", fit_middle(text, NAME)), role);
    let digits = |counts: &[u64]| -> String {
        let digit = |n: &u64| char::from_digit(u32::try_from(*n).unwrap_or(10), 10).unwrap_or('+');
        counts.iter().map(|n| if *n == 0 { '·' } else { digit(n) }).collect()
    };
    let ago = edges.last().map_or(TimeDelta::zero(), |last| ui.app.server_now(ui.now) - *last);
    let newest = ui.app.shown_now(ui.now).mono.saturating_sub(ago.to_std().unwrap_or_default());
    let ready =
        queue.series.columns(Curve::Ready, edges.len() - 1, COLUMN.to_std().unwrap_or_default(), newest);
    let most = ready.iter().flatten().copied().fold(20.0, f64::max);
    let commits = digits(&queue.steps.counts(&Who::Producer, &edges));
    let heard = digits(&queue.steps.counts(&Who::Dashboard, &edges));
    let mut lines = vec![
        vec![name("new jobs", Role::Dim), ui.piece(commits, Role::Text)],
        vec![name("wake-ups", Role::Dim), ui.piece(heard, Role::Accent)],
        vec![name("jobs waiting", Role::Dim), ui.piece(spark(&ready, most), Role::Spark)],
    ];
    // Only the demo's producers report their commits.
    if !queue.steps.knows(&Who::Producer) {
        lines.remove(0);
    }
    let spare = usize::from(inner.height).saturating_sub(ui.app.workers().len().clamp(1, 4));
    lines.truncate(spare);
    let workers = ui.app.workers();
    let room = usize::from(inner.height).saturating_sub(lines.len());
    let selected = ui.app.table(List::Workers).selection.row();
    let first = (selected + 1).saturating_sub(room);
    for worker in workers.iter().skip(first).take(room) {
        let mut line = vec![name(&worker.name, Role::Text)];
        if let Some(row) = &worker.row {
            let mut cells = queue.steps.cells(&Who::Worker(worker.name.clone()), &edges);
            // A stale sample can't prove that a worker is dead.
            if !ui.app.is_stale(ui.now) && !row.is_alive(ui.app.server_now(ui.now)) {
                let known = edges.partition_point(|edge| *edge <= row.seen_at).min(cells.len());
                cells[known..].fill(Cell::Gone);
            }
            push_cells(ui, &mut line, &cells);
        } else {
            line.push(ui.piece("doesn't report its steps", Role::Unknown));
        }
        lines.push(line);
    }
    paint::draw_lines(buf, inner, &lines);
    draw_legend(ui, buf, area);
}

/// Symbol, colour and legend text for a worker's activity.
fn legend_entry(cell: Cell) -> (&'static str, Role, &'static str) {
    match cell {
        Cell::Unknown => (" ", Role::Dim, ""),
        Cell::Asleep => ("z", Role::Dim, "asleep"),
        Cell::Woken => ("◉", Role::Accent, "woken by NOTIFY"),
        Cell::Debouncing => ("░", Role::Accent, "waits for more"),
        Cell::Timer => ("◷", Role::Warn, "woken by its timer"),
        Cell::Working => ("█", Role::Ok, "works"),
        Cell::FoundNothing => ("○", Role::Text, "no job left"),
        Cell::Gone => ("✖", Role::Warn, "dead"),
    }
}

fn push_cells(ui: Ui<'_>, line: &mut Vec<Piece>, cells: &[Cell]) {
    for run in cells.chunk_by(|a, b| a == b) {
        let (symbol, role, _) = legend_entry(run[0]);
        line.push(ui.piece(symbol.repeat(run.len()), role));
    }
}

fn draw_legend(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let mut pieces = Vec::new();
    for cell in [
        Cell::Woken,
        Cell::Debouncing,
        Cell::Working,
        Cell::FoundNothing,
        Cell::Timer,
        Cell::Asleep,
        Cell::Gone,
    ] {
        let (symbol, role, meaning) = legend_entry(cell);
        let entry = [ui.piece(format!(" {symbol} "), role), ui.piece(format!("{meaning} "), Role::Dim)];
        if paint::pieces_width(&pieces) + paint::pieces_width(&entry)
            <= usize::from(area.width.saturating_sub(4))
        {
            pieces.extend(entry);
        }
    }
    paint::draw_line(
        buf,
        area.x + 2,
        area.bottom().saturating_sub(1),
        area.width.saturating_sub(4),
        &pieces,
    );
}

fn sum_of_counters(ui: Ui<'_>) -> Option<Counters> {
    let rows = ui.app.sample()?.workers.value()?;
    Some(rows.iter().fold(Counters::default(), |sum, row| sum.plus(&row.counters)))
}

fn draw_value(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let title = [
        ui.piece("How long new jobs wait", Role::Title),
        ui.piece(" · median time until a worker claims them", Role::Dim),
    ];
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Border);
    let Some(queue) = ui.app.queue() else { return };
    let waits = queue.steps.median_waits();
    let counters = sum_of_counters(ui);
    let found = counters.map(|c| [c.found_notify, c.found_fallback - c.found_timed]);
    let longest = waits.iter().flatten().copied().fold(1.0, f64::max);
    let mut lines = Vec::new();
    for (i, (name, role)) in
        [("found by a wake-up", Role::Ok), ("found by the timer", Role::Warn)].into_iter().enumerate()
    {
        let jobs = found.map_or("—".to_owned(), |n| counted(n[i].max(0).unsigned_abs(), "job"));
        let bar = usize::from(inner.width).saturating_sub(19 + 9 + 16).min(60);
        let cells = waits[i].map_or(0, |ms| ((ms / longest * bar as f64).round() as usize).max(1));
        lines.push(vec![
            ui.piece(fit(name, 19), Role::Text),
            ui.piece(pad_left(&millis(waits[i]), 8), Role::Text),
            ui.piece(format!(" {}", fit(&"█".repeat(cells), bar)), role),
            ui.piece(format!(" {jobs}"), Role::Dim),
        ]);
    }
    let fresh = ui.app.sample().filter(|_| !ui.app.is_stale(ui.now));
    let waiting = fresh.and_then(|s| s.counts.ready.current()).map(|n| count(*n));
    let waiting = waiting.unwrap_or_else(|| "—".to_owned());
    let text = "If a wake-up gets lost, its job is late, but not lost.";
    let mut last =
        vec![ui.piece(format!("{}{}", fit("not found yet", 19), pad_left(&waiting, 8)), Role::Text)];
    if usize::from(inner.width) > 30 + width(text) {
        last.push(ui.piece(format!(" {text}"), Role::Dim));
    }
    lines.push(last);
    paint::draw_lines(buf, inner, &lines);
}
