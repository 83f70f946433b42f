//! Details of a job.

use super::rows::{Rows, field, field_text, key_hints, push_field, push_wrapped, scroll};
use crate::config::keys::Action;
use crate::diagnosis::views::why_job_waits::{ReasonAndError, explain, history};
use crate::model::{Hindrance, JobAction, JobDetail, JobFacts, JobState};
use crate::text::bytes_count;
use crate::tui::hints::is_refused;
use crate::tui::paint::Piece;
use crate::tui::screens::job_list;
use crate::tui::state::dialog::JobView;
use crate::tui::{Role, Ui};

pub(super) fn job(ui: Ui<'_>, view: &JobView, cells: usize, room: usize) -> Rows {
    let hint = if view.payload { "hide the payload" } else { "show the payload" };
    let last = job_keys(ui, view, hint);
    let mut rows = Rows::new();
    let found = view.detail.as_ref().map(|d| (d, d.found.value(), d.found.trouble()));
    if let Some((_, _, Some(why))) = found {
        rows.push(vec![ui.piece(format!("— can't read the job: {why}"), Role::Unknown)]);
    }
    match found {
        None => rows.push(vec![ui.piece("loading …", Role::Dim)]),
        Some((detail, Some(Some(facts)), _)) => push_job(ui, &mut rows, view, detail, facts, cells),
        Some((_, Some(None), _)) => {
            let text = format!(
                "Job {} isn't in queue {}. It may have been deleted, or not added yet.",
                view.id, view.queue
            );
            push_wrapped(ui, &mut rows, &text, Role::Warn, cells);
        }
        Some((_, None, _)) => {}
    }
    scroll(ui, rows, view.top, room, last)
}

/// Adds rows that explain why the job isn't running, followed by its history.
fn push_job(ui: Ui<'_>, rows: &mut Rows, view: &JobView, detail: &JobDetail, f: &JobFacts, cells: usize) {
    // Job details are always live, so use live data from the job's own queue, even if the screen is frozen.
    let queue = ui.app.live().queue(&view.queue);
    let mut said = ReasonAndError { reason: String::new(), error: f.error.as_deref() };
    if let Some(queue) = queue
        && let Some(facts) = queue.facts(ui.app.setup(), ui.now.mono)
    {
        said = explain(f, facts, &queue.assess(facts, ui.now.mono).verdicts).beside_error(f);
    }
    push_wrapped(ui, rows, &said.reason, Role::Title, cells);
    rows.push(Vec::new());
    let expired = f.expires.is_some_and(|e| e <= detail.taken_at) && f.row.state == Some(JobState::Running);
    let is_same = f.row.state.is_some_and(|state| state.word().eq_ignore_ascii_case(&f.status));
    let stored = if is_same { String::new() } else { format!("   status = {}", f.status) };
    let stored = ui.piece(stored, Role::Dim);
    rows.push(field(ui, "type", field_text(ui, &f.row.job_type, cells)));
    rows.push(field(ui, "state", vec![job_list::state_cell(ui, &f.row, expired), stored]));
    for (name, value) in history(f, detail, |at| ui.clock(at)) {
        push_field(ui, rows, name, &value, Role::Text, cells);
    }
    if let Some(error) = f.unhidden_error().filter(|_| view.payload).or(said.error) {
        let name = if f.row.state == Some(JobState::Failed) { "error" } else { "last error" };
        push_field(ui, rows, name, error, Role::Warn, cells);
    }
    let p = &f.payload;
    let size = p.stored.map_or_else(|| "unknown size".to_owned(), bytes_count);
    let text = match (&p.text, view.payload) {
        (_, false) => format!("hidden, {size}"),
        (Some(text), true) => {
            let length = p.length.filter(|n| *n > 4096).map(bytes_count);
            format!("{text}{}", length.map_or_else(String::new, |n| format!("\n… the first 4 kB of {n}")))
        }
        (None, true) if p.length.is_none() && p.stored.is_some() => "loading …".to_owned(),
        (None, true) => "none".to_owned(),
    };
    push_field(ui, rows, "payload", &text, if view.payload { Role::Text } else { Role::Dim }, cells);
}

fn would_work(ui: Ui<'_>, view: &JobView, job: &JobFacts, action: JobAction) -> bool {
    let state = job.row.state;
    if action.unblocks(state) {
        return matches!(&job.held_back, Some(Hindrance::Blocked(by)) if by.is_free);
    }
    let sample = ui.app.sample().filter(|sample| sample.queue == view.queue);
    let is_refused = sample.is_some_and(|sample| match (action, state) {
        (JobAction::GiveUp, Some(JobState::Running)) => sample.ways.refuses_running_give_up,
        // A library may revive cancelled jobs even though it can't retry failed ones.
        (JobAction::Retry, Some(JobState::Cancelled)) => false,
        _ => is_refused(sample, Action::Job(action)),
    });
    (action.applies_by_id(state) || ui.app.adds_attempt(action, &job.row)) && !is_refused
}

/// Keys for the details of a job: the payload, and the actions that fit its state.
fn job_keys(ui: Ui<'_>, view: &JobView, payload: &str) -> Vec<Piece> {
    let facts = view.detail.as_ref().and_then(|d| d.found.value()).and_then(Option::as_ref);
    let key = |action| ui.app.keys().key_text(action);
    let mut list: Vec<(String, &str)> = Vec::new();
    if facts.is_some() {
        list.push((key(Action::Payload), payload));
    }
    if ui.app.read_only().is_none() {
        let fit = JobAction::ALL
            .into_iter()
            .filter(|action| facts.is_some_and(|facts| would_work(ui, view, facts, *action)));
        list.extend(fit.map(|action| (key(Action::Job(action)), action.word())));
    }
    list.extend([("j k".to_owned(), "scroll"), ("Esc".to_owned(), "back")]);
    let list: Vec<(&str, &str)> = list.iter().map(|(key, word)| (key.as_str(), *word)).collect();
    key_hints(ui, &list)
}
