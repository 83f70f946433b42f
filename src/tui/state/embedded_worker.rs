//! The key that starts and stops the dashboard's own worker, and the queues that the worker serves.

use super::dialogs::before_writing::ask_first;
use super::dialogs::command_view::CommandView;
use super::dialogs::dialog::Dialog;
use super::dialogs::drain_view::DrainView;
use super::dialogs::table_view::Next;
use super::work_choices;
use super::{App, WorkerSetup, refuse};
use crate::config::keys::Action;
use crate::model::{Embedded, FoundHandler, Intent, Now, QueueFacts, WorkReview, WriteNeed};
use crate::text::clean;

const HOW_TO_CHOOSE: &str = "queues in [worker] of the configuration file, or --work-on";

const NO_HANDLER: &str = "No worker configured";

/// Takes the handler that was typed, or that the configuration file names by now, and goes on with the key that asked for it.
pub(super) fn on_handler(app: &mut App, found: FoundHandler, now: Now) -> Option<Intent> {
    app.setup.worker = WorkerSetup::Available { handler: found.name };
    app.setup.runs = found.runs;
    if app.setup.worker_queues.is_empty() {
        app.setup.worker_queues = found.queues;
    }
    app.setup.asks_for_command = found.typed.is_some();
    app.setup.typed_command = found.typed.unwrap_or_default();
    if let Some(Dialog::Drain(view)) = &mut app.dialog {
        view.on_command_taken();
        // The file's command may be meant for other queues.
        if !app.setup.worker_queues.is_empty()
            && view.queues != app.setup.worker_queues
            && !app.setup.asks_for_command
        {
            app.dialog = None;
            return review_worker(app, now);
        }
    }
    app.dialog.take_if(|dialog| match dialog {
        Dialog::Text { title, .. } => title == NO_HANDLER,
        other => matches!(other, Dialog::Command(_)),
    })?;
    work_choices::keep_command(app, &queues_to_serve(app).unwrap_or_default());
    review_worker(app, now)
}

/// Notes that the worker is about to start, if the intent starts it.
pub(super) fn note_start(app: &mut App, intent: &Intent) {
    if let Intent::StartWorker { queues } | Intent::TryOneJob { queues } | Intent::SkipJob { queues, .. } =
        intent
    {
        app.world.is_worker_on_trial =
            matches!(intent, Intent::TryOneJob { .. } | Intent::SkipJob { is_trial: true, .. });
        app.world.worker_queues.clone_from(queues);
        app.world.worker = Embedded::Starting;
    }
}

/// Ends the wait of the dialog, because its worker didn't start.
pub(super) fn on_no_start(app: &mut App, why: &str) {
    if let Some(Dialog::Drain(view)) = &mut app.dialog {
        view.on_refusal(why);
    }
    if let Some(Dialog::Command(view)) = &mut app.dialog {
        view.trouble = Some(why.to_owned());
    }
}

pub(super) fn toggle_worker(app: &mut App, now: Now) -> Option<Intent> {
    // the worker in a recording can't be controlled
    if let (Some(why), true) = (app.refusal(), app.playing.is_some()) {
        refuse(app, "start a worker", &why, now);
        return None;
    }
    if matches!(app.world.worker, Embedded::Starting | Embedded::Running { .. }) {
        app.world.worker = Embedded::Stopping;
        return Some(Intent::Worker { on: false });
    }
    if app.world.awaited.is_some() {
        return Some(Intent::EndGrace);
    }
    // A worker that has stopped by itself may lack what a failure needs.
    let has_failed = matches!(app.world.worker, Embedded::Off { trouble: Some(_) });
    let need = if has_failed { WriteNeed::Failures } else { WriteNeed::Work };
    let shown = app.facts().filter(|facts| !is_final(facts)).map(|facts| facts.name.clone());
    if let Some(queue) = shown.filter(|name| app.setup.worker_queues.iter().all(|chosen| chosen == name)) {
        let queues = vec![queue.clone()];
        let drain = Box::new(DrainView::new(work_choices::plan(app, &queues), queues.clone(), queues));
        if let Some(intent) = ask_first(app, &queue, need, Next::Worker(drain)) {
            return Some(intent);
        }
        if app.facts().is_some_and(|facts| facts.is_guessed)
            && let Some(why) = app.refusal()
        {
            refuse(app, "start a worker", &why, now);
            return None;
        }
    }
    choose_command(app, now)
}

/// For queues whose profiles are settled.
fn choose_command(app: &mut App, now: Now) -> Option<Intent> {
    // A handler wouldn't help.
    if app.setup.worker_queues.is_empty()
        && app.facts().is_some()
        && let Err(lines) = queues_to_serve(app)
    {
        app.dialog = Some(explanation("Can't start a worker here", lines));
        return None;
    }
    let may_start = app.refusal().is_none();
    if let Some(drain) = queues_to_serve(app).ok().and_then(|queues| drain_of(app, queues))
        && may_start
        && app.setup.asks_for_command
    {
        app.dialog = Some(drain);
        return None;
    }
    if app.setup.asks_for_command && may_start {
        let last = work_choices::command(app, &queues_to_serve(app).unwrap_or_default());
        app.dialog = Some(Dialog::Command(CommandView::new(last)));
        return Some(Intent::FindHandler);
    }
    review_worker(app, now)
}

