//! Notices a migration, a fail-over or a restore.

pub(super) mod catalog_check;
pub(super) mod history;
pub(super) mod history_check;
pub(super) mod table_changes;
