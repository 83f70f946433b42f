//! Handlers, and the commands that they start.

pub(super) mod exec;
mod group_members;
pub(super) mod handler;
pub(super) mod output;
pub(super) mod passwords;
mod process_group;
pub(super) mod row_file;
pub(super) mod trial;
