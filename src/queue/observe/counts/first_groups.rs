//! Counts up to a limit, for callers that ask once. Each is one run of the statement for groups.

use std::time::Duration;

use super::question::{Detail, Question, Rows, Wanted};
use super::subcounts::EXPIRED;
use super::sums::{Share, sum_by_type};
use crate::model::{ByType, JobState};
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::plans::{Part, figures_of};

/// Jobs per state: the count, and whether it was capped. `None` if unavailable, see [`Queue::missing_figures`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CappedCounts {
    pub ready: Option<(u64, bool)>,
    pub scheduled: Option<(u64, bool)>,
    /// Includes jobs whose lease has expired.
    pub running: Option<(u64, bool)>,
    pub expired: Option<(u64, bool)>,
    pub failed: Option<(u64, bool)>,
    /// Also `None` if the queue has no such state.
    pub cancelled: Option<(u64, bool)>,
    /// Also `None` if the queue has no such state.
    pub blocked: Option<(u64, bool)>,
    /// Execution time on the server.
    pub took: Duration,
}

impl Queue {
    pub async fn counts(&self, session: &Session, cap: i64) -> Result<CappedCounts, Error> {
        let cap = cap.unsigned_abs();
        let missing = &self.inner.missing;
        let is_by_expiry =
            !self.is_placed(JobState::Running) && self.inner.description.has_leases_by_expiry;
        let mut question = Question::default();
        for state in JobState::OPEN_OR_FAILED {
            let is_optional = matches!(state, JobState::Cancelled | JobState::Blocked);
            if !missing.has(figures_of(state)[0]) && (!is_optional || self.has_state(state)) {
                let rows = if state == JobState::Running && is_by_expiry {
                    Rows::First(cap)
                } else {
                    Rows::UpTo(cap)
                };
                question.wanted.push(Wanted { state, rows, detail: Detail::Count });
            }
        }
        let found = self.groups(session, &question).await?;
        let capped = |jobs: u64| (jobs.min(cap), jobs > cap);
        let count = |state: JobState| question.of_state(state).map(|_| capped(found.jobs(state)));
        let (expired, has_more) =
            capped(found.of(JobState::Running).map(|group| group.subcounts.of(&EXPIRED)).sum());
        let has_more = has_more || !is_by_expiry && found.is_cut(&question, JobState::Running);
        let running = count(JobState::Running);
        Ok(CappedCounts {
            ready: count(JobState::Ready),
            scheduled: count(JobState::Scheduled),
            running,
            expired: running.filter(|_| !missing.has(Part::Expired)).map(|_| (expired, has_more)),
            failed: count(JobState::Failed),
            cancelled: count(JobState::Cancelled),
            blocked: count(JobState::Blocked),
            took: found.took(),
        })
    }

    /// Counts the first jobs of one state by type. For done jobs, also reads how long they waited and ran.
    pub async fn by_type(&self, session: &Session, state: JobState, limit: i64) -> Result<ByType, Error> {
        if state == JobState::Done {
            return self.done_by_type(session, limit).await;
        }
        self.ensure_listed(state)?;
        let question = Question::about(state, Rows::First(limit.unsigned_abs()), Detail::Types);
        let found = self.groups(session, &question).await?;
        let sums = sum_by_type(&Vec::from_iter(found.groups.iter().map(Share::whole)));
        let more = found.is_cut(&question, state) || self.may_miss(state);
        Ok(ByType { seen: sums.seen.min(limit.unsigned_abs()), more, ..sums })
    }
}
