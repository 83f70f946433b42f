//! Decides whether a table is like pgwake's own, so that its profile gets the key `fencing`.

use super::names::fits;
use crate::model::{Fencing, JobState};
use crate::queue::profile::{AttemptsCount, Kind, Layout, Role, Shape};

const LATE_RESULT: &str = "A late result of the old worker is ignored only if your workers check their lease \
                           when they finish a job.";

/// Sets `fencing` if the table has a whole lease and ordinary columns, and takes it away otherwise.
pub(in crate::queue) fn choose_fencing(layout: &mut Layout, shape: &Shape) {
    let is_of = |role, kinds: &[Kind]| {
        layout
            .column(role)
            .and_then(|name| shape.column(name))
            .is_none_or(|c| kinds.contains(&c.kind) && !c.not_null)
    };
    let has_lease = layout.has(Role::LockedUntil)
        && (layout.has(Role::LockedBy) || layout.has(Role::LeaseToken))
        && is_of(Role::LockedUntil, &[Kind::Timestamptz, Kind::Timestamp])
        && is_of(Role::LockedBy, &[Kind::Text])
        && is_of(Role::LeaseToken, &[Kind::Text, Kind::Uuid]);
    let has_plain_times = layout
        .roles()
        .filter(|(role, _)| role.is_time())
        .all(|(_, name)| shape.column(name).is_some_and(|column| column.kind.is_time()));
    let has_one_word =
        [JobState::Ready, JobState::Running].iter().all(|state| layout.words(*state).len() == 1);
    let is_simple = !layout.has(Role::DeletedAt)
        && !layout.has(Role::CancelledAt)
        && layout.conditions == Default::default()
        && layout.unknown.is_empty()
        && !layout.has_stored_forms()
        && layout.holds_by_word()
        && !layout.deletes_done()
        && (layout.fencing.is_some() || !has_odd_column(layout, shape));
    if !(has_lease && has_plain_times && has_one_word && is_simple && layout.lacks_for_work().is_empty()) {
        if layout.fencing.take().is_some() {
            layout.attempts_count = None;
        }
        return;
    }
    layout.usual_words.clear();
    // The state column says all that this would.
    layout.columns.retain(|role, _| *role != Role::FailedAt);
    if let Some(locked_at) = layout.columns.remove(&Role::LockedAt) {
        layout.columns.entry(Role::StartedAt).or_insert(locked_at);
    }
    // An outbox counts recorded failures only, and an expired message keeps its place.
    let counts_failures =
        layout.has(Role::DoneAt) || layout.column(Role::Attempts).is_some_and(|c| fits(c, "retr fail"));
    let count = if counts_failures { AttemptsCount::Failures } else { AttemptsCount::Claims };
    let count = *layout.attempts_count.get_or_insert(count);
    let fencing = match (layout.has(Role::LeaseToken), layout.has(Role::Attempts)) {
        (true, _) => Fencing::Token,
        (false, true) if count == AttemptsCount::Claims => Fencing::HolderAttempts,
        _ => Fencing::None,
    };
    if layout.fencing.is_none() && fencing != Fencing::None {
        layout.late_result = Some(LATE_RESULT.to_owned());
    }
    layout.fencing.get_or_insert(fencing);
}

/// Whether a column needs more care than the statements for `fencing` take.
fn has_odd_column(layout: &Layout, shape: &Shape) -> bool {
    layout.roles().any(|(role, name)| {
        let Some(column) = shape.column(name) else { return false };
        let starts_null = !column.not_null && column.default.is_none();
        match role {
            Role::LastError => column.kind != Kind::Text,
            Role::Attempts => starts_null,
            Role::RunAt => starts_null && !layout.has(Role::RunAtUnset),
            _ => false,
        }
    })
}
