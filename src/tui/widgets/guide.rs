//! The demo panel that explains what to expect from a lesson or an injected fault. It stays until the user closes it.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::rows::{Rows, key_hints, push_wrapped};
use crate::config::keys::Action;
use crate::model::{Expected, Guide};
use crate::tui::paint;
use crate::tui::{Role, Ui};

/// Draws the panel at the bottom of `area`, and returns the area above it.
pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) -> Rect {
    let Some((guide, _)) = &ui.app.world().guide else { return area };
    let cells = usize::from(area.width.saturating_sub(4));
    let mut rows = Rows::new();
    // A lesson's steps are shown with a delay, and its ticks wait for them.
    let shown_s =
        guide.since.map_or(f64::MAX, |since| (ui.app.steps_until(ui.now) - since).as_seconds_f64());
    // A lesson gives nothing away before it has happened.
    let mut has_secret = false;
    for expected in &guide.expected {
        let outcome = expected.outcome.filter(|(_, seconds)| *seconds <= shown_s);
        let is_secret = guide.lesson.is_some() && outcome.is_none();
        let text = if is_secret { "…".to_owned() } else { expected.text.clone() };
        push_expected(ui, &mut rows, &Expected { text, outcome }, cells);
        has_secret |= is_secret;
    }
    let above_advice = rows.len();
    push_wrapped(ui, &mut rows, &guide.advice, Role::Dim, cells);
    if has_secret {
        rows[above_advice..].fill(Vec::new());
    }
    let key = |action| ui.app.keys().key_text(action);
    let (again, menu) = (key(Action::LessonAgain), key(Action::Lessons));
    let close = if guide.lesson.is_some() { "resume the producers" } else { "close" };
    let keys = [(again.as_str(), "run it again"), (menu.as_str(), "other lessons"), ("Esc", close)];
    let mut hints = key_hints(ui, if guide.lesson.is_some() { &keys[..] } else { &keys[2..] });
    hints.insert(0, ui.piece(" ", Role::Dim));
    if let Some((last, _)) = hints.last_mut() {
        *last = format!("{} ", last.trim_end());
    }
    let height = u16::try_from(rows.len() + 2).unwrap_or(u16::MAX).min(area.height / 2);
    let (rest, own) = (area.height - height, Rect { y: area.bottom() - height, height, ..area });
    paint::clear(buf, own);
    let title = [ui.piece(title(guide), Role::Title)];
    let inner = paint::draw_padded_panel(ui, buf, own, &title, Role::Focus);
    paint::draw_lines(buf, inner, &rows);
    let room = own.width.saturating_sub(2);
    let cells = u16::try_from(paint::pieces_width(&hints)).unwrap_or(u16::MAX).min(room);
    let edge = Rect::new(own.x + 1, own.bottom().saturating_sub(1), cells, 1);
    // plain text must not take the colour of the frame
    paint::clear(buf, edge);
    paint::draw_line(buf, edge.x, edge.y, edge.width, &hints);
    Rect { height: rest, ..area }
}

fn title(guide: &Guide) -> String {
    match guide.lesson {
        Some(lesson) => format!("Lesson: {}", lesson.question()),
        None => format!("You broke something: {}", guide.title),
    }
}

/// `✔ all workers hear the wake-up   after 0.6 s`.
fn push_expected(ui: Ui<'_>, rows: &mut Rows, expected: &Expected, cells: usize) {
    let (mark, role, after) = match expected.outcome {
        None => ("○", Role::Dim, String::new()),
        Some((true, seconds)) => ("✔", Role::Ok, format!("  after {seconds:.1} s")),
        Some((false, seconds)) => ("✖", Role::Critical, format!("  not seen in {seconds:.0} s")),
    };
    let text = paint::shorten(&expected.text, cells.saturating_sub(2 + after.len()));
    rows.push(vec![
        ui.piece(format!("{mark} "), role),
        ui.piece(text, Role::Text),
        ui.piece(after, Role::Dim),
    ]);
}
