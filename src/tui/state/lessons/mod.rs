//! The demo's guide and its checklists.

pub(super) mod checklist;
pub(super) mod guide;
