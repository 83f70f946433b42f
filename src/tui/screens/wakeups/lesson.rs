//! A lesson's question, and what happened: timelines, steps, and the SQL of the selected step. All stay when the lesson is over.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::NAME;
use super::jobs::{shorten, step};
use super::lanes::{Lanes, Window};
use crate::config::keys::Action;
use crate::model::Lesson;
use crate::tui::paint::{self, Piece};
use crate::tui::state::Story;
use crate::tui::state::timeline::Line;
use crate::tui::{Role, Ui};

/// The timelines give way only if there would be no room for one step and its SQL.
const FEWEST_ROWS: u16 = 2;
/// The caption gives way to this many steps.
const STEPS_BEFORE_CAPTION: u16 = 3;
const SQL_LABEL: &str = "SQL ";
/// Tall timelines leave this many rows for the SQL.
const USUAL_SQL_ROWS: u16 = 4;
/// Cells for what a step says, if its SQL follows.
const TEXT: usize = 52;
/// Cells before that SQL: time, who, mark and text.
const BEFORE_SQL: usize = 11 + NAME + 3 + TEXT;
const NARROWEST_SQL: usize = 30;

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect, story: &Story<'_>) {
    let window = Window::of_lesson(story.since, story.guide.until, ui.app.steps_until(ui.now), area.width);
    let mut caption = caption(ui, story);
    let scale = ui.piece(window.scale(), Role::Dim);
    let lanes = Lanes::of_lesson(ui, story.guide, window);
    let rows = area.height.saturating_sub(2);
    let sql_cells = usize::from(area.width).saturating_sub(4 + SQL_LABEL.len());
    let sql = story.selected_sql();
    let sql_rows = if sql.is_empty() { 0 } else { paint::wrap(&sql, sql_cells).len() as u16 };
    let mut lane_rows = 0;
    if rows >= lanes.least_rows() + FEWEST_ROWS {
        let wanted =
            u16::try_from(story.lines.len()).unwrap_or(u16::MAX).saturating_add(USUAL_SQL_ROWS + 2);
        lane_rows = lanes.rows_within(rows.saturating_sub(wanted).max(lanes.least_rows()));
        // The selected step and its whole SQL come before the last workers.
        lane_rows = lane_rows.min(rows.saturating_sub(1 + sql_rows));
        caption.push(scale);
    }
    let inner = paint::draw_padded_panel(ui, buf, area, &title(ui, story), Role::Border);
    if lane_rows > 0 {
        lanes.draw(ui, buf, Rect { height: lane_rows, ..inner });
        lanes.draw_legend(ui, buf, area);
    }
    let below = inner.height.saturating_sub(lane_rows);
    let sql_rows = sql_rows.min(below.saturating_sub(1));
    let gap = u16::from(below - sql_rows > STEPS_BEFORE_CAPTION);
    paint::draw_lines(buf, Rect { y: inner.y + lane_rows, height: gap, ..inner }, &[caption]);
    let steps = Rect { y: inner.y + lane_rows + gap, height: below - sql_rows - gap, ..inner };
    draw_steps(ui, buf, steps, story);
    draw_sql(ui, buf, Rect { y: steps.bottom(), height: sql_rows, ..inner }, &sql);
}

fn title(ui: Ui<'_>, story: &Story<'_>) -> Vec<Piece> {
    let Some(lesson) = story.guide.lesson else { return Vec::new() };
    let number = format!(" · lesson {} of {}", lesson.number(), Lesson::ALL.len());
    vec![ui.piece(lesson.question(), Role::Accent), ui.piece(number, Role::Dim)]
}

/// The keys of the steps.
fn caption(ui: Ui<'_>, story: &Story<'_>) -> Vec<Piece> {
    let key = |action| ui.app.keys().key_text(action);
    let place = format!(" step {} of {}", (story.selected + 1).min(story.lines.len()), story.lines.len());
    let mut caption =
        vec![ui.piece(key(Action::Up) + &key(Action::Down), Role::Key), ui.piece(place, Role::Dim)];
    if !story.guide.script.is_empty() && !key(Action::Copy).is_empty() {
        caption.extend([
            ui.piece(" · ", Role::Dim),
            ui.piece(key(Action::Copy), Role::Key),
            ui.piece(" copy SQL", Role::Dim),
        ]);
    }
    caption
}

/// Leaves out the workers' steps that matter least. If there are still too many, it scrolls to the selected one.
fn draw_steps(ui: Ui<'_>, buf: &mut Buffer, area: Rect, story: &Story<'_>) {
    let Some(selected) = story.lines.get(story.selected) else { return };
    let rows = usize::from(area.height);
    let mut lines = story.lines.clone();
    shorten(&mut lines, rows, |line| Story::is_action(line) || line == selected);
    let cursor = lines.iter().position(|line| line == selected).unwrap_or(0);
    let first = cursor.saturating_sub(rows / 2).min(lines.len().saturating_sub(rows));
    for (y, line) in (area.y..area.bottom()).zip(&lines[first..]) {
        paint::draw_line(buf, area.x, y, area.width, &row(ui, story, line, area.width));
        if line == selected {
            paint::draw_text(buf, area.x - 1, y, 1, "▶", ui.style(Role::Accent));
            paint::select(ui, buf, Rect { y, height: 1, ..area });
        }
    }
}

/// A wide screen has each step's SQL beside it.
fn row(ui: Ui<'_>, story: &Story<'_>, line: &Line, width: u16) -> Vec<Piece> {
    if usize::from(width) < BEFORE_SQL + NARROWEST_SQL {
        return step(ui, line, None);
    }
    let mut row = step(ui, line, Some(TEXT));
    row.push(ui.piece(format!(" {}", story.sql_of(line)), Role::Dim));
    row
}

fn draw_sql(ui: Ui<'_>, buf: &mut Buffer, area: Rect, sql: &str) {
    if area.height == 0 {
        return;
    }
    let left = paint::draw_text(buf, area.x, area.y, area.width, SQL_LABEL, ui.style(Role::Dim));
    let cells = area.right() - left;
    let mut parts = paint::wrap(sql, usize::from(cells));
    // The last row gets the rest, so that a cut shows.
    let rest = parts.split_off(parts.len().min(usize::from(area.height) - 1));
    parts.push(rest.join(" "));
    for (y, part) in (area.y..).zip(&parts) {
        paint::draw_text(buf, left, y, cells, part, ui.style(Role::Accent));
    }
}
