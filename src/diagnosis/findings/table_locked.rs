//! Another session has locked the queue's table: pgwake can't read it, or claims wait for longer than a moment.

use super::{Clues, Culprit, Facts, Judged, Since, Verdict, finding};
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::offer_to_end;
use crate::model::constants::LOCK_PAGES_AFTER_S;
use crate::model::{TableLock, Trouble, locker_name, session_name};
use crate::text::age;

finding! {
    name: "table-locked",
    title: "table locked",
    step: "let the blocker finish, or end it",
    gauge: Gauge::None,
    policy: Policy::CriticalByItself,
    kind: Kind::Specific,
    lasts: Lasts::Fact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::Cause,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::By(offer_to_end),
    leads_to: LeadsTo::Sessions,
    remedies: &[Remedy::EndSession],
}

fn judge(facts: Facts<'_>) -> Judged {
    let mut judged = find_lock(facts);
    judged.case.is_brief = judged.verdict == Verdict::Bad
        && !facts.limits.has_own_broken_for()
        && locked_for_s(facts).is_some_and(|seconds| seconds < LOCK_PAGES_AFTER_S);
    judged
}

/// Clients that time out begin their wait anew, so a wait is only a lower bound. `None` if a holder's age is hidden.
fn locked_for_s(facts: Facts<'_>) -> Option<f64> {
    let streak = facts.roster().lock_streak?;
    let watched_s = facts.ago_s(streak.from);
    if streak.is_start_seen {
        return Some(watched_s);
    }
    let locks = facts.sample.evidence.table_locks.current().map_or(&[][..], Vec::as_slice);
    if locks.iter().any(|lock| lock.granted && lock.seconds.is_none()) {
        return None;
    }
    let mut ages_s = Vec::from_iter(locks.iter().filter_map(|lock| lock.seconds));
    for session in facts.sample.sessions.current().into_iter().flatten() {
        let Some(wait) = session.lock.as_ref().filter(|_| !session.is_sampler_of_pgwake()) else {
            continue;
        };
        let is_holder = |lock: &TableLock| {
            lock.pid.is_some_and(|pid| wait.by.contains(&pid))
                || lock.prepared.is_some() && lock.prepared == wait.prepared
        };
        ages_s.extend(wait.seconds.filter(|_| locks.iter().any(is_holder)));
    }
    Some(ages_s.into_iter().reduce(f64::max)?.max(watched_s))
}

fn find_lock(facts: Facts<'_>) -> Judged {
    let ready = &facts.sample.counts.ready;
    let is_read = ready.trouble() != Some(&Trouble::Locked);
    let locks = facts.sample.evidence.table_locks.current().map_or(&[][..], Vec::as_slice);
    if let Some(lock) = locks.iter().find(|lock| lock.lasts() || !is_read) {
        let locker = locker_name(lock.pid, lock.prepared.as_ref(), &lock.application);
        let culprit = Culprit::of_locker(lock.pid, lock.prepared.as_ref());
        return Judged::bad(locker.clone()).blaming(culprit).because(describe(facts, lock, &locker));
    }
    match ready.trouble() {
        Some(Trouble::Locked) => Judged::bad("locked")
            .because("another session has locked the queue's table · workers wait, too"),
        Some(_) => Judged::unread(ready),
        None => Judged::good("free"),
    }
}

fn began(clues: Clues<'_>) -> Option<Since> {
    match clues.facts.roster().lock_streak {
        Some(streak) if streak.is_start_seen => Some(Since::at(streak.from)),
        _ => clues.ago(clues.facts.sample.evidence.table_locks.current()?.first()?.seconds?),
    }
}

fn describe(facts: Facts<'_>, lock: &TableLock, locker: &str) -> String {
    let lasted = lock.seconds.map_or_else(String::new, |s| format!(" for {}", age(s)));
    if lock.granted {
        let still_read = if lock.mode == "AccessExclusiveLock" { "" } else { ", claims wait" };
        return format!("by {locker}{lasted} · {}{still_read}", lock.mode);
    }
    let sessions = facts.sample.sessions.value().map_or(&[][..], Vec::as_slice);
    let blockers: Vec<String> = lock.by.iter().map(|pid| session_name(sessions, *pid)).collect();
    let reason = match blockers.as_slice() {
        [] => format!("for {}", lock.mode),
        blockers => format!("behind {}", blockers.join(", ")),
    };
    format!("{locker} waits{lasted} {reason} · all others wait behind it")
}
