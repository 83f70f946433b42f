//! The two promises: programs that use pgwake keep working, and what users stored still opens.

mod commands;
mod databases;
mod files;
mod json;
mod list;
mod names;
mod old_names;
mod recordings;
mod schema;
mod services;
mod settings;
mod stored;
