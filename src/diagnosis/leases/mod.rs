//! The one judgement of a lease, and the counts and rows that follow from it.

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
