//! Every read for figures, lists and evidence. It never writes.
//!
//! Most of it is methods of [`Queue`](super::Queue): counts in `groups`, leases in `read`, lists of jobs in `inspect`, the last
//! minutes in `activity` and `ends`, and causes of trouble in `evidence`.
//!
//! One search serves `/` and `job --find`: `model::search_terms` reads the words, and `terms` makes each a condition. `--search` and
//! `--column` are stricter, because actions take them.

mod activity;
mod activity_plan;
mod audit_trail;
mod causes;
mod conditions;
mod dead_rows;
mod ends;
mod evidence;
mod field_names;
mod field_pattern;
mod filter_columns;
mod filter_values;
mod first_groups;
mod first_jobs;
mod groups;
mod history;
mod hits;
mod id_gaps;
mod inspect;
mod job_log;
mod last_count;
mod library_workers;
mod lookups;
mod old_jobs;
mod other_states;
mod own_workers;
mod page_reads;
mod past;
mod pauses;
mod places;
mod question;
mod read;
mod records;
mod row_changes;
mod scans;
mod schedules;
mod search;
mod search_hints;
mod slices;
mod slow_claims;
mod sql;
mod step_reader;
mod subcounts;
mod sums;
mod table_size;
mod terms;
mod timings;
mod unjudged;
mod unserved;
mod ways;
mod worker_history;

pub(crate) use activity_plan::ActivityPlan;
pub(crate) use audit_trail::AuditTrail;
pub(crate) use dead_rows::DeadPages;
#[cfg(test)]
pub(crate) use ends::OpenJob;
pub(crate) use ends::{End, Ends, EndsOfType, OpenJobs, Outcome, Span, numbers_in_ends};
pub(super) use filter_values::FilterValues;
pub use first_groups::{CappedCounts, Claimable};
pub(crate) use first_jobs::{FirstInLine, FirstJob, FoundJob};
pub(crate) use groups::{Bucket, Class, Group, Groups, PageTally};
#[cfg(test)]
pub(crate) use groups::{Errors, Kind};
pub(crate) use history::{HistoryPoint, HistoryWatch};
#[cfg(test)]
pub(crate) use id_gaps::IdGap;
pub(crate) use id_gaps::IdGaps;
pub(super) use last_count::LastCount;
pub(crate) use library_workers::Connected;
pub(in crate::queue) use lookups::look_up;
pub use own_workers::{server_now, workers};
pub(crate) use page_reads::Extent;
#[cfg(test)]
pub(crate) use past::TypeSums;
pub(crate) use past::{EndSums, PastPart, PastSource, Times};
pub(crate) use places::{Places, StatePlaces};
pub(crate) use question::{Detail, LeaseLimits, Question, Ranges, Rows, Scan, Thinning, Wanted};
pub(crate) use records::Fact;
pub(super) use records::Records;
pub(crate) use row_changes::RowChanges;
pub(super) use scans::place_states;
pub(crate) use schedules::{JobRange, StoredSchedule, zone_offsets};
pub(crate) use search::{Search, SearchLimits};
#[cfg(test)]
pub(crate) use sql::Record;
pub(super) use sql::{ActivityStatements, Additions, Test};
pub(crate) use sql::{LISTED_JOBS, MOST_BUCKETS, ZONE_AGES};
pub use step_reader::{StepReader, watch_workers};
pub(crate) use subcounts::{SUBCOUNTS, Subcounts};
pub(crate) use sums::{Share, sum_by_cause, sum_by_type};
pub(crate) use timings::timings;
pub(crate) use worker_history::{ReportedReconnect, WorkerPast, read_pasts};
