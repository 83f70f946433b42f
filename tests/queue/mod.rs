//! The statements that add, read, claim, finish and release jobs.

mod claim;
mod enqueue;
mod finish;
mod job_actions;
mod operations;
mod places;
mod reads;
mod release;
mod sql_files;
