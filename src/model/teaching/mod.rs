//! The demo's lessons and faults.

pub(super) mod checklist;
pub(super) mod fault;
pub(super) mod lesson;
pub(super) mod lesson_script;
