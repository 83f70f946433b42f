//! Commands that print documentation, and need no server.

pub(super) mod completions;
pub(super) mod man;
pub(super) mod runbook;
