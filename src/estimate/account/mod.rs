//! The account of a queue's flow: arrived = succeeded + failed for good + growth of the rest.
//!
//! Only [`Balance`] sets arrivals against growth. The rates, the pace and [`Ends`] read its results.

mod balance;
mod best_rates;
mod ends;
mod job_counts;
mod lagging_counter;

pub(super) use balance::Balance;
pub(super) use best_rates::{correct_rates, doubt_done_rate};
pub(super) use ends::Ends;
pub(super) use job_counts::JobCounts;
