//! The help: a first page with the main keys and what the screen is for, then all keys, and a glossary.

use super::rows::{Rows, key_hints, push_wrapped, scroll};
use crate::config::keys::Action;
use crate::model::JobAction;
use crate::text::{fit, width};
use crate::tui::hints::{is_allowed, is_offered, is_refused};
use crate::tui::paint::Piece;
use crate::tui::state::Screen;
use crate::tui::{Role, Ui};

/// The rows that a terminal of 80x24 shows.
const FIRST_PAGE: usize = 20;
/// Of one of the first page's two columns, and of its keys.
const COLUMN: usize = 38;
const KEY: usize = 6;

/// One or two keys, and their use in a few words.
struct Brief(&'static [Action], &'static str);

const FIRST_KEYS: [(&str, &[Brief]); 3] = [
    (
        "Fix",
        &[
            Brief(&[Action::Job(JobAction::Release)], "release stuck jobs"),
            Brief(&[Action::Worker], "drain the queue from here"),
            Brief(&[Action::Job(JobAction::Retry)], "retry failed jobs"),
            Brief(&[Action::Job(JobAction::Postpone)], "postpone a flood"),
            Brief(&[Action::Job(JobAction::GiveUp)], "give up waiting jobs"),
            Brief(&[Action::Job(JobAction::RunNow)], "run now what is scheduled"),
            Brief(&[Action::Pause], "pause or resume a type"),
            Brief(&[Action::Terminate], "end session"),
            Brief(&[Action::CancelQuery], "cancel query"),
            Brief(&[Action::Wake], "send a wake-up"),
        ],
    ),
    (
        "Look",
        &[
            Brief(&[Action::Open], "details of the selected row"),
            Brief(&[Action::Details], "explain the verdict or row"),
            Brief(&[Action::Filter], "find a job, or filter a list"),
            Brief(&[Action::Causes], "causes of failed jobs"),
            Brief(&[Action::Alerts], "alerts, and what to do"),
            Brief(&[Action::Report], "report for a chat or ticket"),
        ],
    ),
    (
        "Move",
        &[
            Brief(&[Action::Up, Action::Down], "select a row"),
            Brief(&[Action::PreviousScreen, Action::NextScreen], "screens, also by their digits"),
            Brief(&[Action::NextList], "next list"),
            Brief(&[Action::Queues], "all queues"),
            Brief(&[Action::Palette], "commands, by name"),
            Brief(&[Action::Quit], "quit"),
        ],
    ),
];

const GLOSSARY: [(&str, Role, &str); 14] = [
    ("✔", Role::Ok, "healthy"),
    ("○", Role::Warn, "no alarm yet"),
    ("▲", Role::Warn, "a warning"),
    ("✖", Role::Critical, "critical"),
    ("?", Role::Unknown, "not known, also shown as —"),
    ("≥", Role::Text, "at least: counting stopped there"),
    ("~", Role::Text, "an estimate"),
    ("ready", Role::Text, "due, and waiting for a worker"),
    ("claim", Role::Text, "a worker takes a job"),
    ("lease", Role::Text, "a worker's hold on a running job"),
    ("abandoned", Role::Text, "its worker is silent or gone, or its lease has ended"),
    ("stuck", Role::Text, "abandoned, or held far longer than usual"),
    ("release", Role::Text, "take a lease away, so that the job runs again"),
    ("wake-up", Role::Text, "a NOTIFY that tells workers to look for jobs"),
];

