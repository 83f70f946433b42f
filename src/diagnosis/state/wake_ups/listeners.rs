//! Tells listeners from other sessions. The server doesn't show who listens, so a session is called a listener only
//! if it ran LISTEN, is being sent notifications, or is open while notifications pile up.

use crate::diagnosis::state::facts::Facts;
use crate::model::{Session, SessionMark};

/// Whether notifications stay in the server's queue. Only a listener can cause that.
pub(in crate::diagnosis) fn pile_up(facts: Facts<'_>) -> bool {
    let sample = facts.sample;
    sample.vitals.queue_usage.current().is_some_and(|usage| *usage > 0.0) && !sample.clients.is_usage_new
}

/// Whether the queue is a tenth of the way to its warning, or will get there within a day.
pub(in crate::diagnosis) fn does_pile_matter(facts: Facts<'_>) -> bool {
    const DAY_S: f64 = 86_400.0;
    let Some(usage) = facts.sample.vitals.queue_usage.current() else { return false };
    let growth = facts.sample.evidence.queue_growth.current().copied().unwrap_or(0.0);
    let limit = facts.limits.queue_usage_warn;
    *usage >= limit / 10.0 || usage + growth * DAY_S >= limit
}

pub(in crate::diagnosis) fn is_backup(session: &Session) -> bool {
    let start = session.query.as_deref().and_then(|query| query.get(..5));
    let is_backup_tool = ["pg_dump", "pg_restore"].iter().any(|tool| session.application.starts_with(tool));
    is_backup_tool || start.is_some_and(|start| start.eq_ignore_ascii_case("copy "))
}

/// Listeners that don't read what the server sends.
pub(in crate::diagnosis) fn not_reading(facts: Facts<'_>) -> impl Iterator<Item = &Session> {
    let sessions = facts.sample.sessions.current().into_iter().flatten();
    sessions.filter(|session| session.marks.contains(&SessionMark::NotReading)).filter(move |session| {
        // Outside a transaction, the server writes nothing but notifications.
        let gets_notifications = session.state.as_deref() == Some("idle");
        let ran_listen = session.marks.contains(&SessionMark::ProbableListener);
        gets_notifications || ran_listen || pile_up(facts) && !is_backup(session)
    })
}
