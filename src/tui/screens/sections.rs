//! One frame whose sections stand on one time axis, as on the Overview.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::paint::{self, Piece};
use crate::tui::widgets::figures::{self, Axis, Picture};
use crate::tui::{Role, Ui};

/// Cells of the frame and its padding.
pub(super) const FRAME: u16 = 4;
/// A narrower graph would show nothing.
pub(super) const NARROWEST_GRAPH: u16 = 12;

/// Hands out the frame's lines from top to bottom.
pub(super) struct Sections {
    frame: Rect,
    whole: Picture,
    next_y: u16,
}

impl Sections {
    pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, frame: Rect, graph_cells: u16) -> Self {
        let inner = paint::draw_padded_panel(ui, buf, frame, &[], Role::Border);
        let graph_cells = graph_cells.min(inner.width);
        let graphs = Rect { x: inner.right() - graph_cells, width: graph_cells, ..inner };
        let texts =
            Rect { width: inner.width.saturating_sub(graph_cells + u16::from(graph_cells > 0)), ..inner };
        let axis = Axis::new(ui, graph_cells);
        if graph_cells > 0 && frame.height > 1 {
            figures::draw_time_axis(
                ui,
                buf,
                Rect { y: frame.bottom() - 1, height: 1, ..graphs },
                axis.span,
                &[],
            );
        }
        Self { frame, whole: Picture { texts, graphs, axis }, next_y: frame.y }
    }

    pub(super) fn lines_left(&self) -> u16 {
        self.frame.bottom().saturating_sub(self.next_y + 1)
    }

    /// Begins a section, and returns its line. The first is the frame's top. `None` if there's no room.
    pub(super) fn heading(
        &mut self,
        ui: Ui<'_>,
        buf: &mut Buffer,
        title: &[Piece],
        has_focus: bool,
    ) -> Option<Rect> {
        if self.lines_left() == 0 {
            return None;
        }
        let line = Rect { y: self.next_y, height: 1, ..self.frame };
        let border = ui.style(if has_focus { Role::Focus } else { Role::Border });
        if line.y == self.frame.y {
            buf.set_style(line, border);
            figures::draw_marks(
                ui,
                buf,
                Rect { y: line.y, height: 1, ..self.whole.graphs },
                self.whole.axis,
            );
        } else {
            paint::draw_rule(buf, line, border);
        }
        paint::draw_title(buf, line, title);
        self.next_y += 1;
        Some(line)
    }

    /// The next lines, as far as there's room.
    pub(super) fn take(&mut self, lines: u16) -> Picture {
        let (y, height) = (self.next_y, lines.min(self.lines_left()));
        self.next_y += height;
        let part = |all: Rect| Rect { y, height, ..all };
        Picture { texts: part(self.whole.texts), graphs: part(self.whole.graphs), ..self.whole }
    }

    /// The same without room for graphs.
    pub(super) fn take_wide(&mut self, lines: u16) -> Rect {
        Rect { width: self.frame.width.saturating_sub(FRAME), ..self.take(lines).texts }
    }

    /// The same with the frame at both sides.
    pub(super) fn take_framed(&mut self, lines: u16) -> Rect {
        Rect { x: self.frame.x, width: self.frame.width, ..self.take(lines).texts }
    }
}
