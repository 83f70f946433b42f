//! Builds the statements that read a queue.

mod activity;
mod ends;
mod errors;
mod failing_jobs;
mod first_jobs;
mod groups;
mod library;
mod list_parts;
mod other_states;
mod pages;
mod plain_figures;

pub(in crate::queue) use activity::{ActivityStatements, HeldBackSource};
pub(in crate::queue) use ends::HistorySource;
pub(crate) use ends::Record;
pub(crate) use failing_jobs::LISTED_JOBS;
pub(super) use groups::{GroupsOf, GroupsSql};
pub(in crate::queue) use other_states::OtherStatesSource;
pub(in crate::queue) use pages::{EXTENT, places_param};
