//! A list of jobs: what was asked for, what was found, and how far the search got.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::{JobRow, JobState, Limited, Reading, Trouble};

/// Filter for a job list. An empty filter matches all jobs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct JobQuery {
    /// Hash of the job type (`TypeCount::key`).
    pub key: Option<String>,
    pub state: Option<JobState>,
    /// The normalized error, as in [`crate::model::Cause`].
    pub cause: Option<String>,
    /// The words of a search, without its times. Left out of recordings, as payloads are.
    #[serde(skip)]
    pub text: Option<String>,
    /// With either time, the search goes on when the list is full, and has the sums of all matches.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended_since: Option<DateTime<Utc>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended_before: Option<DateTime<Utc>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub added_since: Option<DateTime<Utc>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub added_before: Option<DateTime<Utc>>,
    /// Nobody has asked for this list, so it has only a few jobs from among the newest rows.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_brief: bool,
}

impl JobQuery {
    pub fn of_type(key: impl Into<String>) -> Self {
        Self { key: Some(key.into()), ..Self::default() }
    }

    /// A query from the search field. The name of a state finds the jobs in that state.
    pub fn search(text: &str) -> Self {
        match JobState::from_word(text) {
            Some(state) => Self { state: Some(state), ..Self::default() },
            None => Self { text: Some(text.to_owned()), ..Self::default() },
        }
    }

    /// The payload field and value to search for, if the text has the form `field=value`.
    pub fn field(&self) -> Option<(&str, &str)> {
        let (field, value) = self.text.as_ref()?.split_once('=')?;
        Some((field.trim(), value.trim()))
    }

    pub(crate) fn goes_by_time(&self) -> bool {
        self.ended_since.is_some() || self.ended_before.is_some()
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct JobList {
    pub queue: String,
    #[serde(flatten)]
    pub query: JobQuery,
    pub taken_at: DateTime<Utc>,
    /// Running jobs, then ready, scheduled, failed, done, cancelled and blocked ones. Finished jobs are newest first.
    pub jobs: Reading<Vec<JobRow>>,
    /// About this many rows were read in slices.
    #[serde(default)]
    pub searched: u64,
    /// At most this many jobs of each state are listed.
    pub limit: u64,
    #[serde(default)]
    pub progress: SearchProgress,
}

/// By default, the search is over and has read everything.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct SearchProgress {
    pub is_running: bool,
    /// The share of the table that has been read, unless that's all of it.
    pub share: Option<f64>,
    /// Whether more jobs match than are listed, or may match because the search had enough.
    pub is_cut: bool,
    /// Why some rows couldn't be searched.
    pub unread: Option<Trouble>,
    /// The time that its statements took.
    pub took_s: f64,
    /// Whether the name in `name=value` is that of a column.
    pub has_column: bool,
    /// Whether done jobs could have matched, but the table doesn't keep them.
    pub lacks_done_jobs: bool,
    /// A sentence for each fact that the filter goes by, and that some or all jobs lack.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unrecorded: Vec<String>,
    pub sums: Option<Sums>,
    /// How each word of the text was read. Left out of recordings, as the text is.
    #[serde(skip)]
    pub read_as: Vec<String>,
    /// If nothing matches, a sentence for each field that payloads don't seem to have.
    #[serde(skip)]
    pub unknown_fields: Vec<String>,
    /// If nothing matches and no field is unknown: a search that would find jobs, or a rule that the text has broken.
    #[serde(skip)]
    pub hint: Option<String>,
}

impl SearchProgress {
    /// Shown if nothing matches and `lacks_done_jobs` is set.
    pub(crate) const DONE_JOBS_UNSEARCHED: &str =
        "done jobs are deleted or archived, so they weren't searched";
}

/// All jobs that matched, also those that aren't listed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Sums {
    pub by_state: BTreeMap<JobState, u64>,
    pub by_type: BTreeMap<String, u64>,
    pub by_cause: BTreeMap<String, u64>,
    /// Whether rare types were dropped on the way. The counts of the others are then lower bounds.
    pub are_types_cut: bool,
    pub are_causes_cut: bool,
}

impl Sums {
    pub(crate) fn count_type(&mut self, name: String) {
        count_name(&mut self.by_type, name, &mut self.are_types_cut);
    }

    pub(crate) fn count_cause(&mut self, name: String) {
        count_name(&mut self.by_cause, name, &mut self.are_causes_cut);
    }
}

/// With too many names, the rarer half makes room. So a common name is counted however late it comes.
fn count_name(counts: &mut BTreeMap<String, u64>, name: String, is_cut: &mut bool) {
    const MOST_NAMES: usize = 1_000;
    if counts.len() >= MOST_NAMES && !counts.contains_key(&name) {
        let mut all = Vec::from_iter(std::mem::take(counts));
        all.sort_by_key(|(_, jobs)| Reverse(*jobs));
        counts.extend(Limited::new(all, MOST_NAMES / 2).into_items(is_cut));
    }
    *counts.entry(name).or_default() += 1;
}

impl JobRow {
    /// Open jobs come first, and keep their order. Finished ones follow from the newest, whatever their result.
    pub(crate) fn sort_by_recency(jobs: &mut [&Self]) {
        jobs.sort_by_key(|job| {
            let is_finished = job.state.is_some_and(JobState::is_finished);
            is_finished.then(|| Reverse(job.ended.or(job.due)))
        });
    }
}
