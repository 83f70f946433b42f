//! The lines below the tabs: the problems, or else that the queue is healthy. Notes and other queues follow.

mod drain;
mod entry;
mod keys;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;

use super::paint::{self, Badge, level_symbol, pieces_width, shorten_middle};
use super::state::Msg;
use super::state::lists::List;
use super::state::table::Row;
use super::{Role, Ui};
use crate::config::keys::{Action, Scope};
use crate::diagnosis::views::queue_row::QueueRow;
use crate::diagnosis::{Diagnosis, Level};
use crate::text::{count, width, wrap};
use entry::{Entry, INDENT, fitting};
use keys::Offer;

/// The verdict always gets this many lines, so that a problem moves nothing below it.
pub(super) const LINES: u16 = 2;
/// The lines for the titles of problems, and for those that don't fit.
const TITLE_LINES: usize = 3;

/// Returns the number of lines that it has used. `area` has the most that it may use.
pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) -> u16 {
    let verdict = ui.app.diagnosis(ui.now);
    let mut shown = entries(ui, &verdict, area.width);
    let elsewhere = ui.app.trouble_elsewhere(ui.now);
    let has_more = shown.len() > TITLE_LINES || elsewhere.is_some();
    let hidden = hide_overflow(&mut shown, TITLE_LINES - usize::from(has_more));
    let offers: Vec<Offer> = Vec::from_iter(keys::resume(ui));
    let notes = &notes(ui, &verdict);
    let spare = usize::from(area.height).saturating_sub(shown.len() + usize::from(has_more));
    let mut y = draw_entries(ui, buf, area, &shown, spare);
    let end = area.bottom() - u16::from(has_more);
    if y < end && (!notes.is_empty() || !offers.is_empty()) {
        y = draw_notes(ui, buf, Rect { y, height: end - y, ..area }, notes, &offers);
    }
    let mut line = Rect { y, height: 1, ..area };
    if !hidden.is_empty() {
        line = draw_more(ui, buf, line, &hidden, elsewhere.is_none());
    }
    if let Some(other) = elsewhere {
        draw_other_queue(ui, buf, line, &other.row, other.more);
    } else if y < area.bottom() && is_new_to_demo(ui) {
        draw_welcome(ui, buf, line);
        y += 1;
    }
    y + u16::from(has_more) - area.y
}

fn notes(ui: Ui<'_>, verdict: &Diagnosis) -> Vec<String> {
    // A lesson and the welcome need the lines more than the notes of a healthy queue do.
    let has_lesson = ui.app.world().guide.as_ref().is_some_and(|(guide, _)| guide.lesson.is_some());
    if (has_lesson || is_new_to_demo(ui)) && verdict.level == Level::Ok {
        return Vec::new();
    }
    drain::notes(ui, verdict).into_iter().chain(verdict.notes.clone()).collect()
}

/// `text` in at most `most` lines. Only a long name or error loses its middle.
fn lines_of(text: &str, columns: u16, most: usize) -> Vec<String> {
    let cells = usize::from(columns - INDENT);
    let mut lines = wrap(text, cells);
    if most == 0 {
        lines.clear();
    } else if lines.len() > most {
        let rest = lines.split_off(most - 1).join(" ");
        lines.push(shorten_middle(&rest, cells));
    }
    lines
}

/// Draws the first note, and as many others and keys as fit behind it. Returns the first free line.
fn draw_notes(ui: Ui<'_>, buf: &mut Buffer, area: Rect, notes: &[String], offers: &[Offer]) -> u16 {
    let cells = usize::from(area.width - INDENT);
    let lines = match notes.first() {
        Some(first) if width(first) > cells => lines_of(first, area.width, area.height.min(2).into()),
        _ => vec![fitting(notes, cells)],
    };
    let mut rest = area;
    for (y, text) in (area.y..).zip(&lines) {
        let end =
            paint::draw_text(buf, area.x + INDENT, y, area.width - INDENT, text, ui.style(Role::Text));
        rest = from(Rect { y, height: 1, ..area }, if text.is_empty() { end } else { end + 2 });
    }
    for offer in offers {
        rest = draw_offer(ui, buf, rest, *offer);
        rest = from(rest, rest.x + 2);
    }
    area.y + lines.len() as u16
}

/// Whether this is the demo, and nothing has happened in it yet.
fn is_new_to_demo(ui: Ui<'_>) -> bool {
    let app = ui.app;
    app.offers(Scope::Demo)
        && app.playing().is_none()
        && !app.has_had_guide()
        && app.problem_rows(ui.now).is_empty()
}

fn draw_welcome(ui: Ui<'_>, buf: &mut Buffer, line: Rect) {
    let text = "   A live queue on a throwaway server.";
    let mut line =
        from(line, paint::draw_text(buf, line.x, line.y, line.width, text, ui.style(Role::Text)));
    for offer in [Offer::new(Action::Faults, "breaks it"), Offer::new(Action::Lessons, "explains wake-ups")]
    {
        line = draw_offer(ui, buf, from(line, line.x + 2), offer);
    }
}

fn entries(ui: Ui<'_>, verdict: &Diagnosis, columns: u16) -> Vec<Entry> {
    let app = ui.app;
    let rows = app.problem_rows(ui.now);
    let mut entries = Vec::new();
    if rows.first().is_none_or(|worst| worst.level() == Level::Ok && worst.finding.name != verdict.name) {
        entries.push(Entry::of_verdict(ui, verdict, columns));
    }
    for (place, row) in rows.iter().enumerate() {
        let is_selected =
            app.list() == List::Problems && app.table(List::Problems).selection.is_on(&row.key());
        entries.push(Entry::of_problem(ui, row, place, is_selected, columns));
    }
    entries
}