fn review_worker(app: &mut App, now: Now) -> Option<Intent> {
    match app.setup.worker.clone() {
        WorkerSetup::Unavailable { how } => {
            let why =
                "A worker needs a handler. Without one, jobs would be marked as done without being run.";
            let lines = [why].into_iter().chain(how.lines()).map(str::to_owned).collect();
            app.dialog = Some(explanation(NO_HANDLER, lines));
            return app.playing.is_none().then_some(Intent::FindHandler);
        }
        WorkerSetup::Available { handler } => {
            if let Some(why) = app.refusal() {
                refuse(app, "start a worker", &why, now);
                return None;
            }
            match queues_to_serve(app) {
                Ok(queues) => {
                    app.dialog =
                        drain_of(app, queues.clone()).or_else(|| Some(question(app, &handler, queues)));
                }
                Err(lines) => app.dialog = Some(explanation("Can't start a worker here", lines)),
            }
        }
    }
    None
}

/// Whether a worker could serve the queue on the screen, or has others to serve.
pub(in crate::tui) fn can_work_here(app: &App) -> bool {
    !app.setup.worker_queues.is_empty() || app.facts().is_none_or(QueueFacts::may_get_worker)
}

/// The queues that the person or the configuration chose, or else the one on the screen. The error says why the
/// worker can't serve them.
fn queues_to_serve(app: &App) -> Result<Vec<String>, Vec<String>> {
    let known: &[QueueFacts] = app.world.server.as_ref().map_or(&[], |server| &server.queues);
    let is_chosen = !app.setup.worker_queues.is_empty();
    let names = match app.queue() {
        _ if is_chosen => app.setup.worker_queues.clone(),
        Some(shown) => vec![shown.name.clone()],
        None => return Err(vec!["No queue is shown yet.".to_owned()]),
    };
    for name in &names {
        let why = match known.iter().find(|facts| facts.name == *name) {
            Some(facts) if facts.allows_worker() => continue,
            Some(facts) => why_refused(app, facts),
            None => format!("This dashboard has no queue {}.", clean(name)),
        };
        let advice = match known.iter().find(|facts| facts.allows_worker()) {
            _ if is_chosen => Some(format!("Correct {HOW_TO_CHOOSE}.")),
            Some(other) => {
                Some(format!("Switch to a queue that pgwake can work on, such as {}.", other.name))
            }
            None => None,
        };
        return Err([why].into_iter().chain(advice).collect());
    }
    Ok(names)
}

fn why_refused(app: &App, facts: &QueueFacts) -> String {
    let name = &facts.name;
    if let Some(why) = facts.work.as_ref().and_then(|work| work.refusal.as_ref()) {
        if is_final(facts) {
            return format!("A worker can't run the jobs of {name}: {why}.");
        }
        let key = app.keys().key_text(Action::Table);
        return format!(
            "A worker can't run the jobs of {name}: {why}. Press {key} to see how the table is read."
        );
    }
    format!(
        "Only {}'s own workers can run the jobs of {name}.",
        facts.library.as_deref().unwrap_or_default()
    )
}

fn is_final(facts: &QueueFacts) -> bool {
    facts.work.as_ref().is_some_and(|work| work.is_final)
}

/// `None` unless one of the queues is a hand-written table.
fn drain_of(app: &App, queues: Vec<String>) -> Option<Dialog> {
    let mut tables = Vec::new();
    for facts in app.world.server.iter().flat_map(|server| &server.queues) {
        if facts.work.is_some() && queues.contains(&facts.name) {
            tables.push(facts.name.clone());
        }
    }
    let plan = work_choices::plan(app, &queues);
    (!tables.is_empty()).then(|| Dialog::Drain(Box::new(DrainView::new(plan, queues, tables))))
}

/// For pgwake's own tables.
fn question(app: &App, handler: &str, queues: Vec<String>) -> Dialog {
    let whose = match queues.as_slice() {
        [only] => format!("the queue {only}"),
        all => format!("the queues {}", all.join(", ")),
    };
    let how = match handler {
        "simulate" => ", with made-up work",
        "noop" => ", and marks them as done without any work",
        _ => "",
    };
    let mut lines = vec![format!("It runs the jobs of {whose}{how}.")];
    if !app.setup.worker_queues.is_empty() {
        lines.push(format!("That's set by {HOW_TO_CHOOSE}."));
    } else if app.world.queues.len() > 1 {
        lines.push("It stays on this queue when you look at another one.".to_owned());
    }
    if let Some(command) = &app.setup.runs {
        lines.push(format!("For each job it runs: {command}"));
        lines.push("This is real work: exit status 0 marks the job as done.".to_owned());
    }
    lines.push(WorkReview::OF_OWN_QUEUE.to_owned());
    lines.push("Press w again to stop it.".to_owned());
    let intent = Some(Intent::StartWorker { queues });
    Dialog::Text { title: "Start a worker in this program".to_owned(), lines, intent }
}

fn explanation(title: &str, lines: Vec<String>) -> Dialog {
    Dialog::Text { title: title.to_owned(), lines, intent: None }
}
