//! One reading for each state of a queue. Every count of jobs is a sum of its groups.
//!
//! A pass first counts all states with one statement (`counting`). `method` says for each state whether that's too much
//! `work`, and `budget` how often it runs. A state that's too costly gets its size from the table's pages (`survey`).
//! Errors, and the types of such a state, are read less often (`details`) and only divide the count (`shares`).
//! `low_mark` skips dead rows.
//!
//! Lists are for looking, and never give a count. States that are costly, or that rest while the queue is calm, may be older than the
//! sample. The estimates that compare counts then wait for a sample that has all.

mod budget;
mod count;
mod counting;
mod details;
mod left_behind;
mod low_mark;
mod method;
mod of_queue;
mod shares;
mod survey;
mod table_sizes;
mod totals;
mod work;

pub(in crate::sampler) use budget::{Budget, Sharers};
pub(in crate::sampler) use of_queue::{Answers, Context, Readings};
pub(crate) use survey::Surveys;
