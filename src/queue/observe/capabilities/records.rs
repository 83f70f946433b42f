//! What a queue records about its jobs, with the reason for each lack. It's made when the queue is opened.
//!
//! A fact that no row has is a *lack*. One that may be null in a state has a *gap*, which is a condition on the rows. Each condition of a
//! filter names its facts, so `unjudged` can count the jobs that a list or an action can't judge. `ways` hands both on to the verdict.

use std::collections::BTreeMap;

use crate::model::{Holder, JobState, Trouble};
use crate::queue::Queue;
use crate::queue::profile::{ClaimPatterns, RowSource};
use crate::queue::sql::LibraryBuilder;

/// Something that a queue may not record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fact {
    /// Which jobs are in a state.
    Jobs(JobState),
    /// Every job that has failed for good. A library may have that state, and still delete most such jobs.
    Failures,
    Schedules,
    Claims,
    Type,
    Error,
    Payload,
    Worker,
    Added,
    Due,
    LeaseEnd,
    Ended,
    Attempts,
    Heartbeat,
    /// How long a done job waited and ran.
    RunTime,
}

impl Fact {
    const OF_A_JOB: [Self; 11] = [
        Self::Type,
        Self::Error,
        Self::Payload,
        Self::Worker,
        Self::Added,
        Self::Due,
        Self::LeaseEnd,
        Self::Ended,
        Self::Attempts,
        Self::Heartbeat,
        Self::RunTime,
    ];

    /// Says that it isn't recorded for `jobs`, such as `3 done jobs`.
    pub(in crate::queue::observe) fn describe_lack(self, jobs: &str) -> String {
        let what = match self {
            Self::Jobs(state) => format!("{} jobs", state.word()),
            Self::Failures => "every failed job".to_owned(),
            Self::Schedules => "schedules".to_owned(),
            Self::Claims => "claims".to_owned(),
            Self::Type => format!("the type of {jobs}"),
            Self::Error => format!("the error of {jobs}"),
            Self::Payload => format!("a readable payload for {jobs}"),
            Self::Worker => format!("the worker of {jobs}"),
            Self::Added => format!("the creation time of {jobs}"),
            Self::Due => format!("when {jobs} became due"),
            Self::LeaseEnd => format!("when the lease ends for {jobs}"),
            Self::Ended => format!("when {jobs} ended"),
            Self::Attempts => format!("the attempts of {jobs}"),
            Self::Heartbeat => format!("the heartbeat of {jobs}"),
            Self::RunTime => format!("how long {jobs} ran"),
        };
        format!("this table doesn't record {what}")
    }
}

#[derive(Clone, Debug, Default)]
pub(in crate::queue) struct Records {
    /// The facts that no row has, each with its reason.
    lacks: BTreeMap<Fact, String>,
    /// The condition for the jobs of a state that lack a fact. Only the rows show whether there are any.
    gaps: BTreeMap<Fact, BTreeMap<JobState, String>>,
    claims: ClaimPatterns,
}

impl Records {
    pub(in crate::queue) fn of(builder: &LibraryBuilder<'_>) -> Self {
        let mut records = Self { claims: builder.l.claim_patterns(&builder.p.table), ..Self::default() };
        let of_queue = JobState::ALL.map(Fact::Jobs).into_iter().chain([
            Fact::Failures,
            Fact::Schedules,
            Fact::Claims,
        ]);
        for fact in of_queue.chain(Fact::OF_A_JOB) {
            if !builder.has_place_for(fact) {
                records.lacks.insert(fact, builder.why_unrecorded(fact));
                continue;
            }
            for state in JobState::ALL {
                if builder.has_place_for(Fact::Jobs(state))
                    && let Some(condition) = builder.gap(fact, state)
                {
                    records.gaps.entry(fact).or_default().insert(state, condition);
                }
            }
        }
        records
    }

    pub(in crate::queue::observe) fn gap(&self, fact: Fact, state: JobState) -> Option<&str> {
        self.gaps.get(&fact)?.get(&state).map(String::as_str)
    }
}

impl Queue {
    pub(crate) fn claim_patterns(&self) -> &ClaimPatterns {
        &self.inner.records.claims
    }

    /// The reason, if the queue records this fact for no job.
    pub(crate) fn lack_of(&self, fact: Fact) -> Option<&str> {
        self.inner.records.lacks.get(&fact).map(String::as_str)
    }
}

