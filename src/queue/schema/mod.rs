//! The schema `pgwake`: its migrations and its roles.

mod migrate;

pub use migrate::{
    Migrated, create_queue, migrate, migration_blockers, migration_script, migrations, newest_version,
    schema_version,
};
pub(crate) use migrate::{OpenFunctions, Recognized};

/// SQL that creates one role for watching queues and one for acting on them, each with as few rights as possible.
pub const ROLES: &str = include_str!("roles.sql");
