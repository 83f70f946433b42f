//! The demo's guide and its checklists, and the steps of a lesson.

pub(super) mod checklist;
pub(super) mod guide;
pub(super) mod story;
