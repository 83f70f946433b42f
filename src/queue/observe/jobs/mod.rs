//! Single jobs, lists of jobs, and the search.

pub(super) mod by_id;
mod common;
mod field_names;
mod hits;
pub(super) mod inspect;
mod job_log;
mod payload_fields;
pub(super) mod search;
pub(super) mod search_hints;
pub(super) mod slices;
mod unjudged;
