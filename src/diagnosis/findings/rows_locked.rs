//! Another transaction has locked the rows that workers would claim next.

use super::{Clues, Culprit, Facts, Judged, Since, case_of_all_waiting, finding};
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::{Summary, offer_to_end};
use crate::model::constants::FEW_LOCKED_ROWS;
use crate::model::{LockedRows, RowLocker, Trouble, locker_name};
use crate::text::ago;

finding! {
    name: "rows-locked",
    title: "ready rows are locked",
    fires_when: "another transaction has locked the due jobs, and work has stopped or jobs are very late",
    gauge: Gauge::None,
    policy: Policy::Cause,
    lasts: Lasts::Fact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::Cause,
    may_be_lockout: false,
    folds: Folds::Under(|cause| *cause == super::table_locked::FINDING),
    rows: Rows::By(rows),
    leads_to: LeadsTo::Sessions,
    remedies: &[Remedy::EndSession],
}

fn judge(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.evidence.locked_rows;
    let Some(rows) = reading.current() else {
        return match reading.trouble() {
            Some(Trouble::NotApplicable(why)) if why == LockedRows::NOT_ASKED => {
                Judged::good("none").unless_blind(facts)
            }
            _ => Judged::unread(reading),
        };
    };
    let Some(locker) = main_locker(facts, rows) else { return Judged::good("none") };
    if may_be_claim(facts, locker)
        || rows.by.iter().all(|locker| locker.is_own_job() || is_at_work(facts, locker))
    {
        return Judged::good("probably by workers");
    }
    let name = locker.name();
    let others = other_suspects(rows, locker);
    let rows = match rows.seen {
        seen if seen == locker.rows => format!("the first {seen} jobs"),
        seen => format!("{} of the first {seen} jobs", locker.rows),
    };
    let since = locker.seconds.map_or_else(String::new, |s| format!(" {}", ago(s)));
    let text = format!("{name} locked {rows}{since}{others} · {}", facts.waiting());
    let culprit = Culprit::of_locker(locker.pid, locker.prepared.as_ref());
    Judged { case: case_of_all_waiting(facts), ..Judged::bad(name) }.blaming(culprit).because(text)
}

/// ` · or else pid 72 (report)`.
fn other_suspects(rows: &LockedRows, locker: &RowLocker) -> String {
    let mut names = Vec::new();
    for other in rows.by.iter().filter(|other| locker.is_probable && other.is_probable && *other != locker)
    {
        names.push(locker_name(other.pid, other.prepared.as_ref(), &other.application));
    }
    if names.is_empty() { String::new() } else { format!(" · or else {}", names.join(", ")) }
}

/// No key is offered for a session that may be innocent.
fn rows(facts: Facts<'_>, row: Summary) -> Vec<Summary> {
    let is_blamed = |locker: &&RowLocker| locker.pid.map(Culprit::Session).as_ref() == row.culprits.first();
    if facts.sample.row_lockers().filter(is_blamed).any(|locker| locker.is_probable) {
        return vec![row];
    }
    offer_to_end(facts, row)
}

fn main_locker<'a>(facts: Facts<'_>, rows: &'a LockedRows) -> Option<&'a RowLocker> {
    if rows.seen > FEW_LOCKED_ROWS || !holds_by_lock(facts) {
        return rows.stuck_by();
    }
    let too_long = rows
        .by
        .iter()
        .filter(|locker| !locker.is_own_job())
        .find(|locker| locker.seconds.is_some_and(|held_s| held_s > facts.lock_limit(held_s)));
    rows.stuck_by().or(too_long)
}

/// Where a table has no running state, a worker holds a job by its row lock.
fn holds_by_lock(facts: Facts<'_>) -> bool {
    facts.sample.row_locks.is_some()
        || matches!(facts.sample.counts.running.trouble(), Some(Trouble::NotApplicable(_)))
}

/// A role that can't see the age of a lock can't tell it from a claim, until a job has waited for it.
fn may_be_claim(facts: Facts<'_>, locker: &RowLocker) -> bool {
    let has_expired = facts.sample.counts.expired.current().is_some_and(|expired| *expired > 0);
    let Some(oldest) = facts.sample.vitals.oldest_ready.current() else { return false };
    locker.seconds.is_none() && !has_expired && oldest.unwrap_or(0.0) < RowLocker::LONGEST_CLAIM_S
}

/// A worker's row lock is normal for a while, if other jobs get done.
fn is_at_work(facts: Facts<'_>, locker: &RowLocker) -> bool {
    let others_end = facts.quiet_s().is_some_and(|quiet| quiet <= facts.shortest_patience(None));
    if !holds_by_lock(facts) || !others_end || locker.prepared.is_some() {
        return false;
    }
    let held_s = locker.seconds.unwrap_or(facts.oldest());
    held_s <= facts.lock_limit(held_s)
}

fn began(clues: Clues<'_>) -> Option<Since> {
    clues.ago(main_locker(clues.facts, clues.facts.sample.evidence.locked_rows.current()?)?.seconds?)
}
