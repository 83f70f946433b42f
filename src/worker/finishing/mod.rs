//! Keeps the leases of claimed jobs, records their results, and deletes old jobs.

#[cfg(test)]
mod bookkeeping_test;
mod drain_reports;
pub(super) mod drain_tally;
mod failed_runs;
pub(super) mod inflight;
pub(super) mod leases;
mod lost_claims;
mod outages;
pub(super) mod prune;
mod record_results;
pub(super) mod results;
pub(super) mod streaks;
pub(super) mod unfinished;
