//! Expiry of a lease and state of its worker, as lists and popups show them.

use chrono::{DateTime, Utc};

use crate::diagnosis::{Facts, Level};
use crate::model::{ClientState, Death, Holder, Lease, Sample, WorkerEvidence, WorkerStatus};
use crate::text::{age, ago, at_most_ago, width};
use crate::tui::paint::Piece;
use crate::tui::state::lists::WorkerLine;
use crate::tui::widgets::grid::marked_role;
use crate::tui::widgets::reading::{is_old, whole_seconds};
use crate::tui::{Role, Ui};

/// The time until a lease expires, or since it has. If the data is stale, the lease may have been renewed.
pub(in crate::tui) fn expiry(
    ui: Ui<'_>,
    expires: Option<DateTime<Utc>>,
    mark: Option<Level>,
) -> Vec<Piece> {
    let now = ui.app.server_now(ui.now);
    let stale = is_old(ui, Sample::shown_holders);
    let style = |role| ui.style(if stale { Role::Dim } else { role });
    let Some(expires) = expires else {
        if ui.app.holds_by_lock() {
            return vec![("at its commit".to_owned(), style(Role::Dim))];
        }
        if ui.app.sample().is_some_and(|sample| sample.ways.lacks_lease_ends) {
            return vec![("— not recorded".to_owned(), style(Role::Dim))];
        }
        return vec![("never".to_owned(), style(Role::Warn))];
    };
    let left = (expires - now).as_seconds_f64();
    if left <= 0.0 && stale {
        return vec![("unknown".to_owned(), style(Role::Dim))];
    }
    if left <= 0.0 {
        return vec![(
            format!("expired {}", whole_seconds(-left)),
            style(marked_role(ui, mark, Role::Warn)),
        )];
    }
    vec![(whole_seconds(left), style(Role::Text))]
}

/// The time at which the verdict has measured how long leases are held. A row says the same.
pub(in crate::tui) fn sampled_at(ui: Ui<'_>) -> DateTime<Utc> {
    ui.app.sample().map_or_else(|| ui.app.server_now(ui.now), |sample| sample.leases_held_at())
}

/// How long a lease has been held: `12m03s`, or `≥40.0s` if it was there before pgwake looked.
pub(in crate::tui) fn held_text(
    since: Option<DateTime<Utc>>,
    is_start_known: bool,
    now: DateTime<Utc>,
) -> String {
    match since.map(|since| (now - since).as_seconds_f64()) {
        Some(seconds) if is_start_known => age(seconds),
        Some(seconds) if seconds >= 1.0 => format!("≥{}", age(seconds)),
        _ => "—".to_owned(),
    }
}

/// `for 12m03s, usually up to 12.0s`.
pub(in crate::tui) fn held_and_usual(lease: &Lease, facts: Facts<'_>, now: DateTime<Utc>) -> String {
    let held = match lease.shown_start().map(|start| (now - start).as_seconds_f64()) {
        Some(seconds) if lease.is_start_known() => format!("for {}", age(seconds)),
        Some(seconds) if seconds >= 1.0 => format!("for at least {}", age(seconds)),
        _ => "for an unknown time".to_owned(),
    };
    match facts.usual_run(&lease.job_type) {
        Some(usual_s) => format!("{held}, usually up to {}", age(usual_s.max(0.1))),
        None => format!("{held}; the usual time isn't known"),
    }
}

/// `now`, `42s ago`, `within 42s` if later claims may have gone unseen, or `—` if pgwake has seen no claim.
pub(in crate::tui) fn last_claim_text(ui: Ui<'_>, line: &WorkerLine) -> String {
    match line.last_claim.map(|at| (ui.app.server_now(ui.now) - at).as_seconds_f64()) {
        None => "—".to_owned(),
        Some(..3.0) => "now".to_owned(),
        Some(seconds) if line.is_last_claim_known => ago(seconds),
        Some(seconds) => at_most_ago(seconds),
    }
}

