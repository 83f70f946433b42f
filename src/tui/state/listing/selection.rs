//! List cursor that stays on its item when the order changes.
//!
//! It remembers the item's key (a lease by id and token, a worker by name, an event by number), not its row. If the
//! item leaves the list, nothing is selected, so that an action never hits its neighbour.

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RowKey {
    pub id: String,
    /// Distinguishes rows with the same id: the token of a lease, or the kind of a blocker without a session.
    pub token: String,
}

impl RowKey {
    pub fn new(id: impl ToString) -> Self {
        Self { id: id.to_string(), token: String::new() }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selection {
    key: Option<RowKey>,
    /// The user has moved the cursor. Until then, it stays on the first row.
    is_chosen: bool,
    /// The cursor stays on its item for now, because the user has opened or changed that item.
    held: bool,
    row: usize,
    top: usize,
    present: bool,
    /// The cursor moved, so `follow` must read the key of its new row.
    moved: bool,
}

impl Selection {
    pub fn key(&self) -> Option<&RowKey> {
        if self.present { self.key.as_ref() } else { None }
    }

    pub fn is_gone(&self) -> bool {
        self.key.is_some() && !self.present
    }

    /// Whether a person has put the cursor where it is.
    pub(super) fn is_on_purpose(&self) -> bool {
        self.is_chosen || self.held
    }

    /// Row of the selected item, or its last known row if it has left the list.
    pub fn row(&self) -> usize {
        self.row
    }

    /// First visible row of a list with `len` rows, `height` of which fit.
    pub fn top(&self, len: usize, height: usize) -> usize {
        let most = len.saturating_sub(height);
        let lowest = (self.row + 1).saturating_sub(height);
        self.top.clamp(lowest.min(self.row), self.row.max(lowest)).min(most)
    }

    /// Finds the selected item again after the list has changed or the cursor has moved. `at` returns the key of a
    /// row, `find` the row of a key.
    pub fn follow(
        &mut self,
        len: usize,
        at: impl Fn(usize) -> Option<RowKey>,
        find: impl Fn(&RowKey) -> Option<usize>,
    ) {
        if std::mem::take(&mut self.moved) && len > 0 {
            self.row = self.row.min(len - 1);
            self.key = at(self.row);
            self.present = self.key.is_some();
        } else if !self.is_chosen && !self.held {
            *self = Self { key: at(0), present: len > 0, ..Self::default() };
        } else if let Some(row) = self.key.as_ref().and_then(find) {
            // scroll the list so that the cursor keeps its place on the screen
            self.top = (self.top + row).saturating_sub(self.row);
            self.row = row;
            self.present = true;
        } else {
            self.present = false;
            self.row = self.row.min(len.saturating_sub(1));
        }
    }

    /// Selects a row without scrolling. `top` is the first visible row.
    pub fn choose(&mut self, row: usize, top: usize, len: usize) {
        if row < len {
            let key = self.key.take();
            *self = Self { key, row, top, moved: true, is_chosen: true, ..Self::default() };
        }
    }

    /// Keeps the cursor on the selected item, even if the user hasn't moved it.
    pub fn hold(&mut self) {
        self.held = self.key.is_some();
    }

    /// Puts the cursor on this item until it's released. While the item isn't listed, nothing is selected.
    pub(crate) fn aim_at(&mut self, key: RowKey) {
        *self = Self { key: Some(key), held: true, ..Self::default() };
    }

    /// Selects nothing, until a person moves the cursor.
    pub(crate) fn clear(&mut self) {
        *self = Self { is_chosen: true, ..Self::default() };
    }

    pub(crate) fn is_cleared(&self) -> bool {
        self.is_chosen && self.key.is_none()
    }

    /// Puts the cursor on this row, unless a person has put it somewhere.
    pub(super) fn rest_on(&mut self, row: usize, key: RowKey) {
        if !self.is_on_purpose() {
            *self = Self { key: Some(key), row, present: true, ..Self::default() };
        }
    }

    /// Whether the cursor is on this item, or waits for it to be listed.
    pub(crate) fn is_on(&self, key: &RowKey) -> bool {
        self.key.as_ref() == Some(key)
    }

    /// Shows the list from its start, as far as the cursor allows.
    pub(crate) fn scroll_to_start(&mut self) {
        self.top = 0;
    }

    pub fn release(&mut self) {
        self.held = false;
    }

    /// Moves the cursor by `by` rows. Call [`Selection::follow`] afterwards to select the item there.
    pub fn step(&mut self, by: isize, len: usize, height: usize) {
        if len == 0 {
            return;
        }
        let by = if self.key.is_none() && by == 1 { 0 } else { by };
        self.row = self.row.saturating_add_signed(by).min(len - 1);
        self.moved = true;
        self.is_chosen = true;
        self.top = self.top(len, height.max(1));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn follow(s: &mut Selection, list: &str) {
        let v: Vec<RowKey> = list.chars().map(RowKey::new).collect();
        s.follow(v.len(), |i| v.get(i).cloned(), |k| v.iter().position(|c| c == k));
    }

    fn step(s: &mut Selection, by: isize, list: &str) {
        s.step(by, list.chars().count(), 3);
        follow(s, list);
    }

    #[test]
    fn the_cursor_stays_on_its_thing_and_on_its_screen_row_when_the_order_changes() {
        let mut s = Selection::default();
        follow(&mut s, "abcdef");
        step(&mut s, 4, "abcdef");
        assert_eq!((s.key(), s.row(), s.top(6, 3)), (Some(&RowKey::new('e')), 4, 2));
        follow(&mut s, "xyabcdef");
        assert_eq!((s.key(), s.row(), s.top(8, 3)), (Some(&RowKey::new('e')), 6, 4));
        follow(&mut s, "efabcd");
        assert_eq!((s.key(), s.row(), s.top(6, 3)), (Some(&RowKey::new('e')), 0, 0));
    }

    #[test]
    fn the_cursor_is_always_within_the_rows_shown() {
        for len in 0..12usize {
            for height in 0..6usize {
                for row in 0..len.max(1) {
                    for top in 0..14 {
                        let s = Selection {
                            key: Some(RowKey::new('a')),
                            is_chosen: true,
                            held: false,
                            row,
                            top,
                            present: true,
                            moved: false,
                        };
                        let t = s.top(len, height);
                        if height > 0 && len > 0 {
                            assert!(t <= row && row < t + height, "{len} {height} {row} {top} -> {t}");
                        }
                    }
                }
            }
        }
    }
}
