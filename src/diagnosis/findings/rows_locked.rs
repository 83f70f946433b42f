//! Another transaction has locked the rows that workers would claim next.

use super::{Clues, Culprit, Facts, Judged, Since, Verdict, case_of_all_waiting, finding};
use crate::diagnosis::harm::Harm;
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::{Summary, offer_to_end};
use crate::diagnosis::state::jobs::row_locks::{hung_relay, is_in_time, may_be_lease};
use crate::model::{LockedRows, Quality, RowLocker, Trouble, locker_name};
use crate::text::{ago, counted};

finding! {
    name: "rows-locked",
    title: "ready rows are locked",
    step: "check the session that locks them",
    gauge: Gauge::None,
    policy: Policy::Cause,
    kind: Kind::Specific,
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
    let by_rows = judge_rows(facts);
    if by_rows.verdict == Verdict::Bad {
        return by_rows;
    }
    judge_waits(facts).unwrap_or(by_rows)
}

fn judge_rows(facts: Facts<'_>) -> Judged {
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
        || rows.by.iter().all(|locker| locker.rows == 0 || is_at_work(facts, locker))
    {
        return Judged::good("probably by workers");
    }
    let name = locker.name();
    let others = other_suspects(rows, locker);
    // A relay that holds only a few of the rows keeps no other worker from the rest.
    let holds_most = rows.stuck_by().is_some();
    // Only the first jobs in line were looked at.
    let is_bound = rows.seen == locker.rows && facts.due().is_none_or(|jobs| jobs > rows.seen);
    let rows = match locker.rows {
        // No row names this session for certain.
        0 => "waiting jobs".to_owned(),
        rows => Quality::of_list(is_bound).counted(rows, "waiting job"),
    };
    let since = locker.seconds.map_or_else(String::new, |s| format!(" {}", ago(s)));
    let text = format!("{name} locked {rows}{since}{others} · {}", facts.waiting());
    let mut case = case_of_all_waiting(facts);
    case.is_beyond_broken_for &= holds_most;
    if has_overrun(facts, locker) {
        case.explains.get_or_insert(Harm::VeryLate);
        case.is_young = false;
    }
    let culprit = Culprit::of_locker(locker.pid, locker.prepared.as_ref());
    Judged { case, ..Judged::bad(name) }.blaming(culprit).because(text)
}

/// Workers that don't skip locked rows stand still behind a single one.
fn judge_waits(facts: Facts<'_>) -> Option<Judged> {
    let awaited = facts.awaited_session().filter(|_| facts.due() != Some(0))?;
    let session = awaited.session;
    if facts.sample.row_lockers().any(|locker| locker.pid == Some(session.pid) && is_at_work(facts, locker))
    {
        return None;
    }
    let name = locker_name(Some(session.pid), None, &session.application);
    let since = session.transaction_age.map_or_else(String::new, |s| format!(" {}", ago(s)));
    let verb = if awaited.waiters == 1 { "waits" } else { "wait" };
    let waiters = counted(awaited.waiters, "session");
    // The head of a line of waits may hold any kind of lock.
    let has_row = facts.sample.row_lockers().any(|locker| locker.pid == Some(session.pid));
    let deed = if has_row { "locked a row" } else { "took a lock" };
    let text = format!("{name} {deed}{since}, and {waiters} {verb} for it · {}", facts.waiting());
    let judged = Judged { case: case_of_all_waiting(facts), ..Judged::bad(name) };
    Some(judged.blaming([Culprit::Session(session.pid)]).because(text))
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

fn main_locker<'a>(facts: Facts<'a>, rows: &'a LockedRows) -> Option<&'a RowLocker> {
    rows.by
        .iter()
        .find(|locker| has_overrun(facts, locker))
        .or(rows.stuck_by())
        .or_else(|| hung_relay(facts))
}

/// Whether it has held a job for longer than a run may take. pgwake's worker keeps its own time limit.
fn has_overrun(facts: Facts<'_>, locker: &RowLocker) -> bool {
    let is_lease = may_be_lease(facts, locker) && locker.rows > 0;
    is_lease && locker.seconds.is_some() && !locker.is_own_job() && !is_in_time(facts, locker)
}

/// A role that can't see the age of a lock can't tell it from a claim, until a job has waited for it.
fn may_be_claim(facts: Facts<'_>, locker: &RowLocker) -> bool {
    let has_expired = facts.sample.counts.expired.current().is_some_and(|expired| *expired > 0);
    let Some(oldest) = facts.sample.vitals.oldest_ready.current() else { return false };
    locker.seconds.is_none() && !has_expired && oldest.unwrap_or(0.0) < RowLocker::LONGEST_CLAIM_S
}

/// A worker's row lock is normal for a while, if other jobs get done or none is late.
fn is_at_work(facts: Facts<'_>, locker: &RowLocker) -> bool {
    let others_end = facts.quiet_s().is_some_and(|quiet| quiet <= facts.shortest_patience(None));
    let is_none_late = facts.rows_at_work() > 0 && !facts.waits().latest.is_late();
    locker.is_own_job()
        || is_in_time(facts, locker) && (others_end || is_none_late || facts.retaken_job().is_some())
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let facts = clues.facts;
    let locker = facts.sample.evidence.locked_rows.current().and_then(|rows| main_locker(facts, rows));
    match locker {
        Some(locker) => clues.ago(locker.seconds?),
        None => clues.ago(facts.awaited_session()?.session.transaction_age?),
    }
}
