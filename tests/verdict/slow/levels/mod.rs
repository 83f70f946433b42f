//! The culprit of waiting jobs, and the level after failures, missed reads, row locks and recoveries.

mod culprits;
mod failure_levels;
mod missed_reads;
mod proof;
mod recovery;
mod row_locks;
