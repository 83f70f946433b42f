//! The schema `pgwake`: its migrations and its roles.

mod migrate;

#[cfg(feature = "internals")]
pub use migrate::migrations;
pub(crate) use migrate::{OpenFunctions, Recognized};
pub use migrate::{
    create_queue, migrate, migration_blockers, migration_script, newest_version, schema_version,
};

/// SQL that creates one role for watching queues and one for acting on them, each with as few rights as possible.
pub const ROLES: &str = include_str!("roles.sql");
