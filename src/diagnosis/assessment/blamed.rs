//! The workers and types that lists mark as sick.

use std::collections::HashSet;

use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::finding::{Finding, Judged, Rows, Verdict};
use crate::diagnosis::rule::summary::Summary;
use crate::diagnosis::state::facts::Facts;

/// While jobs fail, a type shares the blame from this many failures in a minute, if they outnumber its successes.
const FAILURES: u64 = 3;

/// The types and workers that have a part in a problem. A finding names only the worst of them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Blamed {
    pub workers: HashSet<String>,
    /// Running jobs, by id.
    pub jobs: HashSet<String>,
    pub types: HashSet<String>,
    pub late_types: HashSet<String>,
    pub failing_types: HashSet<String>,
    pub do_jobs_fail: bool,
}

impl Blamed {
    pub(super) fn find(facts: Facts<'_>, problems: &[(&'static Finding, Judged)]) -> Self {
        let mut blamed = Self::default();
        for (finding, judged) in problems {
            if let Rows::By(rows) | Rows::Amended(rows) = finding.rows
                && judged.verdict == Verdict::Bad
                && judged.culprits.iter().any(|culprit| matches!(culprit, Culprit::Lease(_)))
            {
                for stuck in rows(facts, Summary::default()).into_iter().filter_map(|row| row.stuck) {
                    blamed.workers.extend(stuck.holders);
                    blamed.jobs.extend(stuck.ids);
                }
            }
        }
        for culprit in problems.iter().flat_map(|(_, judged)| judged.culprits.clone()) {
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
