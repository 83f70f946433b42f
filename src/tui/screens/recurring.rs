//! The list of recurring jobs.

use ratatui::buffer::Buffer;

use super::sections::Sections;
use crate::diagnosis::views::remembered::{cut_of_schedules, time_ago};
use crate::diagnosis::{Level, Schedule, Timing};
use crate::tui::paint::Piece;
use crate::tui::state::lists::{List, ScheduleColumn};
use crate::tui::state::table::Row;
use crate::tui::widgets::grid::{self, Grid, Look, Widths, filter_title};
use crate::tui::{Role, Ui};

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, page: &mut Sections, lines: u16) {
    let mut title = vec![ui.piece("Recurring jobs", Role::Title)];
    title.extend(filter_title(ui, List::Recurring));
    if let Some(cut) = ui.app.sample().and_then(cut_of_schedules) {
        title.push(ui.piece(format!(" · {cut}"), Role::Accent));
    }
    if let Some(why) = ui.app.sample().and_then(|sample| sample.activity.recurring.trouble()) {
        title.push(ui.piece(format!(" · can't see the schedules: {why}"), Role::Unknown));
    }
    page.heading(ui, buf, &title, ui.app.list() == List::Recurring);
    let inner = page.take_wide(lines - 1);
    let grid = Grid {
        list: List::Recurring,
        columns: Schedule::COLUMNS,
        rows: ui.app.schedules(),
        empty: (String::new(), Role::Dim),
    };
    let mark = |of: &Schedule| (of.is_overdue() || of.has_failed()).then_some(Level::Warn);
    let look = Look { mark: Some(&mark), wrapped: None, graphs: None };
    grid.draw(ui, buf, inner, look, |of, w| row(ui, of, w));
}

fn row(ui: Ui<'_>, of: &Schedule, w: Widths<'_, ScheduleColumn>) -> Vec<Vec<Piece>> {
    let now = ui.app.server_now(ui.now);
    let name = if of.job.name.is_empty() { "(no type)" } else { &of.job.name };
    let result = if of.has_failed() { Role::Warn } else { Role::Dim };
    let next = match of.timing {
        Timing::Missed => Role::Warn,
        Timing::Absent | Timing::Paused => Role::Accent,
        Timing::OnTime => Role::Text,
        Timing::Unknown => Role::Unknown,
    };
    w.row(|column, cells| match column {
        ScheduleColumn::Name => grid::text_cell(ui, name, cells, Role::Text),
        ScheduleColumn::Rule => grid::text_cell(ui, &of.rule(), cells, Role::Dim),
        ScheduleColumn::LastRun => grid::right_cell(ui, &time_ago(of.job.last_run, now), cells, Role::Text),
        ScheduleColumn::Result => grid::text_cell(ui, of.result(), cells, result),
        ScheduleColumn::NextRun => grid::right_cell(ui, &of.next(now), cells, next),
    })
}
