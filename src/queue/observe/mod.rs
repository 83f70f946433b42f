//! Every read for figures, lists and evidence. It never writes.
//!
//! Most of it is methods of [`Queue`](super::Queue): counts and leases in `read`, lists of jobs in `inspect`, the last minutes in
//! `activity` and `attempts`, causes of trouble in `evidence`, and tables without an index in `page_reads`.

mod activity;
mod activity_plan;
mod attempts;
mod audit_trail;
mod causes;
mod evidence;
mod first_jobs;
mod history;
mod inspect;
mod job_log;
mod last_hour;
mod last_jobs;
mod later_types;
mod lease_summary;
mod library_workers;
mod lookups;
mod old_jobs;
mod other_states;
mod own_workers;
mod page_reads;
mod pauses;
mod places;
mod read;
mod rebuild;
mod scans;
mod sql;
mod step_reader;
mod table_size;
mod worker_history;

pub(crate) use activity_plan::ActivityPlan;
pub(crate) use audit_trail::AuditTrail;
pub(crate) use first_jobs::{FirstJob, FoundJob};
pub(crate) use history::{HistoryPoint, HistoryWatch};
pub(in crate::queue) use inspect::payload_pattern;
#[cfg(test)]
pub(crate) use last_jobs::JobEnd;
pub(crate) use last_jobs::{EndedJobs, EndsOfType, FailedIds, JobResult};
pub(crate) use lease_summary::LeaseSummary;
pub(crate) use library_workers::Connected;
pub(in crate::queue) use lookups::look_up;
pub use own_workers::{server_now, workers};
pub(crate) use page_reads::{Bucket, Extent, PageTally};
pub use pauses::Claimable;
pub(super) use places::explain_with_places;
pub(crate) use places::{Places, StatePlaces};
pub use read::CappedCounts;
pub(crate) use scans::Scan;
pub(super) use scans::place_states;
pub(super) use sql::ActivityStatements;
pub use step_reader::{StepReader, watch_workers};
pub(crate) use worker_history::{ReportedReconnect, WorkerPast, read_pasts};
