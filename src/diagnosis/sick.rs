//! The leases, workers and types that lists mark as sick.

use std::collections::{HashMap, HashSet};

use super::alerts::QueueAlerts;
use super::culprit::Culprit;
use super::facts::Facts;
use super::finding::Level;
use super::headline;
use super::stuck::{LeaseJudge, Standing};

/// While jobs fail, a type shares the blame from this many failures in a minute, if they outnumber its successes.
const FAILURES: u64 = 3;

/// The stuck leases of one sample. Abandoned ones are critical, and long ones get a warning.
#[derive(Clone, Debug, Default)]
pub(crate) struct StuckLeases {
    pub by_job: HashMap<String, Level>,
    /// The worst level among each worker's leases.
    pub by_holder: HashMap<String, Level>,
    pub types: HashSet<String>,
}

impl StuckLeases {
    pub(crate) fn find(facts: Facts<'_>) -> Self {
        let mut stuck = Self::default();
        let mut judge = LeaseJudge::new(facts);
        for lease in facts.leases() {
            let level = match judge.standing(lease) {
                Standing::Orphaned(_) | Standing::Expired => Level::Critical,
                Standing::Long(_) => Level::Warn,
                Standing::Undated | Standing::Normal => continue,
            };
            stuck.by_job.insert(lease.id.clone(), level);
            stuck.types.insert(lease.job_type.clone());
            let worst = stuck.by_holder.entry(lease.holder.clone()).or_insert(level);
            *worst = level.max(*worst);
        }
        // Of thousands of leases only some are listed, but the sums cover all.
        let gone = facts.gone_names();
        for holder in facts.sample.holders.current().into_iter().flatten() {
            if holder.expired > 0 || gone.contains(holder.name.as_str()) {
                stuck.by_holder.entry(holder.name.clone()).or_insert(Level::Critical);
            }
        }
        stuck
    }
}

/// The types and workers that have a part in a problem. A finding names only the worst of them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Blamed {
    pub workers: HashSet<String>,
    pub types: HashSet<String>,
    pub late_types: HashSet<String>,
    pub failing_types: HashSet<String>,
    pub do_jobs_fail: bool,
}

impl Blamed {
    pub(crate) fn find(facts: Facts<'_>, alerts: &QueueAlerts) -> Self {
        let mut blamed = Self::default();
        for culprit in headline::problems(facts, alerts).into_iter().flat_map(|(_, judged)| judged.culprits)
        {
            match culprit {
                Culprit::Worker(name) => _ = blamed.workers.insert(name),
                Culprit::Type(name) => _ = blamed.types.insert(name),
                Culprit::Failures { job_type, .. } => {
                    blamed.do_jobs_fail = true;
                    blamed.failing_types.extend(job_type);
                }
                _ => {}
            }
        }
        for of in facts.ready_types() {
            if of.edge > Some(facts.wait_limit(Some(&of.job_type))) {
                blamed.late_types.insert(of.job_type.clone());
            }
        }
        if blamed.do_jobs_fail
            && let Some(attempts) = facts.sample.activity.attempts.current()
        {
            for of in &attempts.types {
                let minute = of.outcomes.last_minute;
                if minute.failed >= FAILURES && minute.failed > minute.succeeded {
                    blamed.failing_types.insert(of.job_type.clone());
                }
            }
        }
        blamed
    }
}
