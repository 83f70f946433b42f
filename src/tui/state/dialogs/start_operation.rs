//! Starts operations: finds their target on the screen, and opens the popup.

use std::collections::HashMap;

use super::before_writing::{ask_first, may_ask};
use super::dialog::{Dialog, JobView};
use super::operation_popup::Popup;
use super::release_lock;
use super::table_view::Next;
use crate::diagnosis::is_server_wide;
use crate::model::{
    Delay, Ending, Intent, JobAction, Now, Operation, Preview, Quality, Session, Which, WriteNeed,
    kind_within, roots_of_wait, session_name,
};
use crate::operations::{note_dead_workers, preview_end};
use crate::tui::state::job_sets::{Chosen, one_job};
use crate::tui::state::listing::lists::List;
use crate::tui::state::listing::sessions::Held;
use crate::tui::state::{App, notice, refuse};

const NAMED_TYPES: usize = 5;

/// Whether this action has jobs to change: those of the selected row, or else those of the top problem.
pub fn fits_selected(app: &App, action: JobAction) -> bool {
    app.row_has(action) || app.goes_to_top_problem(action)
}

/// Opens the popup and requests a preview.
fn open(app: &mut App, operation: Operation) -> Option<Intent> {
    let intent = Intent::Preview(operation.clone());
    app.dialog = Some(Dialog::Operation(Box::new(Popup::new(operation, None))));
    Some(intent)
}

/// The name of the current queue. If nothing can be changed now, a notice says why.
fn writable_queue(app: &mut App, action: &str, now: Now) -> Option<String> {
    if let Some(why) = app.refusal().or_else(|| app.why_busy()) {
        refuse(app, action, &why, now);
        return None;
    }
    app.queue().map(|q| q.name.clone())
}

/// Asks the user to confirm `action` on these jobs.
pub(in crate::tui::state) fn on_jobs(
    app: &mut App,
    action: JobAction,
    chosen: Chosen,
    now: Now,
) -> Option<Intent> {
    match chosen {
        Ok(which) => {
            let queue = app.queue().map(|queue| queue.name.clone()).unwrap_or_default();
            on_queues_jobs(app, queue, action, which, now)
        }
        Err(why) => {
            // A guess isn't the reason, because the key would lead to a profile.
            if !app.facts().is_some_and(|facts| facts.is_guessed) || !may_ask(app) {
                writable_queue(app, action.word(), now)?;
            }
            notice(app, why, now);
            None
        }
    }
}

fn on_queues_jobs(
    app: &mut App,
    queue: String,
    action: JobAction,
    which: Which,
    now: Now,
) -> Option<Intent> {
    let next = Next::Preview(action, Box::new(which.clone()));
    ask_first(app, &queue, WriteNeed::Action(action), next)
        .or_else(|| preview_jobs(app, queue, action, which, now))
}

pub(in crate::tui::state) fn preview_jobs(
    app: &mut App,
    queue: String,
    action: JobAction,
    which: Which,
    now: Now,
) -> Option<Intent> {
    writable_queue(app, action.word(), now)?;
    let mut delay = Delay::default();
    if action == JobAction::Postpone {
        let facts = app.finding_facts(now).filter(|facts| facts.sample.queue == queue);
        delay.spare_per_job = facts.and_then(|facts| facts.spare_time_per_job());
    }
    open(app, Operation::Jobs { queue, action, which, consent: Default::default(), delay })
}

/// Asks the user to confirm `action` on the job of a dialog, which may be in another queue than the one shown.
pub(in crate::tui::state) fn on_job(
    app: &mut App,
    action: JobAction,
    view: JobView,
    now: Now,
) -> Option<Intent> {
    let is_shown = app.queue().is_some_and(|queue| queue.name == view.queue);
    if action == JobAction::Release && is_shown && app.holds_by_lock() {
        release_lock::offer(app, Some(&view.id), now);
        return None;
    }
    let facts = view.detail.as_ref().and_then(|detail| detail.found.value()).and_then(Option::as_ref);
    let chosen = match facts {
        Some(facts) if app.adds_attempt(action, &facts.row) => Ok(Which::Job(view.id)),
        _ => one_job(action, view.id, facts.and_then(|facts| facts.row.state)),
    };
    match chosen {
        Ok(which) => on_queues_jobs(app, view.queue, action, which, now),
        Err(_) => on_jobs(app, action, chosen, now),
    }
}

