//! Jobs by type, each with its graph. Recurring jobs, causes of failure and the latest jobs follow, if they have rows.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::sections::{FRAME, Sections};
use super::{causes, common, job_list, job_types, recurring};
use crate::tui::Ui;
use crate::tui::state::lists::List;
use crate::tui::widgets::grid::row_height;

/// A heading, and the heads of the columns.
const HEADS: u16 = 2;
const MOST_LATEST: u16 = 5;
/// The latest jobs come only after each type has this many lines.
const BEFORE_LATEST: u16 = 2;

/// The lines of each section, with its heading.
struct Heights {
    types: u16,
    common: u16,
    recurring: u16,
    causes: u16,
    latest: u16,
}

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    if let Some(view) = ui.app.jobs_view() {
        return job_list::draw(ui, buf, area, view);
    }
    let heights = Heights::of(ui, area);
    let type_lines = heights.types.saturating_sub(HEADS + job_types::footnotes(ui).len() as u16);
    let is_tall = row_height(ui.app.types().len(), type_lines) > 1;
    let graph_cells = job_types::graph_cells(ui, area.width.saturating_sub(FRAME), is_tall);
    let mut page = Sections::draw(ui, buf, area, graph_cells);
    job_types::draw(ui, buf, &mut page, heights.types);
    if let Some(view) = ui.app.common_jobs() {
        common::draw(ui, buf, page.take_framed(heights.common), view);
    }
    if heights.recurring > 0 {
        recurring::draw(ui, buf, &mut page, heights.recurring);
    }
    if heights.causes > 0 {
        causes::draw(ui, buf, &mut page, heights.causes);
    }
    if heights.latest > 0 {
        job_list::draw_latest(ui, buf, &mut page, heights.latest);
    }
}

impl Heights {
    /// Each section gets the lines that it needs, and the graphs get the rest. If they don't fit, none takes more than its share.
    fn of(ui: Ui<'_>, area: Rect) -> Self {
        let room = area.height.saturating_sub(1);
        let rows_of = |list| ui.app.table(list).total.min(1_000) as u16;
        let common = ui.app.common_jobs().map_or(0, common::height).min(room / 2);
        let has_recurring =
            rows_of(List::Recurring) > 0 && (common == 0 || ui.app.list() == List::Recurring);
        let has_causes = causes::is_shown(ui) && (common == 0 || ui.app.list() == List::Causes);
        let types = HEADS + rows_of(List::Types).max(1) + job_types::footnotes(ui).len() as u16;
        let share =
            ((room - common) / (1 + u16::from(has_recurring) + u16::from(has_causes))).max(HEADS + 1);
        let mut recurring = if has_recurring { (HEADS + rows_of(List::Recurring)).min(share) } else { 0 };
        let mut causes = if has_causes { (HEADS + rows_of(List::Causes).max(1)).min(share) } else { 0 };
        let mut spare = room.saturating_sub(types + common + recurring + causes);
        let mut take = |wanted: u16| {
            let taken = wanted.min(spare);
            spare -= taken;
            taken
        };
        if has_causes {
            let wanted =
                HEADS + rows_of(List::Causes) + causes::further_lines(ui, area.width).min(room / 4);
            causes += take(wanted.saturating_sub(causes));
        }
        if has_recurring {
            recurring += take(HEADS + rows_of(List::Recurring) - recurring);
        }
        take(rows_of(List::Types) * (BEFORE_LATEST - 1));
        let jobs = job_list::latest_jobs(ui).len().min(MOST_LATEST.into()) as u16;
        let latest = Some(take(1 + jobs)).filter(|lines| *lines > 1 && common == 0).unwrap_or(0);
        Self {
            types: room.saturating_sub(common + recurring + causes + latest),
            common,
            recurring,
            causes,
            latest,
        }
    }
}
