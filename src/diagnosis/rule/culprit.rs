//! The culprit of a finding: the row that a person should look at, or act on.

use crate::diagnosis::state::facts::Facts;
use crate::model::{Lease, VacuumBlocker, VacuumBlockerKind, WorkerRow};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Culprit {
    Worker(String),
    /// A running job, by its id.
    Lease(String),
    Type(String),
    /// The cause of recent failures: those of one type or of all, and their most common error.
    Failures {
        job_type: Option<String>,
        error: Option<String>,
    },
    Session(i32),
    /// A session that fits, although nothing proves that it's the one.
    Suspect(i32),
    /// A prepared transaction, slot or standby, by its name.
    Blocker(VacuumBlockerKind, String),
}

impl Culprit {
    /// A lease and its worker.
    pub(in crate::diagnosis) fn of_lease(lease: &Lease) -> [Self; 2] {
        [Self::Lease(lease.id.clone()), Self::Worker(lease.holder.clone())]
    }

    /// The session or prepared transaction that holds a lock.
    pub(in crate::diagnosis) fn of_locker(pid: Option<i32>, prepared: Option<&String>) -> Option<Self> {
        let prepared = || Some(Self::Blocker(VacuumBlockerKind::Prepared, prepared?.clone()));
        pid.map(Self::Session).or_else(prepared)
    }

    pub(in crate::diagnosis) fn of_blocker(blocker: &VacuumBlocker) -> Self {
        match (blocker.kind, blocker.pid) {
            (VacuumBlockerKind::Session, Some(pid)) => Self::Session(pid),
            (kind, _) => Self::Blocker(kind, blocker.name.clone()),
        }
    }
}

/// The live worker for which `badness` is highest.
pub(in crate::diagnosis) fn worst_worker(
    facts: Facts<'_>,
    badness: impl Fn(&WorkerRow) -> Option<f64>,
) -> Option<Culprit> {
    let rated = facts.sample.live_reports().filter_map(|worker| Some((worker, badness(worker)?)));
    rated.max_by(|a, b| a.1.total_cmp(&b.1)).map(|(worker, _)| Culprit::Worker(worker.name.clone()))
}

/// Whether `error` has the fixed parts of `pattern`, in order. `*` stands for the parts that vary.
pub(crate) fn fits_pattern(error: &str, pattern: &str) -> bool {
    let rest = pattern.split('*').try_fold(error, |rest, part| Some(rest.split_once(part)?.1));
    !pattern.is_empty() && rest.is_some()
}