/// `● alive`, or `silent 2m` or `dead 2m ago` with the age of its last sign of life. Some libraries don't record their workers.
pub(in crate::tui) fn worker_state(ui: Ui<'_>, line: &WorkerLine, cells: usize) -> Piece {
    let WorkerStatus { evidence, since } = line.status;
    let seconds = since.map_or(0.0, |at| (ui.app.server_now(ui.now) - at).as_seconds_f64());
    let missing =
        |text: String| ui.piece(text, marked_role(ui, ui.app.worker_mark(&line.name), Role::Warn));
    let unread = || ui.piece(format!("? {}", ago(seconds)), Role::Dim);
    if !line.has_heartbeats() && !Holder::is_name(&line.name) {
        return ui.piece("not named", Role::Dim);
    }
    let client = line.client.as_ref().map(|client| client.state);
    if line.is_only_client || matches!(client, Some(ClientState::Hung(_))) {
        return client_state(ui, line, client.unwrap_or_default());
    }
    match evidence {
        WorkerEvidence::Nothing | WorkerEvidence::SomeSessionEnded => match since.max(line.last_claim) {
            Some(at) => ui.piece(
                format!("seen {}", ago((ui.app.server_now(ui.now) - at).as_seconds_f64())),
                Role::Dim,
            ),
            None => ui.piece("unknown", Role::Dim),
        },
        WorkerEvidence::Unread => unread(),
        _ if ui.app.is_stale(ui.now) => unread(),
        WorkerEvidence::BehindLock => ui.piece(behind_lock(ui, cells), Role::Dim),
        WorkerEvidence::Heartbeat | WorkerEvidence::Claim => match line.other_role() {
            Some(role) => ui.piece(role, Role::Dim),
            None if line.here => ui.piece("this pgwake", Role::Ok),
            None if evidence == WorkerEvidence::Claim => ui.piece("● active", Role::Ok),
            None => ui.piece("● alive", Role::Ok),
        },
        WorkerEvidence::MissedHeartbeats
        | WorkerEvidence::Dead(Death::Silent | Death::AllSilent)
        | WorkerEvidence::OthersRestarted
        | WorkerEvidence::HasSuccessor => missing(format!("silent {}", age(seconds))),
        WorkerEvidence::Dead(Death::Unregistered) => missing("not registered".to_owned()),
        WorkerEvidence::Dead(Death::Unlocked) => missing("lost lock".to_owned()),
        WorkerEvidence::Dead(_) => missing(format!("dead {}", ago(seconds))),
        WorkerEvidence::SignedOff | WorkerEvidence::SessionEnded | WorkerEvidence::AllSessionsEnded => {
            let text = format!("left {}", ago(seconds));
            if line.holds_leases() { missing(text) } else { ui.piece(text, Role::Dim) }
        }
    }
}

fn client_state(ui: Ui<'_>, line: &WorkerLine, state: ClientState) -> Piece {
    let seconds = |at: DateTime<Utc>| (ui.app.server_now(ui.now) - at).as_seconds_f64();
    match state {
        ClientState::Left(at) => ui.piece(format!("left {}", ago(seconds(at))), Role::Dim),
        ClientState::Unseen(at) => ui.piece(format!("seen {}", ago(seconds(at))), Role::Dim),
        _ if ui.app.is_stale(ui.now) => ui.piece("unknown", Role::Dim),
        ClientState::Hung(at) => ui.piece(format!("hung {}", age(seconds(at))), Role::Warn),
        ClientState::Claims => ui.piece("● active", Role::Ok),
        ClientState::Connected if line.here => ui.piece("this pgwake", Role::Ok),
        ClientState::Connected => ui.piece("connected", Role::Text),
    }
}

/// The state of a worker whose silence a lock on the table explains.
pub(in crate::tui) fn behind_lock(ui: Ui<'_>, cells: usize) -> String {
    let Some(lock) = ui.app.queue().and_then(|it| it.roster().current_lock()) else {
        return "was blocked".to_owned();
    };
    let named = lock.pid.map(|pid| format!("waits for pid {pid}"));
    named.filter(|text| width(text) <= cells).unwrap_or_else(|| "blocked".to_owned())
}
