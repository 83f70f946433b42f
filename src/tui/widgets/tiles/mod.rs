//! Draws the five tiles. Their places and names depend only on the terminal's width.

mod texts;

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Margin, Rect};
use ratatui::style::Style;

use crate::text::width;
use crate::tui::state::lists::List;
use crate::tui::state::{Msg, Tile};
use crate::tui::{Role, Ui, paint};
pub(in crate::tui) use texts::{claimed, named_holders, paused_jobs};

pub(in crate::tui) const HEIGHT: u16 = 4;
/// The widths in the smallest terminal, where equal ones would cut a name.
const NARROW: [u16; 5] = [12, 14, 11, 11, 12];

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    if area.height < HEIGHT {
        return;
    }
    let shares = if area.width < 80 { NARROW } else { [1; 5] };
    let areas: [Rect; 5] = Layout::horizontal(shares.map(Constraint::Fill)).areas(area);
    for (row, (tile, area)) in Tile::ALL.into_iter().zip(areas).enumerate() {
        ui.zones.borrow_mut().add(area, Msg::Row { list: List::Tiles, row, top: 0 });
        draw_tile(ui, buf, area, tile);
    }
}

fn draw_tile(ui: Ui<'_>, buf: &mut Buffer, area: Rect, tile: Tile) {
    let is_selected = ui.app.selected_tile() == Some(tile);
    paint::draw_padded_panel(ui, buf, area, &[], if is_selected { Role::Focus } else { Role::Border });
    let mut inner = area.inner(Margin::new(1, 1));
    let is_roomy = buf.area.width >= 80;
    let title = if is_roomy { format!(" {} ", tile.name()) } else { tile.name().to_owned() };
    let style = Style::reset().patch(ui.style(Role::Title));
    let end = paint::draw_text(buf, inner.x, area.y, inner.width, &title, style);
    if is_selected {
        paint::draw_text(buf, area.x + u16::from(is_roomy), area.y, 1, "▶", ui.style(Role::Accent));
        paint::select(ui, buf, Rect::new(inner.x, area.y, end - inner.x, 1));
    }
    if is_roomy {
        inner = Rect { x: inner.x + 1, width: inner.width.saturating_sub(1), ..inner };
    }
    let cells = usize::from(inner.width);
    for (y, line) in (inner.y..).zip(texts::lines(ui, tile, cells)) {
        let fitting = line.wordings.iter().find(|text| width(text) <= cells).or(line.wordings.last());
        let role = if ui.app.is_stale(ui.now) { Role::Dim } else { line.role };
        paint::draw_text(buf, inner.x, y, inner.width, fitting.map_or("", String::as_str), ui.style(role));
    }
}
