//! The one judgement of a lease, and the counts and rows that follow from it.
//!
//! A lease begins when a worker takes the job, even if the job never starts. One that became overdue while the table was
//! locked isn't stuck yet: its worker first gets its limit for heartbeats once more, or 30 s if there is none.

pub(crate) mod counts;
mod hung;
pub(super) mod lost_runs;
pub(super) mod next_step;
pub(super) mod rescue;
pub(super) mod restart;
pub(super) mod rows;
pub(super) mod second_run;
pub(crate) mod standing;
pub(super) mod uncompared;
