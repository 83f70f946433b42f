//! Workers and their claims.

pub(super) mod own_workers;
pub(super) mod step_reader;
pub(super) mod worker_history;
