//! The level after failures, missed reads, row locks and recoveries.

mod failure_levels;
mod missed_reads;
mod proof;
mod recovery;
mod row_locks;
