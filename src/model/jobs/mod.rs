//! Sets and lists of jobs, and the terms of a search.

pub(super) mod burst;
pub(super) mod common;
pub(super) mod job_list;
pub(super) mod job_match;
pub(super) mod payloads;
pub(crate) mod search_terms;
