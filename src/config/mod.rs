//! Settings from the configuration file, and the keys of the dashboard.

mod file;
mod file_permissions;
mod key_names;
mod keymap;
pub mod keys;
mod reader;
mod settings;
mod settings_table;
mod target;
mod validate;

pub use file_permissions::{create_file, open_private_log, others_may_change, state_file};
pub use keymap::Keymap;
pub use reader::ConfigError;
pub use settings::{HandlerKind, Handling, Sampling, Settings, Thresholds, WorkerSettings};
pub use target::Target;
