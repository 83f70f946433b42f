//! What a profile's expressions say about its table. They're examined here, once, when the queue is opened.

mod expression;
mod id;
mod job_type;

use std::collections::BTreeMap;

use self::expression::{bytes_behind, is_one_of, is_sortable_column};
use self::id::JobId;
use self::job_type::JobType;
use super::Types;
use crate::queue::profile::{Library, Profile, RowSource};

pub(in crate::queue) use self::expression::column_name;
pub(in crate::queue) use self::id::Form as IdForm;

#[derive(Clone, Debug)]
pub(in crate::queue) struct Description {
    pub id: JobId,
    pub job_type: JobType,
    /// The payload's column, if that has bytes. A profile's own `convert_from` would fail on a binary value.
    pub payload_bytes: Option<String>,
    /// The name of the payload's column.
    pub payload_column: Option<String>,
    /// Whether a finished job's type or times have to be worked out, or looked up in another table.
    pub has_costly_ends: bool,
    /// Whether the order of the leases begins with their end.
    pub has_leases_by_expiry: bool,
    /// The end and the creation of a job, where they're columns that an index may sort.
    pub sortable_times: Vec<String>,
    /// Whether further schedules can be found among the jobs below an id.
    pub has_schedules_in_old_jobs: bool,
    /// For each of the profile's histories: whether it tells a job's last failure from one that is retried.
    pub histories_tell_deaths: Vec<bool>,
    /// By the FROM list of a row source.
    origins: BTreeMap<String, Origin>,
    not_null: Vec<String>,
}

/// What `t` is in a row source.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::queue) enum Origin {
    /// The job table itself, perhaps joined with others.
    JobTable,
    /// A subquery on the job table, which may pass on only some of its columns.
    Subquery,
    Elsewhere,
}

impl Origin {
    fn of(from: &str, relation: &str) -> Self {
        let ends_alias = |rest: &str| !rest.starts_with(|c: char| c.is_alphanumeric() || c == '_');
        if !from.split(&format!("{relation} t")).skip(1).any(ends_alias) {
            Self::Elsewhere
        } else if from.trim_start().starts_with('(') {
            Self::Subquery
        } else {
            Self::JobTable
        }
    }
}

impl Description {
    pub(in crate::queue) fn of(profile: &Profile, library: &Library, types: &Types) -> Self {
        let (job, lease) = (&library.job, &library.lease);
        let job_type = JobType::of(job, &types.integers);
        let looks_up_times =
            job.finished_at.iter().chain(&job.started_at).any(|sql| sql.contains("select"));
        let mut sortable_times = Vec::new();
        for time in job.finished_at.iter().chain(&job.created_at) {
            if is_sortable_column(time) {
                sortable_times.push(time.clone());
            }
        }
        let mut histories_tell_deaths = Vec::new();
        for history in &library.history {
            histories_tell_deaths.push(!history.has_retries || history.select.contains("'retried'"));
        }
        let relation = profile.relation();
        let mut origins = BTreeMap::new();
        let moved = library.mover.iter().flat_map(|mover| &mover.rows);
        for source in library.states.values().flatten().chain(moved) {
            if let Some(from) = &source.from {
                origins.insert(from.clone(), Origin::of(from, &relation));
            }
        }
        let payload = job.payload.as_deref();
        let recurring = library.recurring.first();
        Self {
            id: JobId::of(job, profile.library.is_none(), &types.integers),
            payload_bytes: payload.and_then(|sql| bytes_behind(sql, &types.bytes)).map(str::to_owned),
            payload_column: payload.and_then(column_name).map(str::to_owned),
            has_costly_ends: job_type.is_costly || looks_up_times,
            has_leases_by_expiry: lease.order.as_ref().is_some_and(|order| order.starts_with(&lease.until)),
            has_schedules_in_old_jobs: recurring
                .is_some_and(|it| !it.is_stored && it.select.contains("$2")),
            not_null: types.not_null.clone(),
            job_type,
            sortable_times,
            histories_tell_deaths,
            origins,
        }
    }

    pub(in crate::queue) fn origin(&self, source: &RowSource) -> Origin {
        let Some(from) = &source.from else { return Origin::JobTable };
        self.origins.get(from).copied().unwrap_or(Origin::Elsewhere)
    }

    /// Whether an expression is nothing but a column that is never null.
    pub(in crate::queue) fn is_never_null(&self, sql: &str) -> bool {
        is_one_of(sql, &self.not_null)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_source_is_in_the_job_table_only_if_t_is_its_alias() {
        for (from, origin) in [
            ("app.jobs t", Origin::JobTable),
            ("app.runs r join app.jobs t on t.id = r.job", Origin::JobTable),
            (" (select t.id from app.jobs t) t", Origin::Subquery),
            ("app.failed t join app.jobs t2 on t2.id = t.job", Origin::Elsewhere),
        ] {
            assert_eq!(Origin::of(from, "app.jobs"), origin, "{from}");
        }
    }
}
