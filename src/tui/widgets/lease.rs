//! Expiry of a lease and state of its worker, as lists and popups show them.

use chrono::{DateTime, Utc};

use crate::text::ago;
use crate::tui::paint::Piece;
use crate::tui::state::lists::{EXPIRY, WorkerLine};
use crate::tui::widgets::reading::{is_old, whole_seconds};
use crate::tui::{Role, Ui};

/// Width of the bar, without the time left.
const BAR: usize = EXPIRY - 8;

/// A bar that drains until `worker`'s lease expires. After that, shows the time since expiry. If the data is stale, the
/// lease isn't marked as expired, because it may have been renewed.
pub(in crate::tui) fn expiry_bar(
    ui: Ui<'_>,
    worker: &str,
    expires: Option<DateTime<Utc>>,
    now: DateTime<Utc>,
) -> Vec<Piece> {
    let stale = is_old(ui, |s| &s.holders);
    let style = |role| ui.style(if stale { Role::Dim } else { role });
    let Some(expires) = expires else {
        if ui.app.sample().is_some_and(|sample| sample.ways.lacks_lease_ends) {
            return vec![("— not recorded".to_owned(), style(Role::Dim))];
        }
        return vec![("○ never expires".to_owned(), style(Role::Warn))];
    };
    let left = (expires - now).as_seconds_f64();
    if left <= 0.0 && stale {
        return vec![(format!("? due {} ago", whole_seconds(-left)), style(Role::Dim))];
    }
    if left <= 0.0 {
        return vec![(format!("✖ expired {}", whole_seconds(-left)), style(Role::Critical))];
    }
    let longest = ui.app.queue().and_then(|q| q.longest_leases.get(worker)).copied();
    let share = (left / longest.unwrap_or(left).max(1.0)).clamp(0.0, 1.0);
    let full = ((share * BAR as f64).round() as usize).clamp(usize::from(share > 0.0), BAR);
    let role = if share < 0.2 { Role::Warn } else { Role::Ok };
    vec![
        ("━".repeat(full), style(role)),
        ui.piece("─".repeat(BAR - full), Role::Border),
        (format!(" {}", whole_seconds(left)), style(Role::Text)),
    ]
}

/// `● alive`, or `✖ 2m ago` with the age of a dead worker's last report. Some libraries don't record their workers.
pub(in crate::tui) fn worker_state(ui: Ui<'_>, line: &WorkerLine) -> Piece {
    let now = ui.app.server_now(ui.now);
    let (seen_at, is_alive, is_unread) = match (&line.row, &line.of_library) {
        (Some(row), _) => (row.seen_at, row.is_alive(now), is_old(ui, |s| &s.workers)),
        (None, Some(other)) => (other.seen_at, other.is_alive(now), is_old(ui, |s| &s.library_workers)),
        (None, None) => return ui.piece("○ no reports", Role::Dim),
    };
    let silent = ago((now - seen_at).as_seconds_f64());
    if is_unread {
        return ui.piece(format!("? {silent}"), Role::Dim);
    }
    if is_alive {
        return ui.piece(if line.here { "● alive here" } else { "● alive" }, Role::Ok);
    }
    let holds = line.holder.as_ref().is_some_and(|h| h.held > 0);
    ui.piece(format!("✖ {silent}"), if holds { Role::Critical } else { Role::Warn })
}
