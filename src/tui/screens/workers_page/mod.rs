//! Leases, workers and sessions as the sections of one frame, on the Overview's time axis. The selected row's details are below it.

mod budget;
mod leases;
pub(in crate::tui) mod sessions;
pub(in crate::tui) mod workers;

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};

use super::sections::{FRAME, NARROWEST_GRAPH, Sections};
use crate::config::keys::Action;
use crate::model::Reading;
use crate::text::wrap;
use crate::tui::paint::{self, Piece};
use crate::tui::state::lists::List;
use crate::tui::state::{Msg, Screen};
use crate::tui::widgets::column_widths::least_room;
use crate::tui::widgets::figures::Axis;
use crate::tui::widgets::reading::title_note;
use crate::tui::widgets::rows::Rows;
use crate::tui::{Role, Ui, panes};
use budget::{Budget, Wants};

/// What a section says apart from its rows.
struct Section {
    screen: Screen,
    /// They follow its name.
    notes: Vec<Piece>,
    /// The rows for which it keeps room.
    rows: usize,
    /// What it says without a row.
    empty: (String, Role),
    footnotes: Rows,
}

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let room = area.width.saturating_sub(FRAME);
    let graph_cells = graph_cells(ui, room);
    let sections = [leases::section(ui, room), workers::section(ui), sessions::section(ui)];
    let budget = Budget::of(
        area.height,
        sections.each_ref().map(|it| it.wants(ui, room)),
        graph_cells > 0 && workers::has_bars(ui, Axis::new(ui, graph_cells)),
        leases::has_problem(ui),
    );
    let frame = Rect { height: budget.frame_height().min(area.height), ..area };
    let mut page = Sections::draw(ui, buf, frame, graph_cells);
    for (section, share) in sections.into_iter().zip(budget.shares) {
        let title =
            if section.rows == 0 && share.list == 0 { section.one_line(ui) } else { section.title(ui) };
        let Some(heading) = page.heading(ui, buf, &title, ui.app.shows(section.screen)) else { break };
        let binding = ui.app.keys().binding(Action::Show(section.screen));
        if let Some(key) = binding.and_then(|binding| binding.keys.first()) {
            ui.zones.borrow_mut().add(heading, Msg::Key(*key));
        }
        match section.screen {
            Screen::Workers => workers::draw(ui, buf, page.take(share.list), section.empty),
            Screen::Leases => leases::draw(ui, buf, page.take(share.list), section.empty),
            _ => sessions::draw(ui, buf, page.take_wide(share.list), section.empty),
        }
        paint::draw_lines(buf, page.take_wide(share.footnotes), &section.footnotes);
    }
    let below = Rect { y: frame.bottom(), height: area.height - frame.height, ..area };
    panes::draw_unframed(ui, buf, below.inner(Margin::new(1, 0)));
}

/// The columns come first. The graphs get what they leave, up to two fifths.
fn graph_cells(ui: Ui<'_>, room: u16) -> u16 {
    if ui.app.shows_payloads() {
        return 0;
    }
    // The details have a worker's further columns, but not a lease's attempts.
    let for_workers = least_room(&workers::columns(ui, room), ui.app.table(List::Workers), 1);
    let for_leases = least_room(&leases::columns(ui, room), ui.app.table(List::Leases), 2);
    let cells = room.saturating_sub(for_workers.max(for_leases) + 1).min(room / 5 * 2);
    if cells < NARROWEST_GRAPH { 0 } else { cells }
}

impl Section {
    fn title(&self, ui: Ui<'_>) -> Vec<Piece> {
        let key = ui.app.keys().key_text(Action::Show(self.screen));
        let mut title = Vec::from_iter((!key.is_empty()).then(|| ui.piece(format!("{key} "), Role::Key)));
        title.push(ui.piece(self.screen.title(), Role::Title));
        title.extend(self.notes.iter().cloned());
        title
    }

    /// The title, with what an empty list says.
    fn one_line(&self, ui: Ui<'_>) -> Vec<Piece> {
        let (text, role) = &self.empty;
        let mut line = self.title(ui);
        line.extend((!text.is_empty()).then(|| ui.piece(format!(" · {text}"), *role)));
        line
    }

    fn wants(&self, ui: Ui<'_>, room: u16) -> Wants {
        let list = match self.rows {
            0 => u16::from(paint::pieces_width(&self.one_line(ui)) >= room.into()),
            rows => rows.min(1_000) as u16 + budget::HEADS,
        };
        let has_focus = ui.app.shows(self.screen);
        Wants { list, footnotes: if has_focus { self.footnotes.len() as u16 } else { 0 }, has_focus }
    }
}

/// How old a list's rows are. Without any, the text for the empty list has the reason.
fn age_note<T>(ui: Ui<'_>, reading: &Reading<T>) -> Option<Piece> {
    reading.value()?;
    title_note(ui, reading)
}

fn dim_lines(ui: Ui<'_>, text: &str, cells: u16) -> Rows {
    wrap(text, cells.into()).into_iter().map(|line| vec![ui.piece(line, Role::Dim)]).collect()
}
