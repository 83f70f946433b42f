//! The first screen. The done jobs, the five figures, each lease holder and each type stand on one time axis. A problem's evidence
//! and the latest events are below it.

mod budget;
mod sections;

use ratatui::buffer::Buffer;
use ratatui::layout::Constraint::{Fill, Length};
use ratatui::layout::{Layout, Margin, Rect};

use super::events;
use crate::tui::state::Tile;
use crate::tui::state::lists::List;
use crate::tui::widgets::figures::{self, Heights, Picture};
use crate::tui::{Role, Ui, paint};
use budget::{Budget, Wants};
use sections::Lines;

/// From this many columns, the evidence and the events stand side by side.
const SIDE_BY_SIDE_FROM: u16 = 120;
/// From this many lines, the spare ones go round all graphs.
const ROUNDS_FROM: u16 = 22;
/// A worker holds a few jobs, so further lines would show nothing.
const MOST_FOR_HOLDER: u16 = 3;

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let has_problem = ui.app.problem_rows(ui.now).first().is_some_and(|worst| !worst.is_quiet());
    let is_wide = area.width >= SIDE_BY_SIDE_FROM;
    let wants = Wants {
        holders: sections::rows_of(ui, List::Workers),
        types: sections::rows_of(ui, List::Types),
        has_evidence: has_problem && !is_wide,
        types_first: ui.app.list() != List::Workers,
    };
    let budget = Budget::of(area.height, wants);
    let [frame, below] = Layout::vertical([Fill(1), Length(budget.evidence + budget.events)]).areas(area);
    let spare = frame.height.saturating_sub(figures::SMALLEST + budget.holders + budget.types);
    let lead = figures::leading_tile(ui);
    // The graph of a stuck lease is that of its holder.
    let sick_holders = wants.holders.sick.min(budget.holders.saturating_sub(1));
    let mut more_for_sick = 0;
    if lead == Some(Tile::Leases) && sick_holders > 0 {
        more_for_sick = (spare / 2 / sick_holders).min(MOST_FOR_HOLDER);
    }
    let spare = spare - more_for_sick * sick_holders;
    let heights =
        if area.height < ROUNDS_FROM { Heights::for_lead(lead, spare) } else { Heights::new(lead, spare) };
    let holders = budget.holders + more_for_sick * sick_holders;
    if let Some(picture) = figures::draw(ui, buf, frame, heights) {
        let part = |skip: u16, height: u16| {
            let lines = |all: Rect| Rect { y: all.y + skip, height, ..all };
            Picture { texts: lines(picture.texts), graphs: lines(picture.graphs), ..picture }
        };
        sections::draw_holders(ui, buf, part(0, holders), Lines { of_list: budget.holders, more_for_sick });
        sections::draw_types(ui, buf, part(holders, budget.types));
    }
    let below = below.inner(Margin::new(1, 0));
    let [evidence, events] = if has_problem && is_wide {
        Layout::horizontal([Fill(2), Fill(3)]).spacing(3).areas(below)
    } else {
        Layout::vertical([Length(budget.evidence), Fill(1)]).areas(below)
    };
    draw_evidence(ui, buf, evidence);
    events::draw_latest(ui, buf, events);
}

/// Of the selected problem, or else of the worst. A statement that doesn't fit whole is left out.
fn draw_evidence(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let rows = ui.app.problem_rows(ui.now);
    let selected = ui.app.selected_problem().filter(|_| ui.app.list() == List::Problems);
    let Some(problem) = selected.or(rows.first()).filter(|_| !area.is_empty()) else { return };
    let Some(facts) = ui.app.finding_facts(ui.now) else { return };
    let mut lines = Vec::new();
    for statement in facts.statements(problem, &problem.sentence()) {
        let wrapped = paint::wrap(&format!("{}.", ui.app.with_short_types(&statement)), area.width.into());
        if lines.len() + wrapped.len() <= area.height.into() {
            lines.extend(wrapped.into_iter().map(|line| vec![ui.piece(line, Role::Text)]));
        }
    }
    paint::draw_lines(buf, area, &lines);
}
