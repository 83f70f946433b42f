//! Workers, their sessions and their claims.

pub(super) mod library_workers;
pub(super) mod own_workers;
mod slow_claims;
pub(super) mod step_reader;
pub(super) mod worker_history;
