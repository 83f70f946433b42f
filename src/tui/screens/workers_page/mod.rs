//! Leases, workers and sessions as three panels of one page. Their heights follow the focus, and never their rows.

mod leases;
pub(in crate::tui) mod sessions;
pub(in crate::tui) mod workers;

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};

use crate::config::keys::Action;
use crate::text::wrap;
use crate::tui::paint::{self, Piece};
use crate::tui::state::{Msg, Screen, WORKERS_PAGE, side_panel_height};
use crate::tui::{Role, Ui};

/// The heads and two rows.
const LEAST_LIST_ROWS: u16 = 3;

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let side = side_panel_height(area.height);
    let heights = WORKERS_PAGE.map(|screen| match screen {
        _ if ui.app.shows(screen) => Constraint::Fill(1),
        // On most days, it has one sentence.
        Screen::Sessions => Constraint::Length(side.min(5)),
        _ => Constraint::Length(side),
    });
    let [of_leases, of_workers, of_sessions] = Layout::vertical(heights).areas(area);
    leases::draw(ui, buf, of_leases);
    workers::draw(ui, buf, of_workers);
    sessions::draw(ui, buf, of_sessions);
}

/// Draws a frame whose title begins with the panel's key and name. Returns the room inside.
fn draw_panel(ui: Ui<'_>, buf: &mut Buffer, area: Rect, screen: Screen, notes: Vec<Piece>) -> Rect {
    let key = ui.app.keys().binding(Action::Show(screen)).and_then(|binding| binding.keys.first());
    let mut title = Vec::new();
    if let Some(key) = key {
        title.push(ui.piece(format!("{key} "), Role::Key));
        ui.zones.borrow_mut().add(Rect { height: area.height.min(1), ..area }, Msg::Key(*key));
    }
    title.push(ui.piece(screen.title(), Role::Title));
    title.extend(notes);
    let border = if ui.app.shows(screen) { Role::Focus } else { Role::Border };
    paint::draw_padded_panel(ui, buf, area, &title, border)
}

/// Draws notes at the bottom of a panel, unless its list would get too short. Returns the room that is left.
fn draw_footnotes(buf: &mut Buffer, inner: Rect, lines: &[Vec<Piece>]) -> Rect {
    let height = inner.height.saturating_sub(lines.len() as u16);
    if height < LEAST_LIST_ROWS {
        return inner;
    }
    paint::draw_lines(buf, Rect { y: inner.y + height, height: inner.height - height, ..inner }, lines);
    Rect { height, ..inner }
}

fn dim_lines(ui: Ui<'_>, text: &str, cells: u16) -> Vec<Vec<Piece>> {
    wrap(text, cells.into()).into_iter().map(|line| vec![ui.piece(line, Role::Dim)]).collect()
}
