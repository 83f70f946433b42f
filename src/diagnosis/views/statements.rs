//! What the Overview adds to a problem's sentence. Each statement reads alone, and the details have the rest.

use super::shown_facts::ShownFacts;
use crate::diagnosis::assessment::problem::{Problem, Stage};
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::forecast::{direction, forecast};
use crate::model::{Lease, WorkerEvidence};

const MOST: usize = 3;

impl Facts<'_> {
    /// `sentence` is what the verdict says already.
    pub(crate) fn statements(&self, row: &Problem, sentence: &str) -> Vec<String> {
        let mut all = Vec::new();
        if !matches!(row.stage, Stage::Open | Stage::Pending) {
            return all;
        }
        if let Some(Culprit::Failures { job_type, .. }) = row.summary.culprits.last() {
            all.extend(self.failures_of(job_type.as_deref()).map(|of| of.evidence));
        }
        let mut shown = ShownFacts::of(sentence);
        all.extend(about_stuck_holders(*self, row, &mut shown));
        all.retain(|statement| !shown.new_in(statement).is_empty());
        all.truncate(MOST);
        all
    }
}

/// `240 ready, empty in ~2m`, unless the verdict's `sentence` says which way the backlog goes.
pub(crate) fn about_drained_backlog(facts: Facts<'_>, sentence: &str) -> Option<String> {
    let rest = ShownFacts::of(sentence).rest_of(&direction(facts)?);
    let text = forecast(facts).unwrap_or_else(|| rest.clone());
    (!rest.is_empty()).then(|| format!("{}, {text}", facts.about_ready()))
}

fn about_stuck_holders(facts: Facts<'_>, row: &Problem, shown: &mut ShownFacts) -> Option<String> {
    let stuck = row.summary.stuck.as_ref().filter(|stuck| !stuck.are_abandoned)?;
    let is_stuck = |lease: &&Lease| stuck.ids.contains(&lease.id);
    let leases = Vec::from_iter(facts.leases().iter().filter(is_stuck));
    let lease = leases.first()?;
    let status = facts.roster().of_lease(lease);
    let doubt = facts.about_doubt(&lease.holder, status)?;
    if status.evidence != WorkerEvidence::OthersRestarted {
        return Some(doubt);
    }
    let is_new = !shown.new_in(&doubt).is_empty();
    is_new.then(|| format!("All workers have restarted since job {} began", lease.id))
}
