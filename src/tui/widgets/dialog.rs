//! Draws the dialog that is open. Dialogs with long content have their own file.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::place::place;
use super::rows::{Rows, draw_popup, key_hints, push_wrapped, scroll};
use super::{alerts, command, details, drain, help, operation, session, table_reading, worker};
use crate::diagnosis::FINDINGS;
use crate::model::{Fault, Intent, Lesson};
use crate::text::{fit, width};
use crate::tui::state::dialog::{Choice, Dialog, MENU_KEYS};
use crate::tui::{Role, Ui, panes};

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect, dialog: &Dialog) {
    // the width of the widest dialog
    let cells = usize::from(area.width.saturating_sub(4)).min(84);
    let room = usize::from(area.height.saturating_sub(2));
    let (title, rows, role) = match dialog {
        Dialog::Help { top } => {
            let title = match ui.app.board() {
                Some(_) => "Keys in the table of all queues".to_owned(),
                None => format!("Keys on the {} screen", ui.app.screen().title()),
            };
            (title, help::rows(ui, *top, cells, room), Role::Focus)
        }
        Dialog::Palette(palette) => return super::command_palette::draw(ui, buf, area, palette),
        Dialog::Details { top } => {
            let (title, rows) = panes::in_full(ui, usize::from(area.width.saturating_sub(4)).min(120));
            let keys = key_hints(ui, &[("j k", "scroll"), ("Esc", "back")]);
            (title, scroll(ui, rows, *top, room, keys), Role::Focus)
        }
        Dialog::Worker(line) => ("Worker".to_owned(), worker::dialog(ui, line, cells), Role::Focus),
        Dialog::Session(s) => ("Session".to_owned(), session::rows(ui, s, cells), Role::Focus),
        Dialog::Job(view) => (format!("Job {}", view.id), details::job(ui, view, cells, room), Role::Focus),
        Dialog::Operation(popup) => {
            let operation::Page { title, rows } = operation::page(ui, popup, cells, room);
            (title, rows, Role::Warn)
        }
        Dialog::Table(view) => {
            let of_drain = view.drain().map(|drain| drain::title(ui, drain, cells));
            (
                of_drain.unwrap_or_else(|| table_reading::title(view)),
                table_reading::rows(ui, view, cells, room),
                Role::Focus,
            )
        }
        Dialog::Drain(view) => {
            (drain::title(ui, view, cells), drain::rows(ui, view, cells, room), Role::Warn)
        }
        Dialog::Command(view) => {
            ("Command for the worker".to_owned(), command::rows(ui, view, cells), Role::Focus)
        }
        Dialog::Text { title, lines, intent } => {
            let (keys, role) = match intent {
                Some(_) => (&[("Enter", "yes"), ("Esc", "no")][..], Role::Warn),
                None => (&[("Esc", "back")][..], Role::Focus),
            };
            let title = match intent {
                Some(Intent::StartWorker { queues }) => {
                    format!("{title} · {}", place(ui, &queues.join(", ")))
                }
                _ => title.clone(),
            };
            (title, text_rows(ui, lines, keys, cells), role)
        }
        Dialog::Report { text, top } => {
            ("Report".to_owned(), super::report::rows(ui, text, *top, cells, room), Role::Focus)
        }
        Dialog::Alerts { at } => {
            let of = ui.app.queue().map(|q| format!(" of {}", q.name)).unwrap_or_default();
            (format!("Alerts{of}"), alerts::list(ui, *at, cells, room), Role::Focus)
        }
        Dialog::Runbook { alert, top, .. } => {
            let alert = &FINDINGS[*alert];
            (
                format!("Runbook: {}", alert.title),
                alerts::runbook(ui, alert, *top, cells, room),
                Role::Focus,
            )
        }
        Dialog::Question(lesson) => {
            let mut rows = Rows::new();
            push_wrapped(ui, &mut rows, lesson.riddle(), Role::Accent, cells);
            rows.extend([
                Vec::new(),
                key_hints(ui, &[("Enter", "guess first, then run it"), ("Esc", "back")]),
            ]);
            (format!("Lesson {} of {}", lesson.number(), Lesson::ALL.len()), rows, Role::Focus)
        }
        Dialog::Menu { title, list, at } => {
            ((*title).to_owned(), menu_rows(ui, list, *at, cells, room), Role::Warn)
        }
    };
    draw_popup(ui, buf, area, &title, &rows, role);
}

fn text_rows(ui: Ui<'_>, lines: &[String], keys: &[(&str, &str)], cells: usize) -> Rows {
    let mut rows = Rows::new();
    for l in lines {
        push_wrapped(ui, &mut rows, l, Role::Text, cells);
    }
    rows.extend([Vec::new(), key_hints(ui, keys)]);
    rows
}

fn menu_rows(ui: Ui<'_>, list: &[Choice], at: usize, cells: usize, room: usize) -> Rows {
    let mut rows = Rows::new();
    let first_of_more = list.iter().position(
        |choice| matches!(choice.intent, Intent::Fault(fault) if !Fault::COMMON.contains(&fault)),
    );
    // four rows below the list are always visible, and so is the selected row
    let shown = room.saturating_sub(4 + usize::from(first_of_more.is_some())).max(1);
    let first = (at + 1).saturating_sub(shown);
    for (i, (choice, key)) in list.iter().zip(MENU_KEYS.chars()).enumerate().skip(first).take(shown) {
        if first_of_more.is_some_and(|more| i == more.max(first)) {
            rows.push(vec![ui.piece("more", Role::Title)]);
        }
        let chosen = i == at;
        rows.push(vec![
            ui.piece(if chosen { "▶ " } else { "  " }, Role::Accent),
            ui.piece(format!("{key} "), Role::Key),
            ui.piece(choice.title, if chosen { Role::Selection } else { Role::Text }),
        ]);
    }
    rows.push(Vec::new());
    // pad to the widest description, so that the frame doesn't jump
    let expect = |c: &Choice| match c.intent {
        // a lesson says what to expect in its title
        Intent::Lesson(_) => format!("pgwake demo --lesson {}", c.expect),
        _ => format!("expect: {}", c.expect),
    };
    let widest = list.iter().map(|c| width(&expect(c))).max().unwrap_or(0).min(cells);
    let expected = list.get(at).map(expect).unwrap_or_default();
    rows.push(vec![ui.piece(fit(&expected, widest), Role::Dim)]);
    rows.push(Vec::new());
    let last = MENU_KEYS.chars().nth(list.len().saturating_sub(1)).unwrap_or('1');
    let range = if last > '9' {
        "digit or letter".to_owned()
    } else if last == '0' {
        "digit".to_owned()
    } else {
        format!("1-{last}")
    };
    rows.push(key_hints(ui, &[(&range, "run it"), ("Enter", "run the selected one"), ("Esc", "back")]));
    rows
}
