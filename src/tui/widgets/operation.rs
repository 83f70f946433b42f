//! The popup for an operation: target, effect, question and outcome. `operation_text.rs` has its facts.

use super::place::place;
use super::rows::{Rows, key_hints, plain_text, push_marked, push_wrapped};
use super::{operation_text, text_field};
use crate::model::{JobAction, Operation, Preview, Which};
use crate::text::{clean, counted, width};
use crate::tui::paint::{Piece, pieces_width, shorten, shorten_middle};
use crate::tui::state::operation_popup::{Phase, Popup};
use crate::tui::{Role, Ui};

pub(super) struct Page {
    pub title: String,
    pub rows: Rows,
}

/// What doesn't fit into `room` scrolls, but the question always shows.
pub(super) fn page(ui: Ui<'_>, popup: &Popup, cells: usize, room: usize) -> Page {
    let place = shorten_middle(&place_of(ui, &popup.operation), cells / 2);
    let title_cells = cells.saturating_sub(width(&place) + 4);
    let with_target = heading_with_target(popup).filter(|heading| width(heading) <= title_cells);
    let mut rows = Rows::new();
    if let Some(preview) = &popup.preview {
        if with_target.is_none() {
            push_wrapped(ui, &mut rows, &preview.target, Role::Title, cells);
        }
        // The way back matters more now.
        if popup.next_steps.is_empty() {
            push_wrapped(ui, &mut rows, &preview.effect, Role::Text, cells);
        }
        if popup.shows_sql {
            rows.extend(operation_text::in_full(ui, preview, cells));
        } else if popup.phase == Phase::Asking {
            rows.extend(operation_text::grounds(ui, preview, cells));
        }
        rows.push(Vec::new());
    }
    let mut question = question(ui, popup, cells);
    let shown = room.saturating_sub(question.len() + 1);
    let last_top = rows.len().saturating_sub(shown);
    ui.zones.borrow_mut().last_top = last_top;
    question.push(keys(ui, popup, cells, last_top > 0));
    let heading = with_target.unwrap_or_else(|| shorten(&popup.title(), title_cells));
    let rows = rows.into_iter().skip(popup.top.min(last_top)).take(shown).chain(question).collect();
    Page { title: format!("{heading} · {place}"), rows }
}

fn place_of(ui: Ui<'_>, operation: &Operation) -> String {
    match operation {
        Operation::Jobs { queue, .. }
        | Operation::Wake { queue }
        | Operation::Pause { queue, .. }
        | Operation::Undo { queue, .. } => place(ui, queue),
        Operation::End { session, .. } => match &session.database {
            Some(other) => format!("in the database {other}"),
            None => place(ui, ui.app.queue().map_or("a session", |queue| &queue.name)),
        },
    }
}

/// Such as `Release 5 stuck jobs`.
fn heading_with_target(popup: &Popup) -> Option<String> {
    let target = &popup.preview.as_ref().filter(|preview| preview.refusal.is_none())?.target;
    Some(match &popup.operation {
        Operation::Jobs { which: Which::Job(_), .. } => return None,
        Operation::Jobs { action: JobAction::Release, .. } => format!("Release {target}"),
        Operation::Jobs { action: JobAction::Retry, .. } => format!("Retry {target}"),
        Operation::Jobs { action: JobAction::GiveUp, .. } => format!("Give up {target}"),
        Operation::Jobs { action: JobAction::Postpone, .. } => format!("Postpone {target}"),
        Operation::Jobs { action: JobAction::RunNow, .. } => format!("Run {target} now"),
        Operation::End { how, .. } => format!("{} {target}", Popup::name_of(*how)),
        _ => return None,
    })
}

/// The rows between the facts and the keys.
fn question(ui: Ui<'_>, popup: &Popup, cells: usize) -> Rows {
    let mut rows = Rows::new();
    match (&popup.phase, &popup.preview) {
        (Phase::Asking, Some(preview)) if popup.narrowing.is_none() => {
            push_confirmation(ui, &mut rows, popup, preview, cells)
        }
        (Phase::Asking, _) => {}
        (Phase::Loading, _) => rows.push(plain_text(ui, "loading, nothing is changed yet …")),
        (Phase::Running { .. }, _) => rows.push(plain_text(ui, "sent, waiting for the server …")),
        (Phase::Over { ok, text }, _) => {
            let (mark, role) = if *ok { ("✔", Role::Ok) } else { ("▲", Role::Warn) };
            push_marked(ui, &mut rows, mark, text, role, cells);
            push_unknowns(ui, &mut rows, popup, cells);
            for step in &popup.next_steps {
                let purpose = crate::text::sentence(&step.purpose);
                push_wrapped(
                    ui,
                    &mut rows,
                    &format!("{}, run:", purpose.trim_end_matches('.')),
                    Role::Text,
                    cells,
                );
                push_wrapped(ui, &mut rows, &step.command, Role::Accent, cells);
            }
        }
    }
    if let Some(typed) = &popup.narrowing {
        push_wrapped(
            ui,
            &mut rows,
            "Such as 15m, 03:14, 03:14..03:20 or ..03:14. Empty: all.",
            Role::Dim,
            cells,
        );
        let prompt = ui.piece("Only jobs added since: ", Role::Text);
        rows.push(text_field::after(ui, prompt, typed, popup.cursor, cells));
    }
    if let Some(complaint) = &popup.complaint {
        push_marked(ui, &mut rows, "▲", complaint, Role::Warn, cells);
    }
    rows
}

