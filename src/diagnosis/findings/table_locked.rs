//! Another session has locked the queue's table: pgwake can't read it, or claims wait for longer than a moment.
//!
//! A watcher pages once it has seen the table locked for a minute, by one session or by several in a row. If pgwake hasn't
//! seen the lock begin, as in one `check`, it takes the longest wait for the lock or the age of the transaction that holds
//! it, whichever is larger. If your role can't see that age, the lock is critical.

use super::{Clues, Culprit, Facts, Judged, Since, Verdict, finding};
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::{NextStep, Summary, offer_to_end};
use crate::model::constants::LOCK_PAGES_AFTER_S;
use crate::model::{Session, TableLock, Trouble, locker_name, roots_of_wait, session_name};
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
    rows: Rows::By(rows),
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
        return blame(facts, lock);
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

/// A locker that waits itself is to blame only as much as those at the root of its wait, and less if they're idle.
fn blame(facts: Facts<'_>, lock: &TableLock) -> Judged {
    let sessions = facts.sample.sessions.value().map_or(&[][..], Vec::as_slice);
    let find = |pid: i32| sessions.iter().find(|session| session.pid == pid);
    let locker = locker_name(lock.pid, lock.prepared.as_ref(), &lock.application);
    let lasted = lock.seconds.map_or_else(String::new, |s| format!(" for {}", age(s)));
    let still_read = if lock.mode == "AccessExclusiveLock" { "" } else { ", claims wait" };
    let held = format!("by {locker}{lasted} · {}{still_read}", lock.mode);
    let own_wait = lock.pid.and_then(find).and_then(|session| session.lock.as_ref());
    let blockers =
        if lock.granted { own_wait.map_or(&[][..], |wait| wait.by.as_slice()) } else { lock.by.as_slice() };
    let roots = roots_of_wait(sessions, blockers);
    let names = Vec::from_iter(roots.iter().map(|pid| session_name(sessions, *pid))).join(", ");
    let behind_idle = |whom: &str| {
        if lock.granted {
            format!("{locker} has the lock, and waits for {whom}")
        } else {
            format!("{locker} waits{lasted} for {whom}, and all others wait behind")
        }
    };

    let root_waits = roots.iter().filter_map(|pid| find(*pid)?.lock.as_ref());
    if let Some(name) = own_wait.into_iter().chain(root_waits).find_map(|wait| wait.prepared.as_ref()) {
        let root = locker_name(None, Some(name), "");
        let text = format!("{root} is still open · {}", behind_idle("it"));
        return Judged::bad(root).blaming(Culprit::of_locker(None, Some(name))).because(text);
    }
    if roots.is_empty() {
        let waits = format!("{locker} waits{lasted} for {} · all others wait behind it", lock.mode);
        let culprit = Culprit::of_locker(lock.pid, lock.prepared.as_ref());
        return Judged::bad(locker).blaming(culprit).because(if lock.granted { held } else { waits });
    }
    if roots.iter().all(|pid| find(*pid).is_some_and(Session::is_idle)) {
        let (verb, whom) = if roots.len() == 1 { ("is", "it") } else { ("are", "them") };
        let text = format!("{names} {verb} idle with a lock · {}", behind_idle(whom));
        return Judged::bad(names).blaming(roots.into_iter().map(Culprit::Session)).because(text);
    }
    let text = if lock.granted {
        format!("{held} · it waits behind {names}")
    } else {
        format!("{locker} waits{lasted} behind {names} · all others wait behind it")
    };
    Judged::bad(locker).blaming(lock.pid.into_iter().chain(roots).map(Culprit::Suspect)).because(text)
}

/// Neither an idle session nor a prepared transaction finishes by itself.
fn rows(facts: Facts<'_>, mut row: Summary) -> Vec<Summary> {
    let sessions = facts.sample.sessions.current().map_or(&[][..], Vec::as_slice);
    let step = match row.culprits.first() {
        Some(Culprit::Session(pid))
            if sessions.iter().any(|session| session.pid == *pid && session.is_idle()) =>
        {
            Some("end the idle session")
        }
        Some(Culprit::Blocker(..)) => Some("commit it, or roll it back"),
        _ => None,
    };
    row.step = step.map(|words| NextStep::Do(words.to_owned()));
    offer_to_end(facts, row)
}
