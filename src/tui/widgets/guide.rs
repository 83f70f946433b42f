//! The demo panel that explains what to expect from a lesson or an injected fault. It stays until the user closes it.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::rows::{Rows, key_hints, push_wrapped};
use crate::config::keys::Action;
use crate::model::{Expected, Guide, Screen};
use crate::text::sentence;
use crate::tui::paint;
use crate::tui::{Role, Ui};

/// With fewer rows, a lesson's conclusion takes the place of its checks.
const CHECKS_STAY_FROM: u16 = 28;

/// Draws the panel at the bottom of `area`, and returns the area above it.
pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) -> Rect {
    let Some((guide, _)) = &ui.app.world().guide else { return area };
    let cells = usize::from(area.width.saturating_sub(4));
    // A lesson's steps are shown with a delay, and its ticks wait for them.
    let shown_s =
        guide.since.map_or(f64::MAX, |since| (ui.app.steps_until(ui.now) - since).as_seconds_f64());
    let rows = match guide.lesson {
        Some(_) => lesson_rows(ui, guide, shown_s, cells, area.height >= CHECKS_STAY_FROM),
        None => fault_rows(ui, guide, cells),
    };
    let key = |action| ui.app.keys().key_text(action);
    let (next, again) = (key(Action::NextLesson), key(Action::LessonAgain));
    let keys =
        [(next.as_str(), "next lesson"), (again.as_str(), "run it again"), ("Esc", "resume the producers")];
    let mut hints = key_hints(ui, if guide.lesson.is_some() { &keys[..] } else { &[("Esc", "close")] });
    hints.insert(0, ui.piece(" ", Role::Dim));
    if let Some((last, _)) = hints.last_mut() {
        *last = format!("{} ", last.trim_end());
    }
    let height = u16::try_from(rows.len() + 2).unwrap_or(u16::MAX).min(area.height / 2);
    let (rest, own) = (area.height - height, Rect { y: area.bottom() - height, height, ..area });
    paint::clear(buf, own);
    let title = [ui.piece(title(ui, guide), Role::Title)];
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

fn fault_rows(ui: Ui<'_>, guide: &Guide, cells: usize) -> Rows {
    let mut rows = Rows::new();
    for expected in &guide.expected {
        push_expected(ui, &mut rows, expected, Role::Text, cells);
    }
    push_wrapped(ui, &mut rows, &guide.advice, Role::Dim, cells);
    rows
}

/// A lesson gives nothing away before it has happened, and concludes only what has come true.
fn lesson_rows(ui: Ui<'_>, guide: &Guide, shown_s: f64, cells: usize, keeps_checks: bool) -> Rows {
    let is_shown = |expected: &Expected| expected.outcome.is_some_and(|(_, seconds)| seconds <= shown_s);
    let is_over = guide.expected.iter().all(is_shown);
    let is_concluded = is_over && guide.is_proven() && !guide.expected.is_empty();
    let mut rows = Rows::new();
    if keeps_checks || !is_concluded {
        let secret = Expected { text: "…".to_owned(), outcome: None };
        for expected in &guide.expected {
            let role = if is_concluded { Role::Dim } else { Role::Text };
            push_expected(ui, &mut rows, if is_shown(expected) { expected } else { &secret }, role, cells);
        }
    }
    if is_concluded {
        push_wrapped(ui, &mut rows, &sentence(&guide.title), Role::Title, cells);
    }
    if is_over {
        push_wrapped(ui, &mut rows, &guide.advice, Role::Dim, cells);
    }
    rows
}

fn title(ui: Ui<'_>, guide: &Guide) -> String {
    match guide.lesson {
        // The steps have the question above them.
        Some(_) if guide.since.is_some() && ui.app.shows(Screen::WakeUps) => "What it shows".to_owned(),
        Some(lesson) => lesson.question().to_owned(),
        None => format!("You broke something: {}", guide.title),
    }
}

/// `✔ all workers hear the wake-up   after 0.6 s`.
fn push_expected(ui: Ui<'_>, rows: &mut Rows, expected: &Expected, text_role: Role, cells: usize) {
    let (mark, role, after) = match expected.outcome {
        None => ("○", Role::Dim, String::new()),
        Some((true, seconds)) => ("✔", Role::Ok, format!("  after {seconds:.1} s")),
        Some((false, seconds)) => ("✖", Role::Critical, format!("  not seen in {seconds:.0} s")),
    };
    let text = paint::shorten(&expected.text, cells.saturating_sub(2 + after.len()));
    rows.push(vec![
        ui.piece(format!("{mark} "), role),
        ui.piece(text, text_role),
        ui.piece(after, Role::Dim),
    ]);
}
