//! Readings, times and limited lists.

pub(super) mod age;
pub(super) mod limited;
pub(super) mod moment;
pub(super) mod reading;
