//! Tells listeners from other sessions. The server doesn't show who listens, so a session is called a listener only
//! if it ran LISTEN, is being sent notifications, or is open while notifications pile up.

use crate::diagnosis::state::facts::Facts;
use crate::model::{Session, SessionMark};
use crate::text::age;

/// Whether notifications stay in the server's queue. Only a listener can cause that.
fn pile_up(facts: Facts<'_>) -> bool {
    let sample = facts.sample;
    sample.vitals.queue_usage.current().is_some_and(|usage| *usage > 0.0) && !sample.clients.is_usage_new
}

/// Whether the queue is a tenth of the way to its warning, or will get there within a day.
fn does_pile_matter(facts: Facts<'_>) -> bool {
    const DAY_S: f64 = 86_400.0;
    let Some(usage) = facts.sample.vitals.queue_usage.current() else { return false };
    let growth = facts.sample.evidence.queue_growth.current().copied().unwrap_or(0.0);
    let limit = facts.limits.queue_usage_warn;
    *usage >= limit / 10.0 || usage + growth * DAY_S >= limit
}

fn is_backup(session: &Session) -> bool {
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

/// The session with the oldest transaction that's neither a backup nor a job under a row lock, and the age in seconds.
fn oldest_possible_listener<'a>(sessions: impl Iterator<Item = &'a Session>) -> Option<(&'a Session, f64)> {
    let others =
        sessions.filter(|session| !is_backup(session) && !session.marks.contains(&SessionMark::HoldsRows));
    others.filter_map(|s| Some((s, s.transaction_age?))).max_by(|a, b| a.1.total_cmp(&b.1))
}

/// A session that wasn't seen to run LISTEN, but whose long transaction may be why notifications pile up.
pub(in crate::diagnosis) fn suspect(facts: Facts<'_>) -> Option<(&Session, f64)> {
    // If the queue is blocked, the long transaction is more likely the blocker than a listener.
    let is_unexplained = pile_up(facts)
        && does_pile_matter(facts)
        && !facts.is_blocked()
        && not_reading(facts).next().is_none();
    // An idle listener anywhere on the server lags by a few pages, so that's too little to blame another database.
    let own = facts.marked(SessionMark::LongTransaction).filter(|session| session.database.is_none());
    oldest_possible_listener(own).filter(|_| is_unexplained)
}

/// Sentence fragment that names the session that probably keeps the notification queue from shrinking.
pub(in crate::diagnosis) fn queue_holder(facts: Facts<'_>) -> String {
    let found = find_queue_holder(facts);
    found.map_or_else(String::new, |(s, why)| format!(" · pid {} ({}) {why}", s.pid, s.application))
}

pub(in crate::diagnosis) fn queue_holder_pid(facts: Facts<'_>) -> Option<i32> {
    find_queue_holder(facts).map(|(session, _)| session.pid)
}

fn find_queue_holder(facts: Facts<'_>) -> Option<(&Session, String)> {
    let deaf = not_reading(facts).next().map(|s| (s, "doesn't read".to_owned()));
    let listener = || facts.longest_of(SessionMark::ProbableListener).filter(|(_, open)| *open > 1.0);
    let other = || {
        let marks = [SessionMark::LongTransaction, SessionMark::IdleInTransaction];
        marks
            .into_iter()
            .find_map(|mark| oldest_possible_listener(facts.marked(mark)))
            .filter(|_| pile_up(facts))
    };
    let in_transaction = || {
        let (session, open) = listener().or_else(other)?;
        Some((session, format!("may be a listener, in a transaction for {}", age(open))))
    };
    deaf.or_else(in_transaction)
}
