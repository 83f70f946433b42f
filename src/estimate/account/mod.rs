//! The account of a queue's flow: arrived = succeeded + failed for good + growth of the rest.
//!
//! Only [`Balance`] sets arrivals against growth. The rates, the pace and [`Vanished`] read its results.

mod balance;
mod best_rates;
mod done_rate;
mod job_counts;
mod lagging_counter;
mod open_inserts;
mod rollbacks;
mod traffic;
mod vanished;

pub(super) use balance::Balance;
pub(super) use best_rates::{RecordedRate, set_rates};
pub(super) use done_rate::DoneSources;
pub(super) use job_counts::JobCounts;
pub(super) use rollbacks::Rollbacks;
pub(super) use traffic::traffic;
pub(super) use vanished::{MOST_TRIES, Vanished};
