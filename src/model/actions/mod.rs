//! What a person can change, and the questions before that.

pub(super) mod deed;
pub(super) mod delay;
pub(super) mod drain;
pub(super) mod operation;
pub(super) mod table_reading;
