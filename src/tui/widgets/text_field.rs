//! Draws the text of a field with its cursor: a bar at the end, and elsewhere a reversed letter, so that no text moves.

use ratatui::style::Modifier;
use unicode_segmentation::UnicodeSegmentation;

use super::rows::Rows;
use crate::text::{clean, width};
use crate::tui::paint::{Piece, pieces_width};
use crate::tui::state::Cursor;
use crate::tui::{Role, Ui};

struct Letters {
    all: Vec<Piece>,
    cursor_at: usize,
}

fn letters(ui: Ui<'_>, text: &str, cursor: Cursor) -> Letters {
    let place = cursor.place_in(text);
    let (mut all, mut cursor_at) = (Vec::new(), 0);
    for (at, letter) in text.grapheme_indices(true) {
        if at <= place {
            cursor_at = all.len();
        }
        all.push(
            ui.piece(if letter.trim().is_empty() { " ".to_owned() } else { clean(letter) }, Role::Accent),
        );
    }
    if place == text.len() {
        cursor_at = all.len();
        all.push(ui.piece("▏", Role::Accent));
    } else {
        all[cursor_at].1 = ui.style(Role::Accent).add_modifier(Modifier::REVERSED);
    }
    Letters { all, cursor_at }
}

/// At most `cells` of the text. It scrolls so that the cursor shows.
pub(in crate::tui) fn line(ui: Ui<'_>, text: &str, cursor: Cursor, cells: usize) -> Vec<Piece> {
    let Letters { all, cursor_at } = letters(ui, text, cursor);
    if pieces_width(&all) <= cells {
        return all;
    }
    // Either end may need a mark for its cut.
    let room = cells.saturating_sub(2);
    let (mut first, mut last) = (cursor_at, cursor_at);
    while first > 0 && pieces_width(&all[first - 1..=last]) <= room {
        first -= 1;
    }
    while last + 1 < all.len() && pieces_width(&all[first..=last + 1]) <= room {
        last += 1;
    }
    let mut shown = all[first..=last].to_vec();
    if first > 0 {
        shown.insert(0, ui.piece("…", Role::Dim));
    }
    if last + 1 < all.len() {
        shown.push(ui.piece("…", Role::Dim));
    }
    shown
}

/// The whole text, in rows of `cells`.
pub(super) fn rows(ui: Ui<'_>, text: &str, cursor: Cursor, cells: usize) -> Rows {
    let (mut rows, mut row) = (Rows::new(), Vec::new());
    for letter in letters(ui, text, cursor).all {
        if pieces_width(&row) + width(&letter.0) > cells {
            rows.push(std::mem::take(&mut row));
        }
        row.push(letter);
    }
    rows.push(row);
    rows
}

/// The prompt, and the text in the rest of the row.
pub(super) fn after(ui: Ui<'_>, prompt: Piece, text: &str, cursor: Cursor, cells: usize) -> Vec<Piece> {
    let rest = cells.saturating_sub(width(&prompt.0));
    [vec![prompt], line(ui, text, cursor, rest)].concat()
}
