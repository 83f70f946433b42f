//! The done jobs and the five figures as the rows of one panel, with their graphs above one time axis.

mod axis;
mod graphs;
mod heights;
pub(in crate::tui) mod listener_graphs;
mod lock_band;
mod marks;
pub(in crate::tui) mod notify_queue;
pub(in crate::tui) mod row_graphs;
mod texts;
mod time_axis;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;

use crate::text::{pad_left, width};
use crate::tui::state::lists::List;
use crate::tui::state::{Msg, Screen, Tile};
use crate::tui::{Role, Ui, paint};
pub(in crate::tui) use axis::Axis;
pub(in crate::tui) use heights::{Heights, Shapes};
pub(in crate::tui) use marks::draw as draw_marks;
use texts::Texts;
pub(in crate::tui) use texts::{claimed, named_holders, paused_jobs};
pub(in crate::tui) use time_axis::draw as draw_time_axis;

/// The height of the frame, and of one line for the done jobs and each figure.
pub(in crate::tui) const SMALLEST: u16 = 8;
const NAME: u16 = 12;
const FIGURE: u16 = 13;
const GAP: u16 = 2;

/// What other rows of the panel need to stand on the same axis.
#[derive(Clone, Copy)]
pub(in crate::tui) struct Picture {
    /// The lines below the figures, without the graphs.
    pub texts: Rect,
    /// The same lines, with only the graphs.
    pub graphs: Rect,
    pub axis: Axis,
}

/// Draws the panel. The lines below the figures stay free. `None` if it doesn't fit.
pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect, heights: Heights) -> Option<Picture> {
    let lines_below = area.height.checked_sub(heights.total())?;
    let border = if ui.app.selected_tile().is_some() { Role::Focus } else { Role::Border };
    let title = ui
        .app
        .sample()
        .filter(|_| ui.app.is_stale(ui.now))
        .map(|sample| ui.piece(format!("as of {}", ui.clock(sample.taken_at)), Role::Warn));
    let inner = paint::draw_padded_panel(ui, buf, area, title.as_slice(), border);
    let note = (inner.width / 4).saturating_sub(4).clamp(12, 44);
    let text = Rect { width: (NAME + FIGURE + GAP + note).min(inner.width.saturating_sub(1)), ..inner };
    let plot = Rect { x: text.right() + 1, width: inner.width.saturating_sub(text.width + 1), ..inner };
    let axis = Axis::new(ui, plot.width);
    let mut is_rebuilt = vec![false; plot.width.into()];
    // The first scale stands in the same line, and covers them.
    marks::draw(ui, buf, Rect { y: area.y, height: 1, ..plot }, axis);

    let mut y = inner.y;
    for (row, tile) in Tile::ALL.into_iter().enumerate() {
        if heights.has_rules && row > 0 {
            paint::draw_rule(buf, Rect { y, height: 1, ..area }, ui.style(border));
            y += 1;
        }
        let height = heights.of(tile);
        let line = Rect { y, height: 1, ..text };
        draw_texts(ui, buf, line, tile.name(), &texts::of(ui, tile, heights.notify_queue > 0));
        let top = graphs::draw(ui, buf, Rect { y, height, ..plot }, tile, axis, &mut is_rebuilt);
        if tile != Tile::Reconnects {
            lock_band::draw(
                ui,
                buf,
                Rect { y, height, ..plot },
                axis,
                (tile == Tile::Done).then_some(" locked "),
            );
        }
        match top {
            Some(top) if heights.has_rules => {
                draw_scale(ui, buf, Rect { y: y - 1, height: 1, ..plot }, &top)
            }
            Some(top) if height > 1 => {
                let range = pad_left(&format!("0 – {top}"), usize::from(NAME + FIGURE));
                paint::draw_text(buf, line.x, y + 1, line.width, &range, ui.style(Role::Dim));
            }
            _ => {}
        }
        if ui.app.shows(Screen::Overview) {
            ui.zones
                .borrow_mut()
                .add(Rect { y, height, ..inner }, Msg::Row { list: List::Tiles, row, top: 0 });
        }
        if ui.app.selected_tile() == Some(tile) {
            paint::draw_text(buf, line.x - 1, line.y, 1, "▶", ui.style(Role::Accent));
            paint::select(ui, buf, line);
        }
        y += height;
        if tile == Tile::Queue && heights.notify_queue > 0 {
            let rule = u16::from(heights.has_rules);
            y += rule;
            draw_texts(
                ui,
                buf,
                Rect { y, height: 1, ..text },
                notify_queue::NAME,
                &texts::notify_queue(ui),
            );
            let top =
                notify_queue::draw_graph(ui, buf, Rect { y, height: heights.notify_queue, ..plot }, axis);
            if heights.has_rules {
                paint::draw_rule(buf, Rect { y: y - rule, height: 1, ..area }, ui.style(border));
                draw_scale(ui, buf, Rect { y: y - rule, height: 1, ..plot }, &top);
            }
            y += heights.notify_queue;
        }
    }
    graphs::mention_history(ui, buf, Rect { height: 1, ..plot }, axis);
    time_axis::draw(ui, buf, Rect { y: area.bottom() - 1, height: 1, ..plot }, axis.span, &is_rebuilt);
    let below = |part: Rect| Rect { y, height: lines_below, ..part };
    Some(Picture { texts: below(text), graphs: below(plot), axis })
}

/// Writes the top of a graph's scale into the rule above it.
pub(in crate::tui) fn draw_scale(ui: Ui<'_>, buf: &mut Buffer, rule: Rect, top: &str) {
    if width(top) < rule.width.into() {
        let label = Rect { x: rule.x - 1, width: width(top) as u16 + 2, ..rule };
        paint::clear(buf, label);
        paint::draw_text(buf, rule.x, rule.y, rule.width, top, ui.style(Role::Dim));
    }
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
