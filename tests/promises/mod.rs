//! The two promises: a change of the interface shows in a snapshot, and what users stored still opens.

mod commands;
mod databases;
mod files;
mod json;
mod list;
mod names;
mod recordings;
mod schema;
mod settings;
mod stored;
