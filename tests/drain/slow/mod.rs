//! The worker on tables that hold a job by a row lock or a marker.

mod backlog;
mod beside_a_relay;
mod differences;
mod exit_codes;
mod guest;
mod holders;
mod idempotency_keys;
mod lost_claims;
mod new_profiles;
mod outages;
mod refusals;
mod repeated_ids;
mod row_locks;
mod services;
mod writes;