/// Tells the preview of a release which workers are dead. That takes a watch, which the preview's session doesn't have.
pub(in crate::tui::state) fn add_known_deaths(app: &App, preview: &mut Preview, now: Now) {
    let Operation::Jobs { queue, action: JobAction::Release, .. } = &preview.operation else { return };
    let Some(queue) = app.live().queue(queue) else { return };
    let Some(facts) = queue.facts(app.setup(), now.mono) else { return };
    let assessment = queue.assess(facts, now.mono);
    let mut orphans = HashMap::new();
    for lease in facts.sample.leases.current().into_iter().flatten() {
        if assessment.stuck_leases.of_dead_workers.contains(&lease.id) {
            orphans.insert(&lease.id, lease);
        }
    }
    // Another worker may have claimed the job since the sample, and a worker that renews its lease is alive.
    note_dead_workers(preview, |held| {
        let orphan = orphans.get(&held.id);
        orphan.is_some_and(|lease| {
            held.holder.as_ref() == Some(&lease.holder) && held.expires == lease.expires
        })
    });
}

/// Tells the preview of a pause which other types share the selected one's queue.
pub(in crate::tui::state) fn add_paused_types(app: &App, preview: &mut Preview, now: Now) {
    let Operation::Pause { job_type: paused, on: true, .. } = &preview.operation else { return };
    let Some(line) = app.selected_type().filter(|line| line.named_queue.as_ref() == Some(paused)) else {
        return;
    };
    let Some(facts) = app.finding_facts(now) else { return };
    let mut others = facts.types_of_queue(paused);
    others.remove(line.job_type.as_str());
    let named = Vec::from_iter(others.iter().take(NAMED_TYPES).map(|name| kind_within(name, Some(paused))));
    let rest = match others.len() - named.len() {
        0 if named.is_empty() => return,
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    preview.warnings.insert(0, format!("This also stops {}{rest}.", named.join(", ")));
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
    if let Some(why) = app.connection_refusal().or_else(|| app.why_busy()) {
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
        (true, _) => locked_by_it.map_or_else(String::new, |(rows, by)| {
            if by.is_probable {
                return "It may have locked due jobs, but their rows don't prove that.".to_owned();
            }
            let jobs = Quality::of_list(by.rows == rows.seen).counted(by.rows, "waiting job");
            format!("It has locked {jobs}, which can't start.")
        }),
        (false, 0) => format!("It blocks {}.", names.join(", ")),
        (false, more) => format!("It blocks {}, and {more} behind them.", names.join(", ")),
    };
    let blocks = match locked_by_it.filter(|(_, by)| by.held.is_some() && !by.is_probable) {
        Some((_, by)) if names.is_empty() => release_lock::sent_again(by),
        Some((_, by)) => format!("{blocks} {}", release_lock::sent_again(by)),
        None => blocks,
    };
    let doubt = about_its_wait(all, &session).or_else(|| doubt_about(app, session.pid));
    let operation = Operation::End { how, session, blocks };
    let mut preview = preview_end(operation.clone());
    preview.warnings.extend(doubt);
    app.dialog = Some(Dialog::Operation(Box::new(Popup::new(operation, Some(preview)))));
}

/// A warning for a session that's only a link in a chain of waits.
fn about_its_wait(all: &[Session], session: &Session) -> Option<String> {
    let wait = session.lock.as_ref()?;
    let mut roots =
        Vec::from_iter(roots_of_wait(all, &wait.by).into_iter().map(|pid| session_name(all, pid)));
    roots.extend(wait.prepared.as_ref().map(|name| format!("prepared transaction {name}")));
    let behind = if roots.is_empty() { String::new() } else { format!(", behind {}", roots.join(", ")) };
    Some(format!("It only waits for a lock itself{behind}."))
}

/// A warning for a session that a problem only suspects to hold up the server's notification queue.
fn doubt_about(app: &App, pid: i32) -> Option<String> {
    let rows = app.problem_lines.iter().flat_map(|row| row.with_consequences());
    let rows = rows.filter(|row| is_server_wide(row.finding));
    let suspects = rows.map(|row| row.summary.suspects()).find(|pids| pids.contains(&pid))?;
    let others = Vec::from_iter(suspects.iter().filter(|other| **other != pid).map(i32::to_string));
    let mut text = "It may be the wrong one: it wasn't seen to run LISTEN".to_owned();
    if !others.is_empty() {
        text += &format!(", and pid {} fits as well", others.join(" or "));
    }
    Some(text + ".")
}
