//! What a profile's expressions say about its table. They're examined here, once, when the queue is opened.

mod action;
mod columns;
mod expression;
mod habits;
mod id;
mod job_type;
mod one_now;
mod sources;

use self::action::Action;
use self::columns::Columns;
use self::expression::{bytes_behind, is_never, is_one_of, is_sortable_column};
use self::habits::Habits;
use self::id::JobId;
use self::job_type::JobType;
use self::one_now::OneNow;
use self::sources::Sources;
use super::Types;
use crate::queue::profile::{ActionCase, Library, Profile};

pub(in crate::queue) use self::expression::column_name;
pub(in crate::queue) use self::id::Form as IdForm;
pub(in crate::queue) use self::sources::Origin;

#[derive(Clone, Debug)]
pub(in crate::queue) struct Description {
    pub id: JobId,
    pub job_type: JobType,
    pub columns: Columns,
    pub sources: Sources,
    pub habits: Habits,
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
    /// Whether the profile says that no waiting job shows a failed attempt.
    pub denies_failed_attempts: bool,
    /// The payload of a wake-up that is sent by hand. `None` if workers expect it to name a job or a queue.
    pub wake_payload: Option<String>,
    pub one_now: Option<OneNow>,
    /// In the order of [`ActionCase::ALL`].
    actions: [Action; ActionCase::ALL.len()],
    not_null: Vec<String>,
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
        let payload = job.payload.as_deref();
        let recurring = library.recurring.first();
        Self {
            id: JobId::of(job, !types.is_watched_through_sql(), &types.integers),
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
            columns: Columns::of(library),
            habits: Habits::of(profile, library, types.is_watched_through_sql()),
            sources: Sources::of(library, &profile.relation()),
            denies_failed_attempts: job.has_failed.as_deref().is_some_and(is_never),
            wake_payload: library.manual_wake_payload().map(str::to_owned),
            one_now: OneNow::of(library),
            actions: ActionCase::ALL.map(|case| Action::of(library.case(case))),
        }
    }

    pub(in crate::queue) fn action(&self, case: ActionCase) -> &Action {
        &self.actions[case as usize]
    }

    /// Whether an expression is nothing but a column that is never null.
    pub(in crate::queue) fn is_never_null(&self, sql: &str) -> bool {
        is_one_of(sql, &self.not_null)
    }
}
