//! What the waiting jobs of the selection have in common, each with a bar for its share.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::text::{fit, pad_left, width};
use crate::tui::paint::{self, shorten_middle};
use crate::tui::state::CommonView;
use crate::tui::{Role, Ui};

/// With its heading.
pub(super) fn height(view: &CommonView) -> u16 {
    let rows = view.found.as_ref().map_or(1, |it| it.shared.len() + usize::from(it.trouble.is_some()));
    1 + rows.max(1) as u16
}

/// `area` begins with the line of the heading, and includes the frame at both sides.
pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect, view: &CommonView) {
    if area.height < 2 || area.width < 20 {
        return;
    }
    let selected = ui.app.selected_trait();
    let of = match view.of.query.key {
        Some(_) if !view.of.type_title.is_empty() => {
            format!("{} ", shorten_middle(&view.of.type_title, 20))
        }
        _ => String::new(),
    };
    let heading = match view.found.as_ref().filter(|found| found.jobs > 1) {
        Some(found) => crate::export::common::heading(found, &of),
        None => format!("What waiting {of}jobs have in common"),
    };
    paint::draw_rule(
        buf,
        Rect { height: 1, ..area },
        ui.style(if selected.is_some() { Role::Focus } else { Role::Border }),
    );
    paint::draw_text(
        buf,
        area.x + 1,
        area.y,
        area.width - 2,
        &format!(" {heading} "),
        ui.style(Role::Title),
    );
    let (x, cells) = (area.x + 4, area.width - 6);
    let mut lines = Vec::new();
    let Some(found) = &view.found else {
        paint::draw_text(buf, x, area.y + 1, cells, "loading …", ui.style(Role::Dim));
        return;
    };
    let words = Vec::from_iter(found.shared.iter().map(|it| it.likeness.describe(|at| ui.clock(at))));
    let widest = words.iter().map(|text| width(text)).max().unwrap_or(0).min(usize::from(cells) * 2 / 3);
    let longest_bar = usize::from(cells).saturating_sub(widest + 9);
    for (words, shared) in words.iter().zip(&found.shared) {
        lines.push(vec![
            ui.piece(format!("{}  {}  ", fit(words, widest), pad_left(&shared.percent(), 5)), Role::Text),
            ui.piece("█".repeat((shared.share * longest_bar as f64).round() as usize), Role::Spark),
        ]);
    }
    match &found.trouble {
        Some(why) => lines.push(vec![ui.piece(why, Role::Unknown)]),
        None if lines.is_empty() => lines.push(vec![ui.piece(found.why_empty(), Role::Dim)]),
        None => {}
    }
    let top = (view.row + 2).saturating_sub(area.height.into());
    for (y, (row, line)) in (area.y + 1..area.bottom()).zip(lines.iter().enumerate().skip(top)) {
        paint::draw_line(buf, x, y, cells, line);
        if selected.is_some() && row == view.row {
            paint::draw_text(buf, area.x + 1, y, 1, "▶", ui.style(Role::Accent));
            paint::select(ui, buf, Rect::new(area.x + 2, y, (widest as u16 + 10).min(cells), 1));
        }
    }
}
