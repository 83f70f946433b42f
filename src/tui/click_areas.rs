//! Clickable areas of a frame, the columns that it left out, and how far its popup scrolls.

use ratatui::layout::{Position, Rect};

use super::state::lists::List;
use super::state::{App, Msg, ShownRow};

#[derive(Clone, Debug, Default)]
pub struct Zones {
    /// Area, first visible row and length of each list.
    lists: Vec<(List, Rect, usize, usize)>,
    /// Column headers, key hints and tabs.
    spots: Vec<(Rect, Msg)>,
    /// Indexes of the columns that each list left out.
    pub(super) undrawn: Vec<(List, Vec<usize>)>,
    /// The row that had the cursor.
    pub(super) cursor: Option<ShownRow>,
    /// The open popup's maximum scroll offset, in rows.
    pub last_top: usize,
}

impl Zones {
    pub(super) fn add_list(&mut self, list: List, area: Rect, top: usize, len: usize) {
        self.lists.push((list, area, top, len));
    }

    pub(super) fn add(&mut self, area: Rect, msg: Msg) {
        self.spots.push((area, msg));
    }

    pub(super) fn without_clicks(self) -> Self {
        Self { last_top: self.last_top, ..Self::default() }
    }

    /// Tells the state what only drawing finds out.
    pub(crate) fn report_to(&self, app: &mut App) {
        app.limit_scrolling(self.last_top);
        app.note_shown_row(self.cursor.clone());
        for (list, columns) in &self.undrawn {
            app.note_undrawn(*list, columns.clone());
        }
        for (list, area, ..) in &self.lists {
            app.note_drawn_lines(*list, area.height);
        }
    }

    pub fn click(&self, column: u16, row: u16) -> Option<Msg> {
        let at = Position::new(column, row);
        if let Some((_, msg)) = self.spots.iter().find(|(area, _)| area.contains(at)) {
            return Some(msg.clone());
        }
        let (list, area, top, len) = *self.lists.iter().find(|(_, area, _, _)| area.contains(at))?;
        let row = top + usize::from(row - area.y);
        (row < len).then_some(Msg::Row { list, row, top })
    }
}
