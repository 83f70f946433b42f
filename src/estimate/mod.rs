//! Works out the state of a queue from what the sampler has read, pass after pass. It has no socket and no clock.
//!
//! Only this module chooses between sources of evidence. `estimator` has the order of the steps.

mod account;
mod estimator;
mod idle_waits;
mod leases;
mod line;
mod observation;
mod other_states;
mod pace;
mod progress;
mod rates;
mod runs;
mod session_watch;
mod shrinking;
#[cfg(test)]
mod tests;

pub(crate) use estimator::Estimator;
pub(crate) use observation::{Counted, ExtraLeases, FirstJobs, Followed};
