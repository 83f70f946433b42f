//! The culprit of a finding: the row that a person should look at, or act on.

use crate::diagnosis::state::facts::Facts;
use crate::model::{Lease, TypeCount, VacuumBlocker, VacuumBlockerKind, WorkerRow};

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

impl<'a> Facts<'a> {
    /// The live worker for which `badness` is highest.
    pub(in crate::diagnosis) fn worst_worker(
        &self,
        badness: impl Fn(&WorkerRow) -> Option<f64>,
    ) -> Option<Culprit> {
        let rated = self.sample.live_reports().filter_map(|worker| Some((worker, badness(worker)?)));
        rated.max_by(|a, b| a.1.total_cmp(&b.1)).map(|(worker, _)| Culprit::Worker(worker.name.clone()))
    }

    /// The type that a backlog is due to. `None` if several types wait for one reason.
    pub(in crate::diagnosis) fn culprit_of_backlog(&self) -> Option<Culprit> {
        if let Some(found) = self.type_in_the_way() {
            return Some(Culprit::Type(found.job_type));
        }
        let lateness = |of: &TypeCount| of.edge.unwrap_or(0.0) / self.wait_limit(Some(&of.job_type));
        let latest = self.latest_ready_type()?;
        let is_as_late = |of: &&TypeCount| lateness(of) * 2.0 >= lateness(latest);
        let name = match (self.flood().filter(is_as_late), self.slower_type()) {
            (Some(flood), _) => &flood.job_type,
            (None, Some(slower)) => slower.job_type,
            (None, None) if self.ready_types().filter(is_as_late).count() == 1 => &latest.job_type,
            (None, None) => return None,
        };
        Some(Culprit::Type(name.to_owned()))
    }

    /// The type whose oldest ready job is closest to its limit, or furthest beyond it.
    pub(super) fn latest_ready_type(&self) -> Option<&'a TypeCount> {
        let lateness = |of: &TypeCount| of.edge.unwrap_or(0.0) / self.wait_limit(Some(&of.job_type));
        self.ready_types().max_by(|a, b| lateness(a).total_cmp(&lateness(b)))
    }

    pub(in crate::diagnosis) fn latest_type(&self) -> Option<Culprit> {
        self.latest_ready_type().map(|of| Culprit::Type(of.job_type.clone()))
    }
}

/// Whether `error` has the fixed parts of `pattern`, in order. `*` stands for the parts that vary.
pub(crate) fn fits_pattern(error: &str, pattern: &str) -> bool {
    let rest = pattern.split('*').try_fold(error, |rest, part| Some(rest.split_once(part)?.1));
    !pattern.is_empty() && rest.is_some()
}
