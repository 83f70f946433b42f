//! Do wake-ups get sent, and heard?

pub(in crate::diagnosis) mod chain;
pub(in crate::diagnosis) mod listeners;
pub(in crate::diagnosis) mod missing_link;
