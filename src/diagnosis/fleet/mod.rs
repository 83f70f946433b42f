//! The assessments of many databases.

pub(crate) mod check;
pub(crate) mod members;
pub(crate) mod pattern;
pub(super) mod servers;
