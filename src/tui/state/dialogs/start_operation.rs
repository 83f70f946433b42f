//! Starts operations: finds their target on the screen, and opens the popup.

use super::dialog::Dialog;
use super::operation_popup::Popup;
use crate::diagnosis::Step;
use crate::model::{
    Ending, Intent, JobAction, JobMatch, JobRow, JobState, Now, Operation, Which, session_name,
};
use crate::operations::preview_end;
use crate::tui::state::listing::lists::List;
use crate::tui::state::listing::sessions::Held;
use crate::tui::state::{App, Screen, notice, refuse};

/// Whether this action is possible in the state of the selected job.
pub fn fits_selected(app: &App, action: JobAction) -> bool {
    match app.list() {
        List::Jobs => app.selected_job().is_some_and(|j| action.applies_to(j.state)),
        List::Causes => action == JobAction::Retry,
        List::Problems => app
            .problem_for(action)
            .is_some_and(|row| matches!(row.summary.step, Step::Release | Step::Retry | Step::StartWorker)),
        List::Types => {
            let failed = app.selected_type().and_then(|line| line.jobs[3]);
            action == JobAction::Retry && failed.is_some_and(|jobs| jobs > 0)
        }
        _ => true,
    }
}

/// Opens the popup and requests a preview.
fn open(app: &mut App, operation: Operation) -> Option<Intent> {
    let intent = Intent::Preview(operation.clone());
    app.dialog = Some(Dialog::Operation(Box::new(Popup::new(operation, None))));
    Some(intent)
}

/// The name of the current queue. If nothing can be changed now, a notice says why.
fn writable_queue(app: &mut App, action: &str, now: Now) -> Option<String> {
    if let Some(why) = app.refusal() {
        refuse(app, action, &why, now);
        return None;
    }
    app.queue().map(|q| q.name.clone())
}

/// Asks the user to confirm `action` on one job. `state` is the job's last known state.
pub(in crate::tui::state) fn on_job(
    app: &mut App,
    action: JobAction,
    queue: String,
    id: String,
    state: Option<JobState>,
    now: Now,
) -> Option<Intent> {
    writable_queue(app, action.word(), now)?;
    if let Some(why) = action.refusal(state) {
        notice(app, why, now);
        return None;
    }
    open(app, Operation::Jobs { queue, action, which: Which::Job(id) })
}

pub(in crate::tui::state) fn on_matching(
    app: &mut App,
    action: JobAction,
    only: JobMatch,
    now: Now,
) -> Option<Intent> {
    let queue = writable_queue(app, action.word(), now)?;
    open(app, Operation::Jobs { queue, action, which: Which::All(only) })
}

/// Asks the user to confirm `action` on the selection: a job, a worker's leases, or the failed jobs of a type or cause.
pub(in crate::tui::state) fn on_selected(app: &mut App, action: JobAction, now: Now) -> Option<Intent> {
    let selection = &app.table(app.list()).selection;
    let id = selection.key().map(|key| key.id.clone());
    let selected = match app.list() {
        List::Workers => {
            let Some(name) = id else {
                notice(app, "no worker is selected", now);
                return None;
            };
            let only = JobMatch { workers: Some(vec![name]), live: true, ..JobMatch::default() };
            let queue = writable_queue(app, action.word(), now)?;
            return open(app, Operation::Jobs { queue, action, which: Which::All(only) });
        }
        // retry a few jobs first, and the rest only if those succeed
        List::Causes if action == JobAction::Retry => {
            let queue = writable_queue(app, "retry", now)?;
            let only = JobMatch { cause: Some(id?), careful: true, ..JobMatch::default() };
            return open(app, Operation::Jobs { queue, action, which: Which::All(only) });
        }
        List::Types if action == JobAction::Retry => {
            let type_title = app.selected_type()?.job_type.clone();
            let queue = writable_queue(app, "retry", now)?;
            let only = JobMatch { job_type: Some(id?), type_title, ..JobMatch::default() };
            return open(app, Operation::Jobs { queue, action, which: Which::All(only) });
        }
        List::Leases => app.selected_lease().map(|l| (l.id.clone(), Some(JobState::Running))),
        List::Jobs => app.selected_job().map(|j| (j.id.clone(), j.state)),
        _ => None,
    };
    match selected {
        Some((id, state)) => {
            let queue = app.queue()?.name.clone();
            on_job(app, action, queue, id, state, now)
        }
        None => {
            let why = match selection.is_gone() {
                true => "the selected job is gone; select another",
                false => "no job is selected",
            };
            notice(app, why, now);
            None
        }
    }
}

