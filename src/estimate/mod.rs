//! Works out the state of a queue from what the sampler has read, pass after pass. It has no socket and no clock.
//!
//! `estimator` has the order of the steps. What needs no memory of other passes is in `diagnosis::state`. Only these two choose
//! between sources of evidence.

mod account;
mod estimator;
mod history;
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
mod successes;
#[cfg(test)]
mod tests;

pub(crate) use estimator::Estimator;
pub(crate) use history::{History, last_hour};
pub(crate) use observation::{Counted, FirstJobs, Followed};
pub(crate) use runs::MOST_GLIMPSED;
