//! The five figures as the rows of one panel, with their graphs above one time axis.

mod graphs;
mod marks;
mod texts;
mod time_axis;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;

use crate::text::{pad_left, width};
use crate::tui::state::lists::List;
use crate::tui::state::{Msg, Screen, Tile};
use crate::tui::{Role, Ui, paint};
use graphs::Axis;
use texts::Texts;
pub(in crate::tui) use texts::{claimed, named_holders, paused_jobs};

/// The height with one line for each figure.
pub(in crate::tui) const SMALLEST: u16 = 7;
/// With more lines, this many graphs share them: all but that of the reconnects, and one for the done jobs.
const TALL_GRAPHS: u16 = 5;
const NAME: u16 = 12;
const FIGURE: u16 = 13;
const GAP: u16 = 2;

/// The height in which each tall graph has this many lines.
pub(in crate::tui) fn height_for(lines: u16) -> u16 {
    3 + TALL_GRAPHS * lines
}

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    if area.height < SMALLEST {
        return;
    }
    let border = if ui.app.selected_tile().is_some() { Role::Focus } else { Role::Border };
    let title = ui
        .app
        .sample()
        .filter(|_| ui.app.is_stale(ui.now))
        .map(|sample| ui.piece(format!("as of {}", ui.clock(sample.taken_at)), Role::Warn));
    let inner = paint::draw_padded_panel(ui, buf, area, title.as_slice(), border);
    let note = (inner.width / 4).saturating_sub(4).clamp(12, 27);
    let text = (NAME + FIGURE + GAP + note + 1).min(inner.width);
    let plot = Rect { x: inner.x + text, width: inner.width - text, ..inner };
    let axis = Axis::new(ui, plot.width);
    let has_done_row = area.height > SMALLEST;
    let mut spare = inner.height.saturating_sub(TALL_GRAPHS + 1);
    let mut graphs_left = TALL_GRAPHS;
    let mut y = inner.y;
    let mut is_rebuilt = vec![false; plot.width.into()];
    let figures = Tile::ALL.into_iter().map(Some).chain(has_done_row.then_some(None));
    for (row, tile) in figures.enumerate() {
        let mut height = 1;
        if tile != Some(Tile::Reconnects) {
            let more = spare.div_ceil(graphs_left);
            (height, spare, graphs_left) = (1 + more, spare - more, graphs_left - 1);
        }
        let line = Rect { y: y + height - 1, height: 1, width: text.saturating_sub(1), ..inner };
        let name = tile.map_or("Done", Tile::name);
        draw_texts(ui, buf, line, name, &tile.map_or_else(|| texts::done(ui), |tile| texts::of(ui, tile)));
        graphs::draw(ui, buf, Rect { y, height, ..plot }, tile, axis, &mut is_rebuilt);
        if tile.is_some() && ui.app.shows(Screen::Overview) {
            ui.zones
                .borrow_mut()
                .add(Rect { y, height, ..inner }, Msg::Row { list: List::Tiles, row, top: 0 });
        }
        if tile.is_some() && tile == ui.app.selected_tile() {
            paint::draw_text(buf, line.x - 1, line.y, 1, "▶", ui.style(Role::Accent));
            paint::select(ui, buf, line);
        }
        y += height;
    }
    marks::draw(ui, buf, Rect { y: area.y, height: 1, ..plot }, axis);
    time_axis::draw(ui, buf, Rect { y: area.bottom() - 1, height: 1, ..plot }, axis.span, &is_rebuilt);
}

fn draw_texts(ui: Ui<'_>, buf: &mut Buffer, line: Rect, name: &str, texts: &Texts) {
    let is_stale = ui.app.is_stale(ui.now);
    let style = |role| ui.style(if is_stale { Role::Dim } else { role });
    let figure = pad_left(texts.figure.fitting(FIGURE.into()), FIGURE.into());
    let room = usize::from(line.width.saturating_sub(NAME + FIGURE + GAP));
    let pieces = [
        (format!("{name}{}", " ".repeat(usize::from(NAME) - width(name))), style(Role::Text)),
        (figure, style(texts.figure.role).add_modifier(Modifier::BOLD)),
        ui.piece(" ".repeat(GAP.into()), Role::Text),
        (texts.note.fitting(room).to_owned(), style(texts.note.role)),
    ];
    paint::draw_line(buf, line.x, line.y, line.width, &pieces);
}
