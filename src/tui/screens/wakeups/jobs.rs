//! Follows one job every few seconds, newest first. A wide screen draws its steps to scale.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::NAME;
use crate::model::{ScanReason, Step};
use crate::text::{fit, fit_middle, pad_left};
use crate::tui::paint::{self, Piece};
use crate::tui::state::timeline::{JOB_EVERY, Line};
use crate::tui::widgets::rows::{Rows, push_wrapped};
use crate::tui::{Role, Ui};

/// Cells for what a step says, if a bar follows.
const TEXT: usize = 52;
/// Cells before the bar: time, who, mark and text.
const BEFORE_BAR: usize = 11 + NAME + 3 + TEXT;
const SHORTEST_BAR: usize = 20;

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let paths = paths(ui, usize::from(area.height.saturating_sub(2)));
    let bar = usize::from(area.width).checked_sub(4 + BEFORE_BAR).filter(|cells| *cells >= SHORTEST_BAR);
    let longest = paths.iter().flatten().map(|line| line.after_ms).fold(1.0, f64::max);
    let mut title = vec![ui.piece("One job, step by step", Role::Title)];
    if ui.app.slow.is_some() {
        title.push(ui.piece(" · slow motion, ten times slower", Role::Accent));
    }
    if !paths.is_empty() {
        title.push(ui.piece(
            if paths.len() > 1 { " · Enter opens the first" } else { " · Enter opens it" },
            Role::Dim,
        ));
        title.extend(bar.map(|_| ui.piece(" · to scale: ░ waits, █ runs", Role::Dim)));
    }
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Border);
    let mut rows = Rows::new();
    if paths.is_empty() {
        let text = "No job has finished since this screen was opened. Workers report here within 5 s.";
        push_wrapped(ui, &mut rows, text, Role::Dim, usize::from(inner.width));
    }
    for path in &paths {
        for line in path {
            let mut row = step(ui, line, bar.map(|_| TEXT));
            if let Some(cells) = bar {
                row.extend(to_scale(ui, path, line, (cells - 1) as f64 / longest));
            }
            rows.push(row);
        }
        rows.push(Vec::new());
    }
    paint::draw_lines(buf, inner, &rows);
}

/// The paths that fit into `rows` whole. The first is shortened if it has to be.
fn paths(ui: Ui<'_>, rows: usize) -> Vec<Vec<Line>> {
    let Some(queue) = ui.app.queue() else { return Vec::new() };
    let (mut paths, mut used) = (Vec::<Vec<Line>>::new(), 0);
    let mut until = ui.app.path_until(ui.now);
    loop {
        let mut path = queue.steps.path(until);
        if paths.is_empty() {
            shorten(&mut path, rows, |line| {
                matches!(line.step, Step::Finished { .. } | Step::Claimed { .. })
            });
        } else if used + path.len() > rows || paths.last() == Some(&path) {
            return paths;
        }
        if path.is_empty() {
            return paths;
        }
        used += path.len() + 1;
        until -= JOB_EVERY;
        paths.push(path);
    }
}

/// Drops the steps that matter least, until `rows` are left. Those that `must_stay` are never dropped.
pub(super) fn shorten(lines: &mut Vec<Line>, rows: usize, must_stay: impl Fn(&Line) -> bool) {
    let weight = |step: &Step| match step {
        Step::FoundNothing => 0,
        Step::Claimed { .. } => 1,
        Step::Finished { .. } => 2,
        Step::Looked(_) | Step::Heard(_) => 3,
        Step::Committed { .. } | Step::Did(_) => 4,
    };
    while lines.len() > rows {
        let others = lines.iter().enumerate().rev().filter(|(_, line)| !must_stay(line));
        let Some((at, _)) = others.min_by_key(|(_, line)| weight(&line.step)) else { return };
        lines.remove(at);
    }
}

fn mark(step: &Step) -> (&'static str, Role) {
    match step {
        Step::Committed { .. } => ("◆", Role::Accent),
        Step::Did(_) => ("·", Role::Text),
        Step::Heard(_) => ("◉", Role::Accent),
        Step::Looked(ScanReason::Fallback) => ("◷", Role::Warn),
        Step::Looked(_) | Step::Claimed { .. } => ("▶", Role::Ok),
        Step::FoundNothing => ("○", Role::Dim),
        Step::Finished { how, .. } if how == "done" => ("✔", Role::Ok),
        Step::Finished { .. } => ("✖", Role::Warn),
    }
}

/// One step as a row. Its text is `cells` wide, if given.
pub(super) fn step(ui: Ui<'_>, line: &Line, cells: Option<usize>) -> Vec<Piece> {
    let (mark, role) = mark(&line.step);
    vec![
        ui.piece(format!("{}  ", pad_left(&line.after(), 9)), Role::Dim),
        ui.piece(format!("{} ", fit_middle(&line.who, NAME)), Role::Text),
        ui.piece(format!("{mark} "), role),
        ui.piece(cells.map_or_else(|| line.text.clone(), |cells| fit(&line.text, cells)), Role::Text),
    ]
}

/// The step's mark at its time. The wait leads up to the claim, and the run to the result.
fn to_scale(ui: Ui<'_>, path: &[Line], line: &Line, cells_per_ms: f64) -> [Piece; 3] {
    let cell = |line: &Line| (line.after_ms * cells_per_ms).round() as usize;
    let claimed = path.iter().find(|line| matches!(line.step, Step::Claimed { .. })).map_or(0, cell);
    let (from, symbol, role) = match line.step {
        Step::Claimed { .. } => (0, "░", Role::Accent),
        Step::Finished { .. } => (claimed, "█", Role::Ok),
        _ => (cell(line), "", Role::Dim),
    };
    let (mark, mark_role) = mark(&line.step);
    [
        ui.piece(" ".repeat(from), Role::Dim),
        ui.piece(symbol.repeat(cell(line).saturating_sub(from)), role),
        ui.piece(mark, mark_role),
    ]
}
