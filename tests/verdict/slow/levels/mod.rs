//! The culprit of waiting jobs, and the level after failures, missed reads, row locks and recoveries.

mod chosen_names;
mod culprits;
mod failure_levels;
mod missed_reads;
mod one_look;
mod proof;
mod recovery;
mod row_locks;
mod spelled_limits;
mod taken_leases;
