//! Builds the statements that read a queue.

mod activity;
mod errors;
mod first_jobs;
mod groups;
mod history;
mod job_timings;
mod last_hour;
mod last_jobs;
mod library;
mod list_parts;
mod other_states;
mod pages;
mod plain_figures;

pub(in crate::queue) use activity::{ActivityStatements, HeldBackSource};
pub(super) use groups::{GroupsOf, GroupsSql};
pub(in crate::queue) use history::HistorySource;
pub(super) use last_jobs::LISTED_JOBS;
pub(in crate::queue) use other_states::OtherStatesSource;
pub(in crate::queue) use pages::{EXTENT, places_param};
