//! The assessment in the shapes that commands and lists show.

pub(crate) mod cause_start;
pub mod check;
pub(crate) mod found_tables;
pub(crate) mod queue_row;
pub(crate) mod quieting;
pub(crate) mod release_grounds;
pub(crate) mod remembered;
pub mod runbook;
pub(crate) mod shown_facts;
pub(crate) mod statements;
pub(crate) mod sums;
pub mod why_job_waits;
pub(crate) mod work;
