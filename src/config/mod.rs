//! Settings from the configuration file, and the keys of the dashboard.

mod file;
mod file_permissions;
pub(crate) mod ignore;
mod key_names;
mod keymap;
#[doc(hidden)]
pub mod keys;
pub(crate) mod limits;
mod reader;
mod settings;
mod settings_table;
mod target;
mod text_file;
mod validate;

#[doc(hidden)]
pub use file_permissions::{create_file, open_private_log, others_may_change, state_file};
#[doc(hidden)]
pub use keymap::Keymap;
#[doc(hidden)]
pub use reader::ConfigError;
pub use settings::WorkerSettings;
#[doc(hidden)]
pub use settings::{FleetSettings, HandlerKind, Handling, Sampling, Settings, Thresholds};
#[doc(hidden)]
pub use target::Target;
pub(crate) use text_file::{read_all_text, read_text};