/// Takes out the entries that don't fit, beginning with the one below the cursor. The first and the selected one stay.
fn hide_overflow(entries: &mut Vec<Entry>, lines: usize) -> Vec<Entry> {
    if entries.len() <= lines {
        return Vec::new();
    }
    let selected = entries.iter().position(|entry| entry.is_selected).unwrap_or(0);
    entries[1..].rotate_left((selected + 1).saturating_sub(lines));
    entries.split_off(lines)
}

/// Only the first entry gets `spare` lines, so that no row moves with the cursor. Returns the first free line.
fn draw_entries(ui: Ui<'_>, buf: &mut Buffer, area: Rect, entries: &[Entry], spare: usize) -> u16 {
    let mut y = area.y;
    for entry in entries {
        let most = if y == area.y { spare.min(2) } else { 0 };
        let mut text = vec![entry.text_beside(ui, area.width, most == 0)];
        text.extend(entry.sentence.iter().flat_map(|sentence| lines_of(sentence, area.width, most)));
        let own = Rect { y, height: text.len() as u16, ..area };
        draw_entry(ui, buf, own, entry, &text);
        y = own.bottom();
    }
    y
}

fn draw_entry(ui: Ui<'_>, buf: &mut Buffer, area: Rect, entry: &Entry, text: &[String]) {
    let over = Badge { symbol: "·", role: Role::Text };
    let badge = entry.level.map_or(over, |level| Badge::of(level, entry.is_pending));
    let mut style = ui.style(badge.role);
    if entry.level >= Some(Level::Warn) {
        style = style.add_modifier(Modifier::REVERSED);
    }
    let cursor = if entry.is_selected { "▶" } else { " " };
    let title = format!("{cursor}{} {} ", badge.symbol, entry.title);
    let mut x = paint::draw_text(buf, area.x, area.y, area.width, &title, style) + 1;
    let role = if entry.level.is_some() { Role::Text } else { Role::Dim };
    for (y, line) in (area.y..).zip(text) {
        paint::draw_text(buf, x, y, area.right().saturating_sub(x), line, ui.style(role));
        x = area.x + INDENT;
    }
    let x = area.right().saturating_sub(entry.ending.width(ui) as u16 + entry::MARGIN);
    let x = paint::draw_text(buf, x, area.y, area.right() - x, &entry.ending.words, ui.style(Role::Text));
    if let Some(offer) = entry.ending.offer {
        draw_offer(ui, buf, from(Rect { height: 1, ..area }, x), offer);
    }
    select_on_click(ui, area, entry);
}

fn select_on_click(ui: Ui<'_>, area: Rect, entry: &Entry) {
    if let Some(row) = entry.place {
        ui.zones.borrow_mut().add(area, Msg::Row { list: List::Problems, row, top: 0 });
    }
}

/// The part of `line` from column `x` on.
fn from(line: Rect, x: u16) -> Rect {
    let x = x.min(line.right());
    Rect { x, width: line.right() - x, ..line }
}

/// Draws a key if it fits, and returns the rest of the line.
fn draw_offer(ui: Ui<'_>, buf: &mut Buffer, line: Rect, offer: Offer) -> Rect {
    let pieces = offer.pieces(ui);
    let width = pieces_width(&pieces) as u16;
    if width > line.width {
        return line;
    }
    if !offer.needs_cursor
        && let Some(key) = ui.app.keys().binding(offer.action).and_then(|binding| binding.keys.first())
    {
        ui.zones.borrow_mut().add(Rect { width, ..line }, Msg::Key(*key));
    }
    from(line, paint::draw_line(buf, line.x, line.y, width, &pieces))
}

/// Draws `text` and then the key, for which it leaves room. Returns the rest of the line.
fn draw_with_offer(ui: Ui<'_>, buf: &mut Buffer, line: Rect, text: &str, role: Role, offer: Offer) -> Rect {
    let room = line.width.saturating_sub(pieces_width(&offer.pieces(ui)) as u16 + 2);
    let end = paint::draw_text(buf, line.x, line.y, room, text, ui.style(role));
    draw_offer(ui, buf, from(line, end + 2), offer)
}

fn draw_more(ui: Ui<'_>, buf: &mut Buffer, line: Rect, hidden: &[Entry], has_whole_line: bool) -> Rect {
    let role = hidden.iter().filter_map(|entry| entry.level).max().map_or(Role::Dim, Role::for_level);
    let more = format!("   +{} more", hidden.len());
    select_on_click(ui, Rect { width: more.len() as u16, ..line }, &hidden[0]);
    if !has_whole_line {
        return from(line, paint::draw_text(buf, line.x, line.y, line.width, &more, ui.style(role)) + 1);
    }
    let titles: Vec<&str> = hidden.iter().map(|entry| entry.title.as_str()).collect();
    let offer = if ui.app.list() == List::Problems {
        Offer::new(Action::Down, "next")
    } else {
        Offer::new(Action::Show(crate::model::Screen::Overview), "problems")
    };
    draw_with_offer(ui, buf, line, &format!("{more}: {}", titles.join(", ")), role, offer)
}

/// Names the worst problem of the other queues.
fn draw_other_queue(ui: Ui<'_>, buf: &mut Buffer, line: Rect, row: &QueueRow, more: usize) -> Rect {
    let more = if more > 0 { format!(", and {} more", count(more as u64)) } else { String::new() };
    let name = shorten_middle(&row.name, usize::from(line.width / 3));
    let text = format!(" {} {name}: {}{more}", level_symbol(row.level()), row.verdict.headline);
    draw_with_offer(
        ui,
        buf,
        line,
        &text,
        Role::for_level(row.level()),
        Offer::new(Action::Queues, "all queues"),
    )
}
