//! Leases have expired, and no worker has claimed their jobs within a fallback interval.
//!
//! Some claims take a job whose lease has ended. pgwake assumes that of a hand-written table with a column for the lease's
//! end. While other workers claim, a stuck job then says when its lease ends. While no job starts, expired leases are only
//! a consequence, and the next step is to restart the workers: a release would move nothing, and a worker that hangs may
//! still finish the job. While the workers are connected, that also holds before the leases end. `leases-expired` still
//! fires, below the problem that causes it. If a worker's session from before the claim lives, that problem is
//! `nothing-finishes`.

use super::{Clues, Culprit, Facts, Judged, Since, finding};
use crate::diagnosis::leases::rescue::about_rescue;
use crate::diagnosis::leases::rows as stuck_jobs;
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::{NextStep, Summary};
use crate::diagnosis::state::workers::presence::presence;
use crate::diagnosis::words::with_job;
use crate::model::constants::PICK_UP_S;
use crate::model::{Presence, Quality, Rescuer, Sample};
use crate::text::{ago, counted};

finding! {
    name: "leases-expired",
    title: "leases stay expired",
    step: "check that the workers run",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::Fact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: true,
    folds: Folds::Under(|cause| cause.stops_queue() || *cause == super::worker_gone::FINDING),
    rows: Rows::By(rows),
    leads_to: LeadsTo::Leases,
    remedies: &[Remedy::Release],
}

fn judge(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    let reading = &s.counts.expired;
    let Some(expired) = reading.current() else { return Judged::unread(reading) };
    if *expired > 0 && !s.leases.is_current() {
        return Judged::unread(&s.leases);
    }
    let figure = format!("{}{}", reading.quality().mark(), counted(*expired, "lease"));
    let first = facts.expired_leases().filter_map(|l| l.expires).min();
    let overdue = first.map_or(0.0, |at| (s.taken_at - at).as_seconds_f64());
    // Ready jobs and expired leases share one claim order, so a lease behind older jobs is just waiting its turn.
    let is_claimed_soon = overdue <= facts.fallback_s || facts.waits().longest_s > overdue;
    let is_by_claim = facts.rescuer() == Some(Rescuer::Claim);
    let is_freed_soon =
        facts.rescuer() == Some(Rescuer::Maintenance) && overdue <= facts.shortest_patience(None);
    if first.is_none() || *expired == 0 || is_by_claim && is_claimed_soon || is_freed_soon {
        return Judged::good(figure);
    }
    let is_being_taken = facts.may_claim_take_leases() && overdue <= PICK_UP_S;
    Judged { is_consequence: is_consequence(facts), ..describe(facts, figure) }
        .pending_until(!is_being_taken)
}

fn is_consequence(facts: Facts<'_>) -> bool {
    let are_hung = !facts.hung_leases().is_empty();
    (are_hung || facts.is_expiry_a_consequence()) && !matches!(presence(facts), Presence::Gone(_))
}

/// While the workers take no job, a release would move nothing.
fn rows(facts: Facts<'_>, mut row: Summary) -> Vec<Summary> {
    if is_consequence(facts) && facts.standstill().is_some() {
        row.step = Some(NextStep::restart_workers());
        row = row.without(Remedy::Release);
    }
    stuck_jobs::abandoned(facts, row)
}

fn describe(facts: Facts<'_>, figure: String) -> Judged {
    let s = facts.sample;
    let earliest = facts.expired_leases().min_by_key(|lease| lease.expires);
    if facts.rescuer() != Some(Rescuer::Claim) {
        let detail = format!("{figure}, the first expired {} · {}", first_expiry(s), about_rescue(facts));
        return with_job(Judged::bad(figure).because(detail).about_leases(facts), earliest);
    }
    let holders = s.holders.current().into_iter().flatten();
    let holder = holders.filter(|h| h.expired > 0).max_by_key(|h| h.expired);
    let named = holder.map(|h| Culprit::Worker(h.name.clone()));
    let holder = holder.map_or_else(String::new, |h| match h.heartbeat {
        Some(at) => format!(" · {} was last seen {}", h.name, ago((s.taken_at - at).as_seconds_f64())),
        None => format!(" · {} doesn't report", h.name),
    });
    let detail = format!(
        "{figure}, the first expired {}, and no worker has claimed its job{holder}",
        first_expiry(s)
    );
    let judged = Judged::bad(figure).blaming(named).because(detail).about_leases(facts);
    with_job(judged, earliest)
}

/// `3d ago`. It's about all leases that are counted, also leftovers and those beyond the list.
fn first_expiry(s: &Sample) -> String {
    let listed = s.leases.current().into_iter().flatten().filter(|lease| lease.has_lapsed(s.taken_at));
    let mut times: Vec<_> = listed.filter_map(|lease| lease.expires).collect();
    if s.counts.expired.current() > Some(&(times.len() as u64)) {
        let holders = s.holders.current().into_iter().flatten();
        times.extend(holders.filter_map(|holder| holder.next_expiry));
    }
    let first = ago(times.into_iter().min().map_or(0.0, |at| (s.taken_at - at).as_seconds_f64()));
    if s.counts.expired.quality() == Quality::Exact { first } else { format!("at least {first}") }
}

fn began(clues: Clues<'_>) -> Option<Since> {
    clues.first_expiry().map(Since::at)
}

#[cfg(test)]
mod tests {
    use chrono::{DateTime, TimeDelta};

    use crate::config::Thresholds;
    use crate::diagnosis::findings::calm_with;
    use crate::diagnosis::{Level, Watch};
    use crate::model::{Lease, Reading};

    #[test]
    fn an_application_s_claim_gets_a_moment_to_take_an_expired_lease() {
        for (overdue_s, level) in [(1, Level::Ok), (5, Level::Warn)] {
            let expires = Some(DateTime::UNIX_EPOCH - TimeDelta::seconds(overdue_s));
            let mut sample = calm_with("outbox", Lease { expires, ..Lease::default() });
            sample.ways.is_foreign = true;
            sample.ways.customs.may_claim_expired_leases = true;
            sample.counts.expired = Reading::exact(1, sample.taken_at);
            let verdict = Watch::new(Thresholds::default(), 30.0).diagnose(&sample);
            assert_eq!((verdict.name, verdict.level), ("leases-expired", level), "{verdict:?}");
        }
    }
}
