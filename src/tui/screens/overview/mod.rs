//! The first screen. The done jobs, the five figures, each lease holder and each type stand on one time axis. A problem's evidence
//! and the latest events are below it.

mod budget;
mod sections;
mod unnamed_leases;

use ratatui::buffer::Buffer;
use ratatui::layout::Constraint::{Fill, Length};
use ratatui::layout::{Layout, Margin, Rect};

use super::events;
use crate::tui::state::lists::List;
use crate::tui::widgets::figures::{self, Heights, Picture, Shapes};
use crate::tui::{Role, Ui, paint};
use budget::{Budget, Wants};

/// From this many columns, the evidence and the events stand side by side.
const SIDE_BY_SIDE_FROM: u16 = 120;

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let wants = Wants {
        holders: sections::rows_of_holders(ui),
        types: sections::rows_of(ui, List::Types),
        types_first: ui.app.list() != List::Workers,
    };
    let shapes = Shapes::of(ui, area.height);
    let budget = Budget::of(area.height - u16::from(shapes.has_notify_queue), wants);
    let heights = Heights::new(budget.graphs, shapes);
    let [frame, below] =
        Layout::vertical([Length(heights.total() + budget.holders + budget.types), Fill(1)]).areas(area);
    if let Some(picture) = figures::draw(ui, buf, frame, heights) {
        let part = |skip: u16, height: u16| {
            let lines = |all: Rect| Rect { y: all.y + skip, height, ..all };
            Picture { texts: lines(picture.texts), graphs: lines(picture.graphs), ..picture }
        };
        sections::draw_holders(ui, buf, part(0, budget.holders));
        sections::draw_types(ui, buf, part(budget.holders, budget.types));
    }
    let below = below.inner(Margin::new(1, 0));
    let is_wide = area.width >= SIDE_BY_SIDE_FROM;
    let [left, right] = Layout::horizontal([Fill(2), Fill(3)]).spacing(3).areas(below);
    let events = match draw_evidence(ui, buf, if is_wide { left } else { below }) {
        1.. if is_wide => right,
        lines => Rect { y: below.y + lines, height: below.height - lines, ..below },
    };
    events::draw_latest(ui, buf, events);
}

/// Of the selected problem, or else of the worst. A statement that doesn't fit whole is left out. Returns the lines that it has used.
fn draw_evidence(ui: Ui<'_>, buf: &mut Buffer, area: Rect) -> u16 {
    let rows = ui.app.problem_rows(ui.now);
    let selected = ui.app.selected_problem().filter(|_| ui.app.list() == List::Problems);
    let Some(problem) = selected.or(rows.first()).filter(|_| !area.is_empty()) else { return 0 };
    let Some(facts) = ui.app.finding_facts(ui.now) else { return 0 };
    let mut lines = Vec::new();
    for statement in facts.statements(problem, &problem.sentence()) {
        let wrapped = paint::wrap(&format!("{}.", ui.app.with_short_types(&statement)), area.width.into());
        if lines.len() + wrapped.len() <= area.height.into() {
            lines.extend(wrapped.into_iter().map(|line| vec![ui.piece(line, Role::Text)]));
        }
    }
    paint::draw_lines(buf, area, &lines);
    lines.len() as u16
}
