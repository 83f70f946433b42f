//! What a finding is made of: its declaration, its verdict, its culprit and its row.

pub(super) mod by_queue;
pub(super) mod connections;
pub(super) mod culprit;
pub(super) mod failed_jobs;
mod failed_since;
mod failing_since;
mod figure_row;
pub mod figures;
pub(super) mod finding;
pub(super) mod kind;
pub(super) mod policy;
pub(super) mod queue_holders;
pub(super) mod range;
pub(super) mod remedy;
pub(super) mod since;
pub(super) mod summary;
mod verdict;
