//! A dead worker holds leases that won't expire soon, so no other worker can claim those jobs.

use std::collections::{BTreeMap, BTreeSet};

use super::{Facts, Judged, Lasts, finding};
use crate::model::Lease;
use crate::text::{age, counted};

finding!("worker-gone", "a dead worker holds jobs", Warn, Lasts::ConfirmedFact);

fn judge(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    let Some(leases) = s.leases.current() else { return Judged::unread(&s.leases) };
    if !s.workers.is_current() {
        return Judged::unread(&s.workers);
    }
    let gone: BTreeSet<&str> = facts.gone_workers().map(|w| w.name.as_str()).collect();
    let left = |l: &Lease| l.expires.map_or(f64::INFINITY, |at| (at - s.taken_at).as_seconds_f64());
    // Ignore leases that expire within `oldest_ready_s`, because any job is allowed to wait that long.
    let is_long = |l: &&Lease| left(l) > facts.limits.oldest_ready_s;
    let mut workers: BTreeMap<&str, (u64, f64)> = BTreeMap::new();
    for lease in leases.iter().filter(|l| gone.contains(l.holder.as_str())).filter(is_long) {
        let (jobs, longest) = workers.entry(&lease.holder).or_default();
        (*jobs, *longest) = (*jobs + 1, longest.max(left(lease)));
    }
    let Some((name, (jobs, longest))) = workers.iter().max_by_key(|(_, (jobs, _))| *jobs) else {
        return Judged::good("none");
    };
    let jobs = counted(*jobs, "job");
    let until = match longest {
        longest if longest.is_finite() => format!("until the leases expire in {}", age(*longest)),
        _ => "because the leases never expire".to_owned(),
    };
    let others = match workers.len() - 1 {
        0 => String::new(),
        others => format!(" · and {}", counted(others as u64, "other worker")),
    };
    Judged::bad(jobs.clone()).because(format!("{name} is dead, and its {jobs} can't run {until}{others}"))
}
