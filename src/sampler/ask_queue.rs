//! The statements of a fast pass that are about one queue. Those whose answer the counts give away aren't
//! sent.

use std::time::Duration;

use tokio::join;

use super::long_lists::{LeaseList, Lists};
use super::reading::only_if;
use crate::config::Sampling;
use crate::model::{LockedRows, Pause, Sample, WorkerRow};
use crate::postgres::{Error, Session};
use crate::queue::{CappedCounts, Claimable, Queue};

const MAX_LOCK_CHECKS: i64 = 20;
/// Counts that take longer may be passing dead rows. The search for the oldest job then confirms that.
const QUICK: Duration = Duration::from_millis(10);

pub(super) struct QueueAnswers {
    pub jobs: JobAnswers,
    pub others: OtherAnswers,
}

/// The answers that the survey may complete.
pub(super) struct JobAnswers {
    pub counts: Result<CappedCounts, Error>,
    pub oldest: Result<(Option<f64>, Duration), Error>,
    pub next: Result<Option<f64>, Error>,
    pub leases: Result<LeaseList, Error>,
    pub pauses: Result<Vec<Pause>, Error>,
    /// Read only while something is paused.
    pub claimable: Option<Result<Claimable, Error>>,
}

pub(super) struct OtherAnswers {
    pub arrived: Result<Option<i64>, Error>,
    pub workers: Result<Vec<WorkerRow>, Error>,
    pub locked: Option<Result<LockedRows, Error>>,
}

pub(super) struct QueueQuestions {
    pub sampling: Sampling,
    pub checks_locks: bool,
    pub is_paused: bool,
    pub empty: EmptyStates,
    pub lists: Lists,
}

/// The states that had no jobs in the last pass. Their statements wait for the counts.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct EmptyStates {
    ready: bool,
    scheduled: bool,
    running: bool,
}

impl EmptyStates {
    pub(super) fn of(last: &Sample) -> Self {
        Self {
            ready: last.vitals.oldest_ready.current() == Some(&None)
                && last.pauses.value().is_none_or(Vec::is_empty),
            scheduled: last.next_scheduled.current() == Some(&None)
                && last.counts.scheduled.current() == Some(&0),
            running: last.leases.current().is_some_and(Vec::is_empty),
        }
    }
}

pub(super) async fn ask_queue(session: &Session, queue: &Queue, questions: QueueQuestions) -> QueueAnswers {
    let QueueQuestions { sampling, checks_locks, is_paused, empty, lists } = questions;
    let read_leases = async || match &lists {
        Lists::Whole => queue.leases(session, sampling.leases).await.map(LeaseList::Whole),
        Lists::Summary { first } => {
            queue.lease_summary(session, sampling.leases, *first).await.map(LeaseList::Summary)
        }
        Lists::Known(known) => Ok(known.leases.clone()),
    };
    let workers = async {
        match (queue.profile().library_name(), &lists) {
            (Some(library), _) => Err(Error::NotApplicable(format!("not reported by {library}"))),
            (None, Lists::Known(known)) if !known.workers.is_empty() => Ok(known.workers.clone()),
            (None, _) => queue.workers(session).await,
        }
    };
    // Keep `counts` and `arrived` together: done = arrived - counted, so a job added between them would
    // count as done.
    let (counts, arrived, oldest, next, leases, workers, locked, pauses, claimable) = join!(
        queue.counts(session, sampling.cap),
        queue.arrived(session),
        only_if(!empty.ready, queue.oldest_ready(session)),
        only_if(!empty.scheduled, queue.next_scheduled(session)),
        only_if(!empty.running, read_leases()),
        workers,
        only_if(checks_locks, queue.locked_rows(session, MAX_LOCK_CHECKS)),
        queue.pauses(session),
        only_if(is_paused, queue.claimable(session, sampling.cap)),
    );
    let has_jobs = |count: fn(&CappedCounts) -> Option<(u64, bool)>| {
        !counts.as_ref().is_ok_and(|counts| count(counts) == Some((0, false)) && counts.took < QUICK)
    };
    let (late_oldest, late_next, late_leases) = join!(
        only_if(empty.ready && has_jobs(|counts| counts.ready), queue.oldest_ready(session)),
        only_if(empty.scheduled && has_jobs(|counts| counts.scheduled), queue.next_scheduled(session)),
        only_if(empty.running && has_jobs(|counts| counts.running), read_leases()),
    );
    let jobs = JobAnswers {
        oldest: oldest.or(late_oldest).unwrap_or(Ok((None, Duration::ZERO))),
        next: next.or(late_next).unwrap_or(Ok(None)),
        leases: leases.or(late_leases).unwrap_or(Ok(LeaseList::Whole(Vec::new()))),
        counts,
        pauses,
        claimable,
    };
    QueueAnswers { jobs, others: OtherAnswers { arrived, workers, locked } }
}
