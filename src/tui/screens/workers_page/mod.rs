//! Leases, workers and sessions as the sections of one frame, on the Overview's time axis. The selected row's details are below it.

mod budget;
mod leases;
pub(in crate::tui) mod sessions;
pub(in crate::tui) mod workers;

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};

use crate::config::keys::Action;
use crate::model::Reading;
use crate::text::wrap;
use crate::tui::paint::{self, Piece};
use crate::tui::state::lists::List;
use crate::tui::state::{Msg, Screen};
use crate::tui::widgets::column_widths::least_room;
use crate::tui::widgets::figures::{self, Axis};
use crate::tui::widgets::reading::title_note;
use crate::tui::widgets::rows::Rows;
use crate::tui::{Role, Ui, panes};
use budget::{Budget, Share, Wants};

/// Cells of the frame and its padding.
const FRAME: u16 = 4;
/// A narrower graph would show nothing.
const NARROWEST_GRAPH: u16 = 12;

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

/// Where the list of a section goes.
#[derive(Clone, Copy)]
struct Place {
    texts: Rect,
    graphs: Rect,
    axis: Axis,
}

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let room = area.width.saturating_sub(FRAME);
    let graph_cells = graph_cells(ui, room);
    let sections = [leases::section(ui, room), workers::section(ui), sessions::section(ui)];
    let budget = Budget::of(area.height, sections.each_ref().map(|it| it.wants(ui, room)));
    let frame = Rect { height: budget.frame_height().min(area.height), ..area };
    let inner = paint::draw_padded_panel(ui, buf, frame, &[], Role::Border);
    let graphs = Rect { x: inner.right() - graph_cells, width: graph_cells, ..inner };
    let texts = Rect { width: if graph_cells > 0 { room - graph_cells - 1 } else { room }, ..inner };
    let axis = Axis::new(ui, graph_cells);

    let mut y = frame.y;
    for (section, share) in sections.into_iter().zip(budget.shares) {
        if y + 1 >= frame.bottom() {
            break;
        }
        let heading = Rect { y, height: 1, ..frame };
        let border = ui.style(if ui.app.shows(section.screen) { Role::Focus } else { Role::Border });
        if y == frame.y {
            buf.set_style(heading, border);
            figures::draw_marks(ui, buf, Rect { y, height: 1, ..graphs }, axis);
        } else {
            paint::draw_rule(buf, heading, border);
        }
        section.draw_title(ui, buf, heading, share);
        let list = |part: Rect| Rect { y: y + 1, height: share.list, ..part };
        let place = Place { texts: list(texts), graphs: list(graphs), axis };
        match section.screen {
            Screen::Workers => workers::draw(ui, buf, place, section.empty),
            Screen::Leases => leases::draw(ui, buf, place, section.empty),
            _ => sessions::draw(ui, buf, list(inner), section.empty),
        }
        y += 1 + share.list;
        paint::draw_lines(buf, Rect { y, height: share.footnotes, ..inner }, &section.footnotes);
        y += share.footnotes;
    }
    if graph_cells > 0 && frame.height > 1 {
        figures::draw_time_axis(
            ui,
            buf,
            Rect { y: frame.bottom() - 1, height: 1, ..graphs },
            axis.span,
            &[],
        );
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

    fn draw_title(&self, ui: Ui<'_>, buf: &mut Buffer, heading: Rect, share: Share) {
        let title = if self.rows == 0 && share.list == 0 { self.one_line(ui) } else { self.title(ui) };
        paint::draw_title(buf, heading, &title);
        let binding = ui.app.keys().binding(Action::Show(self.screen));
        if let Some(key) = binding.and_then(|binding| binding.keys.first()) {
            ui.zones.borrow_mut().add(heading, Msg::Key(*key));
        }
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
