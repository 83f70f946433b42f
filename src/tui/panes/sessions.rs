//! Details of a session, with the sessions that wait for it.

use super::page::Page;
use crate::diagnosis::Culprit;
use crate::model::{Session, session_name};
use crate::tui::Role;
use crate::tui::screens::workers_page::sessions::waits_for;
use crate::tui::state::sessions::{Held, SessionLine};
use crate::tui::widgets::session::{facts, further_facts};

pub(super) fn session(page: &mut Page<'_>, line: &SessionLine) -> String {
    let ui = page.ui;
    let known = if page.is_in_full() { facts } else { further_facts };
    page.rows.extend(known(ui, line, page.cells));
    let (pid, name) = match &line.held {
        Held::Session(session) => (Some(session.pid), None),
        Held::VacuumBlocker(blocker) => (blocker.pid, Some(&blocker.name)),
    };
    page.problems(|culprit| match culprit {
        Culprit::Session(blamed) | Culprit::Suspect(blamed) => Some(*blamed) == pid,
        Culprit::Blocker(_, blamed) => Some(blamed) == name,
        _ => false,
    });
    let all = ui.app.sample().and_then(|sample| sample.sessions.value()).map_or(&[][..], Vec::as_slice);
    let waits = |other: &&Session| {
        other.lock.as_ref().is_some_and(|lock| {
            pid.is_some_and(|pid| lock.by.contains(&pid))
                || name.is_some() && lock.prepared.as_ref() == name
        })
    };
    page.list("Sessions that wait for it", all.iter().filter(waits), 20, |other| {
        let wait = ui.piece(format!("  {}", waits_for(other)), Role::Dim);
        vec![ui.piece(session_name(all, other.pid), Role::Text), wait]
    });
    pid.map_or_else(|| "Session".to_owned(), |pid| format!("Session {pid}"))
}
