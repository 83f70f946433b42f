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

/// A run that nothing shows to be healthy, and how long it may have lasted.
pub(in crate::diagnosis) struct DoubtfulRun<'a> {
    pub lease: &'a Lease,
    pub seconds: f64,
}

impl DoubtfulRun<'_> {
    /// `may have run for 6m02s; no start is recorded`.
    pub(in crate::diagnosis) fn describe(&self) -> String {
        let time = age(self.seconds);
        if self.lease.is_start_known() {
            format!("has run for {time}, usual time unknown")
        } else {
            format!("may have run for {time}; no start is recorded")
        }
    }
}

/// The runs that are too long only if they began as early as their rows allow. The longest comes first.
pub(in crate::diagnosis) fn suspected_runs(facts: Facts<'_>) -> Vec<DoubtfulRun<'_>> {
    let mut judge = LeaseJudge::new(facts);
    let mut runs = Vec::new();
    for lease in facts.leases().iter().filter(|lease| !facts.is_forgotten(lease)) {
        if let Some(seconds) = judge.suspected_s(lease) {
            runs.push(DoubtfulRun { lease, seconds });
        }
    }
    runs.sort_by(|a, b| b.seconds.total_cmp(&a.seconds));
    runs
}
