//! Runs that may be too long, although no comparison shows it: they have no usual time and no limit, or no recorded start.

use super::standing::{LeaseJudge, Standing};
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::limits::usual_run_on_record;
use crate::model::Lease;
use crate::model::constants::STOPPED_AFTER_S;
use crate::text::age;

/// The longest comes first.
pub(in crate::diagnosis) fn uncompared_runs(facts: Facts<'_>) -> Vec<&Lease> {
    let mut judge = LeaseJudge::new(facts);
    let mut leases = Vec::new();
    for lease in facts.leases() {
        if lease.known_run_s(facts.sample.taken_at) > Some(STOPPED_AFTER_S)
            && matches!(judge.standing(lease), Standing::Normal)
            && judge.uncompared_s(lease).is_some()
            && usual_run_on_record(facts, &lease.job_type).is_none()
        {
            leases.push(lease);
        }
    }
    leases.sort_by_key(|lease| lease.known_start());
    leases
}

/// A run that's too long only if it began as early as its row allows.
pub(in crate::diagnosis) struct SuspectedRun<'a> {
    pub lease: &'a Lease,
    seconds: f64,
}

impl SuspectedRun<'_> {
    pub(in crate::diagnosis) fn describe(&self) -> String {
        format!("held for up to {}; no start is recorded", age(self.seconds))
    }
}

pub(in crate::diagnosis) fn longest_suspected_run(facts: Facts<'_>) -> Option<SuspectedRun<'_>> {
    let mut judge = LeaseJudge::new(facts);
    let mut longest: Option<SuspectedRun<'_>> = None;
    for lease in facts.leases().iter().filter(|lease| !facts.is_forgotten(lease)) {
        if let Some(seconds) = judge.suspected_s(lease)
            && longest.as_ref().is_none_or(|longest| seconds > longest.seconds)
        {
            longest = Some(SuspectedRun { lease, seconds });
        }
    }
    longest
}
