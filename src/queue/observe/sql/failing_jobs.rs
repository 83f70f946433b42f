//! Lists the jobs that have failed or are retried, also if the record of attempts doesn't reach back to them.

use crate::model::JobState;
use crate::queue::plans::MissingFigures;
use crate::queue::profile::AttemptsCount;
use crate::queue::profile::RowSource;
use crate::queue::sql::LibraryBuilder;
use crate::queue::statement::parameters::{MOST_FAILED, MOST_WAITING};

/// Jobs that are read from each state, however far back the record of attempts is read.
pub(crate) const LISTED_JOBS: usize = 1_000;

/// The open jobs of some states that are listed.
struct Listing {
    states: &'static [JobState],
    limit: String,
    has_failed: Option<String>,
    /// The word for the rows that meet that condition, and for others with an error.
    outcome: &'static str,
    otherwise: &'static str,
}

impl LibraryBuilder<'_> {
    /// The failed jobs, and the rows that were left behind. Those are found by the index of the waiting ones.
    pub(super) fn failed_sources(&self, missing: &MissingFigures) -> Vec<&RowSource> {
        let failed =
            self.l.sources(JobState::Failed).iter().filter(|_| !missing.lacks_state(JobState::Failed));
        failed.chain(self.l.left_behind.iter().filter(|_| !missing.lacks_state(JobState::Ready))).collect()
    }

    pub(super) fn lists_failed_jobs(&self, missing: &MissingFigures) -> bool {
        !self.failed_sources(missing).is_empty()
    }

    /// The condition for the rows of the job table that have failed for good, or were left behind.
    pub(in crate::queue) fn has_died(&self) -> String {
        match &self.l.left_behind {
            Some(rows) => format!("({} or ({}))", self.is_in_state(JobState::Failed), rows.condition),
            None => self.is_in_state(JobState::Failed),
        }
    }

    /// Rows for the statement on ends. In place of a due time, they have the job's creation.
    pub(super) fn failing_jobs(&self, missing: &MissingFigures) -> Vec<String> {
        [self.retried_jobs(missing), self.failed_jobs(missing)].concat()
    }

    /// The condition that a waiting job's last attempt failed. `None` if the table doesn't say.
    pub(super) fn has_failed(&self) -> Option<String> {
        let job = &self.l.job;
        let condition = match (&job.has_failed, &job.attempts, &job.error) {
            (Some(condition), ..) => condition.clone(),
            (None, Some(attempts), Some(error)) => format!("({attempts}) > 0 and ({error}) is not null"),
            (None, Some(attempts), None) => format!("({attempts}) > 0"),
            (None, None, _) => return None,
        };
        Some(format!("({condition})"))
    }

    /// The condition that a running job has failed before. Without an error, a later attempt may as well follow a deploy.
    pub(super) fn runs_a_retry(&self) -> Option<String> {
        let (error, attempts) = (self.l.job.error.as_ref()?, self.l.job.attempts.as_ref()?);
        let earlier = u8::from(self.p.attempts_count() != AttemptsCount::Failures);
        Some(format!("({attempts}) > {earlier} and ({error})::text <> ''"))
    }

    /// The condition that the last attempt of a job in this state has failed. `None` if the table doesn't say.
    pub(in crate::queue) fn has_failed_in(&self, state: JobState) -> Option<String> {
        let condition = match state {
            JobState::Failed => return Some("true".to_owned()),
            JobState::Ready | JobState::Scheduled => self.has_failed(),
            JobState::Running => self.runs_a_retry(),
            JobState::Done | JobState::Cancelled | JobState::Blocked => None,
        };
        condition.map(|condition| format!("({condition}) is true"))
    }

    /// The condition that a waiting job has had the profile's `attempt_limit`.
    pub(in crate::queue) fn is_at_limit_in(&self, state: JobState) -> Option<String> {
        let limit =
            self.l.attempt_limit.filter(|_| matches!(state, JobState::Ready | JobState::Scheduled))?;
        let own_limit = self.l.job.max_attempts.as_deref().unwrap_or("null");
        Some(format!("(({}) >= {limit} and ({own_limit}) is null) is true", self.l.job.attempts.as_ref()?))
    }

    /// When a job in this state ended. For one that's still open, that's when its last attempt failed.
    pub(in crate::queue) fn ended(&self, state: JobState) -> String {
        let finished = self.l.job.finished_at.as_ref();
        if let (JobState::Cancelled, Some(cancelled)) = (state, &self.l.job.cancelled_at) {
            return format!("coalesce({}, {})", self.finite(Some(cancelled)), self.finite(finished));
        }
        match (state, finished, self.failed_at()) {
            (JobState::Failed, Some(_), Some(failed)) => {
                format!("coalesce({}, {})", self.finite(finished), self.finite(Some(failed)))
            }
            (JobState::Failed, None, failed) => self.finite(failed),
            (JobState::Failed | JobState::Done | JobState::Cancelled, ..) => self.finite(finished),
            (_, _, failed) => self.finite(failed),
        }
    }

    /// The end on the page of a job whose state is `pgwake_state`. The page shows the start, so that doesn't stand in.
    pub(super) fn end_on_page(&self) -> String {
        let job = &self.l.job;
        let finished = self.finite(job.finished_at.as_ref());
        if job.failed_at.is_none() && job.cancelled_at.is_none() {
            return finished;
        }
        format!(
            "case pgwake_state when 'cancelled' then {cancelled} \
             when 'failed' then coalesce({finished}, nullif({failed}, {started})) else {finished} end",
            cancelled = self.ended(JobState::Cancelled),
            failed = self.finite(job.failed_at.as_ref()),
            started = self.finite(job.started_at.as_ref()),
        )
    }

    pub(super) fn failed_at(&self) -> Option<&String> {
        self.l.job.failed_at.as_ref().or(self.l.job.started_at.as_ref())
    }

    pub(in crate::queue) fn dates_failures(&self) -> bool {
        self.l.job.finished_at.is_some() || self.failed_at().is_some()
    }

    /// Seconds since the first of these times that the row has.
    fn ago_of_first(&self, times: &[Option<&String>]) -> String {
        let mut known: Vec<String> = times.iter().flatten().map(|time| self.ago(time)).collect();
        known.push("null::float8".to_owned());
        format!("coalesce({})", known.join(", "))
    }

    fn first_try(&self) -> Option<String> {
        self.l.first_try.as_ref().map(|lookup| format!("({}\n)", lookup.select))
    }

    /// The condition for a row with an error, in an application's table that marks its running jobs.
    fn may_fail_while_held(&self, missing: &MissingFigures) -> Option<String> {
        let holds = self.has_state_in_table(JobState::Running) && !missing.lacks_state(JobState::Running);
        let error = self.l.job.error.as_ref().filter(|_| self.p.customs().may_hold_failed_jobs && holds)?;
        Some(format!("({error})::text not in ('', 'null', '[]', '{{}}')"))
    }

    fn retried_jobs(&self, missing: &MissingFigures) -> Vec<String> {
        let has_error = self.may_fail_while_held(missing);
        let waiting = Listing {
            states: &[JobState::Scheduled, JobState::Ready],
            limit: MOST_WAITING.to_string(),
            has_failed: self.has_failed(),
            outcome: "waits",
            otherwise: "old",
        };
        let running = Listing {
            states: &[JobState::Running],
            limit: LISTED_JOBS.to_string(),
            has_failed: self.runs_a_retry(),
            outcome: "runs",
            otherwise: "holds",
        };
        let mut selects = Vec::new();
        for Listing { states, limit, has_failed, outcome, otherwise } in [waiting, running] {
            let (outcome, condition) = match (has_failed, &has_error) {
                (Some(failed), Some(error)) => (
                    format!("case when {failed} then '{outcome}' else '{otherwise}' end"),
                    format!("{failed} or {error}"),
                ),
                (Some(failed), None) => (format!("'{outcome}'"), failed),
                (None, Some(error)) => (format!("'{otherwise}'"), error.clone()),
                (None, None) => continue,
            };
            for rows in self.first_rows_up_to(&limit, states, missing) {
                selects.push(format!(
                    "(select {id}, {kind}, null::text, {outcome}, {ago}, {created}, null::float8, {attempts}, ({error})::text\n   \
                     from {rows} where {condition} limit {LISTED_JOBS})",
                    id = self.id(),
                    kind = self.kind(),
                    ago = self.ago_of_first(&[self.failed_at()]),
                    created = self.ago_of_first(&[self.first_try().as_ref(), self.l.job.created_at.as_ref()]),
                    attempts = Self::whole(self.l.job.attempts.as_ref()),
                    error = self.error()
                ));
            }
        }
        selects
    }

    fn failed_jobs(&self, missing: &MissingFigures) -> Vec<String> {
        let job = &self.l.job;
        let mut selects = Vec::new();
        for source in self.failed_sources(missing) {
            selects.push(format!(
                "(select f.id, f.kind, null::text, 'dead', f.ago, f.created, null::float8, null::int8, f.error\n   \
                 from (select {id}, {kind}, {ago}, {created}, {given_up}, ({error})::text\n         \
                 from {rows}{order} limit {MOST_FAILED}) f(id, kind, ago, created, is_given_up, error)\n   \
                 where f.is_given_up is not true)",
                id = self.id(),
                kind = self.kind(),
                ago = self.ago_of_first(&[job.finished_at.as_ref(), self.failed_at()]),
                created = self.ago_of_first(&[
                    self.first_try().as_ref(),
                    job.created_at.as_ref(),
                    Some(&job.run_at)
                ]),
                given_up = job.given_up.as_deref().unwrap_or("false"),
                // A library's record of attempts has the errors.
                error = if self.p.is_hand_written() { self.error() } else { "null" },
                rows = self.rows(source),
                order = self.order_by(source, JobState::Failed, missing)
            ));
        }
        selects
    }
}
