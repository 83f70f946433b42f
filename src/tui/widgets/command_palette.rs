//! The command palette: a search field and the matching commands.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::rows::{Rows, draw_popup, key_hints};
use super::text_field;
use crate::text::{fit, fit_middle, width};
use crate::tui::state::command_palette::Palette;
use crate::tui::state::outcome::Item;
use crate::tui::{Role, Ui};

const NAME: usize = 24;

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect, palette: &Palette) {
    let cells = usize::from(area.width.saturating_sub(4)).min(84);
    let typed = text_field::after(ui, ui.piece(": ", Role::Key), palette.typed(), palette.cursor, cells);
    // an empty row of full width keeps the frame from jumping while you type
    let mut rows: Rows = vec![typed, vec![ui.piece(" ".repeat(cells), Role::Text)]];
    let room = usize::from(area.height.saturating_sub(9)).clamp(1, 16);
    let found = palette.found().count();
    let top = palette.at().saturating_sub(room - 1).min(found.saturating_sub(room));
    let key_cells = palette.found().map(|e| width(&e.keys)).max().unwrap_or(0).clamp(4, 14);
    // Names of queues often differ only at the end.
    let queues = palette.found().filter(|e| matches!(e.item, Item::Queue(_)));
    let name_cells = queues.map(|e| width(&e.name)).max().unwrap_or(0).min(cells / 2).max(NAME);
    let help_cells = cells.saturating_sub(name_cells + key_cells + 4);
    for (i, entry) in palette.found().enumerate().skip(top).take(room) {
        let chosen = i == palette.at();
        let style = |role| {
            let own = ui.style(role);
            match chosen {
                true if own.fg.is_some_and(|fg| ui.theme.keeps_when_selected(fg)) => {
                    ui.style(Role::Selection).patch(own)
                }
                true => own.patch(ui.style(Role::Selection)),
                false => own,
            }
        };
        let refusal = entry.refusal.as_ref().map(|why| format!("not now: {why}"));
        let help = refusal.unwrap_or_else(|| entry.help.clone());
        let fit_name = if matches!(entry.item, Item::Queue(_)) { fit_middle } else { fit };
        rows.push(vec![
            ui.piece(if chosen { "▶ " } else { "  " }, Role::Accent),
            (format!("{} ", fit_name(&entry.name, name_cells)), style(Role::Text)),
            (format!("{} ", fit(&help, help_cells)), style(Role::Dim)),
            (fit(&entry.keys, key_cells), style(Role::Key)),
        ]);
    }
    if found == 0 {
        rows.push(vec![ui.piece("no matching command; a job id needs a digit", Role::Dim)]);
    }
    // a constant number of rows keeps the frame from jumping while you type
    while rows.len() < room + 2 {
        rows.push(Vec::new());
    }
    rows.push(key_hints(ui, &[("Enter", "run"), ("↑ ↓", "choose"), ("Esc", "back")]));
    draw_popup(ui, buf, area, "Find a command or a job", &rows, Role::Focus);
}
