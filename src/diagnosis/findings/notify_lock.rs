//! Commits that send a wake-up are waiting for the NOTIFY commit lock, which serializes them.

use super::{Culprit, Facts, Judged, finding};
use crate::model::{NotifyLock, locker_name};
use crate::text::{age, count};

finding! {
    name: "notify-lock",
    title: "producers wait to commit",
    step: "check the session that commits",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::Fact,
    began: Began::By(|clues| clues.ago(clues.facts.sample.notify_lock.current()?.longest?)),
    scope: Scope::Server,
    needs: Needs::Sessions,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Plain,
    leads_to: LeadsTo::Sessions,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.notify_lock;
    let Some(lock) = reading.current() else { return Judged::unread(reading) };
    Judged::bad_if(lock.is_stuck(), format!("{} waiting", count(lock.waiters)))
        .blaming(lock.holder.map(Culprit::Session))
        .because(describe_notify_lock(lock))
}

/// `pid 71 (billing) has the NOTIFY commit lock, waiting for IO/WALSync · 3 waiting for up to 4.2s`.
pub fn describe_notify_lock(lock: &NotifyLock) -> String {
    let longest = lock.longest.map_or_else(String::new, |s| format!(" for up to {}", age(s)));
    let waiting = format!("{} waiting{longest}", count(lock.waiters));
    let reason = match &lock.wait {
        Some(wait) => format!(", waiting for {wait}"),
        None if lock.hidden => ", activity hidden".to_owned(),
        None => String::new(),
    };
    match lock.holder {
        Some(pid) => {
            let holder = locker_name(Some(pid), None, &lock.application);
            format!("{holder} has the NOTIFY commit lock{reason} · {waiting}")
        }
        None if lock.waiters == 0 => "no commit waits to notify".to_owned(),
        None => format!("NOTIFY commit lock: {waiting}, each session has it only briefly"),
    }
}
