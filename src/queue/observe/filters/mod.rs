//! Turns filters and the terms of a search into SQL.

pub(super) mod conditions;
mod field_pattern;
mod filter_columns;
pub(super) mod filter_values;
mod terms;
