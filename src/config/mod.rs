//! All settings: those of a worker, the configuration file, and the keys of the dashboard.
//!
//! **For an embedder:** the [`WorkerSettings`]. The rest is internal.

#[cfg(feature = "program")]
mod file;
#[cfg(feature = "program")]
mod file_permissions;
#[cfg(feature = "program")]
pub(crate) mod ignore;
#[cfg(feature = "program")]
mod key_names;
#[cfg(feature = "program")]
mod keymap;
#[cfg(feature = "program")]
#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) mod keys;
#[cfg(feature = "program")]
pub(crate) mod limits;
mod limits_table;
#[cfg(feature = "program")]
mod reader;
#[cfg(feature = "program")]
mod settings;
#[cfg(feature = "program")]
mod settings_table;
#[cfg(feature = "program")]
mod target;
mod text_file;
#[cfg(feature = "program")]
mod validate;
mod worker_settings;

pub(crate) use limits_table::limits_table;
pub(crate) use text_file::{read_all_text, read_text};
#[cfg(feature = "program")]
#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) use {
    file_permissions::{create_file, open_private_log, others_may_change, state_file},
    keymap::Keymap,
    settings::{FleetSettings, HandlerKind, Handling, Sampling, Settings, Thresholds},
    target::Target,
};

// What an embedder can reach.
pub use worker_settings::WorkerSettings;
