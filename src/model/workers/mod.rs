//! Workers, with their leases, steps and connections.

pub(super) mod clients;
pub(super) mod lease;
pub(super) mod row_locks;
pub(super) mod step;
pub(super) mod worker;
