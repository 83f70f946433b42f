//! The jobs that a search has found: a limited number in each state, and the sums of all.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet};

use chrono::{DateTime, Utc};
use tokio_postgres::Row;

use super::inspect::job_row;
use crate::model::{Cause, Counting, JobRow, JobState, Sums};
use crate::postgres::{Error, column, text_column};
use crate::queue::compare_ids;
use crate::text::error::{cause_of, in_full};

pub(in crate::queue::observe) struct Hit {
    pub job: JobRow,
    pub error: String,
    /// When it ended, or else when it was added. `None` for a job that keeps its place in the workers' order.
    recency: Option<DateTime<Utc>>,
}

impl Hit {
    pub(in crate::queue::observe) fn read(
        row: &Row,
        counting: Counting,
        is_in_order: bool,
    ) -> Result<Self, Error> {
        let mut job = job_row(row, counting)?;
        let is_finished = job.state.is_some_and(JobState::is_finished);
        job.ended = column(row, "ended")?;
        let started: Option<DateTime<Utc>> = column(row, "started")?;
        if let Some((started, ended)) = started.zip(job.ended).filter(|_| is_finished) {
            job.ran_s = Some((ended - started).as_seconds_f64()).filter(|seconds| *seconds >= 0.0);
        }
        if job.state == Some(JobState::Running) {
            let running_s: Option<f64> = column(row, "running_s")?;
            job.ran_s = running_s.map(|seconds| seconds.max(0.0));
        }
        let recency = if is_in_order && !is_finished { None } else { column(row, "recency")? };
        Ok(Self { job, error: text_column(row, "error")?.unwrap_or_default(), recency })
    }
}

#[derive(Default)]
pub(in crate::queue::observe) struct Hits {
    /// The job whose id was searched for.
    pub named: Option<JobRow>,
    by_state: BTreeMap<Option<JobState>, Vec<Hit>>,
    pub is_cut: bool,
    pub sums: Option<Sums>,
}

impl Hits {
    pub(in crate::queue::observe) fn count(&mut self, found: &[Hit]) {
        let Some(sums) = &mut self.sums else { return };
        for Hit { job, error, .. } in found {
            let Some(state) = job.state else { continue };
            *sums.by_state.entry(state).or_default() += 1;
            sums.count_type(job.job_type.clone());
            if !error.is_empty() && state != JobState::Done {
                sums.count_cause(cause_of(error));
            }
        }
    }

    /// The jobs that have failed or wait for a retry, by cause. The largest come first.
    pub(in crate::queue::observe) fn causes(&self, attempt_limit: Option<u32>) -> Vec<Cause> {
        let mut by_cause: BTreeMap<String, Vec<&Hit>> = BTreeMap::new();
        for state in [JobState::Failed, JobState::Ready, JobState::Scheduled] {
            for hit in self.by_state.get(&Some(state)).into_iter().flatten() {
                by_cause.entry(cause_of(&hit.error)).or_default().push(hit);
            }
        }
        let mut causes = Vec::new();
        for (cause, hits) in by_cause {
            let (failed, retrying): (Vec<&Hit>, Vec<&Hit>) =
                hits.into_iter().partition(|it| it.job.state == Some(JobState::Failed));
            let described = if failed.is_empty() { &retrying } else { &failed };
            let Some(last) = described.iter().max_by_key(|it| it.job.ended) else { continue };
            let at_limit = retrying.iter().filter(|it| it.job.is_at_limit(attempt_limit)).count() as u64;
            causes.push(Cause {
                cause,
                example: Some(in_full(&last.error)).filter(|text| !text.is_empty()),
                example_id: Some(last.job.id.clone()),
                jobs: failed.len() as u64,
                retrying: retrying.len() as u64 - at_limit,
                at_limit,
                last_retry: retrying.iter().filter_map(|it| it.job.ended).max(),
                types: described.iter().map(|it| &it.job.job_type).collect::<HashSet<_>>().len() as u64,
                job_type: last.job.job_type.clone(),
                first: described.iter().filter_map(|it| it.job.ended).min(),
                last: last.job.ended,
                ..Cause::default()
            });
        }
        causes.sort_by_key(|cause| Reverse(cause.all_jobs()));
        causes
    }

    pub(in crate::queue::observe) fn is_empty(&self) -> bool {
        self.by_state.values().all(Vec::is_empty)
    }

    /// The ids of `found` that an earlier statement has found, too.
    pub(super) fn ids_again(&self, found: &[Hit]) -> Vec<String> {
        let ids: HashSet<&String> = found.iter().map(|it| &it.job.id).collect();
        self.by_state
            .values()
            .flatten()
            .map(|it| &it.job.id)
            .filter(|id| ids.contains(id))
            .cloned()
            .collect()
    }

    /// Drops the jobs that a second read of these states has found again.
    pub(super) fn forget(&mut self, found: &[Hit], states: &[JobState]) {
        let ids: HashSet<&String> = found.iter().map(|it| &it.job.id).collect();
        for state in states {
            if let Some(known) = self.by_state.get_mut(&Some(*state)) {
                known.retain(|it| !ids.contains(&it.job.id));
            }
        }
    }

    /// The jobs with the ids in `moved` replace their earlier rows.
    pub(in crate::queue::observe) fn add(&mut self, found: Vec<Hit>, moved: &[String], limit: usize) {
        let ids: HashSet<&String> = moved.iter().collect();
        for known in self.by_state.values_mut() {
            known.retain(|it| !ids.contains(&it.job.id));
        }
        for one in found {
            self.by_state.entry(one.job.state).or_default().push(one);
        }
        for known in self.by_state.values_mut() {
            known.sort_by(|a, b| {
                let by_id = || {
                    if a.recency.is_some() {
                        compare_ids(&b.job.id, &a.job.id)
                    } else {
                        std::cmp::Ordering::Equal
                    }
                };
                Reverse(a.recency).cmp(&Reverse(b.recency)).then_with(by_id)
            });
            self.is_cut |= known.len() > limit;
            known.truncate(limit);
        }
    }

    pub(in crate::queue::observe) fn jobs(&self) -> Vec<JobRow> {
        let is_named = |job: &&JobRow| self.named.as_ref().is_some_and(|named| named.id == job.id);
        let all = self.by_state.values().flatten().map(|it| &it.job);
        let (mut named, others): (Vec<&JobRow>, Vec<&JobRow>) = all.partition(is_named);
        if named.is_empty() {
            named.extend(&self.named);
        }
        named.into_iter().chain(others).cloned().collect()
    }
}
