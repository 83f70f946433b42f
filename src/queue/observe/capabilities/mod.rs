//! What a queue records, and how it works.

pub(super) mod records;
mod ways;
