//! The level of the verdict on real tables: what pages, what warns, and what counts as work.

mod failure_levels;
mod harm;
mod missed_reads;
mod proof;
mod recovery;
mod row_locks;
