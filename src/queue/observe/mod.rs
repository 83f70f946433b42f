//! Every read for figures, lists and evidence. It never writes.
//!
//! Most of it is methods of [`Queue`](super::Queue).
//!
//! One search serves `/` and `job --find`: `model::jobs::search_terms` reads the words, and `filters` makes each a condition.
//! `--search` and `--column` are stricter, because actions take them.
//!
//! * `counts`: counts jobs by state, type and cause, and reads the oldest job and the leases.
//! * `progress`: how attempts have ended, and which jobs move.
//! * `periodic`: the simple reads that a pass repeats, such as the jobs that can't start.
//! * `jobs`: single jobs, lists of jobs, and the search.
//! * `filters`: turns filters and the terms of a search into SQL.
//! * `workers`: workers, their sessions and their claims.
//! * `storage`: the table's size, its pages and its dead rows.
//! * `circumstances`: locks, pauses, fail-overs, and what people have done.
//! * `capabilities`: what a queue records, and how it works.
//! * `sql`: builds the statements for all of these.

mod capabilities;
mod circumstances;
mod columns;
mod counts;
mod filters;
mod jobs;
mod periodic;
mod progress;
mod sql;
mod storage;
mod workers;

pub(crate) use capabilities::records::Fact;
pub(super) use capabilities::records::Records;
pub(crate) use circumstances::audit_trail::AuditTrail;
pub(crate) use circumstances::history::{HistoryPoint, HistoryWatch};
pub(in crate::queue) use circumstances::lookups::look_up;
pub(crate) use circumstances::names::NameSearch;
pub(crate) use counts::groups::{Bucket, Class, Group, Groups, PageTally};
#[cfg(test)]
pub(crate) use counts::groups::{Errors, Kind};
pub(super) use counts::last_count::LastCount;
pub(crate) use counts::question::{Detail, LeaseLimits, Question, Ranges, Rows, Scan, Thinning, Wanted};
pub(crate) use counts::subcounts::{SUBCOUNTS, Subcounts};
pub(crate) use counts::sums::{Share, sum_by_cause, sum_by_type};
pub(super) use filters::filter_values::FilterValues;
pub(crate) use jobs::by_id::ById;
pub(in crate::queue) use jobs::by_id::look_up_ids;
pub(crate) use jobs::search::{Search, SearchLimits};
pub(crate) use periodic::{AnyRead, Asking, Inflow, PERIODIC_READS, PeriodicAnswers, ReadPace, why_unread};
pub(crate) use progress::activity_plan::ActivityPlan;
#[cfg(test)]
pub(crate) use progress::ends::OpenJob;
pub(crate) use progress::ends::{End, Ends, EndsOfType, OpenJobs, Outcome, Span, numbers_in_ends};
pub(crate) use progress::first_jobs::{FirstInLine, FirstJob, FoundJob};
#[cfg(test)]
pub(crate) use progress::id_gaps::IdGap;
pub(crate) use progress::id_gaps::IdGaps;
#[cfg(test)]
pub(crate) use progress::past::TypeSums;
pub(crate) use progress::past::{EndSums, PastPart, PastSource, Times};
pub(crate) use progress::schedules::{JobRange, StoredSchedule, zone_offsets};
pub(crate) use progress::timings::timings;
#[cfg(test)]
pub(crate) use sql::Record;
pub(super) use sql::{ActivityStatements, Additions, Test};
pub(crate) use sql::{LISTED_JOBS, MOST_BUCKETS, ZONE_AGES};
pub(crate) use storage::dead_rows::DeadPages;
pub(crate) use storage::page_reads::Extent;
pub(crate) use storage::places::{Places, StatePlaces};
pub(crate) use storage::row_changes::{RowChanges, SinceVacuum};
pub(super) use storage::scans::place_states;
pub use workers::own_workers::server_now;
#[cfg(feature = "internals")]
pub use workers::own_workers::workers;
pub use workers::step_reader::{StepReader, watch_workers};
pub(crate) use workers::worker_history::{ReportedReconnect, WorkerPast, read_pasts};