/// Asks the user to confirm `action` on all jobs that match the current list: expired leases, or failed jobs of a type
/// or cause.
pub(in crate::tui::state) fn on_all(app: &mut App, action: JobAction, now: Now) -> Option<Intent> {
    let queue = writable_queue(app, action.word(), now)?;
    let mut only = JobMatch::default();
    if action == JobAction::Release {
        only.workers = filtered_workers(app);
        if only.workers.as_ref().is_some_and(Vec::is_empty) {
            notice(app, "the filtered list has no lease to release", now);
            return None;
        }
    } else {
        let Some(view) = app.jobs.as_ref().filter(|view| view.query.text.is_none()) else {
            notice(app, "open a type or a cause first, then retry all its jobs", now);
            return None;
        };
        (only.job_type, only.type_title) = (view.query.key.clone(), view.title.clone());
        (only.cause, only.careful) = (view.query.cause.clone(), view.query.cause.is_some());
        let filter = app.table(List::Jobs).filter.clone();
        let matches_error = |job: &&JobRow| {
            job.error.as_ref().is_some_and(|e| e.to_lowercase().contains(&filter.to_lowercase()))
        };
        // The server matches the filter against the error text only.
        if !filter.is_empty() && !app.jobs().iter().all(matches_error) {
            notice(app, "clear the filter, or filter by a part of the error", now);
            return None;
        }
        only.error = (!filter.is_empty()).then_some(filter);
    }
    open(app, Operation::Jobs { queue, action, which: Which::All(only) })
}

/// Workers in a filtered list, `None` without a filter. Releasing all expired leases must only affect what the user
/// sees.
fn filtered_workers(app: &App) -> Option<Vec<String>> {
    let is_filtered = !app.table(app.list()).filter.is_empty();
    let mut names: Vec<String> = match app.screen {
        Screen::Leases if is_filtered => app.leases().into_iter().map(|l| l.holder.clone()).collect(),
        Screen::Leases => return app.only_holder.clone().map(|only| vec![only]),
        _ if is_filtered && app.list() == List::Workers => {
            app.workers().into_iter().map(|w| w.name.clone()).collect()
        }
        _ => return None,
    };
    names.sort_unstable();
    names.dedup();
    Some(names)
}

/// Asks whether to pause the selected type, or to resume it or its queue.
pub(in crate::tui::state) fn on_type(app: &mut App, now: Now) -> Option<Intent> {
    let queue = writable_queue(app, "pause", now)?;
    let line = app.selected_type();
    let Some(mut job_type) = line.map(|line| line.named_queue.as_ref().unwrap_or(&line.job_type).clone())
    else {
        let has_several = app.list() == List::Causes && app.selected_cause().is_some_and(|c| c.types > 1);
        let why = match has_several {
            true => "several types fail for this cause; select one in the list of types",
            false => "no type is selected",
        };
        notice(app, why, now);
        return None;
    };
    let pause = app.selected_pause().cloned();
    let on = pause.is_none();
    if let Some(pause) = pause {
        job_type = pause.job_type;
    }
    open(app, Operation::Pause { queue, job_type, on })
}

pub(in crate::tui::state) fn on_queue(app: &mut App, now: Now) -> Option<Intent> {
    let queue = writable_queue(app, "send a wake-up", now)?;
    open(app, Operation::Wake { queue })
}

/// Asks whether to end the selected session. The server checks the role's privileges.
pub(in crate::tui::state) fn on_session(app: &mut App, how: Ending, now: Now) {
    if let Some(why) = app.connection_refusal() {
        return refuse(app, how.word(), &why, now);
    }
    let Some(line) = app.session_of_problem().or(app.selected_session()).cloned() else {
        return notice(app, "no session is selected", now);
    };
    let Held::Session(session) = line.held.clone() else {
        // There is no session to end here. The details dialog explains how to remove this VACUUM blocker.
        app.dialog = Some(Dialog::Session(Box::new(line)));
        return;
    };
    let all = app.sample().and_then(|s| s.sessions.value()).map_or(&[][..], Vec::as_slice);
    let waits = all.iter().filter(|s| s.lock.as_ref().is_some_and(|l| l.by.contains(&session.pid)));
    let names: Vec<String> = waits.map(|s| session_name(all, s.pid)).collect();
    let locked = app.sample().and_then(|s| s.evidence.locked_rows.value());
    let locked_by_it =
        locked.and_then(|rows| Some((rows, rows.by.iter().find(|by| by.pid == Some(session.pid))?)));
    let blocks = match (names.is_empty(), line.behind.saturating_sub(names.len())) {
        (true, _) => locked_by_it.map_or_else(
            || "No other session is waiting for it.".to_owned(),
            |(rows, by)| {
                format!(
                    "It has locked {} of the first {} due jobs. They can't start until it ends.",
                    by.rows, rows.seen
                )
            },
        ),
        (false, 0) => format!("It blocks {}.", names.join(", ")),
        (false, more) => format!("It blocks {}, and {more} behind them.", names.join(", ")),
    };
    let operation = Operation::End { how, session, blocks };
    let preview = Some(preview_end(operation.clone()));
    app.dialog = Some(Dialog::Operation(Box::new(Popup::new(operation, preview))));
}
