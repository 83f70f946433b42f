//! The popup for an operation: target, effect, question and outcome.

use std::collections::HashSet;

use super::lease::{held_and_usual, held_text, last_claim_text, worker_state};
use super::rows::{Rows, field, key_hints, plain_text, push_field, push_wrapped};
use crate::model::{JobAction, JobMatch, Operation, Preview, Which};
use crate::text::{counted, fit};
use crate::tui::state::operation_popup::{Phase, Popup};
use crate::tui::{Role, Ui};

/// The popup's rows. To fit into `room`, the facts or the SQL are truncated, but never the confirmation prompt.
pub(super) fn rows(ui: Ui<'_>, popup: &Popup, cells: usize, room: usize) -> Rows {
    let mut rows = Rows::new();
    let mut question: Rows = vec![Vec::new()];
    let mut keys = vec![("Esc", "back")];
    if let Some(p) = &popup.preview {
        push_wrapped(ui, &mut rows, &p.target, Role::Title, cells);
        // The way back matters more now.
        if popup.undo.is_none() {
            push_wrapped(ui, &mut rows, &p.effect, Role::Text, cells);
        }
        rows.push(Vec::new());
        if popup.shows_sql {
            if !p.details.is_empty() {
                push_wrapped(ui, &mut rows, &p.details, Role::Text, cells);
            }
            push_wrapped(ui, &mut rows, &p.sql, Role::Accent, cells);
        } else {
            if popup.phase == Phase::Asking
                && let Some(held) = longest_hold(ui, p)
            {
                push_field(ui, &mut rows, "held", &held, Role::Accent, cells);
            }
            for (name, value) in &p.facts {
                let role = if name == "error" { Role::Warn } else { Role::Text };
                push_field(ui, &mut rows, name, value, role, cells);
            }
            if let Operation::Jobs {
                which: Which::All(JobMatch { live: true, workers: Some(names), .. }),
                ..
            } = &popup.operation
            {
                let workers = names.iter().filter_map(|name| ui.app.worker_named(name));
                for line in workers {
                    if line.has_heartbeats() {
                        rows.push(field(ui, "last seen", vec![worker_state(ui, line)]));
                    } else if line.last_claim.is_some() {
                        rows.push(field(ui, "last claim", plain_text(ui, last_claim_text(ui, line))));
                    }
                }
            }
            if popup.phase == Phase::Asking && !p.command.is_empty() {
                push_field(ui, &mut rows, "command", &fit(&p.command, cells * 3), Role::Dim, cells);
            }
        }
        if popup.phase == Phase::Asking && popup.narrowing.is_none() {
            for warning in &p.warnings {
                push_wrapped(ui, &mut question, &format!("▲ {warning}"), Role::Warn, cells);
            }
            if let Some(burst) = popup.burst() {
                let only = format!("takes only the {} of the burst", counted(burst.jobs, "job"));
                question.push(key_hints(ui, &[("b", &only)]));
            }
            if let Some((what, text)) = &p.typed_confirmation {
                let short = if Popup::is_long(text) { ", or its first letter and →" } else { "" };
                let prompt = ui.piece(format!("Type {what} to confirm{short}: "), Role::Text);
                question.push(super::text_field::after(ui, prompt, &popup.typed, popup.cursor, cells));
            }
            if popup.confirmable().is_some() {
                keys.insert(0, ("Enter", "confirm"));
            }
        }
        if popup.completion().is_some() {
            keys.insert(0, ("→", "complete it"));
        }
        if popup.older_jobs().is_some() {
            keys.insert(keys.len() - 1, ("o", "older ones, too"));
        }
        if popup.can_narrow() {
            keys.insert(keys.len() - 1, ("/", "narrow by time added"));
        }
        if popup.undo.is_some() || popup.phase == Phase::Asking && !p.command.is_empty() {
            keys.insert(keys.len() - 1, ("Ctrl-Y", "copy"));
        }
        if !p.sql.is_empty() {
            keys.insert(keys.len() - 1, ("Tab", if popup.shows_sql { "facts" } else { "SQL" }));
        }
    }
    match &popup.phase {
        Phase::Asking => {}
        Phase::Loading => question.push(plain_text(ui, "loading, nothing is changed yet …")),
        Phase::Running { .. } => {
            question.push(plain_text(ui, "sent, waiting for the server …"));
            keys = vec![("Esc", "close")];
        }
        Phase::Over { ok, text } => {
            let (mark, role) = if *ok { ("✔", Role::Ok) } else { ("▲", Role::Warn) };
            push_wrapped(ui, &mut question, &format!("{mark} {text}"), role, cells);
            if let Some(undo) = &popup.undo {
                question.push(plain_text(ui, "To undo this, run:"));
                push_wrapped(ui, &mut question, undo, Role::Accent, cells);
            }
            if popup.may_try_again() {
                keys.insert(0, ("r", "try again"));
            }
        }
    }
    if let Some(typed) = &popup.narrowing {
        push_wrapped(
            ui,
            &mut question,
            "Such as 15m, 03:14, 03:14..03:20 or ..03:14. Empty: all.",
            Role::Dim,
            cells,
        );
        let prompt = ui.piece("Only jobs added since: ", Role::Text);
        question.push(super::text_field::after(ui, prompt, typed, popup.cursor, cells));
        keys = vec![("Enter", "count them"), ("Esc", "back")];
    }
    if let Some(complaint) = &popup.complaint {
        push_wrapped(ui, &mut question, &format!("▲ {complaint}"), Role::Warn, cells);
    }
    question.push(key_hints(ui, &keys));
    rows.truncate(room.saturating_sub(question.len()));
    rows.extend(question);
    rows
}

/// How long the leases of a release have been held, and what's usual. It's live, even while the screen is frozen.
fn longest_hold(ui: Ui<'_>, preview: &Preview) -> Option<String> {
    let Operation::Jobs { queue, action: JobAction::Release, which } = &preview.operation else {
        return None;
    };
    let queue = ui.app.live().queue(queue)?;
    let facts = queue.facts(ui.app.setup(), ui.now.mono)?;
    let now = queue.server_time(ui.now.mono)?;
    let ids: HashSet<&String> = match which {
        Which::Job(id) => HashSet::from([id]),
        Which::All(_) | Which::Listed(_) => preview.jobs.iter().map(|job| &job.id).collect(),
    };
    let leases: Vec<_> =
        facts.sample.leases.current()?.iter().filter(|lease| ids.contains(&lease.id)).collect();
    let mut text = held_and_usual(leases.iter().min_by_key(|lease| lease.known_start())?, facts, now);
    // A worker with one stuck job may have just begun another.
    if ids.len() > 1 && leases.len() == ids.len() {
        let newest = leases.iter().max_by_key(|lease| lease.known_start())?;
        text +=
            &format!(" · the newest for {}", held_text(newest.known_start(), newest.is_start_known(), now));
    }
    Some(text)
}