pub(super) fn rows(ui: Ui<'_>, top: usize, cells: usize, room: usize) -> Rows {
    let mut rows = first_page(ui, cells);
    rows.push(Vec::new());
    // On a small screen, the whole list starts on the next page.
    if room <= FIRST_PAGE + 2 {
        rows.resize(rows.len().max(room.saturating_sub(2)), Vec::new());
    }
    rows.push(vec![ui.piece("All keys", Role::Title)]);
    let (screens, others): (Vec<_>, Vec<_>) =
        ui.app.keys().iter().partition(|it| matches!(it.action, Action::Show(_)));
    let digits = Vec::from_iter(
        screens.iter().filter(|it| !it.keys.is_empty()).map(|it| ui.app.keys().key_text(it.action)),
    );
    rows.push(vec![
        ui.piece(digits.join(" "), Role::Key),
        ui.piece("  the screens, in the order of their tabs", Role::Text),
    ]);
    for binding in others {
        if !binding.keys.is_empty() && ui.app.offers(binding.scope) && ui.app.allows(binding.action) {
            rows.push(entry(ui, &binding.keys_text(), Role::Key, binding.help));
        }
    }
    rows.extend([Vec::new(), vec![ui.piece("Marks and words", Role::Title)]]);
    for (word, role, meaning) in GLOSSARY {
        rows.push(entry(ui, word, role, meaning));
    }
    let down = ui.app.keys().key_text(Action::Down);
    scroll(ui, rows, top, room, key_hints(ui, &[(&down, "all keys, marks and words"), ("Esc", "back")]))
}

fn first_page(ui: Ui<'_>, cells: usize) -> Rows {
    let mut rows = Rows::new();
    for (heading, briefs) in FIRST_KEYS {
        let mut entries = Rows::new();
        for Brief(actions, words) in briefs.iter().filter(|Brief(actions, _)| works_here(ui, actions[0])) {
            let keys: Vec<String> = actions.iter().map(|action| ui.app.keys().key_text(*action)).collect();
            let keys = format!("{:KEY$}", keys.join(" ") + " ");
            let words = fit(words, COLUMN.saturating_sub(width(&keys)));
            entries.push(vec![ui.piece(keys, Role::Key), ui.piece(words, Role::Text)]);
        }
        if !entries.is_empty() {
            rows.push(vec![ui.piece(heading, Role::Title)]);
            rows.extend(entries.chunks((cells / COLUMN).max(1)).map(<[Vec<Piece>]>::concat));
            rows.push(Vec::new());
        }
    }
    push_wrapped(ui, &mut rows, describe_screen(ui), Role::Dim, cells.min(2 * COLUMN));
    if let Some(command) = &ui.app.setup().psql_command {
        push_wrapped(ui, &mut rows, &format!("To look inside: {command}"), Role::Dim, cells);
    }
    rows
}

/// On this screen and this queue, though perhaps only with another row.
fn works_here(ui: Ui<'_>, action: Action) -> bool {
    let app = ui.app;
    let Some(binding) = app.keys().binding(action) else { return false };
    let is_on_screen = match action {
        Action::Queues | Action::NextList | Action::Filter | Action::Worker => is_offered(ui, binding, 0),
        _ => app.offers(binding.scope) || is_offered(ui, binding, 0),
    };
    let is_refused = app.sample().is_some_and(|sample| is_refused(sample, action));
    is_on_screen && !is_refused && !binding.keys.is_empty() && app.allows(action) && is_allowed(ui, binding)
}

fn entry(ui: Ui<'_>, name: &str, role: Role, meaning: &str) -> Vec<Piece> {
    vec![ui.piece(format!("{} ", fit(name, 11)), role), ui.piece(meaning, Role::Text)]
}

/// The purpose of the current screen, in one line.
fn describe_screen(ui: Ui<'_>) -> &'static str {
    match ui.app.screen() {
        _ if ui.app.board().is_some() => "All queues, worst first. Enter opens a queue, and Esc returns.",
        Screen::Overview => "Is work getting done, and if not, why? All rows share one time axis.",
        Screen::Jobs if ui.app.jobs_view().is_some() => {
            "Jobs as they were when the list was read. Enter opens a job."
        }
        Screen::Jobs => "Jobs by type. Find one with /4711, /order=4711 or /failed mail yesterday.",
        Screen::Leases => "The running jobs, stuck ones first. Each is a bar from its start.",
        Screen::Workers => "Whether each worker is alive, and the jobs that it held.",
        Screen::Sessions => "Sessions that block the queue or might. Blocked ones follow their blocker.",
        Screen::WakeUps => "Each wake-up (NOTIFY), who listens, and how long new jobs wait.",
        Screen::Events => "What began, what somebody did, and what ended. Newest first.",
    }
}
