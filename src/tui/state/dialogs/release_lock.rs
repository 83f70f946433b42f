//! A release where row locks are the leases. Only the end of its transaction frees such a job.

use super::dialog::Dialog;
use super::operation_popup::Popup;
use crate::config::keys::Action;
use crate::model::{Ending, Lease, Now, Operation, RowLocker, Sample, Session};
use crate::operations::preview_end;
use crate::text::counted;
use crate::tui::state::listing::lists::List;
use crate::tui::state::{App, Screen, refuse};

const NO_LEASE: &str = "This table doesn't mark running jobs. A worker holds a job by locking its row, \
    and pgwake can free that only by ending the worker's session.";

/// The warning before a session that holds jobs is ended.
pub(super) fn sent_again(locker: &RowLocker) -> String {
    format!(
        "It holds at least {} by a row lock, which lasts until its transaction ends. \
         Rows that this session has sent, but not committed, will be sent again.",
        counted(locker.rows, "job")
    )
}

/// Offers to end the session that holds this job, or else the jobs of the selected row.
pub(in crate::tui::state) fn offer(app: &mut App, job: Option<&str>, now: Now) {
    let Some(sample) = app.sample() else { return };
    let locker = match job {
        Some(id) => sample.locker_of(id),
        None => selected_locker(app, sample),
    };
    let Some(locker) = locker else { return explain(app) };
    if locker.is_probable {
        let text = format!(
            "The row was locked in a savepoint, so it doesn't say by whom. It's {}. Check that on the Sessions screen.",
            locker.name()
        );
        return show(app, text);
    }
    let Some(session) = session_of(locker, sample) else {
        let name = locker.prepared.as_deref().unwrap_or_default();
        let text = format!(
            "The prepared transaction {name} has no session. Its owner has to commit it, or roll it back."
        );
        return show(app, text);
    };
    let (how, blocks) = (Ending::Terminate, sent_again(locker));
    if let Some(why) = app.connection_refusal().or_else(|| app.why_busy()) {
        return refuse(app, "release", &why, now);
    }
    let operation = Operation::End { how, session: Box::new(session), blocks };
    let preview = Some(preview_end(operation.clone()));
    app.dialog = Some(Dialog::Operation(Box::new(Popup::new(operation, preview))));
}

/// Says why there's no session to end.
pub(in crate::tui::state) fn explain(app: &mut App) {
    let Some(held) = app.sample().map(Sample::shown_running) else { return };
    let text = if let Some(why) = held.trouble() {
        format!("pgwake can't see the locks: {why}.")
    } else if held.value() == Some(&0) {
        "No session has locked any of the first due rows, so there's nothing to release.".to_owned()
    } else {
        let binding = app.keys().binding(Action::Show(Screen::Leases));
        let key = binding.and_then(|binding| binding.keys.first()).map(|key| format!(" (key {key})"));
        format!(
            "Select a locked job on the Leases screen{}, and release it there.",
            key.unwrap_or_default()
        )
    };
    show(app, text);
}

fn show(app: &mut App, text: String) {
    let lines = vec![NO_LEASE.to_owned(), text];
    app.dialog = Some(Dialog::Text { title: "Row locks are the leases".to_owned(), lines, intent: None });
}

/// `None` unless the selected row stands for exactly one session.
fn selected_locker<'a>(app: &App, sample: &'a Sample) -> Option<&'a RowLocker> {
    let blamed = app.session_of_problem().and_then(|line| line.session());
    if let (List::Problems, Some(session)) = (app.list(), blamed) {
        return sample.row_lockers().find(|locker| locker.pid == Some(session.pid));
    }
    let is_selected = |lease: &&Lease| match app.list() {
        List::Leases => app.selected_lease().is_some_and(|it| it.id == lease.id),
        List::Jobs => app.selected_job().is_some_and(|it| it.id == lease.id),
        List::Workers => app.selected_worker().is_some_and(|it| it.name == lease.holder),
        List::Types => app.selected_type().is_some_and(|it| it.job_type == lease.job_type),
        _ => true,
    };
    let mut leases = sample.shown_leases().current()?.iter().filter(is_selected);
    let first = leases.next()?;
    if leases.any(|other| other.token != first.token) {
        return None;
    }
    sample.locker_of(&first.id)
}

/// The list of sessions has a locker only from the next sample on.
fn session_of(locker: &RowLocker, sample: &Sample) -> Option<Session> {
    let (pid, held) = locker.pid.zip(locker.held.as_ref())?;
    let listed = sample.sessions.current().into_iter().flatten().find(|session| session.pid == pid);
    Some(Session {
        pid,
        user: held.user.clone(),
        application: locker.application.clone(),
        state: locker.state.clone(),
        transaction_age: locker.seconds,
        started: held.connected_at,
        ..listed
            .cloned()
            .unwrap_or_else(|| Session { query: Some("— not read yet".to_owned()), ..Session::default() })
    })
}