impl LibraryBuilder<'_> {
    fn has_place_for(&self, fact: Fact) -> bool {
        let job = &self.l.job;
        match fact {
            Fact::Jobs(state) => self.description.sources.has_state(state),
            Fact::Failures => {
                self.has_place_for(Fact::Jobs(JobState::Failed)) && self.l.deletes_failed.is_none()
            }
            Fact::Schedules => self.l.recurring.iter().any(|source| !source.only_halted),
            Fact::Claims => self.l.why_claims_are_unknown().is_none(),
            Fact::Type => job.kind.is_some() || job.queue.is_some(),
            Fact::Error => job.error.is_some(),
            Fact::Payload => job.payload.is_some() || !self.l.arguments.is_empty(),
            Fact::Worker => self.l.lease_holder().is_some(),
            Fact::Added => job.created_at.is_some(),
            Fact::Due => self.l.due_time().is_some(),
            Fact::LeaseEnd => self.l.lease_end().is_some(),
            Fact::Ended => self.dates_failures() || job.cancelled_at.is_some(),
            Fact::Attempts => job.attempts.is_some(),
            Fact::Heartbeat => job.heartbeat_at.is_some(),
            Fact::RunTime => job.started_at.is_some() && self.has_place_for(Fact::Jobs(JobState::Done)),
        }
    }

    fn why_unrecorded(&self, fact: Fact) -> String {
        if fact == Fact::Failures && self.l.deletes_failed.is_none() {
            return self.why_unrecorded(Fact::Jobs(JobState::Failed));
        }
        if let (Fact::Claims, Some(why)) = (fact, self.l.why_claims_are_unknown()) {
            return why.to_owned();
        }
        if fact == Fact::Schedules && !self.l.recurring.is_empty() {
            return format!(
                "{} stores schedules, but pgwake reads only those that have failed",
                self.l.library
            );
        }
        let lack = fact.describe_lack("a job");
        if fact == Fact::Schedules {
            return format!("{lack}, and pgwake doesn't read those that are kept elsewhere");
        }
        let times = &self.l.unknown_times;
        let detail = match (fact, &times.due, &times.lease_end) {
            (Fact::Jobs(state), ..) => self.l.unknown.get(&state),
            (Fact::Failures, ..) => self.l.deletes_failed.as_ref(),
            (Fact::Due, Some(Trouble::Skipped(why)), _)
            | (Fact::LeaseEnd, _, Some(Trouble::Skipped(why))) => Some(why),
            _ => None,
        };
        match detail {
            Some(detail) => format!("{lack} ({detail})"),
            None => lack,
        }
    }

    /// `None` if every job in this state has the fact, or if a null is an answer: a ready job has no worker.
    fn gap(&self, fact: Fact, state: JobState) -> Option<String> {
        let (job, lease) = (&self.l.job, &self.l.lease);
        let is_running = state == JobState::Running;
        match fact {
            Fact::Type if job.queue.is_none() => self.where_null(job.kind.as_ref()?),
            Fact::Error if state == JobState::Failed => {
                Some(format!("{} and not {}", self.where_null(job.error.as_ref()?)?, self.is_given_up()))
            }
            Fact::Payload => Some(self.is_payload_unreadable()),
            Fact::Worker if matches!(state, JobState::Running | JobState::Done | JobState::Failed) => {
                if !self.is_watched_through_sql() {
                    return self.where_null(&lease.holder);
                }
                let starts = Holder::STARTS_OF_DESCRIPTIONS.join("|");
                Some(format!("coalesce(({})::text, '') ~ '^({starts}|$)'", lease.holder))
            }
            Fact::Error
                if matches!(state, JobState::Ready | JobState::Scheduled)
                    && self.is_watched_through_sql() =>
            {
                job.has_failed.as_ref()?;
                let may_have_failed = match self.description.denies_failed_attempts {
                    true => format!("({}) > 0", job.attempts.as_ref()?),
                    false => self.has_failed_in(state)?,
                };
                Some(format!("{may_have_failed} and {}", self.where_null(job.error.as_ref()?)?))
            }
            Fact::Added => self.where_null(job.created_at.as_ref()?),
            Fact::Due
                if self.description.is_never_null(self.l.indexed_due())
                    && job.created_at.as_ref().is_some_and(|it| self.description.is_never_null(it)) =>
            {
                None
            }
            Fact::Due if !is_running => self.where_null(&self.waits_since(&RowSource::default())),
            // In a library's profile, a null means that the lease doesn't end.
            Fact::LeaseEnd if is_running && self.p.is_hand_written() => self.where_null(&lease.until),
            Fact::Ended if state.is_finished() => self.where_null(&self.ended(state)),
            Fact::Ended if !is_running => {
                Some(format!("{} and {}", self.has_failed_in(state)?, self.where_null(&self.ended(state))?))
            }
            _ => None,
        }
    }

    fn where_null(&self, sql: &str) -> Option<String> {
        if self.description.is_never_null(sql) { None } else { Some(format!("({sql}) is null")) }
    }
}
