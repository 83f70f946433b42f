//! Tells the sessions that work under a row lock from those that are in the way.

use crate::model::{LockedRows, Session, SessionMark, worker_of_session};

/// `locked` is from the last pass. Its sessions were listed as blockers.
pub(super) fn mark_holders(sessions: &mut [Session], locked: &[LockedRows]) {
    let mut blockers: Vec<i32> = Vec::new();
    let mut holders = Vec::new();
    for session in sessions.iter() {
        blockers.extend(session.lock.iter().flat_map(|lock| &lock.by));
    }
    for rows in locked {
        blockers.extend(rows.stuck_by().and_then(|locker| locker.pid));
        for locker in &rows.by {
            if locker.held.is_some() {
                holders.extend(locker.pid);
            } else {
                blockers.extend(locker.pid);
            }
        }
    }
    for session in sessions {
        if is_long_job(session) {
            session.marks.retain(|mark| *mark != SessionMark::LongTransaction);
        } else if !holders.contains(&session.pid) {
            continue;
        }
        if !blockers.contains(&session.pid) {
            session.marks.retain(|mark| *mark != SessionMark::Blocking);
        }
        session.marks.push(SessionMark::HoldsRows);
    }
}

/// pgwake's worker ends a job's transaction at its time limit. One that has fallen silent or waits has further marks.
fn is_long_job(session: &Session) -> bool {
    worker_of_session(&session.application).is_some()
        && session.marks.contains(&SessionMark::LongTransaction)
        && session
            .marks
            .iter()
            .all(|mark| matches!(mark, SessionMark::LongTransaction | SessionMark::Blocking))
}
