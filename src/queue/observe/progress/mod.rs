//! How attempts have ended, and which jobs move.

pub(super) mod activity_plan;
pub(super) mod ends;
pub(super) mod first_jobs;
pub(super) mod id_gaps;
mod newest_job;
pub(super) mod past;
pub(super) mod schedules;
pub(super) mod timings;
mod unserved;
