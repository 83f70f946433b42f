//! Jobs that have run for minutes, and that have no usual time and no limit of their own. Nothing shows that they're healthy.

use super::standing::{LeaseJudge, Standing};
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::limits::usual_run_on_record;
use crate::model::Lease;
use crate::model::constants::STOPPED_AFTER_S;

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
