//! Details of a session.

use super::rows::{Rows, field, fields, key_hints, no_longer_listed, push_wrapped};
use crate::config::keys::Action;
use crate::model::{Session, SessionMark, VacuumBlocker, VacuumBlockerKind, session_name};
use crate::text::{age, bytes_count, counted, quote_literal};
use crate::tui::screens::workers_page::sessions;
use crate::tui::state::sessions::{Held, SessionLine};
use crate::tui::{Role, Ui};

/// How each mark harms the queue.
const MEANING: [(SessionMark, &str); 8] = [
    (
        SessionMark::IdleWithLock,
        "It's idle and has an advisory lock, while no job starts. Workers may need that lock, or it may be for something else.",
    ),
    (
        SessionMark::HoldsRows,
        "It holds jobs by locking their rows. If it ends before it commits, they run again.",
    ),
    (
        SessionMark::HoldsLocks,
        "It has advisory locks, by which this queue's workers hold jobs. Its end frees them all.",
    ),
    (
        SessionMark::LongTransaction,
        "Its open transaction keeps dead rows in the table, and claims have to skip them one by one.",
    ),
    (
        SessionMark::ProbableListener,
        "It ran LISTEN. A listener in a transaction keeps the notification queue from shrinking.",
    ),
    (
        SessionMark::NotReading,
        "Its program doesn't read what the server sends. Until it does, the session keeps its snapshot.",
    ),
    (
        SessionMark::IdleInTransaction,
        "It sits idle in a transaction and keeps its locks until the program commits or rolls back.",
    ),
    (
        SessionMark::NotifyHolder,
        "It is committing after a NOTIFY. No other transaction with a NOTIFY can commit until it is done.",
    ),
];

fn hidden() -> String {
    "— hidden from this role".to_owned()
}

/// The newest state of a session, or its last known state if it has left the list.
pub(super) fn rows(ui: Ui<'_>, kept: &SessionLine, cells: usize) -> Rows {
    let key = kept.key();
    let current = ui.app.sessions().into_iter().find(|l| l.key() == key);
    let line = current.unwrap_or(kept);
    let mut rows = Rows::new();
    if current.is_none() {
        rows.push(no_longer_listed(ui));
    }
    rows.extend(facts(ui, line, cells));
    rows.push(Vec::new());
    let key = |action| ui.app.keys().key_text(action);
    let (cancel, end) = (key(Action::CancelQuery), key(Action::Terminate));
    let all = [(cancel.as_str(), "cancel query"), (end.as_str(), "end session"), ("Esc", "back")];
    let offered = if matches!(line.held, Held::Session(_)) { &all[..] } else { &all[2..] };
    rows.push(key_hints(ui, offered));
    rows
}

pub(in crate::tui) fn facts(ui: Ui<'_>, line: &SessionLine, cells: usize) -> Rows {
    let (why, role) = sessions::reason(ui, line);
    let mut rows = vec![field(ui, "why", vec![ui.piece(why, role)])];
    match &line.held {
        Held::Session(s) => rows.extend(session_facts(ui, s, cells)),
        Held::VacuumBlocker(p) => rows.extend(pin_facts(ui, p, cells)),
    }
    rows.push(Vec::new());
    rows.extend(further_facts(ui, line, cells));
    rows
}

/// A session's statement, and how it harms the queue.
pub(in crate::tui) fn further_facts(ui: Ui<'_>, line: &SessionLine, cells: usize) -> Rows {
    let mut rows = Rows::new();
    match &line.held {
        Held::Session(s) => {
            push_wrapped(ui, &mut rows, &s.query.clone().unwrap_or_else(hidden), Role::Text, cells);
            for (_, text) in MEANING.into_iter().filter(|(mark, _)| s.marks.contains(mark)) {
                push_wrapped(ui, &mut rows, text, Role::Dim, cells);
            }
        }
        Held::VacuumBlocker(p) => {
            push_wrapped(ui, &mut rows, &describe_vacuum_blocker(p), Role::Dim, cells)
        }
    }
    rows
}

fn session_facts(ui: Ui<'_>, s: &Session, cells: usize) -> Rows {
    let role = match &s.database {
        Some(other) => format!("{} in database {other}", s.user),
        None => s.user.clone(),
    };
    let blockers = s.lock.as_ref().map_or_else(String::new, |lock| {
        let all = ui.app.sample().and_then(|s| s.sessions.value()).map_or(&[][..], Vec::as_slice);
        let mut by: Vec<String> = lock.by.iter().map(|pid| session_name(all, *pid)).collect();
        by.extend(lock.prepared.iter().map(|gid| format!("prepared transaction {gid}")));
        by.join(", ")
    });
    let transaction = match (s.transaction_age, s.hidden) {
        (Some(a), _) => format!("open for {}", age(a)),
        (None, true) => hidden(),
        (None, false) => "none open".to_owned(),
    };
    let all = [
        ("pid", s.pid.to_string()),
        ("role", role),
        ("program", s.application.clone()),
        ("state", s.state.clone().unwrap_or_else(hidden)),
        ("waits for", sessions::waits_for(s)),
        ("blocked by", blockers),
        ("transaction", transaction),
    ];
    fields(ui, all, cells)
}

fn pin_facts(ui: Ui<'_>, p: &VacuumBlocker, cells: usize) -> Rows {
    let transactions = |n: i64| format!("{} old", counted(n.unsigned_abs(), "transaction"));
    let all = [
        ("name", p.name.clone()),
        ("about", p.about.clone()),
        ("snapshot", p.xids.map_or_else(|| "none".to_owned(), transactions)),
        ("since", p.seconds.map_or_else(String::new, age)),
        ("WAL kept", p.retained.map_or_else(String::new, bytes_count)),
    ];
    fields(ui, all, cells)
}

/// Explains why a blocker without a session matters, and how to end it.
fn describe_vacuum_blocker(p: &VacuumBlocker) -> String {
    let name = quote_literal(&p.name);
    match p.kind {
        VacuumBlockerKind::Prepared => format!(
            "A prepared transaction outlives its session. It keeps its locks and its snapshot until its program finishes \
             it. To roll it back yourself, run in its database:\nrollback prepared {name};"
        ),
        VacuumBlockerKind::Slot => format!(
            "A replication slot keeps rows and WAL for its reader, even if that never comes back. If nobody needs it any \
             more, drop it:\nselect pg_drop_replication_slot({name});"
        ),
        VacuumBlockerKind::Standby => {
            "hot_standby_feedback keeps dead rows here while queries on the standby need them. End the \
                             long query there."
                .to_owned()
        }
        VacuumBlockerKind::Session => {
            "The oldest snapshot in this database. Its activity is hidden, or its transaction is recent. \
                             You can end it once its transaction is long."
                .to_owned()
        }
    }
}
