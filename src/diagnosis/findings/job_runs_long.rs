//! A job has been running for far longer than its type usually does, or for longer than the user allows.

use super::{Clues, Culprit, Facts, Judged, Since, finding};
use crate::model::Lease;
use crate::text::{age, counted};

finding! {
    name: "job-runs-long",
    title: "a job takes far too long",
    fires_when: "a job runs far longer than its type usually does",
    gauge: Gauge::None,
    level: Level::Warn,
    lasts: Lasts::ConfirmedFact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
}

fn judge(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    let Some(leases) = s.leases.current() else { return Judged::unread(&s.leases) };
    let gone = facts.gone_names();
    let is_live = |lease: &&Lease| !lease.is_expired(s.taken_at) && !gone.contains(lease.holder.as_str());
    // Looking up a type's past for each of thousands of leases would slow down the screen.
    let shortest = s
        .ways
        .limits
        .iter()
        .filter_map(|limits| limits.longest_run_s)
        .fold(facts.shortest_long_run(), f64::min);
    let held =
        leases.iter().filter_map(|lease| Some((lease, facts.held_s(lease).filter(|s| *s > shortest)?)));
    let long: Vec<(&Lease, f64)> = held
        .filter(|(lease, held_s)| {
            is_live(lease) && facts.overlong_after(&lease.job_type).is_some_and(|most| *held_s > most)
        })
        .collect();
    let Some((lease, held_s)) = long.iter().max_by(|a, b| a.1.total_cmp(&b.1)) else {
        return Judged::good("none");
    };
    let others = match long.len() - 1 {
        0 => String::new(),
        others => format!(" · and {}", counted(others as u64, "other job")),
    };
    Judged::bad(counted(long.len() as u64, "job")).blaming(Culprit::of_lease(lease)).because(format!(
        "job {} has been locked for {} by {}{}{others}",
        lease.id,
        age(*held_s),
        lease.holder,
        compared(facts, &lease.job_type)
    ))
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let [Culprit::Lease(id), ..] = clues.culprits else { return None };
    let lease = clues.facts.leases().iter().find(|lease| lease.id == *id)?;
    clues.ago(clues.facts.held_s(lease)?)
}

/// `, and mail usually takes up to 0.2s`.
pub(in crate::diagnosis) fn compared(facts: Facts<'_>, job_type: &str) -> String {
    let kind = if job_type.is_empty() { "a job" } else { job_type };
    match (facts.run_limit(job_type), facts.usual_run(job_type)) {
        (Some(limit), _) => format!(", and the limit for {kind} is {}", age(limit)),
        (None, Some(usual)) => format!(", and {kind} usually takes up to {}", age(usual.max(0.1))),
        (None, None) => String::new(),
    }
}
