//! The help: what can be done here, what the screen is for, the other keys, and a glossary.

use super::rows::{Rows, key_hints, push_wrapped, scroll};
use crate::config::keys::{Action, Binding};
use crate::text::fit;
use crate::tui::hints::is_offered;
use crate::tui::paint::Piece;
use crate::tui::state::Screen;
use crate::tui::{Role, Ui};

/// Keys of a higher rank are about the view, and not about the queue.
const LAST_USEFUL_RANK: u8 = 5;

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
    ("abandoned", Role::Text, "its worker is gone, or its lease has ended"),
    ("stuck", Role::Text, "abandoned, or held far longer than usual"),
    ("release", Role::Text, "take a lease away, so that the job runs again"),
    ("wake-up", Role::Text, "a NOTIFY that tells workers to look for jobs"),
];

pub(super) fn rows(ui: Ui<'_>, top: usize, cells: usize, room: usize) -> Rows {
    let mut useful = Vec::new();
    let mut others = Vec::new();
    for binding in ui.app.keys().iter() {
        if binding.keys.is_empty() || !ui.app.offers(binding.scope) || !ui.app.allows(binding.action) {
            continue;
        }
        let row = entry(ui, &binding.keys_text(), Role::Key, binding.help);
        if is_useful(ui, binding) { useful.push(row) } else { others.push(row) }
    }
    let mut rows = vec![vec![ui.piece("What you can do here", Role::Title)]];
    rows.extend(useful);
    rows.push(Vec::new());
    push_wrapped(ui, &mut rows, describe_screen(ui), Role::Dim, cells.min(72));
    rows.extend([Vec::new(), vec![ui.piece("Other keys", Role::Title)]]);
    rows.extend(others);
    rows.extend([Vec::new(), vec![ui.piece("Marks and words", Role::Title)]]);
    for (word, role, meaning) in GLOSSARY {
        rows.push(entry(ui, word, role, meaning));
    }
    scroll(ui, rows, top, room, key_hints(ui, &[("j k", "scroll"), ("Esc", "back")]))
}

fn is_useful(ui: Ui<'_>, binding: &Binding) -> bool {
    binding.action != Action::Help && binding.rank <= LAST_USEFUL_RANK && is_offered(ui, binding, 0)
}

fn entry(ui: Ui<'_>, name: &str, role: Role, meaning: &str) -> Vec<Piece> {
    vec![ui.piece(format!("{} ", fit(name, 11)), role), ui.piece(meaning, Role::Text)]
}

/// The purpose of the current screen, and what Enter does there.
fn describe_screen(ui: Ui<'_>) -> &'static str {
    match ui.app.screen() {
        _ if ui.app.board().is_some() => {
            "All queues, worst first. \"age\" is the time since the numbers were read. Rows keep their places for \
             15 s after a key. Enter opens a queue's dashboard, and Esc returns from there."
        }
        Screen::Overview => {
            "Is work getting done, and if not, why? The five figures share one time axis. Tab moves the cursor \
             to them, and Enter explains one."
        }
        Screen::Jobs if ui.app.jobs_view().is_some() => {
            "Jobs as they were when the list was read. Enter opens a job. Its payload stays hidden until you press the \
             key for it."
        }
        Screen::Jobs => {
            "Jobs by type, read every 2 s, and why jobs failed, every 15 s. ≥ marks a count that stopped early. Enter lists the \
             jobs. To search, type / and some words: 4711, order=4711, or failed mail yesterday 3:00-3:15."
        }
        Screen::Leases => "All leases, stuck ones first. Enter opens the job, r releases its lease.",
        Screen::Workers => {
            "Workers that report, and others known only by their leases. Dead workers with jobs come first. \
             A throttled worker waits because the server is busy. Enter opens a worker."
        }
        Screen::Sessions => {
            "Sessions that block the queue or might: blocked sessions are listed below their blocker. Also long and \
             idle transactions, listeners, old snapshots, prepared transactions and replication slots. Enter opens \
             a session."
        }
        Screen::WakeUps => {
            "How a wake-up (NOTIFY) leads to work. All workers hear it, wait a moment for more, and look for jobs. One \
             gets the job, the others find nothing. Without a wake-up, a timer finds it later. Enter opens the job."
        }
        Screen::Events => "What happened, newest first. Enter shows an event in full.",
    }
}