fn push_confirmation(ui: Ui<'_>, rows: &mut Rows, popup: &Popup, preview: &Preview, cells: usize) {
    if !popup.shows_sql {
        for warning in operation_text::risks(preview) {
            push_marked(ui, rows, "▲", &warning, Role::Warn, cells);
        }
    }
    push_unknowns(ui, rows, popup, cells);
    if let Some(burst) = popup.burst() {
        let only = format!("takes only the {} of the burst", counted(burst.jobs, "job"));
        rows.push(key_hints(ui, &[("b", &only)]));
    }
    if let Some((what, text)) = &preview.typed_confirmation {
        let prompt = match Popup::is_long(text) {
            true => format!("Type {what} to confirm, or its first letter and →: "),
            false => format!("Type {text} to confirm: "),
        };
        rows.push(text_field::after(ui, ui.piece(prompt, Role::Text), &popup.typed, popup.cursor, cells));
    }
}

/// Asks about what the profile doesn't know.
fn push_unknowns(ui: Ui<'_>, rows: &mut Rows, popup: &Popup, cells: usize) {
    let mut keys = Vec::new();
    if let Some(column) = popup.unknown_column() {
        let question = format!("Has your application added the column {}?", clean(column));
        push_wrapped(ui, rows, &question, Role::Text, cells);
        keys.push(("+", "yes, remember that"));
    }
    if popup.holds_jobs_back() {
        keys.push(("!", "leave no job out, this once"));
    }
    if !keys.is_empty() {
        rows.push(key_hints(ui, &keys));
    }
}

/// The row is as wide as the popup, so that the frame stays where it is.
fn keys(ui: Ui<'_>, popup: &Popup, cells: usize, is_cut: bool) -> Vec<Piece> {
    let has_copy =
        popup.to_copy().is_some() && (!popup.next_steps.is_empty() || popup.phase == Phase::Asking);
    let narrow = match popup.operation {
        Operation::Jobs { action: JobAction::Release, .. } => popup.shows_sql && popup.can_narrow(),
        _ => popup.can_narrow(),
    };
    let copy = if popup.shows_sql { "copy SQL" } else { "copy command" };
    let all = [
        (popup.may_try_again(), ("r", "try again")),
        (popup.completion().is_some(), ("→", "complete it")),
        (popup.confirmable().is_some(), ("Enter", "confirm")),
        (popup.delay().is_some(), ("< >", "sooner, later")),
        (popup.older_jobs().is_some(), ("o", "older ones, too")),
        (popup.has_jobs_in_back_off(), ("u", "run those that wait now")),
        (is_cut, ("↓", "read on")),
        (narrow, ("/", "narrow by time")),
        (has_copy, ("Ctrl-Y", copy)),
    ];
    let mut keys: Vec<(&str, &str)> =
        all.into_iter().filter(|(is_offered, _)| *is_offered).map(|(_, key)| key).collect();
    let mut last = vec![("Esc", "back")];
    if popup.preview.is_some() {
        last.insert(0, ("Tab", if popup.shows_sql { "less" } else { "more" }));
    }
    if popup.narrowing.is_some() {
        (keys, last) = (vec![("Enter", "count them")], vec![("Esc", "back")]);
    } else if matches!(popup.phase, Phase::Running { .. }) {
        (keys, last) = (Vec::new(), vec![("Esc", "close")]);
    }
    let mut row = key_hints(ui, &[keys.as_slice(), &last].concat());
    // The last hint's padding may be cut.
    while pieces_width(&row) > cells + 3 && keys.pop().is_some() {
        row = key_hints(ui, &[keys.as_slice(), &last].concat());
    }
    if let Some((word, _)) = row.last_mut() {
        word.truncate(word.trim_end().len());
    }
    row.push(ui.piece(" ".repeat(cells.saturating_sub(pieces_width(&row))), Role::Text));
    row
}
