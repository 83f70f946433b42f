//! The one way to name a set of jobs. Problems, lists and actions all use it.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use super::search_terms::SearchTerms;
use crate::model::{JobAction, JobQuery, JobState, Moment, TypeCount};

/// The jobs that meet all of these conditions. Without any, that's all jobs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct JobMatch {
    /// The job type's name or its hash (`TypeCount::key`).
    pub job_type: Option<String>,
    /// Display name of the job type.
    pub type_title: String,
    /// Only the jobs of this named queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub named_queue: Option<String>,
    pub workers: Option<Vec<String>>,
    /// Part of the last error.
    pub error: Option<String>,
    /// Seconds since the job became due, or since its lease expired.
    pub older_than_s: Option<f64>,
    /// Releases leases that haven't expired, too.
    pub live: bool,
    /// The normalized error, as in [`crate::model::Cause`].
    pub cause: Option<String>,
    /// Retries a few jobs first, and the others only if those succeed.
    #[serde(default)]
    pub careful: bool,
    /// Also retries jobs that somebody cancelled or gave up.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cancelled: bool,
    /// Only the jobs with these ids.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ids: Option<Vec<String>>,
    /// Only jobs that were added at this time or later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub added_since: Option<Moment>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub added_before: Option<Moment>,
    /// Only jobs that ended at this time or later. For a job that waits for a retry, that's when it last failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended_since: Option<Moment>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended_before: Option<Moment>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<JobState>,
    /// Only jobs whose last attempt has failed, for good or not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_failed: bool,
    /// Only ready jobs that the library's claim passes over.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unclaimable: bool,
    /// The text of `--search`: a state, an id, a part of the type or error, or `field=value`. Left out of recordings, as payloads are.
    #[serde(skip)]
    pub search: Option<String>,
    /// The words of `/` or `--find`, without the times.
    #[serde(skip)]
    pub find: Option<String>,
    /// Left out of recordings, too.
    #[serde(skip)]
    pub columns: Vec<ColumnValue>,
}

/// A column of the job's row has this value, as PostgreSQL prints it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ColumnValue {
    pub name: String,
    pub value: String,
}

impl JobMatch {
    pub(crate) fn in_state(state: JobState) -> Self {
        Self { state: Some(state), ..Self::default() }
    }

    pub(crate) fn with_ids(ids: Vec<String>) -> Self {
        Self { ids: Some(ids), ..Self::default() }
    }

    #[must_use]
    pub(crate) fn of_type(self, of: &TypeCount) -> Self {
        Self { job_type: Some(of.key.clone()), type_title: of.job_type.clone(), ..self }
    }

    /// The jobs of a list.
    pub(crate) fn of_query(query: &JobQuery) -> Self {
        // Some actions need the state to choose their statement.
        let typed_state = match SearchTerms::parse(query.text.as_deref().unwrap_or_default()).states[..] {
            [state] => Some(state),
            _ => None,
        };
        Self {
            find: query.text.clone(),
            added_since: query.added_since.map(Moment::At),
            added_before: query.added_before.map(Moment::At),
            job_type: query.key.clone(),
            state: query.state.or(typed_state),
            cause: query.cause.clone(),
            ended_since: query.ended_since.map(Moment::At),
            ended_before: query.ended_before.map(Moment::At),
            ..Self::default()
        }
    }

    /// Replaces times such as `15m` by the moments that they mean now.
    pub(crate) fn fix_times(&mut self, now: DateTime<Utc>) {
        fix_range(&mut self.added_since, &mut self.added_before, now);
        fix_range(&mut self.ended_since, &mut self.ended_before, now);
    }

    /// For the filter of a retry: its jobs that have failed, and wait for their next attempt.
    pub(crate) fn in_back_off(&self) -> Self {
        Self { has_failed: true, careful: false, cancelled: false, state: None, ..self.clone() }
    }

    /// The part of a problem's jobs that a key offers. `None` if the action isn't for such jobs.
    pub(crate) fn for_action(&self, action: JobAction) -> Option<Self> {
        if self.state.is_some_and(|state| !action.applies_to(Some(state))) {
            return None;
        }
        match action {
            // A release goes by the problem's leases.
            JobAction::Release => None,
            JobAction::Retry if !self.has_failed => None,
            JobAction::Retry => {
                Some(Self { careful: true, has_failed: false, state: None, ..self.clone() })
            }
            // A job that still waits for its retry is a part of the problem, however long ago it failed.
            JobAction::GiveUp | JobAction::RunNow | JobAction::Postpone => {
                Some(Self { ended_since: None, ..self.clone() })
            }
        }
    }

    pub(crate) fn goes_by_time_ended(&self) -> bool {
        self.ended_since.is_some() || self.ended_before.is_some()
    }

    pub(crate) fn goes_by_time_added(&self) -> bool {
        self.added_since.is_some() || self.added_before.is_some()
    }
}

fn fix_range(since: &mut Option<Moment>, before: &mut Option<Moment>, now: DateTime<Utc>) {
    [*since, *before] = Moment::range(*since, *before, now).map(|end| end.map(Moment::At));
}
