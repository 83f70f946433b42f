//! Settings from the configuration file, and the keys of the dashboard.

mod access;
mod file;
mod key_names;
mod keymap;
pub mod keys;
mod reader;
mod rules;
mod settings;
mod settings_table;
mod target;

pub use access::{create_file, open_private_log, others_may_change, state_file};
pub use keymap::Keymap;
pub use reader::ConfigError;
pub use settings::{HandlerKind, Handling, Sampling, Settings, Thresholds, WorkerSettings};
pub use target::Target;
